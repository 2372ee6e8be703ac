"""Clusters of nodes that each have a CPU quota and an address of their own, and workloads that grow with them. Needs root, and a private network."""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import rig

WORKLOADS = "tpcc", "tpcc-any", "forum", "kv"
SQL_PORT, RPC_PORT, HTTP_PORT = 5432, 7432, 8432  # in a private network namespace
PERIOD_US, WARM_S = 10000, 3
COUNTED = {"messages": "rpc_messages_sent", "proposals": "raft_proposals", "changes": "placement_(?:splits|merges|lease_moves|replica_moves)"}

FORUM_TABLES = """
    create table board (id bigserial primary key, name text);
    create table topic (id bigserial primary key, board_id int8 not null references board, subject text, replies int not null default 0);
    create table reply (id bigserial primary key, topic_id int8 not null references topic, message text, posted timestamptz default now());
    insert into board (name) select md5(n::text) from generate_series(1, 10000) n;
    insert into topic (board_id, subject) select ceil(random() * 10000), md5(n::text) from generate_series(1, 100000) n;
    insert into reply (topic_id, message) select ceil(random() * 100000), md5(n::text) from generate_series(1, 200000) n;
    create index on topic (board_id);
    create index on reply (topic_id);"""
FORUM_PAGE = r"""\set topic random(1, 100000)
select board_id from topic where id = :topic \gset
select name from board where id = :board_id;
select id, subject, replies from topic where board_id = :board_id order by id limit 20;
select message, posted from reply where topic_id = :topic order by id desc limit 10;
\if random(1, 100) <= 25
begin;
insert into reply (topic_id, message) values (:topic, 'I have the same question') returning id;
update topic set replies = replies + 1 where id = :topic;
commit;
\endif
"""


class SmallNode:
    def __init__(self, folder, host, peers, programs):
        self.is_v1 = os.path.isdir("/sys/fs/cgroup/cpu")
        self.group = Path(f"/sys/fs/cgroup/{'cpu' * self.is_v1}/linera-{os.getpid()}-{host}")
        self.group.mkdir()
        self.host, self.store = host, f"{folder}/{host}"
        addresses = [f"--{name}={host}:{port}" for name, port in (("sql", SQL_PORT), ("rpc", RPC_PORT), ("http", HTTP_PORT))]
        self.options = ["--store=" + self.store, "--user=postgres", "--workers=1", "--cache=256MiB", *addresses, *peers]
        self.start(programs)

    def start(self, programs):
        with open(self.store + ".log", "ab") as log:
            self.process = subprocess.Popen([programs + "/linera-node", *self.options], stdout=subprocess.DEVNULL, stderr=log,
                                            preexec_fn=lambda: (self.group / "cgroup.procs").write_text(str(os.getpid())))

    def answers(self):
        return subprocess.run(["psql", "-Xc", "select", "-h", self.host], capture_output=True, check=False).returncode == 0

    def limit(self, cores):
        """None removes the limit."""
        quota_us = round(cores * PERIOD_US) if cores else -1 if self.is_v1 else "max"
        files = {"cpu.cfs_period_us": PERIOD_US, "cpu.cfs_quota_us": quota_us} if self.is_v1 else {"cpu.max": f"{quota_us} {PERIOD_US}"}
        for name, value in files.items():
            (self.group / name).write_text(str(value))

    def get(self, path):
        with urllib.request.urlopen(f"http://{self.host}:{HTTP_PORT}/{path}") as answer:
            return answer.read().decode()

    def counters(self):
        text = self.get("metrics")
        return {name: sum(map(float, re.findall(rf"\nlinera_{metric}_total(?:{{.*}})? (\S+)", text))) for name, metric in COUNTED.items()}

    def remove(self):
        self.process.kill()
        self.process.wait()
        self.group.rmdir()


class SmallCluster(rig.Target):
    """It ends with `stack`. After a failure its directory stays, with the logs."""

    def __init__(self, stack, count, programs=rig.PROGRAMS):
        super().__init__(f"{count} nodes", [], [], self)
        self.stack, self.folder, self.nodes = stack, tempfile.mkdtemp(prefix="linera-"), []
        stack.push(self._clean_up)
        self.grow(count, programs)

    def _clean_up(self, failure, *_):
        if failure or "LINERA_KEEP" in os.environ:
            print("the cluster's logs and stores are in " + self.folder, file=sys.stderr)
        else:
            shutil.rmtree(self.folder)

    def grow(self, count, programs=rig.PROGRAMS):
        """Add nodes until there are `count`. Later loads use all of them."""
        hosts, old = [f"127.0.1.{k}" for k in range(1, count + 1)], len(self.nodes)
        addresses = ",".join(f"{host}:{RPC_PORT}" for host in hosts[:old or count])
        peers = [("--join=" if old else "--peers=") + addresses] if count > 1 else []
        for host in hosts[old:]:
            self.nodes.append(SmallNode(self.folder, host, peers, programs))
            self.stack.callback(self.nodes[-1].remove)
        self.gateways = [f"{host}:{SQL_PORT}" for host in hosts]
        self.url = "postgresql://" + ",".join(self.gateways)
        self._await_nodes()

    def restart(self, nodes):
        """Stop these nodes together, and start them with this build's program."""
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            if node.process.wait() != 0:
                sys.exit(f"the node at {node.host} has ended with {node.process.returncode}")
        for node in nodes:
            node.start(rig.PROGRAMS)
        self._await_nodes()

    def _await_nodes(self):
        self.pids = [node.process.pid for node in self.nodes]
        if rig.until(lambda: all(node.answers() for node in self.nodes), 60) is None:
            sys.exit("the nodes do not start")

    def limit(self, cores):
        for node in self.nodes:
            node.limit(cores)

    def counters(self):
        each = [node.counters() for node in self.nodes]
        return {name: sum(counters[name] for counters in each) for name in COUNTED}


class Load:
    """One of WORKLOADS, with the rows and clients for `size` nodes. Creating it fills the tables."""

    def __init__(self, target, name, size):
        self.target, self.name, self.size = target, name, size
        self.errors = 0  # failed operations of all runs
        if name == "forum":
            rig.run("psql", "-X", "-c", FORUM_TABLES, "-c", "analyze", target.gateway_url(0))
            Path(target.folder, "page.sql").write_text(FORUM_PAGE, encoding="ascii")
        elif name == "kv":
            target.init("kv", "--keys", 200000)
        else:  # with one warehouse more, the clients of each are at different nodes
            target.init("tpcc", "--scale", 0.1, "--warehouses", 4 * size + (name == "tpcc-any"))
        target.settle()

    def start(self, seconds):
        """Returns the processes for finish(), once they have warmed up."""
        if self.name == "forum":
            options = "-n", "--protocol=prepared", "--max-tries=20", "--client=24", f"--file={self.target.folder}/page.sql"
            processes = [rig.start("pgbench", *options, "--time", WARM_S + seconds, self.target.gateway_url(k)) for k in range(self.size)]
        else:
            options = (("kv", "--reads", 50, "--clients", 24 * self.size) if self.name == "kv" else
                       ("tpcc", "--clients", 8 * self.size + 2 * (self.name == "tpcc-any")))
            times = "--warmup", f"{WARM_S}s", "--duration", f"{seconds}s"
            processes = [self.target.start_bench(*options, *times, "--no-check", "--on-error", "continue")]
        for process in processes:
            self.target.stack.callback(process.kill)
        time.sleep(WARM_S)
        return processes

    def finish(self, processes):
        """Returns the operations per second."""
        rate = 0
        for out in map(rig.finish, processes):
            if self.name == "forum":
                rate += float(re.search(r"\ntps = (\S+)", out)[1])
                self.errors += int(re.search(r"\nnumber of failed transactions: (\d+)", out)[1])
            else:
                report = json.loads(out)
                rate += report["operations"][-1]["per_second"]
                self.errors += report["operations"][-1]["errors"]
                for error in report["errors"]:
                    if error["failed"] > 0:
                        rig.say(f"{error['failed']} operations have failed with {error['sqlstate']}: {error['message']}")
        return rate

    def measure(self, seconds):
        """The operations per second, the messages and proposals of each, and the splits, merges and moves per minute."""
        processes = self.start(seconds)
        before = self.target.counters()
        time.sleep(seconds - 1)
        rates = {name: (value - before[name]) / (seconds - 1) for name, value in self.target.counters().items()}
        rate = self.finish(processes)
        if rate == 0:
            sys.exit(f"no operation has succeeded in {seconds} s")
        return {"rate": rate, "messages": rates["messages"] / rate, "proposals": rates["proposals"] / rate, "changes": 60 * rates["changes"]}
