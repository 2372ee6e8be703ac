"""The operations of the workload. Each yields steps: the name of an action and its arguments.

A step runs before the operation resumes, and each step goes to a random session. To cover a new feature, add a function here.
"""
from . import vectors
from .data import COMPARABLE, CONTAINERS, FUNCTIONS, KINDS, value
from .queries import parameterized_query, random_query, summary

TABLES = 12
WEIGHTS, INTERRUPTIBLE = {}, {}


def operation(weight, interrupt=0):
    """Register an operation. `interrupt` is its weight among those that run while their node is killed."""
    def register(function):
        WEIGHTS[function], INTERRUPTIBLE[function] = weight, interrupt
        return function
    return register


def workload(g, options):
    """The steps of a round. Each round scales the weights differently, so that rare operations are frequent in some rounds."""
    weights = [weight * g.pick(0.3, 1, 1, 3) for weight in WEIGHTS.values()]
    aging = [report, report, idle, report] * g.randrange(3)     # most rounds start with settled data
    operations = g.choices(list(WEIGHTS), weights, k=options.operations)
    for requested in [recover] * options.recoveries + [bulk_load] * options.loads + [family, cached_table] * options.families + [upkeep] * options.upkeep:
        operations.insert(g.randrange(options.operations), requested)
    for chosen in [mark, *aging, *operations]:
        while len(g.table_names()) < TABLES:
            yield from create_table(g)
        if g.chance(0.3):
            g.focus = None
        g.actions.cluster.counts["operation " + chosen.__name__] += 1
        yield from chosen(g)


def create_table(g):
    t, method = g.name("t"), g.pick(None, None, None, None, None, None, "range", "list", "hash")
    columns = ["id int not null", "k int not null", *(f"{g.name('c')} {g.type()}" for _ in range(g.choice(g.widths)))]
    key = g.pick(*["id, k" if method == "list" else "id"] * 6, "k, id", None)
    sql = f"create table {t} ({', '.join(columns + [f'primary key ({key})'] * bool(key))})"
    if method:
        bounds = {"range": [f"for values from (0) to ({g.rows // 4})", "default"], "list": ["for values in (0, 1, 2)", "default"],
                  "hash": [f"for values with (modulus 2, remainder {n})" for n in (0, 1)]}[method]
        sql += f" partition by {method} ({'k' if method == 'list' else 'id'})"
        sql += "".join(f"; create table {g.name(t + '_p')} partition of {t} {bound}" for bound in bounds)
    yield "ddl", sql
    if g.chance(0.4):                            # its first leaf is split during the next steps
        yield "tune", vectors.create_index(g.name("v"), t, g.pick("hnsw", "ivfflat")), t
    yield "write", f"insert into {t} {g.new_rows(g.table(t), 1, g.randint(g.rows // 10, g.rows))}"
    g.focus = t
    for _ in range(g.randint(0, g.extras)):
        yield from g.pick(create_index, create_index, constraint, add_column, trigger)(g)


# ---- reads ----

@operation(40)
def query(g):
    yield "query", random_query(g, g.table(), g.other_table())


@operation(5)
def prepared(g):
    g.statements = [*g.statements[-5:], parameterized_query(g, g.table())]
    for _ in range(8):
        yield "execute", g.choice(g.statements), g.randrange(12)


@operation(12)
def search(g):
    """Most targets are the point of a row. In the past, that row may not exist."""
    t = g.table()
    rows = g.oracle.rows(f"select {', '.join(vectors.COORDINATES)} from {t} where {g.id_range(t)} order by id, k limit 1")
    target = [int(at) for at in rows[0]] if rows and g.chance(0.7) else [g.randrange(KINDS) for _ in vectors.COORDINATES]
    yield ("search", t.name, target, g.pick("true", "true", f"k = {target[1]}", "id % 7 = 0"), g.pick(1, 10, 100),
           *g.some(g.actions.restore_points) * g.chance(0.3))


@operation(1.5)
def report(g):
    """Repeated scans make the stores convert rows to column blocks."""
    for name in g.table_names():
        yield "query", summary(g, g.table(name))
        yield "check_table", name


@operation(8)
def setting(g):
    yield "tune", "set " + g.pick(
        "work_mem = '64kB'", f"work_mem = '{g.pick(64, 256, 4096)}kB'", "enable_seqscan = off",
        f"{g.pick('enable_seqscan', 'enable_hashjoin', 'enable_hashagg', 'linera.vectors')} = {g.pick('default', 'off')}",
        f"linera.shipping = {g.pick('always', 'off', 'default')}", f"linera.distribution = {g.pick('forced', 'default')}",
        f"default_transaction_isolation = '{g.pick('read committed', 'repeatable read', 'serializable')}'")


@operation(1)
def reconnect(_):
    yield ("reconnect",)


# ---- writes ----

def random_write(g, t):
    other, count = g.other_table(), g.pick(1, 3, 30, g.rows // 5)
    assignment = g.pick(f"k = ({t}.k + 3) % {KINDS}", *(f"{column} = {g.value(kind, f'{t}.id')}" for column, kind in t.writable.items()))
    # PostgreSQL lists a row that MERGE moves to another partition in the transition table of INSERT, unlike one that UPDATE moves.
    merged = f"k = {t}.k" if (t.partitions or t.may_repeat_ids) and assignment.startswith("k =") else assignment
    # With partitions it also lists the last row that MERGE has inserted in place of each row that it updates.
    actions = [f"when matched then update set {merged}", "when not matched then insert (id, k) values (s.id, 4)"]
    # If a row takes the key that another row gives up, PostgreSQL's answer depends on their physical order. So only one row of an id moves.
    one_of_id = f" and (id, k) in (select id, min(k) from {t} group by id)" * t.may_repeat_ids
    guard = one_of_id * assignment.startswith("k =")
    # PostgreSQL 15 keeps a stale generated value if a row moves to another partition, and an INSERT trigger there changes its input.
    new_id = "id = -id" + ", k = k" * bool(t.partitions)
    return g.pick(
        f"insert into {t} {g.new_rows(t, t.last_id + 1, count)}",
        f"insert into {t} {g.new_rows(t, g.randint(1, t.last_id + 1), count)} on conflict "
        + g.pick("do nothing", f"on constraint {t}_pkey do update set {assignment}"),
        f"update {t} set {assignment} where ({g.condition(t)}){guard}",
        f"update {t} set {g.pick(assignment, new_id)} where {g.id_range(t)}{guard} returning *",
        f"update {t} set k = (select count(b.{g.column(other)}) from {other} b where b.k = {t}.k) % {KINDS} "
        f"where {g.id_range(t)}{one_of_id}",
        f"delete from {t} where {g.pick(g.id_range(t), g.condition(t) + ' and id % 3 = 0')}",
        f"merge into {t} using (select distinct id from {other} where {g.id_range(t)}) s on s.id = {t}.id when matched and k = 1 then delete "
        + " ".join(g.sample(actions, 1) if t.partitions else actions))


@operation(25)
def write(g):
    yield "write", random_write(g, g.table())


@operation(5)
def transaction(g):
    t, other = g.table(), g.other_table()
    yield "write", "; ".join(["begin", random_write(g, t), "savepoint s", random_write(g, g.pick(t, other)), g.pick("release s", "rollback to s"),
                              random_query(g, other, t), g.pick("commit", "commit", "rollback")])


@operation(0.7, interrupt=1)
def reload(g):
    t = g.table()
    yield "ddl", f"truncate {t}"
    yield "write", f"insert into {t} {g.new_rows(t, 1, g.rows // 2)}"


def bulk_load(g):
    """Runs only on request. Rows of 1 kB reach the replicas as files, which a slot and the archive must see."""
    def rows(remainder):
        query = f"select i, i % {KINDS}, repeat(md5(i::text), 32) from generate_series({remainder}, {3 * g.rows}, 3) i"
        return "load", t, query + g.pick("", " order by md5(i::text)"), g.chance(0.5)

    t, point = g.name("bulk"), g.name("m")
    yield ("archive",)
    yield "ddl", f"create table {t} (id int primary key, k int not null, pad text)" + g.pick("", f"; create index on {t} (pad)")
    yield ("read_slot",)
    for remainder in range(3):
        yield from [("split", t, g.randrange(3 * g.rows)), ("change_range", "merge", g.randrange(99))] * g.randrange(3)
        yield from g.pick([], [("stop_node", g.chance(0.5))], [("interrupt", g.pick(0.005, 0.02, 0.05, 0.2))])
        yield rows(remainder)
        yield from [("start_node",)] * g.chance(0.5)
        yield "check_table", t
    yield from [("interrupt", 1)] * g.chance(0.3)
    yield "ddl", f"create unique index {t}_a on {t} (left(pad, 500))"
    yield ("verify",)
    yield "mark", point
    yield "ddl", f"drop table {t}"
    yield "restore_table_archive", point, t
    yield "ddl", f"drop table {t}"


@operation(3)
def large_object(g):
    oid, offset = g.randint(1, 4), g.pick(0, 1, 2047, g.randrange(9000))
    data = f"repeat('{g.name('b')}', {g.pick(1, 700, 5000)})::bytea"
    put = f"select lo_put({oid}, {offset}, {data})"
    yield "write", g.pick(f"select lo_from_bytea({oid}, {data})", f"select lo_create({oid})", put, put, f"select lo_unlink({oid})",
                          f"select lo_truncate(lo_open({oid}, 131072), {offset})", f"comment on large object {oid} is '{offset}'",
                          f"begin; savepoint s; {put}; rollback to s; select lo_put({oid}, 3, 'x'); commit")
    yield "query", f"select md5(lo_get({oid}, {g.randrange(3000)}, 4000))"


# ---- schema changes ----

@operation(3, interrupt=1)
def add_column(g):
    kind = g.type()
    definition = g.pick(kind, f"{kind} default {value(kind, 3)}", f"int generated always as ({g.choice(FUNCTIONS)}(k)) stored")
    yield "ddl", f"alter table {g.table()} add {g.name('c')} {definition}"


@operation(4, interrupt=2)
def alter_column(g):
    t, kind = g.table(), g.choice(list(COMPARABLE))
    for c in g.some(t.writable):
        # A default that does not fit the new type fails in PostgreSQL when it plans an insert, even of no rows.
        drop_default = f"alter {c} drop default, " * (c in t.with_default)
        yield "ddl", f"alter table {t} " + g.pick(
            f"drop {c}", f"rename {c} to {g.name('c')}", f"alter {c} {g.pick('set', 'drop')} not null", f"alter {c} type text",
            f"{drop_default}alter {c} type {kind} using {g.value(kind, 'id')}", f"alter {c} set default {value(t.columns[c], 5)}",
            f"alter {c} set storage {g.pick('plain', 'main', 'external', 'extended')}")


@operation(5, interrupt=3)
def create_index(g):
    t, function = g.table(), g.choice(FUNCTIONS)
    c = g.column(t, COMPARABLE)
    unique, keys = g.pick(("", f"using {CONTAINERS.get(t.columns[c], 'btree')} ({c})"), ("", f"(k, {c} desc)"), ("", f"(k) include ({c})"),
                          ("", f"({function}(k))"), ("", f"({c}) where {function}(k) < 6"), ("unique", f"({c}, id, k)"),
                          ("unique", f"({function}(k), id, k)"))
    # PostgreSQL keeps an invalid index if a concurrent build fails, and LineraDB does not.
    can_build = not t.partitions and g.oracle.rehearse(f"create {unique} index on {t} {keys}").state is None
    yield "ddl", f"create {unique} index {g.pick('', 'concurrently') if can_build else ''} {g.name('i')} on {t} {keys}"


@operation(1.5, interrupt=1)
def change_index(g):
    for index in g.some(g.oracle.values(f"select indexname from pg_indexes where tablename = '{g.table()}' and indexname ~ '^i'")):
        yield "ddl", g.pick(f"drop index {g.pick('', 'concurrently')} {index}", f"reindex index {g.pick('', 'concurrently')} {index}",
                            f"alter index {index} rename to {g.name('i')}")


@operation(2.5, interrupt=2)
def vector_index(g):
    t = g.table()
    how = "" if t.partitions else g.pick("", "concurrently")
    create = "tune", vectors.create_index(g.name("v"), t, g.pick("hnsw", "ivfflat"), how), t.name
    yield g.pick(create, create, *(("change_vector_index", t.name, f"{verb} index {how} {{}}") for verb in ("reindex", "drop")))
    yield from search(g)


@operation(1, interrupt=1)
def reindex_table(g):
    yield "ddl", f"reindex table concurrently {g.table()}"


@operation(2.5, interrupt=1)
def constraint(g):
    t = g.table()
    existing = g.some(g.oracle.values(f"select conname from pg_constraint where conrelid = '{t}'::regclass and contype <> 'p'"))
    new = g.pick(f"check ({g.choice(FUNCTIONS)}(k) <> {g.randrange(KINDS)})", "check (id > -100)", "foreign key (k) references kinds",
                 "unique (id, k)")
    yield "ddl", f"alter table {t} " + g.pick(f"add constraint {g.name('n')} {new}", *(f"drop constraint {name}" for name in existing))


@operation(2)
def replace_function(g):
    name, result = g.choice(FUNCTIONS), f"($1 * {g.pick(1, 3, 7)} + {g.randrange(5)}) % {g.pick(7, 12, KINDS)}"
    body = g.pick(f"plpgsql as 'begin return {result}; end'", f"sql as 'select {result}'")
    yield "replace_function", name, f"create or replace function {name}(int) returns int immutable language {body}"


@operation(3, interrupt=0.5)
def trigger(g):
    t = g.table()
    body = g.pick("new.k := f1(new.k)", f"if new.id % 9 = {g.randrange(9)} then return null; end if", "null")
    yield "ddl", g.pick(
        f"create or replace function adjust() returns trigger language plpgsql as 'begin {body}; return new; end'",
        f"create or replace trigger g1 before insert on {t} for each row execute function adjust()",
        f"create or replace trigger g2 after update or delete on {t} for each row when (old.id % 5 = 0) execute function audit_row()",
        f"create or replace trigger g3 after {g.pick('insert', 'update')} on {t} referencing new table changed execute function audit_statement()",
        f"drop trigger if exists g{g.randint(1, 3)} on {t}")


@operation(1.5, interrupt=0.5)
def event_trigger(g):
    """The oracle restores tables by DDL, so these fire only for other kinds of objects."""
    name, event = g.pick(("e1", "ddl_command_end"), ("e2", "sql_drop"))
    tags = ", ".join(f"'{verb} {kind}'" for verb in ("create", "drop") for kind in ("view", "sequence", "type", "schema"))
    create = f"create event trigger {name} on {event} when tag in ({tags}) execute function audit_ddl()"
    yield "ddl", g.pick(create, create, f"drop event trigger {name}", f"alter event trigger {name} {g.pick('enable', 'disable')}")


@operation(0.5)
def change_dialect(g):
    yield "change_dialect", g.pick(15, 17)


def some_partition(g):
    return g.some(g.oracle.rows("""select inhparent::regclass, relname, pg_get_expr(relpartbound, oid)
                                   from pg_inherits join pg_class on oid = inhrelid where relkind = 'r'"""))


@operation(2, interrupt=1)
def detach_concurrently(g):
    for t, child, bound in some_partition(g):
        g.focus = t
        yield "detach", t, child
        yield "query", f"select count(*), sum(id) from {t}"
        yield "write", f"delete from {child} where k = {g.randrange(KINDS)}"
        yield "attach", f"alter table {t} attach partition {child} {bound}"


@operation(2)
def partition(g):
    for t, child, bound in some_partition(g):
        g.focus = t
        yield "write", g.pick(
            f"alter table {t} detach partition {child}; delete from {child} where k = 2; alter table {t} attach partition {child} {bound}",
            f"drop table {child}; create table {g.name(t + '_p')} partition of {t} {bound}", f"truncate {child}")


@operation(0.3)
def extend_enum(g):
    yield "ddl", f"alter type mood add value '{g.name('e')}' before 'calm'"


@operation(5)
def short_lived_object(g):
    x, t = g.name("x"), g.table()
    kind, definition, use = g.pick(
        ("table", "(a int)", ("write", f"insert into {x} values (1)")),
        (g.pick("table", "view", "materialized view"), f"as select id from {t} where k = 1", ("query", f"select sum(id) from {x}")),
        ("sequence", "", ("query", f"select nextval('{x}') > 0")),
        ("function", "() returns int language sql as 'select 1'", ("query", f"select {x}()")),
        ("type", "as enum ('a')", ("query", f"select 'a'::{x}")),
        ("schema", "", ("write", f"create table if not exists {x}.a (a int)")),
        ("role", "login", ("login", x)))
    action = "query" if kind == "role" else "ddl"        # roles are outside the database, so they are not replayed
    yield action, f"create {kind} {x} {definition}"
    yield from [use] * g.pick(0, 0, 2)
    yield action, f"drop {kind} {x}" + " cascade" * (kind == "schema")
    yield from [use] * 5


# ---- nodes, ranges and storage ----

@operation(2, interrupt=1)
def reorganize(g):
    t = g.table()
    leaf = g.choice(t.partitions or [t.name])
    yield "tune", g.pick(f"analyze {leaf}", f"alter table {leaf} set (shards = {g.pick(2, 5)})", f"alter table {leaf} reset (shards)"), leaf


@operation(0.7, interrupt=0.5)
def compact(g):
    yield "purge", g.table().name


@operation(0.2)
def idle(_):
    """Some background work starts only in an idle store."""
    yield "idle", 1.5


@operation(2.5)
def change_ranges(g):
    t = g.table()
    split = "split", g.choice(t.partitions or [t.name]), g.randint(0, t.last_id)
    node_ids = [node.addresses["node"] for node in g.actions.cluster.nodes]
    yield g.pick(split, split, ("change_range", "merge", g.randrange(99)), ("change_range", "lease", g.randrange(99), "--to", g.choice(node_ids)))


def family(g):
    """Runs only on request. Two further tables form a family that spreads, and later operations change them like any others."""
    names = g.name("t"), g.name("t")
    for t in names:
        yield "ddl", f"create table {t} (id int not null, k int not null, {g.name('c')} {g.type()}, primary key (k, id))"
        yield "ddl", f"create index {g.name('i')} on {t} (k, id desc)"
        yield "write", f"insert into {t} (id, k) select i, i % {KINDS} from generate_series(1, {g.rows}) i"
    yield "spread_family", *names
    g.focus = g.choice(names)
    for _ in range(6):
        yield from g.pick(query, write, transaction, create_index, alter_column, reindex_table, change_ranges, restore_table)(g)


def cached_table(g):
    """Runs only on request. A table changes while it is in row caches, and every node must see that."""
    t = g.name("t")
    yield "ddl", f"create table {t} (id int primary key, k int not null, {g.name('c')} {g.type()})"
    yield "write", f"insert into {t} {g.new_rows(g.table(t), 1, 200)}"
    yield "fill_row_caches", t
    for _ in range(4):
        g.focus = t
        yield from g.pick(write, write, transaction, reload, add_column, change_ranges)(g)
        yield from [("query", f"select * from {t} where {g.id_range(g.table(t))} order by id")] * 4


def upkeep(g):
    """Runs only on request. A view follows a table that a job, an expiry and an undo change, while nodes stop and ranges move."""
    t, view = g.name("x"), g.name("x")
    yield "ddl", f"create table {t} (id int primary key, k int, at date); create index on {t} (at)"
    yield "write", f"insert into {t} select i, i % {KINDS}, date '2900-01-01' from generate_series(1, {g.rows}) i"
    yield "ddl", f"create materialized view {view} as select k, count(*), sum(id), min(at) from {t} group by k"
    for _ in range(6):
        where = f"id % 50 = {g.randrange(50)}"
        yield from g.pick(stop_node, start_node, change_ranges, split_system)(g)
        yield g.pick(("run_job", f"update {t} set k = k + 1 where {where}"), ("expire", t, where), ("undo_rows", t, where))
        yield from [("interrupt", 1)] * g.chance(0.2)
        yield "ddl", f"refresh materialized view {view}"
        yield "query", f"table {view}"
    yield "ddl", f"drop table {t} cascade"


@operation(0.6)
def split_system(g):
    """The boundaries of sequences, the catalog head, jobs, advisory locks, notifications and settings."""
    yield "split_system", g.choice([13, 14, 20, 30, 31, 33])


@operation(0.4)
def stop_node(g):
    yield "stop_node", g.chance(0.5)


@operation(6)
def start_node(g):
    if g.actions.cluster.down:
        yield ("start_node",)


def recover(g):
    """Runs only on request, because it waits for timeouts. The lagging replica misses a random series of changes to a new table."""
    t, lagging = g.name("t"), g.pick("descriptors", "descriptors", "jobs", "indexes", "indexes", "nothing")
    yield "ddl", f"create table {t} (id int primary key, k int not null); create index {t}_a on {t} (k); create unique index {t}_b on {t} ((-id))"
    yield "write", f"insert into {t} select i, i % {KINDS} from generate_series(1, 100) i"
    changes = [[(f"alter table {t} add lost text", True), (f"update {t} set lost = 'lost' where id % 2 = 0", True)],
               [(f"create index {g.pick('', 'concurrently')} {t}_c on {t} (k, id)", True)],
               [(f"drop index {t}_a", True)],
               [(f"create table {g.name('other')} as select id from {t} where false", True)],
               [(f"update {t} set k = (k + 1) % {KINDS} where id % 3 = 0", False)],
               [(f"delete from {t} where id % 7 = 0", False)],
               [(f"insert into {t} (id, k) select i, 1 from generate_series(101, 120) i", False)]]
    yield "recover", t, lagging, [change for series in g.sample(changes, g.randint(3, len(changes))) for change in series]
    g.focus = t
    yield "ddl", f"alter table {t} add {g.name('c')} int; create index on {t} ((k + 1))"
    yield ("verify",)


@operation(1)
def interrupted(g):
    """A node dies during DDL or a job. The client repeats the request at another node, and continues to use the table."""
    yield "interrupt", g.pick(0.001, 0.005, 1, 1, 1)
    yield from g.choices(list(INTERRUPTIBLE), list(INTERRUPTIBLE.values()))[0](g)
    for _ in range(3):
        yield from g.pick(write, write, write, alter_column, change_index)(g)


# ---- undo and restore ----

@operation(2)
def mark(g):
    yield "mark", g.name("m")


@operation(0.8, interrupt=1)
def backup(g):
    yield "backup", g.name("b"), *g.pick([], ["--incremental"])


@operation(1.5)
def read_past(g):
    for point in g.some(g.actions.restore_points):
        yield "read_past", point, g.table().name


@operation(2, interrupt=8)
def restore_table(g):
    for point in g.some(g.actions.restore_points):
        yield "restore_table", point, g.table().name, g.pick(None, None, None, g.name("copy"))


@operation(2)
def failed_migration(g):
    """A sequence of changes is undone halfway, by one of the routes."""
    def changes():
        for change in g.sample([write, add_column, alter_column, create_index, constraint, replace_function, trigger], 4):
            yield from change(g)

    t, point = g.table().name, g.name("m")
    before, after = g.pick(([("mark", point)], ("restore_table", point, t)), ([("drop", t)], ("undrop", t)),
                           ([("backup", point, "--incremental"), ("drop", t)], ("restore_table_backup", point, t)))
    yield from changes()
    yield from before
    yield from changes()
    yield after
    g.focus = t
    yield from search(g)


@operation(1, interrupt=0.5)
def drop_table(g):
    yield "drop", g.table().name


@operation(1.5, interrupt=1)
def undrop(g):
    for g.focus in g.some(g.actions.dropped):
        yield "undrop", g.focus


@operation(0.6)
def restore_table_backup(g):
    for name in g.some([name for name, point in g.actions.restore_points.items() if point.backup]):
        t = g.table().name
        yield "drop", t
        yield from [("interrupt", 1)] * g.chance(0.15)
        yield "restore_table_backup", name, t


@operation(0.3, interrupt=1)
def restore_database(g):
    for point in g.some(list(g.actions.restore_points)[-3:]):
        yield ("verify",)
        yield "restore_database", point, g.name("d")
        yield from mark(g)


@operation(0.3)
def verify(_):
    yield ("verify",)


# ---- logical replication ----

@operation(3)
def read_slot(_):
    yield ("read_slot",)


@operation(2)
def subscription(g):
    t = g.table()
    if t.may_repeat_ids:
        return
    yield "subscribe", t.name, ", ".join(["id", "k", *t.writable])
    for _ in range(g.randint(2, 8)):
        yield "write", random_write(g, g.table(t.name))
        if g.chance(0.1):
            yield "stop_node", g.chance(0.5)
    yield ("unsubscribe",)
