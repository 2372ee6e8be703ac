#!/usr/bin/env bats
# A dump contains the rows that were asked for, or fails.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

setup() { unset LINERA_URL; }
dump() { run -0 --separate-stderr linera-dump "$@"; }

@test "--table includes partitions and children, and names the trigger functions that it leaves out" {
    start_node
    q "create table p (k int, s text) partition by list (k); create table mid partition of p for values in (1) partition by list (s);
       create table leaf partition of mid default; insert into p values (1, 'in leaf');
       create table base (k int); create table heir () inherits (base);
       create function f() returns trigger language plpgsql as 'begin return new; end'; create trigger f after insert on base execute function f()"
    dump sql -t p -t base
    [[ $stderr == *'omitted: public.f();'* && $output == *'TABLE public.heir'* ]]
    dump sql -t p -t mid
    [ -z "$stderr" ]
    linera-dump restore -d defaultdb <<<"$output"
    [ "$(PGDATABASE=defaultdb q 'table p')" = '1|in leaf' ]
}

@test "an export fails when policies hide rows" {
    start_node
    q 'create table t as select 1 a; alter table t enable row level security; create role ann login; grant select on t to ann'
    run -4 --separate-stderr linera-dump csv -t t -U ann
    [[ $stderr == *'"public"."t"'*'row-level security'* ]]
    dump csv -t t
    [ -z "$stderr" ]
}

@test "-h HOST is the host or a usage error, never help with exit code 0" {
    start_node
    q 'create table t as select 1 a'
    unset PGHOST PGUSER
    dump sql -h 127.0.0.1 -p "$SQL_PORT" -U postgres
    [[ $output == *'COPY public.t'* ]]
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    run -2 linera-admin doctor -h 127.0.0.1
    run -2 linera-bench run kv -h 127.0.0.1
    run -2 linera-chaos -h 127.0.0.1 check
    run -2 linera-dump store . -h 127.0.0.1
    for program in linera-{dump,admin,bench,chaos}; do
        run -0 "$program" -h
        [[ $output == Usage:* ]]
    done
}

@test "-h without its host is a usage error when other values follow" {
    local rest
    for rest in '-p 1' -p1 --port=1 '--roles -U ann' '--roles postgres'; do
        # shellcheck disable=SC2086 # several arguments
        run -2 linera-dump sql -h $rest
        [[ $output == *'-h requires a host'* ]]
    done
    run -2 linera-sql -h -p 1 -c 'select 1'
    for rest in 'sql -h' 'sql postgres -p 1 -h' 'sql -h --roles' '-h --help'; do
        # shellcheck disable=SC2086 # several arguments
        run -0 linera-dump $rest
        [[ $output == Usage:* ]]
    done
    run -0 linera-admin -h -F json
}

@test "programs that default to defaultdb name psql's default database once that has tables" {
    start_node mem: --user ann
    export PGUSER=ann
    unset PGDATABASE
    dump sql
    [ -z "$stderr" ]
    q 'create table t (a int)'
    linera-sql -c 'create table a (a int); create table b (b int)'
    for verb in sql schema 'csv -t a' 'import - -t a'; do
        # shellcheck disable=SC2086 # several arguments
        run -1 linera-dump $verb </dev/null
        [[ $output == *'is ambiguous'*'"defaultdb"'*'"ann"'* ]]
    done
    run -1 linera-sql -c 'table t'
    [[ $output == *'"defaultdb"'*'"ann"'* ]]
    [ "$(linera-sql -c 'select 1' 2>&1)" = 1 ]
    dump sql defaultdb
    [ -z "$stderr" ]
}
