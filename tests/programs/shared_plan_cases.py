"""The cases of shared-plans.bats. usage: shared_plan_cases.py CASE HTTP_PORT

The node has one worker, so all sessions can share plans. Each case runs in a new database for each way of sending a statement.
"""
import json
import sys
import urllib.request
from typing import Any, Callable

import psycopg

MODES = "simple", "unnamed", "named"
mode = ""


class Session:
    def __init__(self, user: str = "postgres", options: str = "", database: str = "") -> None:
        self.connection = psycopg.connect(user=user, dbname=database or mode, options=options, autocommit=True, prepare_threshold=None)
        self.names: dict[str, bytes] = {}

    def run(self, sql: str) -> None:
        self.connection.execute(sql)

    def value(self, sql: str, *params: str) -> str | None:
        """The first value of the result, or the SQLSTATE."""
        pg, values = self.connection.pgconn, [p.encode() for p in params]
        if mode == "simple":
            for number, param in enumerate(params, 1):
                sql = sql.replace(f"${number}", f"'{param}'")
            result = pg.exec_(sql.encode())
        elif mode == "unnamed":
            result = pg.exec_params(sql.encode(), values)
        else:
            name = self.names.get(sql, b"s%d" % len(self.names))
            result = None if sql in self.names else pg.prepare(name, sql.encode())
            if result is None or result.status == psycopg.pq.ExecStatus.COMMAND_OK:
                self.names[sql] = name
                result = pg.exec_prepared(name, values)
        value = result.error_field(psycopg.pq.DiagnosticField.SQLSTATE) or (result.get_value(0, 0) if result.ntuples else None)
        return None if value is None else bytes(value).decode()


def equal(got: Any, wanted: Any) -> None:
    assert got == wanted, f"{mode}: got {got!r}, expected {wanted!r}"


def times_planned(word: str) -> int:
    with urllib.request.urlopen(f"http://127.0.0.1:{sys.argv[2]}/api/v1/statements?limit=1000") as response:
        entries = json.load(response)["statements"]
    return sum(e["calls"] - e["plans_reused"] for e in entries if e["database"] == mode and word in e["statement"])


def reuse() -> None:
    sql = "select v as marked from t where k = $1"
    Session().run("create table t (k int primary key, v text); insert into t values (1, 'a'), (2, 'b')")
    equal(Session().value(sql, "1"), "a")  # this session ends
    pool = [Session(options=f"-c application_name=n{i} -c app.tenant={i}") for i in range(5)]
    equal([s.value(sql, "2") for s in pool], ["b"] * 5)
    equal(times_planned("marked"), 1)
    Session().run("alter table t add w int")
    equal([s.value(sql, "1") for s in pool], ["a"] * 5)
    equal(times_planned("marked"), 2)
    pool[0].run("set enable_indexscan = off")
    equal([s.value(sql, "1") for s in pool], ["a"] * 5)
    equal(times_planned("marked"), 3)


def roles() -> None:
    ann, bob, sql = f"ann_{mode}", f"bob_{mode}", "select string_agg(v, '' order by v) from t"
    admin = Session()
    admin.run(f"""create role {ann} login; create role {bob} login;
        create table t (v text, owner text); insert into t values ('a', '{ann}'), ('b', '{bob}'), ('c', '7');
        alter table t enable row level security; grant select on t to {ann};
        create policy p on t using (owner in (current_user, current_setting('app.tenant', true)))""")
    equal([Session(user).value(sql) for user in ("postgres", ann, bob, ann)], ["abc", "a", "42501", "a"])
    equal([Session(ann, options).value(sql) for options in ("-c app.tenant=7", "-c row_security=off", "")], ["ac", "42501", "a"])
    admin.run(f"grant select on t to {bob}")
    equal(admin.value(sql), "abc")
    admin.run(f"set role {bob}")
    equal([admin.value(sql), Session().value(sql), Session(bob).value(sql)], ["b", "abc", "b"])
    admin.run("reset role")
    old = Session(ann)
    equal([admin.value(sql), old.value(sql)], ["abc", "a"])
    admin.run(f"revoke select on t from {ann}")
    equal([Session(ann).value(sql), old.value(sql)], ["42501", "42501"])


def names() -> None:
    sql, admin = "select v from t", Session()
    admin.run("create schema other; create table other.t as select 'other' v; create table t as select 'public' v")
    admin.run(f"create database second_{mode}")
    equal([Session(options=o).value(sql) for o in ("", "-c search_path=other", "")], ["public", "other", "public"])
    equal(Session(database=f"second_{mode}").value(sql), "42P01")
    moved, temp, plain = Session(), Session(), Session()
    equal([s.value(sql) for s in (moved, temp, plain)], ["public"] * 3)
    moved.run("set search_path = other")
    temp.run("create temp table t as select 'temp' v")
    for order in (moved, temp, plain), (plain, temp, moved):
        admin.run("comment on table t is 'a new catalog version'")
        equal({s: s.value(sql) for s in order}, {moved: "other", temp: "temp", plain: "public"})
        equal(Session().value(sql), "public")


def settings() -> None:
    for sql, option, usual, other in (("select date '01/02/2020' - date '2020-01-01'", "DateStyle=ISO,DMY", "1", "31"),
                                      ("select timestamptz '2020-01-01' = timestamptz '2020-01-01Z'", "TimeZone=Asia/Tokyo", "t", "f"),
                                      ("select (1 / 3::float8)::text", "extra_float_digits=-12", "0.3333333333333333", "0.333"),
                                      ("select 'a'::bytea::text", "bytea_output=escape", "\\x61", "a")):
        equal([Session(options="-c TimeZone=UTC" + o).value(sql) for o in ("", " -c " + option, "")], [usual, other, usual])
    # A replanned statement keeps the values of its literals, but does not pass them on.
    sql, first = "select date '01/02/2020' - date '2020-01-01'", Session()
    equal(first.value(sql), "1")
    first.run("set DateStyle = 'ISO, DMY'")
    equal([first.value(sql), Session(options="-c DateStyle=ISO,DMY").value(sql), Session().value(sql)], ["1" if mode == "named" else "31", "31", "1"])


def clock() -> None:
    Session().run("create function inlined() returns timestamptz stable language sql as $$select timestamptz 'now'$$")
    Session().run("create function called() returns timestamptz security definer language sql as $$select timestamptz 'now'$$")
    for now in "timestamptz 'now'", "'now'", "inlined()", "called()", "('{now}'::timestamptz[])[1]", "lower(tstzrange '[now,)')":
        sql = f"select {now} = now()"
        for s in [Session(), Session()] * (1 if mode == "named" else 3):
            s.run("begin")
            equal(s.value(sql), "t")
            s.run("commit")


def schema_changes() -> None:
    sql, admin, old = "select f(k) from t where k = $1", Session(), Session()
    admin.run("create table t (k int primary key); insert into t values (1); create function f(anyelement) returns int language sql as 'select 1'")
    equal([s.value(sql, "1") for s in (admin, old)], ["1", "1"])
    admin.run("begin; create function f(int) returns int language sql as 'select 2'")
    equal([s.value(sql, "1") for s in (admin, old, Session(), admin)], ["2", "1", "1", "2"])
    admin.run("rollback")
    equal([s.value(sql, "1") for s in (admin, old, Session())], ["1"] * 3)
    # An old statement keeps its parameter types. A new session infers them again.
    admin.run("alter table t alter k type bigint; insert into t values (5000000000)")
    equal(old.value(sql, "1"), "1")
    equal([s.value(sql, "5000000000") for s in (old, Session())], ["22003" if mode == "named" else "1", "1"])
    sql, other = "select * from t where k = 1", Session()
    equal([s.value(sql) for s in (old, other)], ["1", "1"])
    admin.run("alter table t add w int")
    equal([s.value(sql) for s in (old, other, Session())], ["0A000" if mode == "named" else "1"] * 2 + ["1"])
    admin.run("drop table t")
    equal([s.value(sql) for s in (old, Session())], ["42P01"] * 2)


def custom_plans() -> None:
    sql = "select count(*) as marked from t where ($1::int = 0 or a = $1::int) and ($2::int = 0 or b = $2::int)"
    # Too few rows for automatic ANALYZE, which would make the plans stale.
    Session().run("create table t as select k a, k % 2 + 1 b from generate_series(1, 20) k; create index on t (a)")
    cases = [(("0", "0"), "20"), (("3", "0"), "1"), (("0", "1"), "10"), (("3", "1"), "0")]
    for start in range(len(cases)):
        s = Session()
        for params, count in cases[start:] + cases[:start]:
            equal(s.value(sql, *params), count)
        if start == 0:
            planned = times_planned("marked")
    equal(times_planned("marked"), planned)


def block_commands() -> None:
    Session().run("create table t (k int)")
    for s in Session(), Session():
        for _ in range(2):
            for sql, result in (("begin isolation level read committed;", None), ("show transaction_isolation", "read committed"),
                                ("insert into t values (1)", None), ("select 1 / 0", "22012"), ("begin", "25P02"), ("commit", None),
                                ("begin read only", None), ("insert into t values (2)", "25006"), ("rollback;", None),
                                ("begin", None), ("insert into t values (3)", None), ("commit", None)):
                equal(s.value(sql), result)
    equal(Session().value("select sum(k) from t"), "12")


def play(case: Callable[[], None]) -> None:
    global mode
    keeper = Session(database="postgres")  # a worker without sessions drops its plans
    for mode in MODES:
        keeper.run(f"create database {mode}")
        case()


if __name__ == "__main__":
    play(globals()[sys.argv[1]])
