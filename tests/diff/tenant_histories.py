"""The random rounds of tenant-leaks.

Two tenants are created, dropped, undropped and restored under three names, which their roles and databases also use. Each tenant has a mark of its
own in all names and values inside its databases. No role that one of its sessions can reach may read another mark, or another database's OID.

Then a tenant fills a database, and its quota is lowered. No statement may make it larger, and whatever it drops must free its share. Only a
node in memory has exact sizes: on disk they shrink with each flush, and grow if a statement rewrites compressed data. So that node is measured, and
the one on disk must give the same answer to each statement.
"""
import collections
import contextlib
import itertools
import json
import random
import re
import time
import urllib.error
import urllib.request

import psycopg2

from servers import Node, servers

NAMES = ["ash", "elm", "oak"]
HISTORY_STEPS, QUOTA_STEPS, SAMPLED_RELATIONS = 24, 24, 6
CONTENTS = """create schema if not exists @_s; create table if not exists @_t (@_k serial primary key, @_v text); insert into @_t (@_v) values ('@');
              grant all on schema public to customer; create table @_# (); comment on table @_t is '@'"""
# What a tenant does in one of its databases. # is a new number, and $ one of the three names.
ACTIVITIES = ["create user $ in role current_user", "drop role $", "create database $", "drop database $", "undrop database $",
              "select pg_create_logical_replication_slot('@_#', 'pgoutput')", "delete from @_t purge", "truncate @_t purge",
              "create table @_# (); commit; drop table @_#", "create table @_# (); commit; drop table @_# purge",
              "create index concurrently @_# on @_t (@_v)", "set role customer; create table @_# (); commit; drop table @_#",
              "set role pg_database_owner; create table @_# ()"]
# What a full tenant tries. ? is a table, and ! one of its columns.
STATEMENTS = ["insert into ? select * from ?", "update ? set ! = ! || !", "create table new# as table ?", "create index on ? (!)",
              "begin; create index on ? (!); commit", "create index concurrently on ? (!)", "reindex table ?", "reindex table concurrently ?",
              "alter table ? alter ! type text using ! || !", "begin; alter table ? alter ! type text using ! || !; commit",
              "alter table ? add new# text default repeat(md5(random()::text), 9)", "alter table ? add new# text default repeat('x', 200) purge",
              "alter table ? purge", "refresh materialized view growing", "create materialized view new# as table ?", "undrop table gone",
              "create database new# template spare", "do 'begin insert into ? select * from ?; end'",
              "comment on table ? is '" + "x" * 300000 + "'", "with d as (delete from ? where false) insert into ? select * from ?"]
# Always possible: (statement, the rows that list its object with its share of the quota).
INDEXES = "select indexrelid::regclass::text, pg_relation_size(indexrelid) from pg_index where indrelid >= 16384 and not indisprimary"
TABLES = "select relname, pg_table_size(oid) + pg_indexes_size(oid) from pg_class where relnamespace = 'public'::regnamespace and relkind = "
DROPS = [("drop index ?", INDEXES + " and not indisunique"), ("drop index concurrently ?", INDEXES + " and not indisunique"),
         ("drop table ? cascade", TABLES + "'r'"), ("truncate ?", TABLES + "'r'"), ("drop materialized view ?", TABLES + "'m'"),
         ("alter table ?", "select format('%s drop constraint %s', conrelid::regclass, conname), pg_relation_size(conindid) from pg_constraint "
                           "where conrelid >= 16384 and contype in ('p', 'u')"),
         ("alter table ? cascade", "select format('%s drop %s', attrelid::regclass, attname), pg_table_size(attrelid) / 4 from pg_attribute, "
                                   "pg_class c where c.oid = attrelid and relkind = 'r' and relname ~ '^t[0-9]' and attname = 'b'"),
         ("drop database ?", "select datname, pg_database_size(oid) from pg_database where datname = 'spare'")]
ROWS = "select i, repeat(md5(random()::text), 6) a, repeat(md5(random()::text), 6) b from generate_series(1, 500) i"
EXPIRING = "check (current_setting('application_name') <> 'full')"
QUOTA, BALLAST_ROWS = 1 << 20, 400               # the rows have 4 KiB and cannot be compressed, so the tenant stays full
# The bytes by which a full tenant may grow.
PAGE_HEADERS = 2 << 10
ROW_IDS = 500 * 16                               # they replace a table's primary key
DESCRIPTOR_CHUNK = 16 << 10                      # a descriptor counts with its memory, so a few more bytes can add a chunk
SIZES = """select disk_bytes, (select sum(pg_total_relation_size(oid))::int8 from pg_class where oid >= 16384 and relkind in ('r', 'm'))
           from linera_catalog.tenants"""


class BackupNode(Node):
    def __init__(self, folder):
        super().__init__(folder, "--backup-to", folder + "-backups")


class MemoryNode(Node):
    def __init__(self, folder):
        super().__init__(folder, "--store", "mem:")


def call(node, method, path, body=None, token=None):
    headers = {"Content-Type": "application/json", **({"Authorization": "Bearer " + token} if token else {})}
    request = urllib.request.Request(f"http://{node.addresses['http']}{path}", json.dumps(body).encode() if body else None, headers, method=method)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.read().decode()


def connect(node, user, database):
    c = psycopg2.connect(host=node.host, port=node.port, user=user, dbname=database)
    c.autocommit = True
    return c.cursor()


def rows(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall() if cursor.description is not None else []


class Round:
    def __init__(self, node, seed, counts):
        self.node, self.random, self.counts, self.numbers = node, random.Random(seed), counts, itertools.count(1)
        self.admin = connect(node, "postgres", "postgres")
        self.marks, self.backups, self.steps, self.findings = {}, [], [], {}
        self.admin.execute("create role customer; set search_path = linera_catalog")
        self.relations = rows(self.admin, """select c.oid::regclass::text, array(select attname::text from pg_attribute where attrelid = c.oid
            and atttypid = 26), relname ~ '^pg_(stat_(act|prog|repl|datab)|repl|database|locks|auth|db_role|shd)'
            or relnamespace = 'linera_catalog'::regnamespace from pg_class c where relkind in ('r', 'v') order by 1""")

    def report(self, kind, text):
        self.findings.setdefault(kind, f"{text[:300]}\n    after " + "\n    ".join(self.steps))

    def attempt(self, cursor, sql):
        """The SQLSTATE, or None. Errors and notices are searched too."""
        state, text = None, ""
        try:
            for part in sql.split("; ") if sql.startswith("begin") else [sql]:
                cursor.execute(part)
        except psycopg2.Error as error:
            state, text = error.pgcode, str(error)
            if state is None or state.startswith("XX"):
                raise
            cursor.execute("rollback")
        self.steps.append(f"{cursor.connection.info.user} in {cursor.connection.info.dbname}: {sql[:120]}: {state or 'ok'}")
        self.counts["refused" if state else "statements"] += 1
        return state, text + "".join(cursor.connection.notices)

    def administer(self, method, path, body=None):
        answer = call(self.node, method, "/api/v1/" + path, body)
        self.steps.append(f"{method} {path} {body or ''}")
        while rows(self.admin, "select from jobs where kind ~ 'backup' and state in ('running', 'reverting')"):
            time.sleep(0.02)
        return answer

    def owners(self):
        return {name for name, in rows(self.admin, "select name from tenants")}

    def places(self):
        """(tenant, login role, database)"""
        return rows(self.admin, """with m as (select oid, rolname, rolcanlogin, substr(o, 15) tenant from pg_roles, unnest(rolconfig) o
            where o like 'linera.tenant=%') select m.tenant, m.rolname, datname from m, m owner, pg_database d where m.rolcanlogin
            and owner.tenant = m.tenant and datdba = owner.oid and has_database_privilege(m.oid, d.oid, 'connect') order by 1, 2, 3""")

    @contextlib.contextmanager
    def session(self, user, database):
        cursor = connect(self.node, user, database)
        try:
            yield cursor
        finally:
            pid = cursor.connection.get_backend_pid()
            cursor.connection.close()
            while rows(self.admin, f"select from pg_stat_activity where pid = {pid}"):
                time.sleep(0.002)

    # ---- histories ----

    def act(self, place, *patterns):
        tenant, user, database = place
        with self.session(user, database) as cursor:
            for pattern in patterns:
                sql = pattern.replace("@", self.marks[tenant]).replace("#", str(next(self.numbers))).replace("$", self.random.choice(NAMES))
                if found := re.search(self.other_marks(tenant), self.attempt(cursor, sql)[1]):
                    self.report("message", f"{user} reads {found[0]} in the answer to {sql}")

    def create_tenant(self, name):
        before = self.owners()
        self.administer("POST", "tenants", {"name": name})
        if name in self.owners() - before:
            self.marks[name] = f"mark{next(self.numbers)}x"
            self.admin.execute(f"alter role {name} createrole createdb replication; grant customer to {name}")
            self.act((name, name, name), CONTENTS, *self.random.sample(ACTIVITIES, 6))

    def restore(self):
        url, database, mark = self.random.choice(self.backups)
        before = self.owners()
        self.administer("POST", "restores", {"url": url, "database": database, "into": self.random.choice([*NAMES, f"copy{next(self.numbers)}"])})
        for name in self.owners() - before:
            self.marks[name] = mark

    def step(self):
        name, places, choice = self.random.choice(NAMES), self.places(), self.random.random()
        if not places or (len(self.owners()) < 2 and choice < 0.6):
            self.create_tenant(name)
            return
        tenant, _, database = place = self.random.choice(places)
        choice = self.random.random()
        if choice < 0.25:
            self.backups.append((f"{self.node.folder}-backups/{next(self.numbers)}", database, self.marks[tenant]))
            self.administer("POST", "backups", {"url": self.backups[-1][0], "database": database})
        if choice < 0.15:
            self.administer("DELETE", "tenants/" + tenant)
        elif choice < 0.4 and self.backups:
            self.restore()
        elif choice < 0.5:
            self.attempt(self.admin, f"undrop database {name}" + self.random.choice(["", f" as back{next(self.numbers)}"]))
        else:
            self.act(place, CONTENTS, *self.random.sample(ACTIVITIES, 3))

    def other_marks(self, tenant):
        return f"mark(?!{self.marks[tenant][4:]})[0-9]+x"

    def search(self, place, relations, times):
        tenant, user, database = place
        with self.session(user, database) as cursor:
            own = {oid for oid, in rows(cursor, "select oid from pg_database")}
            others = ",".join(str(oid) for oid, in rows(self.admin, "select oid from pg_database where oid >= 16384") if oid not in own)
            cursor.execute("set search_path = linera_catalog")
            for role, in rows(cursor, "select rolname from pg_roles where pg_has_role(oid, 'member') order by 1"):
                cursor.execute(f"set role {role}")
                for (name, oids, _), when in itertools.product(relations, times):
                    tests = [f"t::text ~ '{self.other_marks(tenant)}'", *(f"t.{column} = any('{{{others}}}')" for column in oids)]
                    self.counts["searches"] += 1
                    try:
                        for row, in rows(cursor, f"select t::text from {name} t {when} where {' or '.join(tests)} limit 1"):
                            self.report(name, f"{user} as {role} in {database} reads in {name} {when}: {row}")
                    except psycopg2.Error as error:
                        if error.pgcode is None or error.pgcode.startswith("XX") or error.pgcode == "42601":
                            raise

    def play_history(self):
        shared, times = [r for r in self.relations if r[2]], []
        for _ in range(HISTORY_STEPS):
            self.step()
            times.append("as of system time '%s'" % rows(self.admin, "select now()::text")[0])
            if places := self.places():
                self.search(self.random.choice(places), self.random.sample(shared, SAMPLED_RELATIONS), ["", self.random.choice(times)])
        for place in self.places():
            self.search(place, shared + self.random.sample(self.relations, SAMPLED_RELATIONS), [""])

    # ---- quotas ----

    def fill(self, node, constraints):
        call(node, "POST", "/api/v1/tenants", {"name": "full", "max_history": "1GiB"})
        connect(node, "postgres", "postgres").execute('alter role "full" createdb')
        cursor = connect(node, "full", "full")
        cursor.execute("create database spare")
        with contextlib.closing(connect(node, "full", "spare").connection) as spare:
            spare.cursor().execute(f"create table t as {ROWS}")
        while rows(cursor, "select from pg_stat_activity where datname = 'spare'"):
            time.sleep(0.002)
        cursor.execute("create schema kept; create table kept.ballast as select unnest(%s)",
                       [[self.random.randbytes(4096) for _ in range(BALLAST_ROWS)]])
        cursor.execute(f"""create table gone as {ROWS}; commit; drop table gone; create sequence more;
                           create materialized view growing as select r.* from ({ROWS}) r, generate_series(1, (select nextval('more')))""")
        for n, constraint in enumerate(constraints):
            cursor.execute(f"create table t{n} as {ROWS}; create index on t{n} (a)")
            cursor.execute(f"alter table t{n} add {constraint}")
        cursor.execute("set application_name = 'full'")
        call(node, "PUT", "/api/v1/tenants/full", {"max_disk": f"{QUOTA >> 20}MiB"})
        return cursor

    def try_when_full(self, in_memory, on_disk):
        (before, data_before), share = rows(in_memory, SIZES)[0], None
        pattern, listing = self.random.choice(DROPS)
        if self.random.random() < 0.4 and (objects := sorted(rows(in_memory, listing))):
            name, share = self.random.choice(objects)
            sql = pattern.replace("?", name)
        else:
            pattern = self.random.choice(STATEMENTS)
            sql = pattern.replace("?", f"t{self.random.randrange(4)}").replace("!", self.random.choice("ab")).replace("#", str(next(self.numbers)))
        state, (after, data_after) = self.attempt(in_memory, sql)[0], rows(in_memory, SIZES)[0]
        growth = PAGE_HEADERS + (ROW_IDS if sql.endswith("_pkey") else 0)
        allowed = before + growth + DESCRIPTOR_CHUNK
        if after > allowed or data_after > data_before + growth:
            self.report(pattern, f"a full tenant grows from {before} to {after} bytes: {sql[:120]}")
        elif (state is not None and share is not None) or (state == "53100" and sql.startswith("reindex")):
            self.report(pattern, f"a full tenant cannot {sql}: {state}")
        elif share is not None and after > allowed - share:
            self.report(pattern, f"{sql} should free {share} bytes, but frees {before - after}")
        if (other := self.attempt(on_disk, sql)[0]) != state:
            self.report("disk", f"{sql[:120]}: {other or 'ok'} on disk, but {state or 'ok'} in memory")
        self.steps.pop()
        if (least := min(after, rows(on_disk, SIZES)[0][0])) <= QUOTA * 1.25:
            self.report("full", f"a tenant with {BALLAST_ROWS * 4096} bytes of random data counts {least} bytes")

    def play_quota(self, memory_node):
        self.steps = []
        constraints = [self.random.choice(["primary key (i)", "unique (a)", EXPIRING, f"primary key (i), add {EXPIRING}"]) for _ in range(4)]
        cursors = [self.fill(node, constraints) for node in (memory_node, self.node)]
        for _ in range(QUOTA_STEPS):
            self.try_when_full(*cursors)


def play(seeds, seconds):
    """Prints the findings, and returns their number."""
    counts, end, found = collections.Counter(), time.monotonic() + seconds, 0
    for seed in seeds:
        with servers((BackupNode, MemoryNode)) as (node, memory_node):
            r = Round(node, seed, counts)
            r.play_history()
            r.play_quota(memory_node)
        for text in r.findings.values():
            print(f"seed {seed}: {text}")
        found += len(r.findings)
        counts["rounds"] += 1
        if time.monotonic() > end:
            break
    print(", ".join(f"{n} {what}" for what, n in sorted(counts.items())), f"and {found} findings")
    return found
