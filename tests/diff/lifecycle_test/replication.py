"""The actions of logical replication. A slot follows all tables through any step, and a subscription copies one table for a few steps."""
import collections
import json

from three_nodes import wait_until

from . import Finding

TABLES = """select relname, c.oid from pg_class c join pg_attribute on attrelid = c.oid
            where relnamespace = 'public'::regnamespace and relkind = 'r' and attname in ('id', 'k') group by 1, 2 having count(*) = 2"""
MIRROR = "mirror"


class Replication:
    def __init__(self, cluster):
        self.cluster = cluster
        self.slot_database, self.followed = None, {}     # (table, OID) -> its (id, k) at the slot's position
        self.subscribed, self.mirrored = None, None      # the query that compares the table, and the table

    def _contents(self):
        return {(name, oid): collections.Counter(self.cluster.rows(f"select id, k from only {name}")) for name, oid in self.cluster.rows(TABLES)}

    def read_slot(self):
        """The slot's changes must turn the tables of the last call into today's."""
        now = self._contents()
        if self.slot_database != self.cluster.database:
            self.cluster.rows("select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = 'every'")
            self.cluster.rows("select pg_create_logical_replication_slot('every', 'linera_json')")
            self.slot_database, self.followed = self.cluster.database, now
        tables = {name: rows for (name, oid), rows in self.followed.items() if (name, oid) in now}
        for (line,) in self.cluster.rows("select encode(data, 'hex') from pg_logical_slot_get_binary_changes('every', null, null)"):
            change = json.loads(bytes.fromhex(line))
            if change.get("table") in tables:
                self.cluster.counts["streamed " + change["op"]] += 1
                if change["op"] == "truncate":
                    tables[change["table"]].clear()
                for side, sign in ("old", -1), ("new", 1):
                    if side in change:
                        tables[change["table"]][str(change[side]["id"]), str(change[side]["k"])] += sign
        for (name, _), rows in now.items():
            if tables.get(name, rows) != rows:
                raise Finding("the stream differs", f"{name}: lacks {str(rows - tables[name])[:300]}, adds {str(tables[name] - rows)[:300]}")
        self.followed = now

    def _at_mirror(self, sql):
        with self.cluster.node().connect(MIRROR) as client:
            result = client.query(sql)[-1]
        if result.state is not None:
            raise Finding(f"error {result.state}", f"{result.message}: {sql}")
        return result.rows

    def subscribe(self, table, columns):
        if self.subscribed or self.cluster.query(f"select {columns} from {table} limit 0; create publication p for table {table}")[-1].state:
            return
        self.cluster.start_node()
        self.cluster.rows(f"create database {MIRROR} template {self.cluster.database}")
        self._at_mirror(f"truncate {table} cascade")
        # Stored rows may violate a check that is not valid, or whose function was replaced.
        for (sql,) in self._at_mirror("""select format('alter table %s drop constraint if exists %I', conrelid::regclass, conname) from pg_constraint
                                         where contype = 'c' and conrelid <> 0 and conislocal order by coninhcount"""):
            self._at_mirror(sql)
        hosts = ",".join(f"127.0.0.1:{node.port}" for node in self.cluster.nodes)
        self._at_mirror(f"create subscription s connection 'postgresql://postgres@{hosts}/{self.cluster.database}' publication p")
        self.mirrored = table
        self.subscribed = f"select count(*), sum(hashtext(({columns})::text)) from {table}"

    def unsubscribe(self):
        def is_equal():
            for state, error in self._at_mirror("select state, error from linera_catalog.subscriptions"):
                if state == "paused":
                    raise Finding("a subscription pauses", error)
            return self._at_mirror(self.subscribed) == self.cluster.rows(self.subscribed)
        if self.subscribed:
            wait_until("the subscriber has caught up", is_equal)
            self._at_mirror("drop subscription s")
            if not self.cluster.down:
                self.cluster.check_indexes(self.mirrored, MIRROR)
            self.cluster.rows(f"drop database {MIRROR} with (force)")
            self.cluster.rows("drop publication p")
            self.cluster.counts["subscriptions"] += 1
            self.subscribed = None
