"""What a step can do. An action skips its step if an earlier step that it needs is missing."""
import collections
import itertools
import json
import re
import time

from three_nodes import wait_until
from wire import escape

from . import Finding, vectors
from .cluster import ATTEMPTS
from .replication import Replication

# What repeated DDL answers if its first attempt has committed: the object exists, or no longer does.
ALREADY_DONE = {"42P07", "42701", "42710", "42P04", "42P01", "42703", "42704"}
SHARDS = r" WITH \(shards.*?\)"                   # PostgreSQL lacks this option
# PostgreSQL names the indexes of partitions again in ALTER TYPE, and numbers them in an order that the oracle loses with a dump.
CHOSEN_NAME = r"'(t\d+_p\d+)_\w+_(idx|key)\d*', '\1_\2'"
CATALOGS = [
    f"""select regexp_replace(relname, {CHOSEN_NAME}), relkind, pg_get_expr(relpartbound, oid),
        (select inhparent::regclass from pg_inherits where inhrelid = c.oid)
       from pg_class c where relnamespace = 'public'::regnamespace and not {vectors.IS_VECTOR_INDEX}""",
    """select table_name, column_name, rank() over (partition by table_name order by ordinal_position), udt_name, is_nullable, column_default,
       generation_expression from information_schema.columns where table_schema = 'public'""",
    f"""select conrelid::regclass, regexp_replace(conname, {CHOSEN_NAME}), convalidated,
        regexp_replace(pg_get_constraintdef(oid), '{SHARDS}', '') from pg_constraint
        where connamespace = 'public'::regnamespace""",
    f"""select regexp_replace(regexp_replace(pg_get_indexdef(indexrelid), '{SHARDS}', ''), {CHOSEN_NAME}), indisvalid
        from pg_index join pg_class c on c.oid = indexrelid where relnamespace = 'public'::regnamespace and not {vectors.IS_VECTOR_INDEX}""",
    "select pg_get_triggerdef(oid) from pg_trigger where not tgisinternal",
    "select proname, prosrc from pg_proc where pronamespace = 'public'::regnamespace",
    "select evtname, evtevent, evtfoid::regproc, evtenabled, evttags from pg_event_trigger",
    "select oid, md5(lo_get(oid)), obj_description(oid, 'pg_largeobject') from pg_largeobject_metadata",
    "select enumtypid::regtype, enumlabel from pg_enum",
    r"select rolname from pg_roles where rolname ~ '\d' union all select nspname from pg_namespace where nspname ~ '^x\d'",
]

RECOVERY_JOBS = "select count(*) from linera_catalog.jobs where kind = 'recovery'"

LOAD_SECONDS = 15
EAGER_ALLOCATOR = {"range.load_window_ms": 300, "range.busy_cpu_us": 1000, "range.split_by_load": 2}

RestorePoint = collections.namedtuple("RestorePoint", "position time backup")


def digest_of(table):
    return f"select count(*), sum(hashtext(r::text)) from {table} r"


def compare_rows(sql, got, expected):
    got, expected = collections.Counter(got), collections.Counter(expected)
    if got != expected:
        raise Finding("rows differ", f"{sql}\n  only LineraDB:   {str(list((got - expected).elements()))[:600]}"
                                     f"\n  only PostgreSQL: {str(list((expected - got).elements()))[:600]}")


def compare(sql, got, expected):
    states = got[-1].state, expected[-1].state
    # If several rows violate constraints, the order of the scan decides which one is reported.
    if states[0] != states[1] and not all(state and state.startswith("23") for state in states):
        raise Finding(f"{states[0] or 'success'} instead of {states[1] or 'success'}",
                      f"{sql}\n  LineraDB:   {got[-1].message}\n  PostgreSQL: {expected[-1].message}")
    if states[0] is None:
        for ours, theirs in zip(got, expected, strict=True):
            compare_rows(sql, [ours.tag, *ours.rows], [theirs.tag, *theirs.rows])


class Actions(Replication):
    """Each public method is an action."""

    def __init__(self, cluster, oracle, backups, key):
        super().__init__(cluster)
        self.oracle, self.backups, self.key_option = oracle, backups, ["--key", key] if key else []
        self.restore_points = {}                 # by name
        self.dropped, self.purged = {}, {}       # table -> position in the oracle's log
        self.kill_after, self.has_archive = None, False

    def _arm(self):
        """The next request is the one that interrupt() aims at."""
        self.cluster.kill_after, self.kill_after = self.kill_after, None

    def _ddl(self, sql, done=ALREADY_DONE, copied=None):
        """The results, or None if an interrupted first attempt has done the work."""
        self._arm()
        results = self.cluster.query(sql, copied)
        return None if self.cluster.repeated and results[-1].state in done else results

    def _error_of(self, sql):
        results = self._ddl(sql)
        return results and results[-1].state and f"{results[-1].state} {results[-1].message}"

    def _admin(self, *arguments):
        done = self.cluster.admin(*arguments)
        if done.returncode != 0:
            raise Finding(f"{arguments[0]} {arguments[1]} fails", (done.stderr + done.stdout)[:1500])
        return json.loads(done.stdout)

    def _compare(self, sql, got, expected):
        self.cluster.counts["expected errors" if expected[-1].state else "successful statements"] += 1
        if got is not None:
            compare(sql, got, expected)

    # ---- statements ----

    def query(self, sql):
        """A statement that changes nothing inside the database."""
        self._compare(sql, self.cluster.query(sql), self.oracle.client.query(sql))

    def write(self, sql):
        """One transaction that changes rows."""
        self._compare(sql, self.cluster.query(sql), self.oracle.change(sql))

    def ddl(self, sql):
        """One transaction that is safe to repeat."""
        self._compare(sql, self._ddl(sql), self.oracle.change(sql))

    def load(self, table, query, by_copy):
        """Insert the rows of a query. The table has a primary key, which refuses a repetition."""
        sql = f"insert into {table} {query}"
        if by_copy:
            text = "".join(line for result in self.oracle.client.query(f"copy ({query}) to stdout") for line, in result.rows)
            got = self._ddl(f"copy {table} from stdin", {"23505"}, text)
            if got and got[-1].tag:
                got[-1].tag = got[-1].tag.replace("COPY", "INSERT 0")
        else:
            got = self._ddl(sql, {"23505"})
        self._compare(sql, got, self.oracle.change(sql))

    def detach(self, table, partition):
        """DETACH CONCURRENTLY. An interrupted attempt may leave the partition pending."""
        sql = f"alter table {table} detach partition {partition}"
        got, expected = self._ddl(sql + " concurrently"), self.oracle.change(sql + " concurrently")
        if got is not None and self.cluster.repeated and got[-1].state == "55000" and expected[-1].state is None:
            got = self.cluster.query(sql + " finalize")
        self._compare(sql, got, expected)

    def attach(self, sql):
        self._compare(sql, self._ddl(sql, {"42809"}), self.oracle.change(sql))

    def execute(self, sql, *values):
        """A query that each session prepares once, and keeps through all later changes."""
        def run(client, name, parse):
            return client.ask(*[f"P {name} - {escape(sql)}"] * parse, f'B "" {name} - {"|".join(map(str, values))} -', 'E "" 0', "S")

        def outcome(lines):
            return [line.split()[2] if line[0] == "E" else line for line in lines if line[0] in "DCE"]

        client, names = self.cluster.client(), self.cluster.prepared[self.cluster.session]
        name = names.get(sql, f"s{len(names)}")
        for _ in range(ATTEMPTS):
            lines = run(client, name, sql not in names)
            if "1" in lines:
                names[sql] = name
            if "40001" not in outcome(lines):
                break
        compare_rows(f"{sql} with {values}", outcome(lines), outcome(run(self.oracle.client, '""', True)))

    def login(self, role):
        def attempt(server):
            try:
                server.connect(settings={"user": role}).close()
                return ["accepted"]
            except OSError:
                return ["refused"]
        compare_rows(f"login of {role}", attempt(self.cluster.node()), attempt(self.oracle.postgres))

    def tune(self, sql, table=None):
        """A statement for LineraDB alone, which must not change any answer."""
        if table is None:
            self.cluster.rows(sql)
        elif table in self.oracle.tables() and (error := self._error_of(sql)):
            raise Finding("tuning fails", error)

    def run_job(self, sql):
        """A job of pg_cron runs the statement once."""
        self.cluster.rows(f"create extension if not exists pg_cron; select cron.schedule('once', '1 second', $${sql}; delete from cron.job$$)")
        wait_until("the job has run", lambda: not self.cluster.rows("table cron.job"))
        self.cluster.rows("drop extension if exists pg_cron")
        self.oracle.change(sql)

    def expire(self, table, condition):
        self.cluster.rows(f"update {table} set at = '2001-01-01' where {condition}; alter table {table} set (expire_column = at, expire_after = '0')")
        wait_until("the rows have expired", lambda: not self.cluster.rows(f"select from {table} where {condition}"))
        self.oracle.change(f"delete from {table} where {condition}")

    def undo_rows(self, table, condition):
        (before,), = self.cluster.rows("select linera_hlc()")
        self.cluster.rows(f"delete from {table} where {condition} and id % 3 = 0; update {table} set k = -1 where {condition}")
        self.cluster.rows(f"restore table {table} to system time '{before}' where {condition}")

    def change_dialect(self, dialect):
        """The workload means the same in both dialects. Sessions keep theirs until they reconnect."""
        self.cluster.start_node()                        # every node must agree
        error = self._error_of(f"alter database {self.cluster.database} dialect {dialect}")
        if error and not error.startswith("0A000"):      # a build without the newer parser
            raise Finding("a change of the dialect fails", error)

    def reconnect(self):
        self.cluster.disconnect([self.cluster.session])

    def replace_function(self, name, definition):
        """Replace an immutable function. In the same transaction, recompute or drop what its old body has derived."""
        repairs = self.oracle.values(f"""
            select format('alter table %s drop constraint %I', conrelid::regclass, conname) from pg_constraint
                where contype = 'c' and conislocal and pg_get_constraintdef(oid) like '%{name}(%'
            union select 'reindex table ' || tablename from pg_indexes where indexdef like '%{name}(%' and indexdef not like '% ONLY %'
            union select format('update only %s set k = k', adrelid::regclass) from pg_attrdef where pg_get_expr(adbin, adrelid) like '%{name}(%'
            order by 1""")
        self.write("; ".join([definition, *repairs]))

    # ---- vector indexes ----

    def change_vector_index(self, table, sql):
        """`sql` has a place for the name of one of the table's vector indexes."""
        for (name,) in self.cluster.rows(f"""select min(relname) from pg_class c join pg_index on indexrelid = c.oid
                                             where indrelid = to_regclass('{table}') and {vectors.IS_VECTOR_INDEX} having count(*) > 0"""):
            self.tune(sql.format(name), table)

    def search(self, table, target, condition, limit, name=None):
        """A search for the nearest rows: now, or at the restore point `name`."""
        point, exact = self._with_history(name, [table]), vectors.distances(table, target, condition)
        expected = (self.oracle.query_at(point.position, exact) if point else self.oracle.client.query(exact))[-1]
        if expected.state is not None:
            return
        begin, sql = f"begin as of system time '{point.time}'" if point else "begin", vectors.search(table, target, condition, limit)
        results = self.cluster.query(f"{begin}; {vectors.THOROUGH}; explain {sql}; {sql}; commit")
        if results[-1].state is not None:
            raise Finding("a search fails", f"{results[-1].message}: {begin}; {sql}")
        vectors.check_search(f"{begin}; {sql}", results[-2].rows, expected.rows, limit)
        if any("Order By" in line for line, in results[-3].rows):
            self.cluster.counts["searches of a vector index" + " in the past" * bool(point)] += 1

    # ---- nodes, ranges and storage ----

    def interrupt(self, seconds):
        """Kill the node of the next DDL or job: as soon as a job runs, or after this time."""
        self.kill_after = seconds

    def stop_node(self, gracefully):
        self.cluster.stop_node(gracefully)

    def start_node(self):
        self.cluster.start_node()

    def recover(self, table, lagging, changes):
        """Loss-of-quorum recovery from a replica that has missed `changes` to `table`: pairs of a statement and whether it is DDL.

        `lagging` is the part that loses them: "descriptors", "jobs" with the retention rules, the table's secondary "indexes", or "nothing".
        That is an empty range, because `recover` does nothing while every range has a quorum.
        """
        def ranges():
            return {r["start_key"] for r in self.cluster.node().ranges()}

        def is_split():
            for key in set(bounds) - ranges():
                self.cluster.admin("range", "split", key)
            return set(bounds) <= ranges()

        def has_job():
            return self.cluster.rows(RECOVERY_JOBS) != earlier or time.monotonic() > end

        if table not in self.oracle.tables():
            return
        session = self.cluster.session
        self.verify()
        self.cluster.session, self.slot_database = session, None     # recovery invalidates the slot
        storage = int(self.cluster.rows(f"select storage_id from linera_catalog.gc_windows where table_oid = '{table}'::regclass")[0][0])
        bounds = {"descriptors": [None, "/system/13"], "jobs": ["/system/14", f"/table/{storage}"],
                  "indexes": [f"/table/{storage}/2/", f"/table/{storage + 1}"],
                  "nothing": [f"/table/{storage}/900/", f"/table/{storage + 1}"]}[lagging]
        wait_until("the lagging keys have their own range", is_split)
        earlier = self.cluster.rows(RECOVERY_JOBS)
        starts = [key for key in ranges() if key and "/system/14" <= key < "/table"] if lagging == "jobs" else bounds[:1]
        with self.cluster.losing_quorum(starts):
            for sql, is_ddl in changes:
                self.cluster.rows(sql)
                if not (is_ddl and lagging == "descriptors"):
                    self.oracle.change(sql)
            if lagging == "indexes":
                # Recovery aborts an unresolved parallel commit that lacks a part. A read waits for the decision, and any entry then records it.
                self.cluster.rows(digest_of(table))
                self.cluster.admin("range", "check", "--table", f"{self.cluster.database}.public.{table}")
        end = time.monotonic() + 5               # older releases have no such job
        wait_until("the recovery job exists", has_job)
        self.verify()

    def idle(self, seconds):
        time.sleep(seconds)

    def _range(self, verb, *arguments):
        """A refusal is no finding: the cluster may be changing the same range."""
        self.cluster.start_node()
        refused = self.cluster.admin("range", verb, *arguments).returncode != 0
        self.cluster.counts[f"range {verb}" + " refused" * refused] += 1

    def split(self, table, value):
        self._range("split", f"{self.cluster.database}.public.{table}", value)

    def split_system(self, section):
        self._range("split", f"/system/{section}")

    def change_range(self, verb, number, *options):
        ranges = self.cluster.node().ranges()
        self._range(verb, ranges[number % len(ranges)]["id"], *options)

    def _repeat_at_all_nodes(self, what, send, is_done):
        """Call send(session) for a session of each node, until is_done(). A timeout is only counted, because some knobs prevent the goal."""
        self.cluster.start_node()
        end = time.monotonic() + LOAD_SECONDS
        while not (has_succeeded := is_done()) and time.monotonic() < end:
            for self.cluster.session in list(range(len(self.cluster.nodes))) * 10:
                send(self.cluster.session)
        self.cluster.counts[what + " timed out" * (not has_succeeded)] += 1

    def spread_family(self, *tables):
        """Each node's session uses its own values of k, in all the tables."""
        turns = itertools.count()

        def send(session):
            k = 1 + session + 3 * (next(turns) % 2)
            self.write("; ".join(f"delete from {t} where k = {k} and id = {k}; insert into {t} (id, k) values ({k}, {k})" for t in tables))

        def is_spread():
            """One of these ranges has only the keys around the family."""
            spans = [r for r in self.cluster.node().ranges() if r["spans"] > 1 and (r["table"] or "").endswith("." + tables[0])]
            return len({r["id"] for r in spans}) > 3

        for name, value in EAGER_ALLOCATOR.items():
            self._admin("settings", "set", name, value)
        self._repeat_at_all_nodes("families spread", send, is_spread)
        for name in EAGER_ALLOCATOR:
            self._admin("settings", "reset", name)

    def fill_row_caches(self, table):
        def cached_reads():
            return sum(node.metric("linera_row_cache_reads_total") for node in self.cluster.nodes)

        self.cluster.start_node()
        before = cached_reads()
        self._repeat_at_all_nodes("row caches filled", lambda _: self.query(f"begin; select * from {table} where id = 1; commit"),
                                  lambda: cached_reads() > before + 10)

    def purge(self, table):
        """Every node flushes and compacts the table, which loses its history."""
        if table in self.oracle.tables():
            self.tune(f"alter table {table} purge", table)
            self.purged[table] = len(self.oracle.log)

    # ---- undo and restore ----

    def mark(self, name, backup=None):
        self.restore_points[name] = RestorePoint(len(self.oracle.log), self.cluster.rows("select linera_hlc()")[0][0], backup)

    def backup(self, name, *options):
        self._arm()
        self.mark(name, self._admin("backup", "create", self.backups, "--database", self.cluster.database, *options,
                                    *self.key_option)["backup"]["id"])

    def archive(self):
        if not self.has_archive:
            self._admin("backup", "archive", self.backups + "-log", "--interval", "1s", *self.key_option)
            wait_until("the archive has begun", lambda: self._admin("backup", "list", self.backups + "-log")["archives"])
            self.has_archive = True

    def _with_history(self, name, tables):
        """The restore point, if it exists and the history of these tables reaches back to it."""
        point = self.restore_points.get(name)
        return point if point and all(self.purged.get(table, -1) < point.position for table in tables) else None

    def read_past(self, name, table):
        if point := self._with_history(name, [table]):
            sql = f"{digest_of(table)} as of system time '{point.time}'"
            self._compare(sql, self.cluster.query(sql), self.oracle.query_at(point.position, digest_of(table)))

    def _restored(self, route, table, error, script, copy=None):
        """Check a restore. It must succeed if and only if PostgreSQL can load `script`, and give the same rows. Returns whether it did."""
        expected = self.oracle.rehearse(f"{script}; {digest_of(table)}")
        if bool(error) != bool(expected.state):
            raise Finding(f"{route} {'fails' if error else 'succeeds'}", f"{table}\n  LineraDB:   {error}\n  PostgreSQL: {expected.message}")
        self.cluster.counts[route + " refused" * bool(error)] += 1
        if not error:
            compare_rows(f"{table} after {route}", self.cluster.rows(digest_of(copy or table)), expected.rows)
            if not self.cluster.down:
                self.cluster.check_indexes(copy or table)
            if not copy:
                self.oracle.change(script)
                # PostgreSQL recomputes a stale generated value only if its input is updated.
                for member in self.oracle.hierarchy(table) if "CREATE OR REPLACE FUNCTION" in script else []:
                    self.write(f"update only {member} set k = k")
        return not error

    def drop(self, table):
        if table in self.oracle.tables():
            position = len(self.oracle.log)
            self.ddl(f"drop table {table}")
            if table not in self.oracle.tables():
                self.dropped[table] = position

    def undrop(self, table):
        if table in self.dropped and not self.oracle.hierarchy(table):
            script = self.oracle.dump_at(self.dropped.pop(table), table)
            self._restored("undrop", table, self._error_of(f"undrop table {table}"), script)

    def restore_table(self, name, table, copy=None):
        point, hierarchy = self._with_history(name, [table]), self.oracle.hierarchy(table)
        if not (point and table in hierarchy and (dump := self.oracle.dump_at(point.position, table))):
            return
        triggers = self.oracle.values(f"""select pg_get_triggerdef(oid) from pg_trigger
                                          where tgrelid = '{table}'::regclass and not tgisinternal""")
        # The current triggers and foreign keys stay.
        keys = [] if copy else self.oracle.values(f"""
            select format('alter table {table} drop constraint if exists %1$I, add constraint %1$I %2$s', conname, pg_get_constraintdef(oid))
            from pg_constraint where conrelid = '{table}'::regclass and contype = 'f'""")
        script = "; ".join([f"drop table {', '.join(hierarchy)}", re.sub(r"(?m)^CREATE TRIGGER .*", "", dump), *triggers, *keys])
        error = self._error_of(f"restore table {table} to system time '{point.time}'" + (f" as {copy}" if copy else ""))
        if not self._restored("restore table", table, error, script, copy):
            return
        # A restore in place detaches the partitions that were added since.
        for leftover in [copy] if copy else sorted(set(hierarchy) - set(self.oracle.hierarchy(table))):
            self.cluster.rows(f"drop table {leftover}")

    def _restore_backup(self, point, exists, *options):
        """The error, if any. `exists` is a query that finds the restored object."""
        self._arm()
        done = self.cluster.admin("restore", self.backups, "--backup", point.backup, "--database", self.cluster.database, *options,
                                  *self.key_option)
        if done.returncode != 0 and self.cluster.repeated:
            self.cluster.await_jobs()
            if self.cluster.rows(exists):
                return None
        return done.returncode != 0 and done.stderr + done.stdout

    def restore_table_backup(self, name, table):
        point = self.restore_points.get(name)
        if point and not self.oracle.hierarchy(table) and (script := self.oracle.dump_at(point.position, table)):
            error = self._restore_backup(point, f"select from pg_class where relname = '{table}'", "--table", table)
            if self._restored("restore from backup", table, error, script):
                self.dropped.pop(table, None)
                self.purged[table] = len(self.oracle.log) - 1    # the new table has no history

    def restore_table_archive(self, name, table):
        def is_covered():
            done.append(self.cluster.admin("restore", self.backups + "-log", "--as-of", point.time, "--database", self.cluster.database,
                                           "--table", table, *self.key_option))
            return "no backup or archive" not in done[-1].stderr + done[-1].stdout

        point, done = self.restore_points.get(name), []
        if point and self.has_archive and not self.oracle.hierarchy(table) and (script := self.oracle.dump_at(point.position, table)):
            wait_until("the archive covers the restore point", is_covered)
            self._restored("restore from archive", table, done[-1].returncode != 0 and done[-1].stderr + done[-1].stdout, script)

    def restore_database(self, name, database):
        """Continue in a historical copy: from a backup if the restore point has one, otherwise from history."""
        point, old = self.restore_points.get(name), self.cluster.database
        if point and point.backup:
            error = self._restore_backup(point, f"select from pg_database where datname = '{database}'", "--into", database)
        elif self._with_history(name, self.purged):
            error = self._error_of(f"create database {database} template {old} as of system time '{point.time}'")
        else:
            return
        if error:
            raise Finding("restore of a database fails", error)
        self.cluster.counts["restore database"] += 1
        self.cluster.use(database)
        self.oracle.rewind(point.position)
        self.restore_points, self.dropped, self.purged = {}, {}, {}

    # ---- verification ----

    def check_table(self, table):
        try:
            self.query(digest_of(table))
        except Finding:
            self.query(f"table {table}")         # names the rows
            raise

    def verify(self):
        """Once the jobs have ended, compare all rows, the catalogs at each node, and all indexes."""
        self.cluster.start_node()
        self.cluster.await_jobs()
        if self.slot_database:
            self.read_slot()
        for table in self.oracle.tables():
            self.check_table(table)
        for self.cluster.session in range(3):
            for sql in CATALOGS:
                self.query(sql)
        self.cluster.check_indexes()
