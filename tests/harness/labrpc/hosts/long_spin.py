"""Server code that is soon reported as spinning. It needs `REACH` above it."""

from labrpc.virtual.scheduler import SPIN_LIMIT_NS, STEP_NS

SPIN = f"host().current.cpu_steps = {SPIN_LIMIT_NS // STEP_NS * 99 // 100}\nwhile True: pass\n"
"""An endless loop whose thread has already used 99 % of the limit. The whole limit takes seconds of real CPU time."""
