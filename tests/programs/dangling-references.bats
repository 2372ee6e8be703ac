#!/usr/bin/env bats
# Objects of 1.0-alpha that refer to dropped ones. tests/compat/ef58dbba/make-dangling has their definitions.
bats_require_minimum_version 1.5.0
load common
load shifted-clock
load ../compat/ef58dbba/checks

# open_at AGE STORE
open_at() {
    cd "$BATS_TEST_TMPDIR" || return
    zstd -dqc "$THIRD/dangling.tar.zst" | tar --warning=no-timestamp -xf -
    date -r n1 +%s >made
    set_age "$1"
    shifted start_node "$2" --backup-to "$PLACES"
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
}

repair() {
    linera-admin catalog repair -F ndjson | tee report
    jq -r '.statement // empty' report >statements
    [ "$(<statements)" = $'CREATE EXTENSION IF NOT EXISTS "citext"\nDROP TRIGGER g ON public.guarded\nDROP RULE r ON public.guarded' ]
    [[ $(linera-admin doctor) == *'trigger "g"'*'rule "r"'* ]]
    q "$(paste -sd';' statements)"
}

has_all_rows() {
    [ "$(ask "$1" "select string_agg(a || note, ',' order by id) from typed")" = 300one,5two ]
    [ "$(ask "$1" 'select k.a, t.note from keyed k join typed t using (m)')" = '41|two' ]
    [ "$(ask "$1" 'select * from computed, part, kept')" = '3|2|6|1|4|10' ]
    [ "$(ask "$1" "select count(*) from sorted, notes, extended where s = 'b' and c = 'aB'")" = 2 ]
}

is_healthy() {
    has_all_rows postgres
    [ -z "$(linera-admin catalog repair -F ndjson)" ]
    [[ $(linera-admin doctor) != *'catalog repair'* ]]
    [ "$(q "set role member; select count(*), has_table_privilege('granted', 'select') from secret")" = '0|f' ]
    q "begin; insert into computed (n) values (1::even); insert into guarded values (1); delete from guarded;
       delete from typed; insert into typed (id) values (3); rollback"
    linera-admin range check
    pg_dump postgres >dump.sql
    q 'create database loaded'
    psql -X -q -v ON_ERROR_STOP=1 -d loaded -f dump.sql
    has_all_rows loaded
    run -0 linera-admin backup create "$PLACES/after"
    [[ $output != *orphan* ]]
    linera-admin restore "$PLACES/after" --database postgres --into restored
    has_all_rows restored
}

@test "doctor and backup name dangling references, and catalog repair takes dropped types from the history" {
    open_at 60 n1
    run -5 linera-admin doctor
    [[ $output == *'table "granted" in database "postgres" lacks role '*'column "m" of table "typed"'*'catalog repair'* ]]
    run -0 linera-admin backup create "$PLACES/before"
    [[ $output == *'warning: orphan: view "reader"'* ]]
    repair
    [ "$(q 'select m, p, ms from typed where id = 1')" = 'calm|(1,x)|{wild}' ]
    is_healthy
}

@test "catalog repair keeps the stored values of types that the history no longer has" {
    open_at "$YEAR" n1
    repair
    [ "$(q 'select pg_typeof(m), pg_typeof(a) from typed where id = 1')" = 'bytea|bigint' ]
    is_healthy
}

@test "backups with orphans restore, with a warning for each" {
    open_at 60 new
    run -0 linera-admin restore "$PLACES/cluster"
    echo "$output"
    for name in t f typed keyed child sums sorted computed parts part reader outer_reader kept even caller guarded member granted secret; do
        grep -q "orphan: .*\"$name\"" <<<"$output"
    done
    is_healthy
    linera-admin restore "$PLACES/database" --into second
    has_all_rows second
    schema=$(q "select nspname from pg_namespace where nspname like 'lost_found%'")
    [ "$(ask second "select n, $schema.f() from $schema.t")" = '7|8' ]
    run -0 linera-admin restore "$PLACES/database" --table keyed --into single
    [[ $output == *'"keyed"'* && $output != *'"typed"'* ]]
    [ "$(q 'select a from single')" = 41 ]
    run ! linera-admin restore "$PLACES/database" --table parts --into unreadable
    echo "$output"
    [[ $output == *'needs an object that is missing: '*'"parts"'*' lacks object '[0-9]* ]]
    linera-dump sql --backup backups/cluster --database postgres >dump.sql 2>warnings
    grep -q 'warning: orphan: view "reader"' warnings
    q 'create database dumped'
    psql -X -q -v ON_ERROR_STOP=1 -d dumped -f dump.sql
    has_all_rows dumped
}

@test "constants, grantors and temporary objects are not orphans" {
    open_at 60 new
    q "create schema s; create table x (); create role a createrole; create role b; create role c; grant b to c granted by a;
       create table t (n regnamespace default 's', l regclass[] default '{x}', o regclass default '999999');
       create view v as select '999999'::regclass a, '999998'::regtype b, '{x}'::regclass[] c;
       create function f() returns oid return '999999'::regclass;
       alter table t add k regclass default 'x'; alter table t alter k drop default; drop table x; drop schema s; drop role a"
    run -0 psql -X -c 'create function pg_temp.f() returns int return 1' -c "\\! linera-admin backup create $PLACES/b --database postgres"
    echo "$output"
    [[ $output != *orphan* ]]
    [ -z "$(linera-admin catalog repair -F ndjson)" ]
    run -0 linera-admin restore "$PLACES/b" --into restored
    [[ $output != *orphan* ]]
}

@test "objects that use the row type of a system table are not orphans, and a restore keeps them" {
    open_at 60 new
    q "create table t (r pg_namespace, l pg_tables[], j jsonb default to_jsonb(null::pg_tables));
       insert into t select n, array(select x from pg_tables x where tablename = 't') from pg_namespace n where nspname = 'public';
       create view v as select array_agg(n) a from pg_namespace n where nspname = 'pg_catalog'; create domain d as pg_tables;
       create function f() returns setof pg_stat_activity language sql as 'select * from pg_stat_activity'"
    [ -z "$(linera-admin catalog repair -F ndjson)" ]
    run -0 linera-admin backup create "$PLACES/b" --database postgres
    [[ $output != *orphan* ]]
    run -0 linera-admin restore "$PLACES/b" --into restored
    [[ $output != *orphan* ]]
    linera-dump sql --backup backups/b >dump.sql
    q 'create database dumped'
    psql -X -q -v ON_ERROR_STOP=1 -d dumped -f dump.sql
    for database in restored dumped; do
        [ "$(ask "$database" 'select (r).nspname, l[1].tablename, a[1].nspname, exists (select from f()), null::d from t, v')" = 'public|t|pg_catalog|t|' ]
    done
    linera-admin restore "$PLACES/b" --table t --into single
    [ "$(q 'select (r).nspname from single')" = public ]
}
