#!/usr/bin/env bats
# linera-dump sql and restore: the sample and the stores of releases in PostgreSQL 15, and dumps and restores under stress.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/dumps
load ../programs/routines

setup() { cd "$BATS_TEST_TMPDIR" || return; }

open_store() { # ARCHIVE [FLAG...]
    zstd -dqc "$ROOT/tests/compat/$1.tar.zst" | tar -xf -
    start_node "$PWD/store" "${@:2}"
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
}

jobs_in() { linera-admin job list -F ndjson | jq --arg states "$1" 'select(.state | test($states)).id'; }

@test "the sample and every kind of object are the same in PostgreSQL 15, and after a restore" {
    start_postgres
    start_node
    load_samples
    run_sql -f "$ROOT/tests/programs/sql/every-grant.sql"
    for db in bikes every granted; do
        moves_to_postgres "$db"
        comes_back "$db"
    done
    q 'create database returned'
    in_postgres pg_dump every | linera-dump restore -d returned --jobs 2
    portable returned | diff every.ours -
    diff <(pg_dumpall --roles-only | grep -v restrict) <(in_postgres pg_dumpall --roles-only | grep -v restrict)
}

# PostgreSQL tracks more dependencies, so pg_dump orders these objects differently there. The same script run there is the reference.
@test "odd names, cycles and rare clauses arrive in PostgreSQL 15 as their own script creates them" {
    start_postgres
    start_node
    q 'create database hard'
    sed '/pg_stat_statements/d' "$ROOT/tests/programs/sql/hard-to-dump.sql" >hard.sql
    run_sql -d hard -f hard.sql
    in_postgres q 'create database hard'
    in_postgres q 'create database moved'
    perl -pe 's/ with \(gc_window[^)]*\)|shards = 2, |, shards = 3//g; s/^alter database .*(gc_window|linera).*//' hard.sql |
        in_postgres run_sql -d hard
    linera-dump sql hard --for postgresql | in_postgres linera-dump restore -d moved --jobs 2
    diff <(in_postgres whole hard) <(in_postgres whole moved)
    [ ! -e ran ]
}

@test "a store of febc419 is the same in PostgreSQL 15" {
    start_postgres
    open_store febc419-killed
    moves_to_postgres postgres
    moves_to_postgres other
}

@test "a store of 1f179565 is the same in PostgreSQL 15, and after a restore" {
    start_postgres
    open_store 1f179565/clean
    jobs_in paused | xargs -n 1 linera-admin job resume
    until [ -z "$(jobs_in 'paused|running')" ]; do [ "$SECONDS" -lt 300 ]; done
    for db in postgres other modern; do moves_to_postgres "$db"; done
    linera-admin upgrade finalize
    comes_back modern
}

@test "a store with words that a newer grammar reserves is the same in PostgreSQL 15" {
    start_postgres
    open_store 1f179565/newer-words
    moves_to_postgres postgres
}

@test "--roles takes roles, owners and privileges to another cluster; without it a restore waits for the role" {
    start_node
    run_sql -f "$ROOT/tests/programs/sql/every-grant.sql"
    { pg_dumpall --roles-only | grep -v restrict && whole granted; } >before
    linera-dump sql granted --roles --output all.sql
    [ "$(stat -c %a all.sql)" = 600 ]
    linera-dump sql granted >plain.sql
    end_node
    start_node
    q 'create database copy'
    fails 1 'role "chief" does not exist; create the role' restore -d copy plain.sql
    [ "$(in_copy q "select count(*) from pg_namespace where nspname in ('shop', 'linera_restore')")" = 0 ]
    linera-dump restore -d copy all.sql
    { pg_dumpall --roles-only | grep -v restrict && whole copy; } | diff before -
}

@test "an object of an unknown kind is an error" {
    start_postgres
    local n=0 statement
    for statement in 'create text search template t (lexize = dsimple_lexize)' \
        'create foreign data wrapper w' 'select lo_create(0)' 'create type shell'; do
        in_postgres run_sql -U postgres -d postgres -c "create database d$((++n))" -c "\\connect d$n" -c "$statement"
        PGUSER=postgres in_postgres run -1 --separate-stderr linera-dump schema "d$n"
        [[ $stderr == *'is of a kind that this program does not support' && -z $output ]]
    done
}

@test "schema --diff refuses a PostgreSQL, and its advice works" {
    start_node
    start_postgres
    local schema='create extension btree_gist; create table t (id int primary key, day date)'
    local theirs="postgresql://postgres@/postgres?host=$PG_DIR&port=5432"
    run_sql -d "$theirs" -c "$schema"
    fails 1 'its server is not LineraDB; restore the output of pg_dump --schema-only' schema --diff "$theirs" postgres
    fails 1 'its server is not LineraDB' schema --diff postgres "$theirs"
    q 'create database copy'
    pg_dump --schema-only --no-owner "$theirs" | linera-dump restore --database copy
    run -5 linera-dump schema --diff postgres copy
    [[ $output == *'+CREATE TABLE public.t ('* ]]
}

@test "parallel jobs dump one snapshot while rows move between tables" {
    start_node
    q 'create table a as select generate_series(1, 5000) as i; create table b (i int)'
    q 'create database copy'
    yes 'with gone as (delete from a where i = (select min(i) from a) returning i) insert into b table gone;' | psql -X -q 3>&- &
    SESSIONS+=($!)
    until [ "$(q 'select count(*) from b')" -gt 0 ]; do :; done
    linera-dump sql --jobs 2 >all.sql
    disconnect_all
    linera-dump restore -d copy all.sql
    [ "$(PGDATABASE=copy q 'select count(*), count(distinct i) from (table a union all table b) t')" = '5000|5000' ]
}

@test "a restore that is killed again and again ends with each row once, and memory does not follow the data" {
    start_node "$PWD/store"
    q "create table a as select i, repeat(md5(i::text), 60) as pad from generate_series(1, 25000) i; create table b as table a;
        create index on a (i); create unique index on b (i); alter table a add foreign key (i) references b (i)"
    q 'create database copy'
    # Sanitizers need more address space than any limit allows.
    small() (
        [[ ${LINERA_BIN:-} == */san-* ]] || ulimit -d 81920
        exec "$@"
    )
    small linera-dump sql --jobs 2 >all.sql
    [ "$(stat -c %s all.sql)" -gt $((90 << 20)) ]
    local ms=100
    until run --separate-stderr small timeout -s KILL "${ms}e-3" linera-dump restore -d copy --jobs 2 all.sql && [ "$status" -ne 137 ]; do
        ms=$((ms + ms / 4))
    done
    echo "$stderr"
    # The last kill may have come after the last commit.
    [[ $status -eq 0 || $stderr == *'relation "a" already exists' ]]
    [ "$(PGDATABASE=copy q 'select count(*), count(distinct i) from (table a union all select -i, pad from b) t')" = '50000|50000' ]
    linera-dump schema --diff postgres copy
}

@test "psql and pg_dump show routines as PostgreSQL does, and both kinds of dump load on both sides" {
    needs_psql_15
    cd "$BATS_TEST_TMPDIR"
    start_node
    start_postgres
    load_routines
    in_postgres run_sql -c 'create database theirs'
    in_postgres run_sql -d theirs -f "$ROOT/tests/programs/sql/routines.sql"
    printf '%s\n' '\df' '\df+ lib.*' '\df+ names' '\dfp' '\da lib.*' '\sf add_item' '\sf+ lib.label' '\sf names' '\d item' '\d+ doubled' \
        '\do lib.*' '\dC+ lib.*' '\d+ a_loud' >meta.sql
    diff <(in_postgres psql -X -d theirs -f meta.sql 2>&1) <(psql -X -d every -f meta.sql 2>&1)
    diff <(in_postgres portable theirs) <(portable every)
    dump every >plain.sql
    restore_plain plain plain.sql
    works plain
    moves_to_postgres every
    comes_back every
    works every2
}
