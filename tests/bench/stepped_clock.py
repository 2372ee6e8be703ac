"""Real nodes whose clock advances only while they are all idle, so that what they do does not depend on the machine's speed or load.

While a node works, no lease expires and no background task becomes due. stepped_clock.c is the part that runs in the nodes."""
import contextlib
import ctypes
import glob
import mmap
import os
import re
import shlex
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator

POLL_SECONDS = 0.002
STEP_MS = 40  # well below the silence after which a node loses its leases
CALLGRIND = "valgrind", "-q", "--tool=callgrind", "--instr-atstart=no", "--vgdb=no", "--dump-line=no"


class Control(ctypes.Structure):
    """As in stepped_clock.c."""
    _fields_ = [("now_us", ctypes.c_int64), ("wall_ahead_us", ctypes.c_int64), ("dumps", ctypes.c_int64)]


def process_clock(pid: int) -> int:
    """What clock_getcpuclockid() returns, which Python lacks."""
    return ~pid << 3 | 2


def is_asleep(stat_path: str) -> bool:
    with open(stat_path, "rb", buffering=0) as stat:
        return stat.read(100).rsplit(b") ", 1)[1][:1] in b"SZ"


class SteppedClock:
    """The clock of the nodes that are started through `launcher`. Their client is the thread that creates this object."""

    def __init__(self, directory: str, node: str, profiles: bool) -> None:
        self.directory, self.launcher, self.path = directory, directory + "/launcher", directory + "/clock"
        self.step_ms = STEP_MS
        self.lock = threading.Lock()  # held to change the control file
        self.client_stat = f"/proc/self/task/{threading.get_native_id()}/stat"
        self.client_clock = time.pthread_getcpuclockid(threading.get_ident())
        with open(self.path, "w+b") as file:
            file.truncate(ctypes.sizeof(Control))
            self.control = Control.from_buffer(mmap.mmap(file.fileno(), 0))
        # The wall clock begins in the past, because OpenSSL checks certificates against the real time.
        self.control.now_us, self.control.wall_ahead_us = 1000 * 10**6, (int(time.time()) // 3600 - 24) * 3600 * 10**6
        library = directory + "/stepped_clock.so"
        subprocess.run([os.environ.get("CC", "cc"), "-O2", "-shared", "-fPIC", "-o", library, os.path.splitext(__file__)[0] + ".c"], check=True)
        if profiles:  # valgrind would spend seconds reading the debugging information
            subprocess.run(["objcopy", "--strip-debug", node, node := directory + "/linera-node"], check=True)
        command = ["env", "LD_PRELOAD=" + library, "STEPPED_CLOCK_FILE=" + self.path,
                   *((*CALLGRIND, f"--callgrind-out-file={directory}/profile.%p") if profiles else ()), node]
        with open(directory + "/pids", "w", encoding="utf-8"), open(self.launcher, "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\necho $$ >>{shlex.quote(directory)}/pids\nexec {shlex.join(command)} "$@"\n')
        os.chmod(self.launcher, 0o700)

    def pids(self) -> list[int]:
        with open(self.directory + "/pids", encoding="utf-8") as file:
            return [int(pid) for pid in file.read().split() if os.path.exists("/proc/" + pid)]

    def is_idle(self, with_client: bool = False) -> bool:
        """Whether all threads sleep. They are inspected one after another, so none may have used CPU time meanwhile."""
        pids = self.pids()
        clocks = [process_clock(pid) for pid in pids] + [self.client_clock] * with_client
        try:
            before = [time.clock_gettime_ns(clock) for clock in clocks]
            return ((not with_client or is_asleep(self.client_stat))
                    and all(is_asleep(f"/proc/{pid}/task/{thread}/stat") for pid in pids for thread in os.listdir(f"/proc/{pid}/task"))
                    and before == [time.clock_gettime_ns(clock) for clock in clocks])
        except OSError:  # a thread or a node has exited
            return False

    def _await_idle(self) -> None:
        deadline, pause = time.monotonic() + 300, POLL_SECONDS / 4
        while not self.is_idle():
            if time.monotonic() > deadline:
                raise TimeoutError("the nodes do not become idle")
            time.sleep(pause)
            pause = min(2 * pause, 8 * POLL_SECONDS)

    def _step(self, ms: int) -> None:
        self.control.now_us += 1000 * ms
        os.utime(self.path)

    def advance(self, ms: int = 0) -> None:
        """Let this much time pass, and wait until the nodes have finished all work.

        A few microseconds always pass, because the hidden keys of a table without a primary key are taken from the clock."""
        with self.lock:
            self._await_idle()
            self.control.now_us += 2
            for left in range(ms, 0, -STEP_MS):
                self._step(min(left, STEP_MS))
                self._await_idle()

    def instructions(self) -> dict[str, int]:
        """The instructions of each node since the previous call, by the path of callgrind's profile. The first call starts the count."""
        with self.lock:
            for old in glob.glob(glob.escape(self.directory) + "/profile.*.*"):
                os.remove(old)
            self.control.dumps += 1
            self._step(0)
            self._await_idle()
        totals = {}
        for pid in self.pids():
            with open(f"{self.directory}/profile.{pid}.{self.control.dumps}", "rb") as profile:
                totals[profile.name] = int(re.findall(rb"\ntotals: (\d+)", profile.read())[0])
        return totals

    def follow_waits(self, stop: threading.Event) -> None:
        """If the client and all nodes sleep, only a timer can end the wait."""
        pause = POLL_SECONDS
        while not stop.wait(pause):
            pause = min(2 * pause, 16 * POLL_SECONDS)
            with self.lock:
                if self.is_idle(with_client=True):
                    self._step(self.step_ms)
                    pause = POLL_SECONDS

    @contextlib.contextmanager
    def small_steps(self) -> Iterator[None]:
        """Waits end without overshooting, so they make as little background work due as possible."""
        self.step_ms = 1
        try:
            yield
        finally:
            self.step_ms = STEP_MS


@contextlib.contextmanager
def stepped_clock(node: str, profiles: bool) -> Iterator[SteppedClock]:
    """A clock for the program `node`. With `profiles`, the nodes run under callgrind."""
    with tempfile.TemporaryDirectory(prefix="linera-clock-") as directory:
        clock, stop = SteppedClock(directory, node, profiles), threading.Event()
        follower = threading.Thread(target=clock.follow_waits, args=(stop,))
        follower.start()
        try:
            yield clock
        finally:
            stop.set()
            follower.join()
