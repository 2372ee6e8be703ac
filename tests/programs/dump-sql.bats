#!/usr/bin/env bats
# linera-dump sql, schema and restore. pg_dump judges what comes back. tests/long/dump-sql.bats has the samples and the stores of releases.
bats_require_minimum_version 1.5.0
load common
load dumps

setup() {
    start_node
    cd "$BATS_TEST_TMPDIR" || return
}

load_hard() {
    q 'create database hard'
    run_sql -d hard -f "$ROOT/tests/programs/sql/hard-to-dump.sql"
}

@test "odd names, cycles and rare clauses come back through restore and through psql" {
    load_hard
    comes_back hard
    q 'create database copy'
    linera-dump sql hard --output hard.sql
    run_sql -d copy -f hard.sql
    whole copy | sort | diff hard.before -
    [ ! -e ran ]
    [ "$(psql -X -At -d hard2 -c 'select * from a_top' -c "select has_table_privilege('public', 'watch.pg_stat_statements', 'select')")" = $'1\nf' ]

    linera-dump schema hard --for postgresql >portable.sql 2>notes
    diff - notes <<'NOTES'
linera-dump: left out for PostgreSQL: shards='2' of public.own
linera-dump: left out for PostgreSQL: gc_window='7 days' of public.own
linera-dump: left out for PostgreSQL: gc_window='1h' of public.own_view
linera-dump: left out for PostgreSQL: shards='3' of public.own_n
linera-dump: left out for PostgreSQL: gc_window of the database
linera-dump: left out for PostgreSQL: linera.shipping of the database
NOTES
    grep -qF "USING btree (n) WITH (fillfactor='80') WHERE (n > 0);" portable.sql
    grep -qF "' WITH (shards=''2'')'" portable.sql
}

@test "names that are keywords do not end a BEGIN ATOMIC body in a dump" {
    q 'create database words'
    run_sql -d words -c 'create table t ("end" int, "case" int, begin int, atomic int)' \
        -c 'create function f() returns bigint begin atomic
                select t.end as end, t.case as case, 1 as end, begin as atomic from t;
                select case when count(*) = 0 then 7 end::bigint as end from t; end'
    comes_back words
}

@test "each kind of object that the language can create is one that dumps know" {
    # A new kind needs its statements in lib/dump/schema/catalog.sql, and an example in sql/hard-to-dump.sql.
    [ "$(sed -n 's/^### CREATE //p' "$ROOT/docs/reference/sql.md" | paste -sd,)" = \
        'AGGREGATE,CAST,COLLATION,DATABASE,DOMAIN,EVENT TRIGGER,EXTENSION,FUNCTION,INDEX,MATERIALIZED VIEW,OPERATOR,POLICY,PROCEDURE,PUBLICATION,ROLE,RULE,'\
'SCHEMA,SEQUENCE,STATISTICS,SUBSCRIPTION,TABLE,TABLE AS,TEXT SEARCH,TRIGGER,TYPE,VIEW' ]
}

@test "a subscription is omitted with a warning, and pg_dump restores it" {
    run_sql -c 'create database feed' -c 'create database copy' -c 'create role plain login'
    run_sql -d feed -c "create subscription s connection 'host=127.0.0.1 port=$PGPORT password=secret' publication p, \"Q\"
        with (connect = false, binary, streaming, disable_on_error, synchronous_commit = local)" -c "comment on subscription s is 'kept'"
    for role in postgres plain; do
        PGUSER=$role fails 0 'subscription s is omitted' sql feed
        [[ $output$stderr != *secret* ]]
    done
    [ -z "$(linera-dump sql copy 2>&1 >/dev/null)" ]
    dump feed >feed.sql
    grep 'CREATE SUBSCRIPTION.*secret' feed.sql
    run_sql -d copy -f feed.sql
    dump copy | diff feed.sql -
    # This is how pg_dump 16 and later describe a subscription of version 15.
    run -0 psql -X -d feed -c "create subscription n connection '' publication p with (connect = false, run_as_owner = true)"
    [[ $output == *'run_as_owner has no effect'* ]]
    run ! psql -X -d feed -v VERBOSITY=sqlstate -c 'alter subscription n set (run_as_owner = true)'
    [[ $output == *0A000 ]]
    psql -X -At -d copy -c '\dRs+' | grep secret | diff - <(linera-sql -X -At -d copy -c '\dRs+')
    PGUSER=plain run -0 linera-sql -X -d copy -c '\dRs+'
    [[ $output == *'<insufficient privilege>'* && $output != *secret* ]]
}

@test "--table, --where and --as-of choose what is dumped" {
    q "create extension citext; create table other (n int); create table t (id serial primary key, name citext, about regclass default 'pg_class');
        create index on t (name); comment on table t is 'kept'; insert into t (name, about) values ('Ann', 't'), ('Bob', null)"
    local before
    before=$(q 'select linera_hlc()')
    q 'drop table t'
    fails 1 'table "t" does not exist' sql --table t
    linera-dump sql --as-of "$before" --table t --where "name = 'ANN' -- any case" | linera-dump restore
    [ "$(q "select *, nextval('t_id_seq') > 2 from t")" = '1|Ann|t|t' ]
    linera-dump schema --diff postgres postgres --as-of "$before"
    fails 1 'public.t_pkey is not a user table, view or sequence' sql --table t_pkey
    fails 1 'could not dump public.other: column "id" does not exist' sql --where 'id = 1' --output none.sql
    refute compgen -G 'none*'
    run -1 bash -c 'linera-dump sql >/dev/full'
    [ "$output" = 'linera-dump: could not write the dump: No space left on device' ]
    q 'create role reader login; grant select on t, t_id_seq to reader; alter table t enable row level security'
    PGUSER=reader fails 4 'row-level security' sql --table t
}

@test "a historical dump names its timestamp" {
    local moment
    moment=$(q 'select clock_timestamp()')
    linera-dump sql --as-of "$moment" >past.sql
    [[ $(sed -n 2p past.sql) == "-- Written at "*", as of $moment" ]]
}

@test "after kill -9 a second restore completes the first, and takes no other dump" {
    q "create table a as select i, repeat('a', 2000) as pad from generate_series(1, 3500) i; create table b as table a;
        create index on a (i); create index on a ((-i)); create index on b (i)"
    q 'create database copy'
    linera-dump sql --jobs 2 >all.sql
    mkfifo pipe
    linera-dump restore -d copy --jobs 2 pipe 3>&- &
    local pid=$! rows='select count(*), count(distinct i) from (table a union all select -i, pad from b) t'
    exec 7>pipe
    head -c 12000000 all.sql >&7
    in_copy await_answer 'select exists (table a) or exists (table b)' t
    kill -9 "$pid"
    exec 7>&-
    sed 's/^-- Written at .*/-- Written at another time/' all.sql >other.sql
    fails 1 'an unfinished restore of another dump' restore -d copy other.sql
    fails 0 'has an unfinished restore' schema copy
    fails 0 'kept the work of an earlier run' restore -d copy --jobs 3 <all.sql
    [ "$(in_copy q "$rows")" = '7000|7000' ]
    linera-dump schema --diff postgres copy
    fails 1 'relation "a" already exists' restore -d copy all.sql
    [ "$(in_copy q "select count(*) from pg_namespace where nspname = 'linera_restore'")" = 0 ]
}

@test "restore takes pg_dump's plain format, and names the line of what it refuses" {
    q "create table t (n int primary key, s text default \$x\$;'\$x\$); insert into t values (1), (2)"
    q 'create database copy'
    pg_dump >good.sql
    local row
    row=$(grep -n '^2' good.sql | cut -d: -f1)
    fails 1 'the input is empty' restore -d copy </dev/null
    pg_dump -Fc | fails 1 'use pg_restore for' restore -d copy
    fails 1 'use pg_restore for' restore -d copy .
    gzip <good.sql | head -c 200 | fails 1 'the gzip stream is truncated' restore -d copy
    sed 's/^CREATE TABLE/CREATE FOREIGN DATA WRAPPER w; &/' good.sql | fails 1 'remove that statement from the dump' restore -d copy
    sed 's/^CREATE TABLE/\\! touch ran\n&/' good.sql | fails 1 'psql commands are not supported' restore -d copy
    sed 's/^CREATE TABLE/COMMIT; &/' good.sql | fails 1 'cannot begin or end transactions' restore -d copy
    sed 's/^2/x/' good.sql | fails 1 "line $row: invalid input syntax" restore -d copy
    head -n "$row" good.sql | fails 1 'the dump is truncated' restore -d copy
    grep -v 'dump complete' good.sql | fails 1 'the dump is truncated' restore -d copy
    linera-dump restore -d copy good.sql
    diff <(dump postgres) <(dump copy)
    [ ! -e ran ]
    q 'create database packed'
    { printf '\xef\xbb\xbf' && pg_dump --inserts; } | gzip | fails 0 'restored 2 rows' restore -d packed
    diff <(dump postgres) <(dump packed)
    fails 2 'does not compress' sql --output all.sql.gz
    cp good.sql good.dump
    fails 3 'write ./good.dump to refer to the file' schema --diff good.dump postgres
}

@test "schema --diff compares databases and files, and exits with 5 when they differ" {
    q "create table t (id int primary key, a int, b text); create index on t (a); comment on table t is 'old'"
    linera-dump schema >old.sql
    linera-dump sql | linera-dump schema --diff - old.sql
    q "alter table t alter b set not null, add c date; drop index t_a_idx; comment on table t is 'new'; insert into t values (1, 1, '')"
    run -5 linera-dump schema --diff old.sql "postgresql://$PGHOST:$PGPORT/postgres"
    diff - <(echo "$output") <<'DIFF'
+COMMENT ON TABLE public.t IS 'new';
-COMMENT ON TABLE public.t IS 'old';
-CREATE INDEX t_a_idx ON public.t USING btree (a);
 CREATE TABLE public.t (
     id integer NOT NULL,
     a integer,
-    b text,
+    b text NOT NULL,
+    c date,
     CONSTRAINT t_pkey PRIMARY KEY (id)
 );
DIFF
    pg_dump | fails 1 'cannot compare a file written by pg_dump' schema --diff - postgres
    fails 1 'could not open "none.sql"' schema --diff none.sql postgres
    fails 2 '--diff requires two' schema --diff postgres
    fails 2 'unexpected argument "b"' schema a b
    fails 2 '--where cannot be used with "schema"' schema --where true
    fails 2 '--roles cannot be used with --as-of' sql --roles --as-of -1s
    fails 2 '--jobs must be from 1' restore --jobs 0
}

@test "a range type is dumped after its subtype_diff" {
    q 'create database ranged'
    run_sql -d ranged <<<'create function z(a time, b time) returns float8 immutable return 1;
        create type a as range (subtype = time, subtype_diff = z)'
    [[ $(linera-dump schema -d ranged) == *'CREATE FUNCTION public.z('*'subtype_diff = public.z'* ]]
}

@test "a relation is dumped before the objects that name it in a constant" {
    q 'create database named'
    run_sql -d named <<'SQL'
create table z (a int); create sequence zs; create view zv as select 1 as one; create index zi on z (a);
create function f(r regclass default 'z', n bigint default nextval('zs'), v regclass default 'zv') returns text language sql as 'select r::text';
create table y (id int generated always as identity primary key);
create function of_parts(n bigint default nextval('y_id_seq'), k regclass default 'y_pkey') returns int language sql as 'select 1';
create function of_index(i regclass default 'zi') returns int language sql as 'select 1';
create function body() returns regclass return 'z'::regclass;
create domain d as regclass default 'z' check (value <> 'zv'::regclass);
create table a (r regclass default 'z' check (r <> 'zv'::regclass), g bool generated always as (r = 'z'::regclass) stored);
create table b (n bigint default nextval('zs'), own regclass default 'b' check (own = 'b'::regclass));
create table c (r regclass default 'a'); alter table a add check (r <> 'c'::regclass);
create index ai on a (r) where r <> 'zi'::regclass;
create policy p on a using (r = 'z'::regclass);
create view av as select 'zv'::regclass;
insert into a default values; insert into b default values;
SQL
    comes_back named
    pg_dump named >named.sql
    restore_plain plain named.sql
}
