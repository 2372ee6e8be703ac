"""PostgreSQL's side. It logs each change, and reconstructs a past state by replaying the log up to that position."""
import itertools
import re
import subprocess

from servers import PG_BIN, locale_clause

DEFINITIONS = "select string_agg(pg_get_functiondef(oid), ';' order by proname) from pg_proc where proname in ('f1', 'f2')"
VALIDATE_AGAIN = """do $$declare k record; begin
    for k in select conrelid::regclass t, pg_get_constraintdef(oid) d from pg_constraint where contype = 'c' and conrelid::regclass::text ~ '^{}(_|$)'
    loop execute format('alter table %s add constraint again %s; alter table %1$s drop constraint again', k.t, k.d); end loop; end$$"""


def rows_of(client, sql):
    """The rows of a statement that must succeed."""
    result = client.query(sql)[-1]
    assert result.state is None, f"PostgreSQL: {result.message}: {sql[:300]}"
    return result.rows


class Oracle:
    def __init__(self, postgres, icu_locale):
        self.postgres, self.admin = postgres, postgres.connect()
        self.names = (f"db{n}" for n in itertools.count())
        self.log, self.replayed = [], {0: "template0"}           # position in the log -> database
        if icu_locale:
            self.replayed[0] = next(self.names)
            rows_of(self.admin, f"create database {self.replayed[0]}{locale_clause(icu_locale)}")
        self.database = self.copy_of(self.replayed[0])
        self.client = postgres.connect(self.database)

    def close(self):
        self.client.close()
        for (statement,) in rows_of(self.admin, """select format('drop database %I (force)', datname) from pg_database where datname ~ '^db'
                union all select format('drop role %I', rolname) from pg_roles where oid >= 16384"""):
            rows_of(self.admin, statement)
        self.admin.close()

    def rows(self, sql):
        return rows_of(self.client, sql)

    def values(self, sql):
        return [row[0] for row in self.rows(sql)]

    def client_for(self, sql, client, database):
        """A session caches index expressions with SQL functions inlined, so its REINDEX would still use a replaced body."""
        if not sql.startswith("create or replace function"):
            return client
        client.close()
        return self.postgres.connect(database)

    def change(self, sql):
        """Run one transaction, and log it if it commits."""
        self.client = self.client_for(sql, self.client, self.database)
        results = self.client.query(sql)
        if results[-1].state is None:
            self.log.append(sql)
        elif sql.startswith("begin"):
            self.client.query("rollback")
        return results

    def rehearse(self, sql):
        """The last result of `sql`, which is rolled back."""
        result = self.client.query("begin; " + sql)[-1]
        self.client.query("rollback")
        return result

    def tables(self):
        return self.values("select tablename from pg_tables where schemaname = 'public' order by 1")

    def hierarchy(self, table):
        """The table and its partitions."""
        return [name for name in self.tables() if name.split("_")[0] == table]

    def copy_of(self, template):
        name = next(self.names)
        rows_of(self.admin, f"create database {name} template {template} strategy file_copy")
        return name

    def database_at(self, position):
        if position not in self.replayed:
            start = max(p for p in self.replayed if p < position)
            self.replayed[position] = self.copy_of(self.replayed[start])
            client = self.postgres.connect(self.replayed[position])
            for sql in self.log[start:position]:
                client = self.client_for(sql, client, self.replayed[position])
                rows_of(client, sql)
            client.close()
        return self.replayed[position]

    def query_at(self, position, sql):
        with self.postgres.connect(self.database_at(position)) as client:
            return client.query(sql)

    def dump_at(self, position, table):
        """SQL that creates the table as it was, or None if it did not exist. Generated values stay; indexes and checks use today's functions."""
        if self.query_at(position, f"select from {table} limit 0")[0].state is not None:
            return None
        dump = subprocess.run([f"{PG_BIN}/pg_dump", "-h", self.postgres.host, "-p", str(self.postgres.port), "-U", "postgres", "--no-owner",
                               "--rows-per-insert=1000", "-t", table, "-t", table + "_*", self.database_at(position)],
                              stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout
        then, now = self.query_at(position, DEFINITIONS)[0].rows[0][0], self.values(DEFINITIONS)[0]
        if then != now and "GENERATED ALWAYS AS (" in dump:
            end = re.search(r"(?m)^-- Name: .*; Type: (\w+ )?(CONSTRAINT|INDEX|TRIGGER);|\Z", dump).start()
            dump = f"{then};\n{dump[:end]}{now}; {VALIDATE_AGAIN.format(table)};\n{dump[end:]}"
        return re.sub(r"(?m)^(--|\\|SET |SELECT pg_catalog.set_config).*\n", "", dump)

    def rewind(self, position):
        """Continue from a past state."""
        self.client.close()
        self.database = self.copy_of(self.database_at(position))
        self.client = self.postgres.connect(self.database)
        self.log = self.log[:position]
        self.replayed = {p: name for p, name in self.replayed.items() if p <= position}
