#!/usr/bin/env python3
"""Throwaway servers for the programs of this folder: a LineraDB node and a PostgreSQL 15, side by side.

    with servers((Node, Oracle)) as (node, postgres):
        for server in (node, postgres):
            print(server.connect().query("select 1")[0].rows)

Both keep their data in one temporary folder. They end when the `with` block ends, when the program is interrupted, and
also when it is killed. The node comes from $LINERA_BIN (default: build/test/bin, else bin), PostgreSQL from $PGBIN
(default: /usr/lib/postgresql/15/bin); as root it runs as the user postgres, because it refuses to run as root.
If that is PostgreSQL 17, the node has the dialect 17.
With $LINERA_FORWARD set, the node forwards its transactions to a second node. With $LINERA_DISTRIBUTE, it runs its queries there as remote tasks.

As a program, it runs a command with PGHOST, PGPORT, PGUSER and PGDATABASE set for one of the two:

    tests/diff/servers.py node|postgres COMMAND [ARGUMENT...]
"""
import contextlib
import functools
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from wire import Client, Silent

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
PG_BIN = os.environ.get("PGBIN", "/usr/lib/postgresql/15/bin")
START_SECONDS = 60


def slowdown():
    """The factor for time limits. Some statements take half a minute with a flush at every yield, or with tiny buffers."""
    return 10 if {"LINERA_YIELD_ALWAYS", "LINERA_KNOB_SEED"} & set(os.environ) else 1


@functools.cache
def dialect_flags():
    """The flags that give a node the dialect of $PGBIN."""
    if "PGBIN" not in os.environ:
        return []
    version = subprocess.run([f"{PG_BIN}/postgres", "--version"], stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout
    return ["--default-dialect", "17"] if ") 17" in version else []


class Server:
    """A server process. `host` (an address or a folder with a socket) and `port` are where it listens."""

    stop_signal = signal.SIGTERM

    def __init__(self, folder):
        self.folder, self.process, self.host, self.port = folder, None, "127.0.0.1", 0

    def connect(self, database="postgres", seconds=30.0, settings=None):
        """Open a connection. `seconds` limits each wait for an answer. Raises OSError when nobody listens."""
        return Client(self.host, self.port, database, seconds * slowdown(), settings)

    def log(self):
        """What the server has written to its log."""
        with open(self.folder + ".log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def fault(self):
        """Why a connection was lost: "crash", "hang", or None when the server is well. A faulty one is started again."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(0.5)               # a process that aborts closes its connections before it has ended
        found = "crash" if self.process.poll() is not None else None
        if found is None:
            try:
                with self.connect(seconds=10) as c:
                    c.query("select 1")
                return None
            except (OSError, Silent):
                found = "hang"
        self.kill()
        self.start()
        return found

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        if self.process is None or self.process.poll() is not None:
            return
        self.process.send_signal(self.stop_signal)
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.kill()

    def spawn(self, command, **options):
        """Start `command`. It gets the stop signal when this program ends without stopping it."""
        death = signal.Signals(self.stop_signal).name[3:]
        with open(self.folder + ".log", "ab") as log:
            # pylint: disable=consider-using-with
            self.process = subprocess.Popen(["setpriv", *self.person(), "--pdeathsig", death, *command],
                                            stdin=subprocess.DEVNULL, stderr=log, **{"stdout": log, **options})

    @staticmethod
    def person():
        return []

    def give_up(self):
        self.kill()
        sys.exit(f"{type(self).__name__} does not start: {self.log()[-800:]}")


class Node(Server):
    """A LineraDB node."""

    def __init__(self, folder, *flags):
        super().__init__(folder)
        self.flags, self.addresses = flags, None
        self.http = self.rpc = "127.0.0.1:0"
        places = [os.environ["LINERA_BIN"]] if "LINERA_BIN" in os.environ else ["build/test/bin", "bin"]
        found = [p for p in (os.path.join(ROOT, place, "linera-node") for place in places) if os.access(p, os.X_OK)]
        if not found:
            sys.exit('linera-node is missing: run "make BUILD=test build/test/bin/linera-node" first')
        self.program = found[0]

    def start(self):
        port = f"127.0.0.1:{self.port}"          # 0 the first time; a restarted node keeps its port
        workers = ["--workers", os.environ["LINERA_WORKERS"]] if "LINERA_WORKERS" in os.environ else []
        self.spawn([self.program, "--store", self.folder, "--user", "postgres", "--sql", port, "--http", self.http,
                    "--rpc", self.rpc, "--log-level", "warn", *workers, *dialect_flags(), *self.flags], stdout=subprocess.PIPE)
        if not select.select([self.process.stdout], [], [], START_SECONDS)[0]:
            self.give_up()
        ready = self.process.stdout.readline()
        if not ready:
            self.give_up()
        self.addresses = json.loads(ready)
        self.port = int(self.addresses["sql"].rsplit(":", 1)[1])


class ForwardingNode(Node):
    """A node that has joined another one, and forwards every transaction that it can to that node."""

    session_settings = {"linera.shipping": "always"}

    def __init__(self, folder):
        super().__init__(folder)
        self.other = Node(folder + "-other")

    def start(self):
        if self.other.process is None or self.other.process.poll() is not None:
            self.other.start()
        self.flags = ("--join", self.other.addresses["rpc"])
        super().start()
        with self.connect() as c:
            while c.query("select current_setting('linera.transaction_node')")[0].rows != [("1",)]:
                time.sleep(0.02)

    def connect(self, database="postgres", seconds=30.0, settings=None):
        return super().connect(database, seconds, {**self.session_settings, **(settings or {})})

    def log(self):
        return super().log() + self.other.log()

    def stop(self):
        super().stop()
        self.other.stop()


class DistributingNode(ForwardingNode):
    """A node that has joined another one, and sends it every remote task that it can."""

    def start(self):
        self.session_settings = ForwardingNode.session_settings
        super().start()
        self.session_settings = {"linera.shipping": "off", "linera.distribution": "forced"}


class Postgres(Server):
    """A PostgreSQL 15, on a socket in the temporary folder."""

    stop_signal = signal.SIGQUIT                 # immediate shutdown: the data are thrown away
    fsync, listens_on = "off", ""

    def __init__(self, folder, *flags):
        super().__init__(folder)
        self.host, self.port, self.flags = os.path.dirname(folder), 5432, flags
        if not os.access(f"{PG_BIN}/postgres", os.X_OK):
            sys.exit("PostgreSQL 15 is missing: apt-get install postgresql-15")

    @staticmethod
    def person():
        return ["--reuid=postgres", "--regid=postgres", "--init-groups"] if os.getuid() == 0 else []

    def create(self):
        self.spawn([f"{PG_BIN}/initdb", "-D", self.folder, "-U", "postgres", "--auth=trust", "--locale=C.UTF-8", "--encoding=UTF8", "--no-sync"])
        if self.process.wait(START_SECONDS) != 0:
            self.give_up()

    def start(self):
        if not os.path.exists(self.folder):
            self.create()
        settings = {"listen_addresses": self.listens_on, "unix_socket_directories": os.path.dirname(self.folder),
                    "fsync": self.fsync, "timezone": "UTC", "max_connections": "200"}
        self.spawn([f"{PG_BIN}/postgres", "-D", self.folder, "-p", str(self.port), *self.flags,
                    *[word for name, value in settings.items() for word in ("-c", f"{name}={value}")]])
        end = time.monotonic() + START_SECONDS
        while True:
            try:
                self.connect().close()
                return
            except OSError:
                if self.process.poll() is not None or time.monotonic() > end:
                    self.give_up()
                time.sleep(0.02)


class Oracle(Postgres):
    """A PostgreSQL that is asked for answers and never timed. The tests of one scripts/run-tests share the result of initdb."""

    def __init__(self, folder, *flags):
        # A missing provider disables JIT too, and unlike jit=off does not show in EXPLAIN (SETTINGS).
        super().__init__(folder, "--jit_provider=none", "--wal_level=minimal", "--max_wal_senders=0", "--full_page_writes=off",
                         "--wal_init_zero=off", *flags)

    def create(self):
        if "LINERA_TEST_CACHE" not in os.environ:
            super().create()
            return
        template = os.environ["LINERA_TEST_CACHE"] + "/initdb"
        if os.path.exists(template):
            subprocess.run(["cp", "-a", template, self.folder], check=True)
            return
        super().create()
        copy = f"{template}.{os.getpid()}"
        subprocess.run(["cp", "-a", "--sparse=always", self.folder, copy], check=True)
        with contextlib.suppress(OSError):       # another test was first
            os.rename(copy, template)


class DurablePostgres(Postgres):
    """For benchmarks: as a node, it syncs its commits and is reached over TCP."""

    fsync, listens_on = "on", "127.0.0.1"

    def __init__(self, folder, *flags):
        super().__init__(folder, *flags)
        with socket.create_server((self.listens_on, 0)) as probe:
            self.host, self.port = probe.getsockname()


def locale_clause(icu_locale):
    """The options of CREATE DATABASE for this default collation, which may be None."""
    return f" template template0 locale_provider icu icu_locale '{icu_locale}'" if icu_locale else ""


def database_with(server, icu_locale):
    """The name of an empty database with this default collation. A new server has one for None."""
    if not icu_locale:
        return "postgres"
    with server.connect() as c:
        result = c.query("create database icu" + locale_clause(icu_locale))[-1]
    if result.state is not None:
        sys.exit(f"{type(server).__name__}: {result.message}")
    return "icu"


def can_judge(postgres, sql):
    """Whether this connection's PostgreSQL knows the right answer. A statement that has the comment /* since 15.N */ needs that version."""
    since = re.search(r"/\* since 15\.(\d+) \*/", sql)
    return since is None or any(int(m[1]) >= int(since[1]) for line in postgres.greeting if (m := re.search(r"server_version\W+15\.(\d+)", line)))


@contextlib.contextmanager
def servers(kinds=(Node, Postgres)):
    """Started servers of these kinds, in a folder that is removed with them."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda n, _: sys.exit(128 + n))
    folder, started = tempfile.mkdtemp(prefix="linera-diff-"), []
    try:
        os.chmod(folder, 0o755)
        if any(issubclass(kind, Postgres) for kind in kinds) and os.getuid() == 0:
            shutil.chown(folder, "postgres", "postgres")
        for kind in kinds:
            if kind is Node and "LINERA_FORWARD" in os.environ:
                kind = ForwardingNode
            if kind is Node and "LINERA_DISTRIBUTE" in os.environ:
                kind = DistributingNode
            started.append(kind(f"{folder}/{kind.__name__.lower()}"))
            started[-1].start()
        yield started
    finally:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN)    # a second one must not leave a server behind
        for server in started:
            server.stop()
        shutil.rmtree(folder, ignore_errors=True)


def main():
    kinds = {"node": Node, "postgres": Postgres}
    if len(sys.argv) < 3 or sys.argv[1] not in kinds:
        sys.exit(__doc__)
    with servers((kinds[sys.argv[1]],)) as (server,):
        place = {"PGHOST": server.host, "PGPORT": str(server.port), "PGUSER": "postgres", "PGDATABASE": "postgres"}
        sys.exit(subprocess.run(sys.argv[2:], env={**os.environ, **place}, check=False).returncode)


if __name__ == "__main__":
    main()
