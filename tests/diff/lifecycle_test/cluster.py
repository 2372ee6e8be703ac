"""LineraDB's side: sessions on all nodes, and a client that repeats a request after a conflict or the loss of its node."""
import concurrent.futures
import contextlib
import json
import time

from three_nodes import TIMEOUT_SECONDS, wait_until

from . import Finding

SESSIONS = 12                                    # session N is at node N % 3, which spreads its sessions over its workers
ATTEMPTS = 10
OPEN_JOBS = """select id from linera_catalog.jobs
               where state in ('running', 'reverting') and kind not in ('statistics', 'erasure', 'subscription', 'archive')"""
COUNTERS = "linera_storage_column_rows_total", "linera_storage_compactions_total", "linera_raft_files_total", "linera_raft_snapshots_sent_total"


class Cluster:
    def __init__(self, nodes, counts, caches_results):
        self.nodes, self.counts, self.caches_results = nodes, counts, caches_results
        self.database, self.session = "postgres", 0
        self.clients, self.prepared = {}, {}     # by session
        self.down = None                         # at most one node
        self.lost = []                           # killed for good, and not replaced yet
        self.kill_after = None                   # seconds: the node of the next request is killed during it
        self.repeated = False                    # the last request lost its node, so it may have been sent twice

    def node(self):
        """The node of the current session. If it is down, the client fails over to the next session."""
        if self.nodes[self.session % 3] is self.down:
            self.session = (self.session + 1) % SESSIONS
        return self.nodes[self.session % 3]

    def client(self):
        node = self.node()
        if self.session not in self.clients:
            settings = {"linera.result_cache": "forced"} if self.caches_results else None
            self.clients[self.session], self.prepared[self.session] = node.connect(self.database, TIMEOUT_SECONDS, settings), {}
        return self.clients[self.session]

    def disconnect(self, sessions=range(SESSIONS)):
        for session in self.clients.keys() & sessions:
            self.clients.pop(session).close()

    def use(self, database):
        self.disconnect()
        self.database = database

    # ---- requests ----

    def query(self, sql, copied=None):
        def send():
            for _ in range(ATTEMPTS):
                results = self.client().query(sql, copied)
                if results[-1].state is not None and sql.startswith("begin"):
                    self.client().query("rollback")
                if results[-1].state not in ("40001", "40P01"):
                    break
                self.counts["retries"] += 1
            return results
        return self.request(send)

    def rows(self, sql):
        """The rows of a statement that must succeed."""
        result = self.query(sql)[-1]
        if result.state is not None:
            raise Finding(f"error {result.state}", f"{result.message}: {sql}")
        return result.rows

    def admin(self, *arguments):
        def send():
            node = self.node()
            done = node.admin(*arguments, fallbacks=[other for other in self.nodes if other not in (node, self.down)])
            if done.returncode == 3:
                raise ConnectionError(done.stderr)
            return done
        return self.request(send)

    def request(self, send):
        delay, self.kill_after, self.repeated = self.kill_after, None, False
        if delay is None:
            return send()
        self.start_node()
        self.client()
        victim = self.node()
        self.collect_counters(victim)
        with self.nodes[(self.session + 1) % 3].connect() as watcher, concurrent.futures.ThreadPoolExecutor() as pool:
            first, end = pool.submit(send), time.monotonic() + delay
            while not first.done() and time.monotonic() < end:
                if watcher.query(OPEN_JOBS)[0].rows:
                    self.counts["kills during a job"] += 1
                    break
            self.repeated = not first.done()
            victim.kill()
        self.mark_down(victim)
        with contextlib.suppress(ConnectionError):
            return first.result()
        self.counts["repeated requests"] += 1
        return send()

    def await_jobs(self):
        wait_until("all jobs have ended", lambda: not self.rows(OPEN_JOBS))

    def check_indexes(self, table=None, database=None):
        """Compare indexes with their tables, and replicas with each other."""
        def is_complete():
            done = self.admin("range", "check", *(["--table", f"{database or self.database}.public.{table}"] if table else []))
            reasons = {finding["what"] for finding in json.loads(done.stdout or "{}").get("findings", [])}
            # A replica that catches up by a snapshot skips the entry at which all are compared, and gossip takes a second to report a restart.
            if done.returncode != 0 and not (reasons and reasons <= {"the replica is behind its leader", "the node is down"}):
                raise Finding("range check fails", (done.stderr + done.stdout)[:1500])
            return done.returncode == 0
        wait_until("all replicas have caught up for the range check", is_complete)

    # ---- nodes ----

    def mark_down(self, node):
        self.down = node
        self.disconnect(range(self.nodes.index(node), SESSIONS, 3))

    def stop_node(self, gracefully):
        self.start_node()
        node = self.node()
        self.collect_counters(node)
        if gracefully:
            node.stop()
            if node.process.returncode not in (0, -9):
                raise Finding("crash", "during a shutdown")
        else:
            node.kill()
        self.mark_down(node)

    def start_node(self):
        node, self.down = self.down, None
        if node is not None:
            try:
                node.start()
            except SystemExit as error:
                if isinstance(error.code, int):  # a signal
                    raise
                raise Finding("restart", error.code) from error

    @contextlib.contextmanager
    def losing_quorum(self, lagging):
        """The ranges that begin at the keys `lagging` lose the commits of the block. All other ranges keep them.

        The current session's node is down during the block. Of the other two, one has a replica of each range, and the other only of the
        lagging ones; a fourth node has the rest. Both are then lost, and replaced.
        """
        def is_placed():
            placed = True
            for r in survivor.ranges():
                wanted = {survivor.id, lost[0].id, lost[1].id if r["start_key"] in lagging else fourth.id}
                placed &= set(r["nodes"]) == wanted and len(r["replicas"]) == 3
                for old, new in zip(set(r["nodes"]) - wanted, wanted - set(r["nodes"])):
                    survivor.admin("range", "move", r["id"], "--from", old, "--to", new)
            return placed

        def is_recovered():
            fourth.admin("recover", *(node.id for node in lost), "--yes")
            states = {node["id"]: node["state"] for node in json.loads(fourth.get("api/v1/nodes"))["nodes"]}
            return all(states[node.id] in ("lost", "decommissioned") for node in lost)

        survivor = self.node()
        lost = [node for node in self.nodes if node is not survivor]
        for name in "range.balance", "range.follow_clients":
            survivor.admin("settings", "set", name, 0)
        fourth = survivor.start_peer()
        try:
            wait_until("the ranges are placed", is_placed)
            self.stop_node(gracefully=False)
            yield
            for node in lost:
                self.collect_counters(node)
                node.kill()
            self.lost = lost
            self.disconnect()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                declared = pool.submit(wait_until, "the nodes are declared lost", is_recovered)
                self.start_node()                # it may wait for a quorum
                declared.result()
        except BaseException:
            fourth.kill()
            raise
        self.nodes[self.nodes.index(lost[1])] = fourth
        lost[0].replace(survivor)
        self.lost = []
        survivor.await_replicas()
        self.counts["recoveries"] += 1

    def collect_counters(self, node):
        self.counts.update({name: node.metric(name) for name in COUNTERS})
        for outcome in ("hit", "miss", "changed") if self.caches_results else ():
            self.counts[f"result cache {outcome}"] += node.metric(f'linera_sql_result_cache_lookups_total{{outcome="{outcome}"}}')

    def check_alive(self):
        for node in self.nodes:
            if node is not self.down and node not in self.lost and node.process.poll() is not None:
                raise Finding("crash", f"exit status {node.process.returncode}\n{node.log()[-3000:]}")
