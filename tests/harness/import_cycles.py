"""The contract `no_cycles` for import-linter, which `make lint` runs.

import-linter's own `acyclic_siblings` misses a cycle between a package's `__init__.py` and one of its modules.
"""

from __future__ import annotations

import graphlib

from grimp import ImportGraph
from importlinter import Contract, ContractCheck, output


class NoCycles(Contract):
    """No module imports itself through others. Every import statement counts, wherever it stands."""

    def check(self, graph: ImportGraph, verbose: bool) -> ContractCheck:
        importers = {name: sorted(graph.find_modules_that_directly_import(name)) for name in sorted(graph.modules)}
        try:
            graphlib.TopologicalSorter(importers).prepare()
        except graphlib.CycleError as error:
            return ContractCheck(kept=False, metadata={"cycle": error.args[1]})
        return ContractCheck(kept=True)

    def render_broken_contract(self, check: ContractCheck) -> None:
        output.print_error(" -> ".join(check.metadata["cycle"]))
        output.print_error("Move what these modules share into a module below them.")
