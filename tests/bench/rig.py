"""What the benchmarks of clusters share: servers on this machine, programs run against them, runs in turns, and verdicts.

The programs come from $LINERA_BIN (default: bin). All servers have their default settings, but for $LINERA_WORKERS, and sync their commits.
Clients use no TLS."""
import argparse
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import time
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[1:1] = [HERE + "/../trials", HERE + "/../diff"]
os.environ.setdefault("LINERA_BIN", HERE + "/../../bin")
os.environ.update(PGUSER="postgres", PGDATABASE="postgres", PGSSLMODE="disable")

# pylint: disable=wrong-import-position
from cluster import PROGRAMS, has_three_voters, running_cluster
from servers import PG_BIN, DurablePostgres, servers

BEGAN = time.monotonic()


def arguments(description, parts=(), **options):
    """The command line. Each option is name=(default, help); with `parts`, --parts chooses among them."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    if parts:
        parser.add_argument("--parts", nargs="+", choices=parts, default=parts, help="what to measure; default all")
    for name, (default, text) in options.items():
        parser.add_argument("--" + name.replace("_", "-"), type=type(default), default=default, metavar="N", help=f"{text}; default {default}")
    return parser.parse_args()


def say(text):
    """Progress, on stderr."""
    print(f"{time.monotonic() - BEGAN:6.1f} s  {text}", file=sys.stderr, flush=True)


def until(condition, seconds):
    """How long it took until `condition()` held; None if it did not within `seconds`."""
    began = time.monotonic()
    while not condition():
        if time.monotonic() > began + seconds:
            return None
        time.sleep(0.1)
    return time.monotonic() - began


# ---- programs ----------------------------------------------------------------------------------------------

def start(*command):
    return subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def finish(process, allowed=(0,)):
    """Its standard output. Any other exit code ends the benchmark."""
    out, errors = process.communicate()
    if process.returncode not in allowed:
        sys.exit(f"{' '.join(process.args)}: exit {process.returncode}\n{errors or out}")
    return out


def run(*command):
    return finish(start(*command))


def timed(*command):
    began = time.monotonic()
    run(*command)
    return time.monotonic() - began


def cpu_seconds(pids):
    """What these processes and their children have used, living or ended."""
    parents, ticks = {}, {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            fields = file.read().rsplit(") ", 1)[1].split()
            parents[int(pid)], ticks[int(pid)] = int(fields[1]), sum(map(int, fields[11:15]))
    return sum(n for pid, n in ticks.items() if pid in pids or parents[pid] in pids) / os.sysconf("SC_CLK_TCK")


# ---- servers -----------------------------------------------------------------------------------------------

class Target:
    """Servers, and the addresses at which the clients of a benchmark reach them."""

    def __init__(self, name, gateways, pids, cluster=None):
        self.name, self.gateways, self.pids, self.cluster = name, gateways, pids, cluster
        self.url = f"postgresql://{','.join(gateways)}"

    def gateway(self, turn):
        """Host and port, for clients that know one address only."""
        return self.gateways[turn % len(self.gateways)].rsplit(":", 1)

    def gateway_url(self, turn):
        return "postgresql://" + ":".join(self.gateway(turn))

    def cpu(self):
        return cpu_seconds(self.pids)

    def settle(self, seconds=20):
        """Wait until compactions and vacuum are over, so that they do not slow down the next target."""
        def is_quiet():
            before = self.cpu()
            time.sleep(0.2)
            return self.cpu() - before < 0.035
        if self.cluster is None:
            run("psql", "-Xc", "checkpoint", self.url)
        until(is_quiet, seconds)

    def init(self, workload, *options, turn=0):
        """Seconds of linera-bench init."""
        return timed(PROGRAMS + "/linera-bench", "init", workload, "--drop", "--url", self.gateway_url(turn), *options)

    def start_bench(self, workload, *options):
        return start(PROGRAMS + "/linera-bench", "run", workload, "--url", self.url, "--spread", "--format", "json", *options)

    def bench(self, workload, *options):
        """The document of linera-bench run."""
        return json.loads(finish(self.start_bench(workload, *options)))


class Standby(DurablePostgres):
    def follow(self, primary, name):
        self.spawn([PG_BIN + "/pg_basebackup", "-D", self.folder, "-R", "-c", "fast", "--no-sync",
                    "-d", f"host={primary.host} port={primary.port} application_name={name}"])
        if self.process.wait() != 0:
            self.give_up()
        self.start()


@contextlib.contextmanager
def postgres(kind=DurablePostgres):
    """PostgreSQL 15 with two streaming standbys. A commit waits for one of them, as a range's does."""
    with servers((kind,)) as (primary,), contextlib.ExitStack() as stack:
        pids = [primary.process.pid]
        for name in "s1", "s2":
            standby = Standby(f"{primary.folder}-{name}", *primary.flags)
            stack.callback(standby.stop)
            standby.follow(primary, name)
            pids.append(standby.process.pid)
        target = Target("PostgreSQL", [f"{primary.host}:{primary.port}"], pids)
        run("psql", "-X", "-c", "alter system set synchronous_standby_names = 'ANY 1 (s1, s2)'", "-c", "select pg_reload_conf()", target.url)
        synchronous = "select count(*) from pg_stat_replication where sync_state = 'quorum'"
        if until(lambda: run("psql", "-XAtc", synchronous, target.url).strip() == "2", 30) is None:
            sys.exit("PostgreSQL's standbys do not become synchronous")
        yield target


def ranges(cluster, k=1):
    """All ranges, as node k knows them."""
    return cluster.ask(k, "ranges?limit=1000")["ranges"]


def change_setting(cluster, name, value):
    cluster.ask(1, "settings/" + name, "PUT", {"value": str(value)})


def metric(node, name):
    with urllib.request.urlopen(f"http://{node['http']}/metrics") as answer:
        return float(re.search(rf"^{name} (\S+)", answer.read().decode(), re.M)[1])


def check_ranges(cluster):
    """How many replicas and indexes differ, or could not be compared. They are named on stderr."""
    addresses = ",".join("http://" + node["http"] for node in cluster.nodes.values())
    check = start(PROGRAMS + "/linera-admin", "range", "check", "--http", addresses)
    findings = finish(check, (0, 1, 5))
    sys.stderr.write(findings)
    return max(len(findings.splitlines()), int(check.returncode != 0))


def has_all_leases(cluster, k):
    return all(r["leaseholder"] == cluster.nodes[k]["id"] for r in ranges(cluster, k))


@contextlib.contextmanager
def linera(name, count, gateways=None, leases_at=None, options=(), launcher=None):
    """A cluster of `count` nodes. Clients use the nodes `gateways` (default: all); `leases_at` is a node that keeps all leases."""
    with running_cluster(count, *options, launcher=launcher) as cluster:
        if count > 1 and until(lambda: all(map(has_three_voters, ranges(cluster))), 60) is None:
            sys.exit("the ranges do not get their replicas")
        if leases_at is not None:
            change_setting(cluster, "range.pin_leases", cluster.nodes[leases_at]["id"])
            if until(lambda: has_all_leases(cluster, leases_at), 60) is None:
                sys.exit(f"the leases do not come to node {leases_at}")
        yield Target(name, [cluster.nodes[k]["sql"] for k in gateways or cluster.nodes], [n["pid"] for n in cluster.nodes.values()], cluster)
        if leases_at is not None and not has_all_leases(cluster, leases_at):
            sys.exit(f"{name}: leases have left node {leases_at}, so the figures are not what they claim")


# ---- figures -----------------------------------------------------------------------------------------------

def in_turns(what, targets, rounds, measure):
    """Call measure(target, round) for each target in each round, in alternating order, because a shared machine changes its speed.

    `measure` returns a dictionary of figures. The result has for each figure, and in it for each target, the values of all rounds."""
    figures = {}
    for turn in range(rounds):
        for target in targets if turn % 2 == 0 else reversed(targets):
            found = measure(target, turn)
            say(f"{what}, {target.name}: " + "; ".join(f"{name} {number(value)}" for name, value in found.items()))
            for name, value in found.items():
                figures.setdefault(name, {}).setdefault(target, []).append(value)
    return figures


def ratio(values, others):
    """The median of the ratios within each round."""
    return statistics.median(a / b for a, b in zip(values, others))


def number(value):
    if value is None:
        return "never"
    return f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:#.3g}"


def table(heading, rows):
    for row in heading, ["---"] * len(heading), *rows:
        print("| " + " | ".join(map(str, row)) + " |")
    print(flush=True)


class Verdicts:
    """Figures compared with their bounds."""

    def __init__(self):
        self.rows = []

    def _add(self, what, value, bound, holds):
        self.rows.append((what, number(value), bound, "met" if holds else "MISSED"))

    def at_least(self, what, value, bound):
        self._add(what, value, f"at least {bound:,g}", value >= bound)

    def at_most(self, what, value, bound):
        """`value` None is a time that never came."""
        self._add(what, value, f"at most {bound:,g}", value is not None and value <= bound)

    def conclude(self):
        """Print them, and exit with 5 if a bound is missed. Inside of linera(), that keeps the cluster's directory."""
        table(("figure", "measured", "bound", "verdict"), self.rows)
        if any(row[-1] != "met" for row in self.rows):
            sys.exit(5)
