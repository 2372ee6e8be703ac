"""For tests/diff/streams: two PostgreSQL subscribers with their own columns, triggers and unique indexes must end alike, although one follows a
node and the other follows PostgreSQL."""
import time

TABLES = """create table person (id int primary key, email text, rank int, note text); create unique index on person (lower(email));
    create unique index on person (rank) where note is null; create table outbox (id int primary key, event text);
    create table line (person int, n int, amount int, primary key (person, n)); create table loose (a int, b int);
    alter table loose replica identity full; create table step (n int primary key);"""
CASCADE = "alter table line add foreign key (person) references person on update cascade on delete cascade; create publication p for all tables"
# A row's own column gets the history of that row. It survives an UPDATE, but not a DELETE and an INSERT.
OWN = """create table seen (name text, operation text, old text, new text);
    create function remember() returns trigger language plpgsql as $$ begin
        insert into public.seen values (tg_table_name, tg_op, old::text, new::text);
        if tg_op = 'DELETE' then return old; end if;
        if tg_table_name <> 'loose' then new.history = concat(old.history, md5(new::text)::char(2)); end if;
        return new;
    end $$;""" + "".join(f"""alter table {t} add history text; create trigger remember before insert or update or delete on {t}
        for each row execute function remember(); alter table {t} enable replica trigger remember;""" for t in ("person", "outbox", "line")) + """
    create trigger remember before insert or update or delete on loose for each row execute function remember();
    alter table loose enable replica trigger remember"""


def statement(r):
    a, b, n = r.randrange(8), r.randrange(8), r.randrange(40)
    return r.choice([
        f"insert into person values ({a}, 'User{n}@x', {b}, {r.choice(['null', 'null', '1'])})",
        f"insert into person (id, email) values ({a}, 'user{n}@x') on conflict (id) do update set note = '{n}'",
        f"update person set email = lower(email) where id % 2 = {a % 2}", f"update person set email = 'User{n}@x' where id = {a}",
        f"update person set rank = -1 where id = {a}; update person set rank = {a} where id = {b}; update person set rank = {b} where id = {a}",
        f"update person set id = {b} where id = {a}", f"update person set note = {r.choice(['null', str(n)])} where id = {a}",
        f"delete from person where id = {a}", f"delete from person where id = {a}; insert into person (id, email) values ({a}, 'again{n}@x')",
        f"insert into line select {a}, g, {n} from generate_series(1, {b % 3 + 1}) g", f"update line set amount = amount + 1 where person = {a}",
        f"delete from line where person = {a}; insert into line values ({a}, 1, {n})",
        f"insert into outbox values ({n}, 'event {a}'); delete from outbox where id = {n}", f"insert into outbox values ({n}, 'kept')",
        "delete from outbox", f"insert into loose values ({a % 3}, {b % 2})", f"update loose set b = b + 1 where a = {a % 3}",
        f"delete from loose where a = {a % 3}", f"select pg_logical_emit_message({r.choice(['true', 'false'])}, 'p', '{n}')"])


def run(c, sql):
    last = c.query(sql)[-1]
    assert last.state is None, f"{sql}\n{last.state} {last.message}"
    return last.rows


def transact(r, publishers, count, script, seen):
    script.append("begin")
    for c in publishers:
        run(c, "begin")
    for _ in range(count):
        sql, undoes = statement(r), r.random() < 0.1
        states = [c.query(f"savepoint s; {sql}")[-1].state for c in publishers]
        assert states[0] == states[1], (sql, states)
        for c in publishers:
            run(c, "rollback to s; " * bool(undoes or states[0]) + "release s")
        if not undoes and not states[0]:
            script.append(sql)
            seen["twin statements"] += 1
    script.append("commit")
    for c in publishers:
        run(c, "commit")


def contents(publisher, subscriber):
    """None if the subscriber has failed."""
    run(publisher, "insert into step values (1)")
    deadline = time.monotonic() + 120
    while not run(subscriber, "table step"):
        if time.monotonic() > deadline or run(subscriber, "select from pg_subscription where not subenabled"):
            return None
        time.sleep(0.05)
    return sorted(row for t in ("person", "outbox", "line", "loose", "seen") for row, in run(subscriber, f"select '{t}' || {t}::text from {t}"))


def play(r, servers, publishers, name, statements_max, seen):
    """Returns a report, if the subscribers differ. `servers` are the node and PostgreSQL, and `publishers` their connections to an empty database."""
    script, subscribers = [TABLES + CASCADE], []
    for i, (server, c) in enumerate(zip(servers, publishers)):
        run(c, script[0])
        run(c, f"select pg_create_logical_replication_slot('{name}', 'pgoutput')")
        run(publishers[1], f"create database {name}_{i}")
        subscribers.append(servers[1].connect(f"{name}_{i}"))
        run(subscribers[i], TABLES + OWN)
        run(subscribers[i], f"create subscription {name} connection 'host={server.host} port={server.port} user=postgres dbname={name}' publication p "
                            "with (copy_data = false, create_slot = false, disable_on_error)")
    for _ in range(40):
        transact(r, publishers, r.randint(1, r.choice([2, statements_max])), script, seen)
    ours, theirs = map(contents, publishers, subscribers)
    if ours is None or ours != theirs:
        return [*script, "-- the subscribers differ", servers[1].log()[-900:], str(set(ours or ()) ^ set(theirs or ()))]
    seen["twin rows"] += len(ours)
    for c in subscribers:
        run(c, f"drop subscription {name}")
        c.close()
    return None
