"""Delta debugging for scripts. Each attempt costs a new cluster, so the largest cuts come first."""
import re
import time


def tables_in(thing):
    return set(re.findall(r"\bt\d+", str(thing)))


def shrink(steps, finding, fails, seconds):
    """Yields shorter and shorter scripts. `fails(steps)` returns the steps up to the same kind of finding, or None."""
    end = time.monotonic() + seconds

    def attempt(candidate):
        nonlocal steps
        if len(candidate) < len(steps) and time.monotonic() < end and (shorter := fails(candidate)):
            steps = shorter
            yield steps

    suspects = tables_in(finding) | tables_in(steps[-1])
    yield from attempt([step for step in steps if tables_in(step) <= suspects])
    for actions in ({"interrupt", "stop_node", "start_node"}, {"idle", "verify", "split", "split_system", "change_range"},
                    {"query", "execute", "check_table"}):
        yield from attempt([step for step in steps[:-1] if step[1] not in actions] + steps[-1:])
    for table in sorted(tables_in(steps) - suspects):
        yield from attempt([step for step in steps if table not in tables_in(step)])
    size = len(steps)
    while size > 1:
        size = (min(size, len(steps)) + 1) // 2
        for stop in range(len(steps) - 1, 0, -size):
            yield from attempt(steps[:max(0, stop - size)] + steps[stop:])
