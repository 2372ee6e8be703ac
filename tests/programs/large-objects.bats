#!/usr/bin/env bats
# Large objects and event triggers where they meet other features. tests/diff/sql compares their SQL with PostgreSQL's.
bats_require_minimum_version 1.5.0
load common
load as-of
load cluster
load dumps

setup() { cd "$BATS_TEST_TMPDIR" || return; }

CONTENTS="select oid, md5(lo_get(oid)), lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject') from pg_largeobject_metadata order by 1"

make_app() {
    q 'create role writer; create role reader'
    q 'create database app'
    export PGDATABASE=app
    q "select lo_from_bytea(7, repeat('abc', 200000)::bytea), lo_create(8), lo_create(9), lo_put(9, 300000, 'x');
       comment on large object 7 is 'it''s seven'; alter large object 7 owner to writer; grant select on large object 7, 9 to reader;
       create table log (tag text); create table t (n int);
       create function note() returns event_trigger language plpgsql as 'begin insert into public.log values (tg_tag); end';
       create event trigger \"On tables\" on ddl_command_end when tag in ('create table', 'create index') execute function note();
       create event trigger idle on sql_drop execute function note(); alter event trigger idle disable; comment on event trigger idle is 'off'"
    q "$CONTENTS" >expected
}

is_like_app() { # DATABASE
    export PGDATABASE=$1
    q "$CONTENTS" | diff expected -
    answers <<'SQL'
select evtname, evtenabled, obj_description(oid, 'pg_event_trigger') from pg_event_trigger order by 1 => On tables|O| idle|D|off
create index on t (n) ;; drop table t ;; table log ;; select lo_create(0) not in (7, 8, 9)            => CREATE INDEX t
SQL
}

@test "libpq imports and exports a file through the function call protocol, at any node" {
    three_nodes
    head -c 700001 /dev/urandom >original
    local oid
    oid=$(client_of 2 psql -X -At -c '\lo_import original remark' | cut -d ' ' -f 2)
    PGOPTIONS='-c linera.shipping=always' client_of 3 psql -X -q -v ON_ERROR_STOP=1 -c "\\lo_export $oid copy"
    cmp original copy
    [ "$(client_of 1 psql -X -At -c '\lo_list')" = "$oid|postgres|remark" ]
    client_of 1 psql -X -q -v ON_ERROR_STOP=1 -c "\\lo_unlink $oid"
    run ! client_of 2 psql -X -q -v ON_ERROR_STOP=1 -c "\\lo_export $oid copy"
    [[ $output == *"large object $oid does not exist"* ]]
}

@test "linera-sql has psql's commands for them" {
    start_node
    head -c 9000 /dev/urandom >original
    run -0 linera-sql <<<$'\\lo_import original "it is mine"\n\\lo_export :LASTOID copy'
    cmp original copy
    [ "lo_import $(q 'select oid from pg_largeobject_metadata')" = "${lines[0]}" ]
    linera-sql -c "\\lo_unlink ${lines[0]#* }"
    run -1 linera-sql -c '\lo_import missing'
    [[ $output == *"could not open file"* ]]
    [ "$(q 'select count(*) from pg_largeobject_metadata')" = 0 ]
}

@test "they come back from every kind of dump" {
    start_node
    make_app
    local name
    for name in own plain custom restored; do q "create database $name"; done
    linera-dump sql app | linera-dump restore --database own
    pg_dump app >app.sql
    run_sql -d plain -f app.sql
    linera-dump restore --database restored app.sql
    pg_dump -Fc app | pg_restore --exit-on-error -d custom
    linera-dump schema --diff app own
    linera-dump schema app | refute grep -qi 'large object\|lo_create'
    for name in own plain custom restored; do is_like_app $name; done
}

@test "linera-dump moves them to PostgreSQL" {
    start_node
    start_postgres
    make_app
    PGDATABASE=postgres moves_to_postgres app
    in_postgres is_like_app app
}

@test "they have a history, and come back from a backup into another cluster" {
    mkdir backups
    start_node mem: --backup-to "$PWD/backups"
    make_app
    LINERA_HTTP=127.0.0.1:$HTTP_PORT linera-admin backup create "$PWD/backups/a"
    local before
    before=$(now)
    q "select lo_put(9, 0, 'changed'); drop event trigger idle; alter large object 7 owner to reader"
    answers <<<"set role writer ;; begin as of system time '$before' ;; select lo_get(7, 0, 1) => 42501"
    q 'select lo_unlink(7)'
    answers <<SQL
begin as of system time '$before' ;; select lo_get(7, 1, 2), loread(lo_open(9, 262144), 1) ;; select lo_unlink(7) => \\x6263|\\x00 25006
select lo_get(7) ;; create database earlier template app as of system time '$before'                              => 42704
SQL
    is_like_app earlier
    end_node
    start_node mem: --backup-to "$PWD/backups"
    q 'create role first; create role second'
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
    linera-admin restore "$PWD/backups/a"
    is_like_app app
    answers <<<'drop role writer => 2BP01'
    linera-admin doctor --format json | refute grep 'catalog-mismatch\|orphaned'
    linera-admin range check
}

@test "every route to old data gives a missing owner's objects to a placeholder, and omits grants to missing roles" {
    mkdir backups
    start_node mem: --backup-to "$PWD/backups"
    make_app
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT PGDATABASE=postgres
    linera-admin backup create "$PWD/backups/a" --database app
    local before database
    before=$(now)
    q 'drop database app'
    q 'drop role writer, reader'
    q 'undrop database app'
    q "create database earlier template app as of system time '$before'"
    linera-admin restore "$PWD/backups/a" --into restored
    for database in app earlier restored; do
        export PGDATABASE=$database
        answers <<'SQL'
select oid, lomowner::regrole::text ~ '^lost_owner_', lomacl::text ~ 'reader|[{,]\d' from pg_largeobject_metadata order by 1 => 7|t| 8|f| 9|f|f
SQL
        q "reassign owned by $(q 'select lomowner::regrole from pg_largeobject_metadata where oid = 7') to current_user"
        answers <<<'select count(distinct lomowner), sum(length(lo_get(oid))) from pg_largeobject_metadata => 1|900001'
    done
}

@test "they are whole if new tables are sharded" {
    start_node
    LINERA_HTTP=127.0.0.1:$HTTP_PORT linera-admin settings set range.new_table_shards 3
    answers <<'SQL'
select lo_from_bytea(1, repeat('x', 9000)::bytea) ;; select lo_get(1) = repeat('x', 9000)::bytea  => 1 t
select count(*) from pg_largeobject ;; select lo_unlink(1) ;; select count(*) from pg_largeobject => 5 1 0
SQL
}

@test "a writer waits for another, and neither loses bytes of their common page" {
    start_node
    q 'select lo_create(1)'
    local k pids=()
    for k in 0 1 2 3; do
        seq -f "select lo_put(1, %g, 'x');" $k 4 199 | PGOPTIONS='-c default_transaction_isolation=read\ committed' run_sql &
        pids+=($!)
    done
    for k in "${pids[@]}"; do wait "$k"; done
    [ "$(q "select lo_get(1) = repeat('x', 200)::bytea")" = t ]
}
