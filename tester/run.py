"""An alias of `tester.clusters.run`. It must be a real file, because `raftlab` recognises a complete tree by it."""

import sys

from tester.clusters import run
from tester.clusters.run import *  # noqa: F403  # for type checkers

sys.modules[__name__] = run
