"""For tests/diff/streams: a node and PostgreSQL run the same random transactions, and pgoutput must send the same changes in the same order."""
import collections
import struct

FIRST_USER_OID = 16384
SETUP = """create type mood as enum ('e0'); create type pair as (x int); create schema other;
    create table t (k int primary key, u int not null unique, v int, m mood default 'e0', p pair default row(1));
    create table f (k int, u int, v int); alter table f replica identity full;
    create table r (k int primary key, u int, v int) partition by range (k); create table a partition of r for values from (0) to (4);
    create table b (v int, u int, k int not null); alter table r attach partition b default;
    create function copy_row() returns trigger language plpgsql as 'begin insert into f (k, u) values (new.k, new.u); return null; end';"""
RENAMES = "'e0' to 'e1'", "'e1' to 'e0'"
# A message has the LSN of the next record, so PostgreSQL may swap the two. The second message is ignored.
MARK = "select pg_logical_emit_message(true, '{}', ''), pg_logical_emit_message(true, '', '')"
TAKE_ID = "select pg_logical_emit_message(true, '', '')"
ALL_ACTIONS = "insert, update, delete, truncate"
# The columns of a Relation are (is_key, name, type, typmod).
Relation = collections.namedtuple("Relation", "schema name identity columns")
Change = collections.namedtuple("Change", "kind relation old new")


def write(r):
    table, column, k = r.choice("ttttffrrrabn"), r.choice("vvvwx"), r.randrange(8)
    some = r.choice([f"k = {k}", f"k % 2 = {k % 2}"])
    rows = ", ".join(f"({r.randrange(8)}, {r.randrange(99)}, '{r.randrange(9)}')" for _ in range(r.randint(1, 3)))
    return r.choice([f"insert into {table} (k, u, {column}) values {rows} on conflict do nothing"] * 4 + [
        f"update {table} set {column} = k + {r.randrange(9)} where {some}"] * 3 + [
        f"insert into {table} (k, u) values ({k}, {r.randrange(99)}) on conflict (k) do update set u = excluded.u",
        f"update {table} set k = {r.randrange(8)} where k = {k}", f"update {table} set u = u + 100 where {some}",
        f"update {table} set {column} = {r.choice('vwx')} * 2", f"delete from {table} where {some}", f"delete from {table} where k = {k}",
        f"select pg_logical_emit_message(true, 'user', '{r.randrange(99)}')"])


def schema_change(r, has_lists):
    table, column, other = r.choice("tttfrn"), r.choice("vwx"), r.choice("vwx")
    member = r.choice("tfrabn") + r.choice(["", "", f" where (k <> {r.randrange(8)})", " (k, u, v)" * has_lists])
    actions = ", ".join(r.sample(ALL_ACTIONS.split(", "), r.choice([2, 3, 4, 4, 4])))
    publication, leaf = "p" if has_lists else r.choice("pq"), r.choice("ab")
    return r.choice([f"alter table {table} add {column} int" + r.choice(["", " default 7"]), f"alter table {table} drop {column}",
                     f"alter table {table} rename {column} to {other}"] * 4 + [
        f"alter table {table} alter {r.choice('kuvw')} type {r.choice(['bigint', 'int', 'numeric(9, 1)'])}",
        f"alter table {table} alter {column} type int using {column} + 1",
        f"alter table t replica identity {r.choice(['full', 'default', 'using index t_u_key'])}",
        "alter table t rename to swap; alter table f rename to t; alter table swap rename to f",
        # PostgreSQL does not notice that the root of a cached partition has left a published schema.
        "; ".join(f"alter table {table.replace('r', 't')} set schema {schema}" for schema in r.sample(["public", "other"], 2)),
        f"truncate {r.choice(['t', 'f', 'r', 'a', 't, r', 'n restart identity cascade'])}",
        f"alter table r detach partition {leaf}", "alter table r attach partition a for values from (0) to (4)",
        "alter table r attach partition b default", "drop table a", "create table a partition of r for values from (0) to (4)",
        "create table n (k int primary key, u int, v int)", "create table n as select k, u from t; alter table n add primary key (k)", "drop table n",
        f"alter type mood rename value {r.choice(RENAMES)}", f"alter type pair {r.choice(['add attribute y int', 'drop attribute y'])}",
        "create trigger copy_row after insert on r for each row execute function copy_row()", "drop trigger copy_row on r",
        f"alter publication {publication} add table {member}", f"alter publication {publication} set table {member}, t",
        f"alter publication {publication} drop table {r.choice('tfrab')}", f"alter publication {publication} set (publish = '{actions}')",
        f"alter publication {publication} set (publish_via_partition_root = {r.choice(['on', 'off'])})"])


class Reader:
    """Parses the messages of pgoutput."""

    def __init__(self):
        self.relations, self.data, self.at = {}, b"", 0

    def take(self, form):
        values = struct.unpack_from("!" + form, self.data, self.at)
        self.at += struct.calcsize("!" + form)
        return values[0]

    def text(self):
        return self.take(f"{self.data.index(0, self.at) - self.at}sx").decode()

    def row(self):
        return tuple(self.take(f"{self.take('I')}s").decode() if self.take("c") == b"t" else None for _ in range(self.take("H")))

    def read(self, data):
        """A Change, the prefix of a message that marks a statement, or None."""
        self.data, self.at, kind = data, 1, chr(data[0])
        if kind == "R":
            oid = self.take("I")
            self.relations[oid] = Relation(self.text(), self.text(), self.take("c"), tuple(
                (self.take("B"), self.text(), min(self.take("I"), FIRST_USER_OID), self.take("i")) for _ in range(self.take("H"))))
        elif kind == "T":
            count, options = self.take("I"), self.take("B")
            return Change(kind, sorted(self.relations[self.take("I")][:2] for _ in range(count)), options, None)
        elif kind in "IUD":
            relation, rows = self.relations[self.take("I")], {}
            while self.at < len(data):
                is_new = self.take("c") == b"N"
                rows[is_new] = self.row()
            return Change(kind, relation, rows.get(False), rows.get(True))
        elif kind == "M":
            self.at += 9
            prefix = self.text()
            return Change(kind, None, prefix, self.data[self.at + 4:]) if prefix == "user" else prefix or None
        return None


def read_slot(c, slot, publications):
    result, reader = c.query(f"select encode(data, 'hex') from pg_logical_slot_get_binary_changes('{slot}', null, null, "
                             f"'proto_version', '1', 'messages', 'on', 'publication_names', '{publications}')")[-1], Reader()
    if result.state and "unexpected duplicate for tablespace" in result.message:
        return None                              # PostgreSQL cannot decode some rewrites of a table
    assert result.state is None, result.message
    return [m for data, in result.rows if (m := reader.read(bytes.fromhex(data))) is not None]


def difference(ours, theirs):
    """`theirs` has a text after the changes of each statement. The rows of one statement may come in any order, unless it lists them."""
    at, statement = 0, []
    for m in theirs:
        if isinstance(m, Change):
            statement.append(m)
            continue
        arrange = list if m == "insert" else sorted
        if arrange(map(repr, statement)) != arrange(map(repr, ours[at:at + len(statement)])):
            return f"change {at} and those after it"
        at, statement = at + len(statement), []
    return "the number of changes" if at != len(ours) else None


def transact(r, both, count, has_lists, script, seen):
    """Each statement has a savepoint, and stays only if both servers accept it. Returns the error of the node's commit."""
    ours, theirs = both
    changes_schema = r.choice([0, 0.1, 0.3, 0.5])
    for c in both:
        c.query("begin; savepoint part")
    began = len(script)
    script.append("begin; savepoint part")
    for _ in range(count):
        if r.random() < 0.08:
            script.append(r.choice(["savepoint part", "savepoint part", "rollback to part"]))
            assert all(c.query(script[-1])[-1].state is None for c in both)
            continue
        kind = "schema change" if r.random() < changes_schema else "write"
        sql = schema_change(r, has_lists) if kind == "schema change" else write(r)
        # Unlike PostgreSQL, a node removes the rows of a table that a new one replaces. subscriptions.bats tests that.
        if sql.startswith("create table") and f"drop table {sql.split()[2]}" in script[began:]:
            continue
        # PostgreSQL loses the TRUNCATE of a root without partitions if the subtransaction has no id yet.
        states = [c.query("savepoint one; " + f"{TAKE_ID}; " * (c is theirs) + sql)[-1].state for c in both]
        assert states[0] != "XX000", sql
        if not any(states):
            theirs.query(MARK.format(sql.split()[0]))
        for c in both:
            c.query("rollback to one; " * any(states) + "release one")
        seen["failed statements" if any(states) else kind + "s"] += 1
        if not any(states):
            script.append(sql)
    script.append("commit")
    result = ours.query("commit")[-1]
    theirs.query("rollback" if result.state else "commit")
    return result.state and result.message


def play(r, both, slot, statements_max, seen, refusals):
    """Returns a report, if the streams differ, and adds one to `refusals` for each refused commit. `both` are connections to empty databases of
    the node and of PostgreSQL."""
    has_lists = r.random() < 0.4
    script = [SETUP + f"""set search_path = public, other; create publication q for table {r.choice(['a', 'f where (k < 4)', 'r'])};
        create publication p for {r.choice(['all tables', 'tables in schema public', 'table t, f, r', 'table t, f, r'])}
        with (publish_via_partition_root = {r.choice(['on', 'off'])})"""]
    for c in both:
        for sql in script[0], f"select pg_create_logical_replication_slot('{slot}', 'pgoutput')":
            assert (result := c.query(sql)[-1]).state is None, result.message
    for _ in range(25):
        began = len(script)
        if refusal := transact(r, both, r.randint(1, statements_max), has_lists, script, seen):
            refusals.append([*script, f"-- the commit is refused: {refusal}"])
            del script[began:]
        ours, theirs = (read_slot(c, slot, "p" if has_lists else "p,q") for c in both)
        if theirs is None:
            seen["rounds that PostgreSQL could not decode"] += 1
            break
        seen["compared changes"] += len(ours)
        if what := difference(ours, theirs):
            return [*script, f"-- the streams differ in {what}", "-- LineraDB:", *map(str, ours), "-- PostgreSQL:", *map(str, theirs)]
    for c in both:
        c.query(f"select pg_drop_replication_slot('{slot}')")
    return None
