"""The cases of result-cache.bats. usage: result_cache_cases.py CASE HTTP_PORT

The node has one worker and forces the cache on. Each case runs in a new database for each way of sending a statement.
"""
import collections
import re
import sys
import urllib.request

from shared_plan_cases import Session, equal, play

SUM = "select sum(v) from t"
LEVELS = "serializable", "repeatable read", "read committed"


def metrics() -> collections.Counter[str]:
    with urllib.request.urlopen(f"http://127.0.0.1:{sys.argv[2]}/metrics") as response:
        found = re.findall(r'^linera_sql_result_cache_(?:lookups_total{outcome=")?(\w+)\S* (\d+)', response.read().decode(), re.M)
    return collections.Counter({name: int(value) for name, value in found})


def expect(s: Session, sql: str, value: str | None, outcome: str, *params: str) -> None:
    before = metrics()
    equal((sql, s.value(sql, *params), set(metrics() - before) - {"bytes"}), (sql, value, {outcome}))


def cached(s: Session, sql: str, value: str | None, *params: str) -> None:
    """Each run must return the value, and one must be a hit. A background job may change the catalog in between."""
    before = metrics()["hit"]
    for _ in range(5):
        equal((sql, s.value(sql, *params)), (sql, value))
        if metrics()["hit"] > before:
            return
    raise AssertionError(f"no hit: {sql}: {metrics()}")


def start() -> tuple[Session, Session]:
    a = Session()
    a.run("create table t (k int primary key, v int); insert into t values (1, 1), (2, 2), (3, 3)")
    cached(a, SUM, "6")
    return a, Session()


def new_role(admin: Session, name: str) -> str:
    role = f"{name}_{admin.value('select current_database()')}"
    admin.run(f"create role {role} login")
    return role


def writes() -> None:
    a, b = start()
    expect(b, SUM, "6", "hit")
    plain = Session(options="-c linera.result_cache=off")
    b.run("create index on t (v); create table u as select 1 n")
    queries = (SUM, "select v from t where k = 4", "select k from t where v = 4", "select k from t order by k desc limit 1",
               "select k from t order by k offset (select n from u)", "select v from t where k = (select n from u)")
    for level, parallel in zip(LEVELS * 2, ("off", "on") * 3):
        a.run(f"set default_transaction_isolation = '{level}'; set force_parallel_mode = {parallel}")
        for change in "insert into t values (4, 4)", "explain analyze update u set n = 3 - n", "with d as (delete from t where k = 4) select":
            b.run(change)
            for sql in queries:
                cached(a, sql, plain.value(sql))
    cached(a, SUM + " where k < $1", "3", "3")
    cached(a, SUM + " where k < $1", "1", "2")
    b.run("update t set v = 9 where k = 3")
    expect(a, SUM + " where k < $1", "3", "hit", "3")


def loads() -> None:
    """Automatic ANALYZE and the removal of the temporary table empty the cache at any time."""
    a, b = start()
    with b.connection.cursor().copy("copy t from stdin") as copy:
        copy.write("".join(f"{k}\t1\n" for k in range(10, 20010)))
    cached(a, SUM, "20006")
    a.run("analyze t; set linera.result_cache = on")
    cached(a, SUM, "20006")
    a.run("reset linera.result_cache; create temp table t as select 1 v")
    expect(a, SUM, "1", "temporary")


def transactions() -> None:
    a, b = start()
    a.run("begin isolation level repeatable read")
    expect(a, SUM, "6", "hit")
    b.run("begin; insert into t values (4, 1)")
    expect(b, SUM, "7", "written")
    expect(Session(), SUM, "6", "hit")
    b.run("commit")
    expect(b, SUM, "7", "changed")
    expect(a, SUM, "6", "newer")
    a.run("commit")
    expect(a, SUM, "7", "hit")
    for total, level in enumerate(LEVELS, 7):  # it may commit at the timestamp of its own entry
        a.run(f"begin isolation level {level}")
        equal(a.value(SUM), str(total))
        a.run(f"insert into t values ({total}, 1); commit")
        expect(b, SUM, str(total + 1), "changed")
    for k, s in enumerate((a, b), 20):  # write skew
        s.run("begin isolation level serializable")
        expect(s, SUM, "10", "hit")
        s.run(f"insert into t values ({k}, 1)")
    equal([a.value("commit"), b.value("commit")], [None, "40001"])


def schema_changes() -> None:
    a, b = start()
    b.run("update t set v = v")
    then = b.value("show linera.last_commit_ts")
    for change, value in (("truncate t", None), (f"restore table t to system time '{then}'", "6"),
                          ("alter table t alter v type int using v * 2", "12"), ("delete from t where k = 1 purge", "10"),
                          ("drop table t; create view t as select 5 v from u", "5"), ("create or replace view t as select v from u", "1"),
                          ("drop view t; undrop table t", "10"), ("drop table t; create materialized view t as table u", "1"),
                          ("update u set v = 2", "1"), ("refresh materialized view t", "2")):
        for sql in "create table if not exists u as select 1 v", *change.split(";"):
            b.run(sql)
        cached(a, SUM, value)
    b.run("create type e as enum ('x'); create table w as select 'x'::e")
    cached(a, "select e::text from w", "x")
    b.run("alter type e rename value 'x' to 'y'")
    cached(a, "select e::text from w", "y")
    b.run("alter table w purge")
    expect(a, "select e::text from w", "y", "miss")


def partitions() -> None:
    a, b = Session(), Session()
    b.run("""create table t (v int) partition by range (v); create table low partition of t for values from (0) to (9) partition by list (v);
        create table p1 partition of low for values in (1); insert into t values (1); create table p2 as select 2 v""")
    for change, value in (("select", "1"), ("insert into p1 values (1)", "2"), ("alter table low attach partition p2 for values in (2)", "4"),
                          ("truncate p1", "2"), ("alter table low detach partition p2 concurrently", None)):
        b.run(change)
        cached(a, SUM, value)
    a.run("begin")
    cached(a, SUM, None)
    b.run("begin")
    equal(b.value("lock p1 nowait"), "55P03")


def privileges() -> None:
    admin, _ = start()
    ann, bob, team = (new_role(admin, name) for name in ("ann", "bob", "team"))
    admin.run(f"""grant select on t to {team}; grant {team} to {ann}, {bob}; alter table t enable row level security;
        create table owners as select 1 k, '{ann}' who union select 2, '{bob}'; grant select on owners to public;
        create policy p on t using (k in (select k from owners where who = current_user) or k::text = current_setting('app.k', true))""")
    a, b = Session(ann), Session(bob)
    for s, value in (admin, "6"), (a, "1"), (b, "2"), (Session(ann, "-c app.k=3"), "4"), (Session(ann, "-c app.k=2"), "3"):
        cached(s, SUM, value)
    equal(explained(a, SUM), "not cached (EXPLAIN would reveal changes of hidden rows)")
    admin.run(f"update owners set who = '{bob}'")
    cached(a, SUM, None)
    cached(b, SUM, "3")
    admin.run(f"revoke {team} from {bob}; set role {ann}")
    equal([b.value(SUM), admin.value(SUM)], ["42501", None])


def settings() -> None:
    a, b = start()
    b.run("create schema s; create table s.t as select 7 v, timestamptz '2020-01-01 23:00Z' at; set search_path = s")
    cached(a, SUM, "6")
    cached(b, SUM, "7")
    for s, zone, day in (a, "UTC", "01"), (b, "Asia/Tokyo", "02"):
        s.run(f"set search_path = s; set timezone = '{zone}'")
        cached(s, "select to_char(at, 'DD') from t", day)
    for binary in False, True:
        equal(a.connection.execute(SUM, binary=binary).fetchall(), [(7,)])
    for number in "1.0", "1.00":
        cached(a, "select $1::numeric from t", number, number)
    equal(a.connection.pgconn.exec_(b"select v from t; select -v from t").get_value(0, 0), b"-7")
    a.run("prepare p as select min(k) from public.t; prepare q as select min(-k) from public.t")
    cached(a, "execute p", "1")
    cached(a, "execute q", "-3")


def explained(s: Session, sql: str) -> str | None:
    return s.connection.execute(f"explain (analyze, format json) {sql}").fetchall()[0][0][0].get("Result Cache")


def reasons() -> None:
    a, _ = start()
    a.run("""create sequence q; create function f() returns int immutable language plpgsql as 'begin return 1; end';
        create domain d int check (random() < 2); create view clock as select now() from t;
        create extension hstore; create type moment as (at timestamptz);
        create type e as enum ('x'); create function j(e) returns json return to_json(random()); create cast (e as json) with function j""")
    for call in ("random()", "nextval('q')", "current_date", "f()", "v::d", "(select max(now) from clock)", "to_json('x'::e)",
                 "populate_record(null::moment, 'at=>now')", "null::moment #= 'at=>now'"):
        expect(a, f"select count({call}) from t", "3", "function")
    expect(a, "select last_value from q", "3", "system")
    expect(a, "select count(*) > 0 from pg_stat_activity", "t", "system")
    expect(a, "select k from t where k = 1 for share", "1", "locks")
    expect(a, "select 1, repeat('x', 3000000 + k) from t", "1", "large")
    expect(a, SUM + " as of system time '-1us'", "6", "historical")
    for setting, outcome in ("forced", "miss"), ("forced", "hit"), ("on", "not cached (query is cheap)"), ("off", None):
        a.run(f"set linera.result_cache = {setting}")
        equal(explained(a, SUM), outcome)


def memory() -> None:
    admin, _ = start()
    role = new_role(admin, "small")
    admin.run(f"grant select on t to {role}; alter role {role} set linera.max_memory = '4MB'")
    s, sql = Session(role), "select 1, repeat('x', $1::int) from t where k = 1"
    for size in range(100000, 100100):
        equal(s.value(sql, str(size)), "1")
    assert 1 << 19 < metrics()["bytes"] <= 1 << 20, metrics()
    s.connection.close()
    expect(Session(role), sql, "1", "hit", str(size))
    expect(Session(role), sql, "1", "large", "500000")


play(globals()[sys.argv[1]])
