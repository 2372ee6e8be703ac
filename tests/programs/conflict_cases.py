"""The cases of conflicts.bats. usage: conflict_cases.py CASE PORT PORT PORT

Each port is a node; the first one leads the table `left_side`, and the second one `right_side`.
"""
import concurrent.futures
import sys

import psycopg2

PORTS = sys.argv[2:]
POOL = concurrent.futures.ThreadPoolExecutor()


class Session:
    def __init__(self, node, user="postgres", database="defaultdb", shipping="off"):
        options = f"-c linera.adaptive_locks=off -c linera.shipping={shipping} -c statement_timeout=60s"
        self.connection = psycopg2.connect(host="127.0.0.1", port=PORTS[node], user=user, dbname=database, options=options)
        self.connection.autocommit = True
        self.pid = self.connection.get_backend_pid()

    def run(self, *statements):
        cursor = self.connection.cursor()
        for sql in statements:
            cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None

    def error(self, *statements):
        """The SQLSTATE and the lines of the detail; None if the statements succeed."""
        try:
            self.run(*statements)
        except psycopg2.Error as e:
            self.run("rollback")
            return e.pgcode, (e.diag.message_detail or "").splitlines()
        return None


def expect(error, sqlstate, *lines):
    assert error is not None and error[0] == sqlstate and error[1][-len(lines) :] == list(lines), (error, lines)


def changed(by, row, statement):
    return "40001", f"Process {by.pid} changed {row}.", f"Process {by.pid}: {statement}"


def lost_update(loser, winner, begin="begin", update="update left_side set n = n + 1 where id = 1"):
    loser.run(begin, "select n from left_side where id = 1")
    winner.run("begin", "update left_side set n = n + 1 where id = 2", update, "update left_side set n = n + 1 where id = 3", "commit")
    return loser.error("update left_side set n = 0 where id = 1", "commit"), update


def updates():
    for begin in "begin", "begin isolation level repeatable read":
        for at, other, shipping in (0, 0, "off"), (0, 2, "off"), (2, 1, "off"), (1, 2, "always"):
            winner = Session(other, shipping=shipping)
            error, update = lost_update(Session(at, shipping=shipping), winner, begin)
            expect(error, *changed(winner, 'key (id)=(1) of relation "left_side"', update))


def commits():
    for at in range(3):
        for writes in ["left_side"], ["right_side"], ["left_side", "right_side"]:
            loser, winner = Session(at), Session((at + 1) % 3)
            insert = "insert into right_side values (100, 0, 'x')"
            loser.run("begin", "select count(*) from right_side where name >= 'x'", *(f"update {t} set n = 1 where id = 2" for t in writes))
            winner.run("begin", "select * from left_side where id = 2", "select * from right_side where id = 2", insert, "commit")
            error = loser.error("commit")
            assert error[0] == "40001" and error[1][0].startswith("Reason code:"), error
            assert error[1][1].startswith(f"Process {winner.pid} changed key (") and error[1][1].endswith('relation "right_side".'), error
            assert error[1][2] == f"Process {winner.pid}: {insert}", error
            winner.run("delete from right_side where id >= 100")


def large_and_replayed():
    loser, winner, third = Session(0), Session(1), Session(2)
    loser.run("begin", "select n from left_side where id = 50")
    winner.run("update left_side set n = n + 1")
    error = loser.error("update left_side set n = 0 where id = 50")
    expect(error, *changed(winner, 'key (id)=(50) of relation "left_side"', "update left_side set n = n + 1"))

    update = "update left_side set n = n + 1 where id = 1"
    loser.run("begin", "select n from left_side where id = 1")
    winner.run("begin", update, "select id from right_side where id = 1")
    third.run("update right_side set n = n + 1 where id = 1")
    winner.run("update right_side set n = 5 where id = 1", "commit")
    expect(loser.error("update left_side set n = 0 where id = 1"), *changed(winner, 'key (id)=(1) of relation "left_side"', update))


def foreign_keys():
    loser, winner = Session(2), Session(1)
    loser.run("create table child (id int references left_side)", "begin isolation level repeatable read", "select n from left_side where id = 60")
    winner.run("delete from left_side where id = 60")
    error = loser.error("insert into child values (60)")
    expect(error, *changed(winner, 'key (id)=(60) of relation "left_side"', "delete from left_side where id = 60"))
    loser.run("drop table child")


def privileges():
    admin = Session(0)
    admin.run("create role one login; create role two login; create role watcher login in role pg_read_all_stats")
    admin.run("grant select, update on left_side to one, two, watcher")
    row, hidden = 'key (id)=(1) of relation "left_side"', 'a row of relation "left_side"'
    winner = Session(1, "one")
    for user in "one", "watcher", "two":
        error, update = lost_update(Session(2, user), winner)
        expect(error, *changed(winner, row, update if user != "two" else "<insufficient privilege>"))
    expect(lost_update(Session(2), winner, "begin; set local role two")[0], *changed(winner, row, "<insufficient privilege>"))

    admin.run("alter table left_side enable row level security; create policy every on left_side using (true)")
    expect(lost_update(Session(2, "one"), winner)[0], *changed(winner, hidden, "update left_side set n = n + $1 where id = $2"))
    admin.run("alter table left_side disable row level security; revoke select on left_side from watcher; grant select (n) on left_side to watcher")
    loser = Session(2, "watcher")
    loser.run("begin isolation level repeatable read", "select sum(n) from left_side")
    winner.run(update)
    expect(loser.error("update left_side set n = 0"), *changed(winner, hidden, "update left_side set n = n + $1 where id = $2"))

    admin.run("create schema closed; create table closed.t as select 1 id, 0 n; alter table closed.t add primary key (id)")
    admin.run("create view counts as select n from closed.t; grant select, update on closed.t, counts to one")
    loser = Session(2, "one")
    loser.run("begin isolation level repeatable read", "select n from counts")
    winner.run("update counts set n = 1")
    expect(loser.error("update counts set n = 2"), *changed(winner, 'a row of relation "t"', "update counts set n = $1"))


def deadlock(first, second, what):
    """Each session takes one lock, and then requests the other's. `what` describes these two locks."""
    sessions, watcher = [Session(1), Session(2)], Session(0)
    for session, sql in zip(sessions, (first, second)):
        session.run("begin isolation level read committed", sql)
    waiting = POOL.submit(sessions[0].error, second + " -- 0")
    while watcher.run("select count(*) from pg_locks where not granted") != [(1,)]:
        assert not waiting.done(), waiting.result()
    errors = [POOL.submit(sessions[1].error, first + " -- 1"), waiting]
    errors = [errors[1].result(), errors[0].result()]
    victim = 0 if errors[0] else 1
    me, other = sessions[victim].pid, sessions[1 - victim].pid
    expect(
        errors[victim],
        "40P01",
        f"Process {me} waits for {what[1 - victim]}; blocked by process {other}.",
        f"Process {other} waits for {what[victim]}; blocked by process {me}.",
        f"Process {other}: {(first, second)[victim]} -- {1 - victim}",
    )
    sessions[1 - victim].run("rollback")


def deadlocks():
    for tables in ("left_side", "left_side"), ("left_side", "right_side"):
        rows = list(zip(tables, (1, 2)))
        what = [f'FOR NO KEY UPDATE lock on key (id)=({k}) of relation "{t}"' for t, k in rows]
        deadlock(*(f"update {t} set n = 0 where id = {k}" for t, k in rows), what)
    deadlock("lock left_side", "lock right_side", [f'AccessExclusiveLock on relation "{t}_side"' for t in ("left", "right")])
    deadlock("select pg_advisory_xact_lock(7)", "select pg_advisory_xact_lock(8, 9)", ["advisory lock 7", "advisory lock (8, 9)"])


def residency():
    loser, winner = Session(0, database="d"), Session(1, database="d")
    error, _ = lost_update(loser, winner)
    expect(error, *changed(winner, 'a row of relation "left_side"', "update left_side set n = n + $1 where id = $2"))


globals()[sys.argv[1]]()
