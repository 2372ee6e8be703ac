"""What the cluster tests of this folder share: a cluster of real processes, and clients that remember what they were told."""
import contextlib
import ctypes
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import psycopg2

PROGRAMS = os.path.abspath(os.environ.get("LINERA_BIN", "bin"))
SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../bin/linera-cluster")
ACCOUNTS, START = 200, 1000
CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWNET = 0x20000, 0x10000000, 0x40000000
# The transaction did not commit, and may be run again.
RETRYABLE = {"40001", "40P01"}


def enter_namespace(kind, flag):
    """Move into a new namespace, with the rights of root there."""
    uid, gid = os.geteuid(), os.getegid()
    if ctypes.CDLL(None, use_errno=True).unshare(flag | (CLONE_NEWUSER if uid != 0 else 0)) != 0:
        sys.exit(f"could not make a {kind} namespace: " + os.strerror(ctypes.get_errno()))
    if uid != 0:
        for name, text in ("setgroups", "deny"), ("uid_map", f"0 {uid} 1"), ("gid_map", f"0 {gid} 1"):
            with open("/proc/self/" + name, "w", encoding="ascii") as f:
                f.write(text)


def enter_own_network(*tools):
    """Move into a new network namespace, with loopback only. `tools` are programs that the caller needs there."""
    enter_namespace("network", CLONE_NEWNET)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    for tool in "ip", *tools:
        if not shutil.which(tool):
            sys.exit(tool + " is missing: apt-get install nftables iproute2")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def has_three_voters(r):
    """Then the range survives any one node; while the third is on its way in, the first two are needed both."""
    return [p["type"] for p in r["replicas"]] == ["voter"] * 3


@contextlib.contextmanager
def running_cluster(nodes, *options, launcher=None):
    """A cluster that is stopped in the end; after a failure its directory stays, with the logs."""
    directory = tempfile.mkdtemp(prefix="linera-")
    cluster = Cluster(directory, nodes, *options, launcher=launcher)
    try:
        yield cluster
    except BaseException:
        print("the cluster's logs and stores are in " + directory, file=sys.stderr)
        raise
    finally:
        cluster.run("stop")
    if "LINERA_KEEP" not in os.environ:
        shutil.rmtree(directory)


class Cluster:
    """Nodes on this machine, started by linera-cluster; numbered from 1 as they are there.

    `launcher` is a program to start instead of linera-node, with the same arguments."""

    def __init__(self, directory, count, *options, launcher=None):
        self.directory = directory
        # It prefers the programs in its own directory, which need not be those of LINERA_BIN.
        self.script = shutil.copy(SCRIPT, directory)
        if launcher is not None:
            os.symlink(launcher, directory + "/linera-node")
        self.environment = dict(os.environ, PATH=PROGRAMS + ":" + os.environ["PATH"])
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))  # and so the nodes are stopped
        workers = ["--workers", os.environ["LINERA_WORKERS"]] if "LINERA_WORKERS" in os.environ else []
        self.run("start", "--nodes", str(count), "--", "--user", "postgres", "--log-level", "info", *workers, *options)

    def run(self, *arguments):
        subprocess.run([self.script, "--dir", self.directory, *arguments], env=self.environment, check=True,
                       stdout=subprocess.DEVNULL)
        with open(self.directory + "/cluster.json", encoding="utf-8") as f:
            self.nodes = {k + 1: node for k, node in enumerate(json.load(f)["nodes"])}
        self.number_of = {node["id"]: k for k, node in self.nodes.items()}

    def connect(self, k):
        host, port = self.nodes[k]["sql"].rsplit(":", 1)
        return psycopg2.connect(host=host, port=port, user="postgres", dbname="postgres")

    def ask(self, k, path, method="GET", body=None):
        """The control plane of node k."""
        http_connection = http.client.HTTPConnection(self.nodes[k]["http"], timeout=600)
        try:
            http_connection.request(method, "/api/v1/" + path, json.dumps(body) if body is not None else None,
                                    {"Content-Type": "application/json"})
            answer = http_connection.getresponse()
            text = answer.read()
            if answer.status >= 300:
                raise RuntimeError(f"{method} {path}: {answer.status} {text.decode()}")
            return json.loads(text)
        finally:
            http_connection.close()

    def admin(self, *arguments):
        """linera-admin, asking the nodes but the first."""
        urls = ",".join("http://" + node["http"] for k, node in self.nodes.items() if k > 1)
        return subprocess.run([PROGRAMS + "/linera-admin", *arguments, "--http", urls], check=True, stdout=subprocess.PIPE, text=True).stdout

    def lead(self, k):
        """Have node k hold all leases, once three replicas of everything are there."""
        while not (ranges := self.ranges(k)) or not all(has_three_voters(r) for r in ranges):
            pass
        for r in ranges:
            if r["leaseholder"] != self.nodes[k]["id"]:
                self.admin("range", "lease", str(r["id"]), "--to", str(self.nodes[k]["id"]))

    def await_caught_up(self):
        """Until every replica has all that was in the log when this began."""
        goal = None
        while True:
            ranges = self.ranges(1)
            goal = goal or (ranges and {r["id"]: r["last"] for r in ranges})
            if ranges and all(p["match"] >= goal[r["id"]] for r in ranges for p in r["replicas"]):
                return

    def ranges(self, k):
        """The ranges as seen by their leaseholders, which alone know the progress of the other replicas; None while a range has no leaseholder."""
        leaders = {r["id"]: r["leaseholder"] for r in self.ask(k, "ranges?limit=1000")["ranges"]}
        if not all(leaders.values()):
            return None
        ranges = [self.ask(self.number_of[node], f"ranges/{r}")["range"] for r, node in leaders.items()]
        return ranges if all(r["leaseholder"] == leaders[r["id"]] for r in ranges) else None


class Load:
    """Clients that each put money into random accounts, and write down in the same transaction that they did.

    Each attempt has a key of its own, so that in the end the table tells about every answer whether it was true: what was
    acknowledged is there, what was said to have failed is not, and the sums agree."""

    def __init__(self, cluster, clients, seed):
        self.cluster = cluster
        self.seed = seed
        self.lock = threading.Condition()
        self.acknowledged, self.failed, self.unknown = set(), set(), set()
        self.errors = {}  # SQLSTATE -> how often clients of nodes that were up saw it
        self.wrong = []   # what no client should see
        self.down = set()
        self.is_over = False
        self.watch = None # called with the lock: node, when it began, when it ended, whether it committed
        with cluster.connect(1) as conn, conn.cursor() as cur:
            cur.execute("create table account (id int primary key, balance bigint not null)")
            cur.execute("create table entry (id bigint primary key, account int not null, amount int not null)")
            cur.execute("insert into account select i, %s from generate_series(1, %s) i", (START, ACCOUNTS))
        self.threads = [threading.Thread(target=self._client, args=(c, clients, c % len(cluster.nodes) + 1), daemon=True)
                        for c in range(clients)]

    def start(self):
        for t in self.threads:
            t.start()

    def stop(self):
        with self.lock:
            self.is_over = True
            self.lock.notify_all()
        for t in self.threads:
            t.join()

    def await_commits(self, count):
        """Wait for so many commits more."""
        with self.lock:
            target = len(self.acknowledged) + count
            if not self.lock.wait_for(lambda: len(self.acknowledged) >= target or self.wrong, 60):
                sys.exit("no commits for a minute")
        self.fail_if_wrong()

    def fail_if_wrong(self):
        if self.wrong:
            sys.exit("a client saw what it should not: " + self.wrong[0])

    # ---- a client ------------------------------------------------------------------------------------------

    def _client(self, number, clients, node):
        rng = random.Random(f"{self.seed} {number}")
        key = number
        conn = None
        while not self.is_over:
            key += clients
            begun = time.monotonic()
            try:
                conn = conn or self.cluster.connect(node)
                self._pay(conn, key, rng.randint(1, ACCOUNTS), rng.randint(1, 9))
                self._note(self.acknowledged, key, node, begun)
            except psycopg2.Error as e:
                self._note(self.failed if e.pgcode in RETRYABLE else self.unknown, key, node, begun)
                conn = self._go_on(conn, node, e)

    @staticmethod
    def _pay(conn, key, account, amount):
        with conn.cursor() as cur:
            cur.execute("update account set balance = balance + %s where id = %s", (amount, account))
            cur.execute("insert into entry values (%s, %s, %s)", (key, account, amount))
        conn.commit()

    def _note(self, outcome, key, node, begun):
        now = time.monotonic()
        with self.lock:
            outcome.add(key)
            if self.watch is not None:
                self.watch(node, begun, now, outcome is self.acknowledged)
            self.lock.notify_all()

    def _go_on(self, conn, node, e):
        """The connection to use after an error; None: a new one."""
        is_lost = conn is None or conn.closed != 0
        with self.lock:
            if is_lost and node in self.down:
                self.lock.wait_for(lambda: node not in self.down or self.is_over)
                return None
            self.errors[e.pgcode] = self.errors.get(e.pgcode, 0) + 1
            if e.pgcode not in RETRYABLE:
                self.wrong.append(f"node {node}: {e.pgcode}: {str(e).strip()}")
        if is_lost:
            return None
        conn.rollback()
        return conn

    # ---- the end -------------------------------------------------------------------------------------------

    def verify(self, k):
        """Whether all that clients were told is true, as node k sees it."""
        with self.cluster.connect(k) as conn, conn.cursor() as cur:
            cur.execute("select id, account, amount from entry")
            rows = cur.fetchall()
            cur.execute("select id, balance from account")
            balances = dict(cur.fetchall())
        present = {row[0] for row in rows}
        lost, undead = self.acknowledged - present, self.failed & present
        expected = {i: START for i in range(1, ACCOUNTS + 1)}
        for _, account, amount in rows:
            expected[account] += amount
        wrong = [i for i in expected if balances.get(i) != expected[i]]
        if lost:
            sys.exit(f"node {k}: {len(lost)} acknowledged commits are lost, for example {min(lost)}")
        if undead:
            sys.exit(f"node {k}: {len(undead)} transactions are there that were said to have failed, for example {min(undead)}")
        if len(present) != len(rows) or wrong:
            sys.exit(f"node {k}: balances and entries disagree, for example of account {wrong[:1]}")
        return len(rows)


class Pgbench:
    """pgbench's own TPC-B through some of the nodes, with the time of each transaction."""

    def __init__(self, cluster, nodes, clients, scale):
        self.cluster, self.nodes, self.clients = cluster, nodes, clients
        self.environment = dict(os.environ, PGUSER="postgres", PGDATABASE="postgres")
        self.directory = cluster.directory + "/pgbench"
        os.mkdir(self.directory)
        made = subprocess.run(["pgbench", "-i", "-q", "-s", str(scale), *self._at(nodes[0])], env=self.environment,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
        if made.returncode != 0:
            sys.exit(made.stderr)

    def _at(self, k):
        host, port = self.cluster.nodes[k]["sql"].rsplit(":", 1)
        return ["-h", host, "-p", port]

    def start(self, seconds, *options):
        self.running = [
            subprocess.Popen(["pgbench", "-n", "-M", "prepared", "-c", str(self.clients // len(self.nodes)), "-T", str(seconds), "-l",
                              "--log-prefix", f"{self.directory}/{k}", "--failures-detailed", *options, *self._at(k)],
                             env=self.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) for k in self.nodes]

    def is_over(self):
        return all(p.poll() is not None for p in self.running)

    def wait(self):
        """The transactions as (end, seconds, whether it committed), in order; an error other than a conflict ends the test."""
        for p in self.running:
            errors = p.communicate()[1]
            if p.returncode != 0:
                sys.exit("pgbench: " + errors.strip())
        done = []
        for name in os.listdir(self.directory):
            with open(f"{self.directory}/{name}", encoding="utf-8") as f:
                for line in f:
                    words = line.split()
                    end = int(words[4]) + int(words[5]) / 1e6
                    done.append((end, int(words[2]) / 1e6 if words[2].isdigit() else 0, words[2].isdigit()))
            os.remove(f"{self.directory}/{name}")
        return sorted(done)

    def verify(self, k, committed):
        """Whether node k has all that was committed, once: the sums are TPC-B's own."""
        with self.cluster.connect(k) as conn, conn.cursor() as cur:
            cur.execute("select (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers),"
                        " (select sum(bbalance) from pgbench_branches), (select coalesce(sum(delta), 0) from pgbench_history),"
                        " (select count(*) from pgbench_history)")
            *sums, count = cur.fetchone()
        if len(set(sums)) != 1 or count != committed:
            sys.exit(f"node {k}: the sums are {sums}, and of {committed} transactions there are {count}")


def percentile(values, p):
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * p / 100))]
