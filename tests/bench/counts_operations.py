"""The operations that tests/bench/counts measures. Each has a schema of its own.

An execution gets the keys {first} to {last}, which no earlier execution has used. In `setup`, {keys} is a table of all keys, with the column k.
A statement with the parameter %(k)s is prepared, and gets {first} as its value. Other statements use the simple protocol."""
from dataclasses import dataclass, replace


@dataclass(frozen=True)
class Size:
    rows: int  # keys of one execution
    warm_ups: int  # executions that are not measured
    warm_up_rows: int
    executions: int  # that are measured
    has_instructions: bool
    slack: int = 0  # calls, messages and proposals, in addition to their tolerance
    is_local: bool = False  # not measured through another node
    is_bound: bool = False  # the counts fall with the machine's speed, so the baseline is their maximum

    @property
    def keys(self) -> int:
        return self.warm_ups * self.warm_up_rows + self.executions * self.rows


# A follower requests a read lease after 16 reads.
STATEMENT = Size(rows=1, warm_ups=24, warm_up_rows=1, executions=3, has_instructions=True)
TRANSACTION = Size(rows=1, warm_ups=7, warm_up_rows=1, executions=3, has_instructions=True)
BATCH = Size(rows=100, warm_ups=5, warm_up_rows=10, executions=3, has_instructions=True)
# More rows than a worker locks without the store thread. These operations would take too long under callgrind.
BULK = Size(rows=2000, warm_ups=5, warm_up_rows=10, executions=1, has_instructions=False, slack=10)
# Rows that are locked one by one. Up to 256 consecutive keys collide in the conflict filter together, depending on the table's id.
LOOP = replace(BULK, slack=512)
# With rows of 1 KB, this is more than a transaction's write buffer holds.
SPILLING = Size(rows=70_000, warm_ups=5, warm_up_rows=10, executions=1, has_instructions=False, slack=10, is_local=True)


@dataclass(frozen=True)
class Operation:
    name: str
    size: Size
    setup: str
    statements: tuple[str, ...]


def operation(name: str, size: Size, setup: str, *statements: str) -> Operation:
    return Operation(name, size, setup, statements)


def filled(table: str, rows: int) -> str:
    return f"""create table {table} (k int primary key, g int, v text);
               insert into {table} select k, k % 50, md5(k::text) from generate_series(1, {rows}) k;"""


EMPTY = "create table t (k int primary key, g int, v text);"
FULL = EMPTY + "insert into t select k, k, md5(k::text) from {keys};"
FIXED = filled("t", 1000)
INDEXES = "create index on t (g); create unique index on t (v);"
SERIAL = "create table t (id bigserial primary key, k int, g int, v text);"
SOURCE = "create table s (k int primary key, g int, v text); insert into s select k, k, md5(k::text) from {keys};"
PARENT = SOURCE + "create table t (k int primary key, g int references s on delete cascade, v text); create index on t (g);"
PARTITIONS = "create table t (k int primary key, g int, v text) partition by hash (k);" + "".join(
    f"create table t{i} partition of t for values with (modulus 4, remainder {i});" for i in range(4))
ROWS = "select k, k, md5(k::text) from generate_series({first}, {last}) k"
WINDOW = "k between {first} and {last}"
COPY = "copy t (k, g, v) from stdin"


def trigger(event: str, body: str) -> str:
    return f"""create function f() returns trigger language plpgsql as $$ begin {body}; return new; end $$;
               create trigger f {event} on t for each row execute function f();"""


def loop(body: str) -> str:
    return f"do $$ begin for i in {{first}}..{{last}} loop {body}; end loop; end $$"


TPCB_TABLES = FULL + filled("teller", 10) + filled("branch", 1) + "create table history (t int, b int, a int, delta int, at timestamp);"
TPCB = ("begin", "update t set g = g + 1 where k = %(k)s", "select g from t where k = %(k)s", "update teller set g = g + 1 where k = %(k)s %% 2 + 1",
        "update branch set g = g + %(k)s where k = 1", "insert into history values (1, 1, %(k)s, 1, current_timestamp)", "commit")

NEW_ORDER_TABLES = FULL + filled("warehouse", 1) + filled("district", 10) + filled("item", 200) + filled("stock", 200) + """
    create table orders (d int, o int, c int, at timestamp, primary key (d, o)); create index on orders (d, c, o);
    create table new_order (d int, o int, primary key (d, o));
    create table line (d int, o int, n int, item int, amount numeric(6, 2), primary key (d, o, n));"""
NEW_ORDER = ("begin", "select t.v, w.v from t, warehouse w where t.k = %(k)s and w.k = 1",
             "select g, v from district where k = %(k)s %% 2 + 1 for update", "update district set g = g + 1 where k = %(k)s %% 2 + 1",
             "insert into orders values (1, %(k)s, %(k)s, localtimestamp)", "insert into new_order values (1, %(k)s)",
             *(statement for n in range(10) for statement in (
                 f"select g, v from item where k = %(k)s * 10 + {n}", f"select g, v from stock where k = %(k)s * 10 + {n} for update",
                 f"update stock set g = g - 1 where k = %(k)s * 10 + {n}", f"insert into line values (1, %(k)s, {n}, {n}, 9.99)")),
             "commit")

OPERATIONS = (
    operation("select a constant", STATEMENT, "", "select %(k)s"),
    operation("point select", STATEMENT, FIXED, "select v from t where k = %(k)s"),
    operation("point select, not prepared", STATEMENT, FIXED, "select v from t where k = {first}"),
    operation("select by index", STATEMENT, FIXED + INDEXES, "select k, g from t where v = md5(%(k)s::text)"),
    operation("select 20 rows in order", STATEMENT, FIXED, "select * from t where k >= %(k)s order by k limit 20"),
    operation("select an IN list", STATEMENT, FIXED, "select v from t where k in (%(k)s, 100, 200, 300, 400, 500, 600, 700)"),
    operation("join 20 rows", TRANSACTION, FIXED + filled("u", 1000) + INDEXES, "select u.v from t join u using (k) where t.g = %(k)s"),
    operation("group 1,000 rows", TRANSACTION, FIXED, "select g, count(*), max(v) from t where k > %(k)s group by g"),
    operation("sort 1,000 rows", TRANSACTION, FIXED, "select * from t where k > %(k)s order by v limit 10"),
    operation("plan a join", TRANSACTION, FIXED, "select a.v as c{first} from t a join t b on b.k = a.g join t c on c.k = b.g where a.k = 7"),
    operation("insert", TRANSACTION, EMPTY, "insert into t values (%(k)s, 1, 'value')"),
    operation("insert, serial key", TRANSACTION, SERIAL, "insert into t (k) values (%(k)s) returning id"),
    operation("insert, indexes and foreign key", TRANSACTION, PARENT + "create unique index on t (v);", "insert into t values (%(k)s, %(k)s, %(k)s)"),
    operation("update", TRANSACTION, FULL, "update t set g = g + 1 where k = %(k)s"),
    operation("update the same row", TRANSACTION, FULL, "update t set g = %(k)s where k = 1"),
    operation("upsert", TRANSACTION, FULL, "insert into t values (%(k)s, 1, 'value') on conflict (k) do update set g = t.g + 1"),
    operation("delete, indexes", TRANSACTION, FULL + INDEXES, "delete from t where k = %(k)s"),
    operation("take a job from a queue", TRANSACTION, FULL,
              "delete from t where k = (select k from t where k >= %(k)s order by k limit 1 for update skip locked) returning v"),
    operation("read-only transaction", STATEMENT, FIXED, "begin", *["select v from t where k = %(k)s"] * 3, "commit"),
    operation("savepoint and rollback", TRANSACTION, FULL, "begin", "savepoint s", "update t set g = 0 where k = {first}", "rollback to s",
              "update t set g = 1 where k = {first}", "commit"),
    operation("tpcb-like", TRANSACTION, TPCB_TABLES, *TPCB),
    operation("tpcb-like, read committed", TRANSACTION, TPCB_TABLES, "begin isolation level read committed", *TPCB[1:]),
    operation("new order", TRANSACTION, NEW_ORDER_TABLES, *NEW_ORDER),
    operation("advisory lock", TRANSACTION, "", "select pg_advisory_xact_lock(%(k)s)"),
    operation("notify", TRANSACTION, "", "select pg_notify('channel', %(k)s::text)"),
    operation("copy 100 rows", BATCH, EMPTY, COPY),
    operation("insert 100 rows, indexes", BATCH, EMPTY + INDEXES, "insert into t " + ROWS),
    operation("insert 100 rows, trigger", BATCH, EMPTY + "create table log (k int primary key);" +
              trigger("after insert", "insert into log values (new.k)"), "insert into t " + ROWS),
    operation("update 100 rows", BATCH, FULL, "update t set g = g + 1 where " + WINDOW),
    operation("delete 100 rows, indexes", BATCH, FULL + INDEXES, "delete from t where " + WINDOW),

    operation("bulk copy", BULK, EMPTY + INDEXES, COPY),
    operation("bulk copy, serial key", BULK, SERIAL, COPY),
    operation("bulk copy, no key", BULK, "create table t (k int, g int, v text);", COPY),
    operation("bulk copy, partitions", BULK, PARTITIONS, COPY),
    operation("bulk copy, foreign key", BULK, PARENT, COPY),
    operation("bulk insert from a table", BULK, SOURCE + EMPTY + INDEXES, "insert into t select * from s where " + WINDOW),
    operation("bulk insert, serial key", BULK, SERIAL, "insert into t (k, g, v) " + ROWS),
    operation("bulk insert, not exists", BULK, EMPTY,
              f"insert into t select * from ({ROWS}) r (k, g, v) where not exists (select from t where t.k = r.k)"),
    operation("bulk insert, deferrable key", BULK, EMPTY + "alter table t add unique (g) deferrable initially deferred;", "insert into t " + ROWS),
    operation("bulk insert, exclusion", BULK, "create table t (k int primary key, g int, v text, exclude (g with =));", "insert into t " + ROWS),
    operation("bulk insert, before trigger", BULK, SOURCE + EMPTY + trigger("before insert", "select v into new.v from s where k = new.k"),
              "insert into t " + ROWS),
    operation("bulk update, audit trigger", BULK, FULL + "create table log (id bigserial primary key, k int);" +
              trigger("after update", "insert into log (k) values (new.k)"), "update t set g = 0 where " + WINDOW),
    operation("bulk insert, counting trigger", BULK, SOURCE + EMPTY + trigger("after insert", "update s set g = g + 1 where k = new.k"),
              "insert into t " + ROWS),
    operation("bulk upsert, new rows", BULK, EMPTY + INDEXES, f"insert into t {ROWS} on conflict do nothing"),
    operation("bulk upsert, skipped rows", BULK, FULL, f"insert into t {ROWS} on conflict do nothing"),
    operation("bulk upsert, updated rows", BULK, FULL + INDEXES, f"insert into t {ROWS} on conflict (k) do update set g = t.g + 1"),
    operation("bulk merge", BULK, SOURCE + EMPTY + "insert into t select * from s where k % 2 = 0;",
              f"""merge into t using (select * from s where {WINDOW}) s on t.k = s.k
                  when matched then update set g = 0 when not matched then insert values (s.k)"""),
    operation("bulk update, indexes", BULK, FULL + INDEXES, "update t set g = -g, v = v || 'x' where " + WINDOW),
    operation("bulk update, subquery", BULK, SOURCE + FULL, "update t set g = (select g + 1 from s where s.k = t.k) where " + WINDOW),
    operation("bulk update of keys", BULK, FULL, "update t set k = -k where " + WINDOW),
    operation("bulk delete, indexes", BULK, FULL + INDEXES, "delete from t where " + WINDOW),
    operation("bulk delete, cascade", BULK, PARENT + "insert into t select * from s;", "delete from s where " + WINDOW),
    operation("bulk select for update", BULK, FULL, f"select count(*) from (select from t where {WINDOW} for update) r"),
    operation("bulk select, skip locked", BULK, FULL, f"select count(*) from (select from t where {WINDOW} order by k for update skip locked) r"),
    operation("bulk cursor", BULK, FULL, f"do $$ declare r record; begin for r in select * from t where {WINDOW} loop end loop; end $$"),
    operation("bulk fetch, read committed", BULK, FULL, "begin isolation level read committed",
              f"""do $$ declare c cursor for select * from t where {WINDOW}; r record;
                  begin open c; loop fetch c into r; exit when not found; end loop; end $$""", "commit"),
    operation("bulk cursor for update", LOOP, FULL, f"""do $$ declare c cursor for select * from t where {WINDOW} for update;
              begin for r in c loop update t set g = 0 where current of c; end loop; end $$"""),
    operation("bulk loop of inserts", LOOP, EMPTY, loop("insert into t values (i)")),
    operation("bulk loop of updates", LOOP, FULL, loop("update t set g = 0 where k = i")),
    operation("bulk loop of exception blocks", BULK, FULL, loop("begin insert into t values (i); exception when unique_violation then end")),
    operation("bulk loop of failing casts", BULK, FULL, "begin", "update t set g = 0 where k = {first}",
              loop("begin perform ('x' || i)::int; exception when others then end"), "commit"),
    operation("bulk nextval", replace(BULK, is_bound=True), "create sequence q;", "select max(nextval('q')) from generate_series({first}, {last})"),
    operation("bulk region of the gateway", BULK, "", loop("perform gateway_region()")),
    operation("bulk advisory locks", BULK, "", "select count(pg_advisory_xact_lock(k)) from generate_series({first}, {last}) k"),
    operation("bulk session locks", BULK, "", "select count(pg_advisory_lock(k)) from generate_series({first}, {last}) k", *["select 1"] * 5,
              "select pg_advisory_unlock_all()"),
    operation("bulk notify", BULK, "", "select count(pg_notify('channel', k::text)) from generate_series({first}, {last}) k"),
    operation("bulk create table as", BULK, SOURCE, "create table t{first} as select * from s where " + WINDOW),
    operation("spilling insert", SPILLING, EMPTY, "insert into t select k, k, repeat(md5(k::text), 32) from generate_series({first}, {last}) k"),
)
