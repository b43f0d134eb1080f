"""Finds the files of a submission that can decide a run of one of the lab's parts. In doubt, that is all of them."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping

from labrpc.compiler.outline import outline_of
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.read_submission import digest_of
from tester.engine.graded import GradedTest
from tester.parts import LAB_PACKAGES, LAB_PARTS, part_of

_MAY_IMPORT_ANYTHING = re.compile(
    rb"__import__|builtins|importlib|pkgutil|runpy|pydoc|pickle|marshal|logging\.config|import +config|mock"
    rb"|\b(?:exec|eval|compile)\b"
)
"""Matches the names of features that can import any module, even in a comment.

If a part can import code that has such a word, its cached runs are repeated after a change to any file.
"""

_CLUSTER_OF_FILE = {
    "test_1a_mapreduce.py": "mapreduce_cluster",
    "test_2a_election.py": "raft_cluster",
    "test_2b_log.py": "raft_cluster",
    "test_2c_persistence.py": "raft_cluster",
    "test_2d_snapshots.py": "raft_cluster",
    "test_3a_kvserver.py": "kv_cluster",
    "test_3b_rsm.py": "rsm_cluster",
    "test_4a_kvraft.py": "replicated_kv_cluster",
    "test_4b_snapshots.py": "replicated_kv_cluster",
    "test_5a_shards.py": "shard_cluster",
    "test_5b_recovery.py": "shard_cluster",
    "test_5c_controllers.py": "shard_cluster",
    "test_6a_commit.py": "txn_cluster",
    "test_6b_failures.py": "txn_cluster",
}
"""The lab's own files of tests, each with a kind of cluster that starts only the packages of the file's part.

The names are listed because, in a students' tree, a course's files lie among the lab's.
"""

_MAY_START_ANYTHING = re.compile(rb"Cluster\(|\bprogram *=|\.(?:boot|bundle|solution)\b")


def stays_in_its_part(test: GradedTest) -> bool:
    """Whether `test` is known to use only the packages of its part. A test that a course has added may use any."""
    cluster = _CLUSTER_OF_FILE.get(test.path.name)
    if cluster is None or part_of(test.file) != test.part or not {*test.arguments} <= {cluster, "lab_run"}:
        return False
    return not _MAY_START_ANYTHING.search(test.path.read_bytes())


def digests_by_part(files: Mapping[str, bytes]) -> dict[str, str]:
    """Hashes, for each of the lab's parts, all `files` but the lab's packages that the part cannot import.

    A package counts whole, since all its files decide how each is compiled. So do the names of messages that are
    defined twice anywhere, since they are spelt otherwise on the wire.
    """
    messages = Counter(name for source in files.values() for name in set(outline_of(source).messages))
    twins = sorted(name for name, count in messages.items() if count > 1)
    by_packages = {packages: digest_of(_used(files, set(packages))) for packages in {p.packages for p in LAB_PARTS}}
    return {part.name: f"{by_packages[part.packages]} {twins}" for part in LAB_PARTS}


def _used(files: Mapping[str, bytes], packages: set[str]) -> Mapping[str, bytes]:
    unused = {*LAB_PACKAGES} - packages
    while True:
        used = {path: source for path, source in files.items() if _top(module_of(path)) not in unused}
        reached = unused.intersection(map(_top, imported_modules(map(module_of, used), files)))
        if not reached:
            return files if any(map(_MAY_IMPORT_ANYTHING.search, used.values())) else used
        unused -= reached


def _top(module: str) -> str:
    return module.partition(".")[0]
