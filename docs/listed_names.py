"""A Sphinx extension that keeps private names out of the API reference.

`:members:` would show every name in a module's `__all__`, and every method that has a docstring. With this extension,
it shows only the names in the list of public names.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

LIST = Path(__file__).parents[1] / "tests" / "harness" / "released" / "public.txt"


def setup(app: Any) -> dict[str, bool]:
    listed = set(re.findall(r"^name ([\w.:]+)", LIST.read_text(encoding="utf-8"), re.MULTILINE))

    def is_skipped(app: Any, what: str, member: str, *_: object) -> bool | None:
        """Returns None for a listed member, so that the page's own options decide whether it is shown."""
        app.env.note_dependency(str(LIST))
        module, owner = app.env.temp_data["autodoc:module"], app.env.temp_data.get("autodoc:class")
        name = f"{module}:{member}" if what == "module" else f"{module}:{owner}.{member}"
        return None if name in listed else True

    app.connect("autodoc-skip-member", is_skipped)
    return {"parallel_read_safe": True}
