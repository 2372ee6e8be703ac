#!/usr/bin/env bats
# Roles and privileges: PostgreSQL 15's answers, stores of release 0.1.0, and changes that reach every node.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup() { export LINERA_CLUSTER; }

as() { PGUSER=$1 psql -X -q -At -v VERBOSITY=sqlstate -c "$2" 2>&1; } # ROLE SQL: the rows, or the error's code

@test "roles and privileges answer as PostgreSQL 15 does" {
    needs_psql_15
    start_node
    local name
    for name in roles privileges; do
        q "create database $name"
        PGOPTIONS='-c timezone=UTC' psql -X -q -e -d "$name" <"$ROOT/tests/programs/sql/$name.sql" >"$BATS_TEST_TMPDIR/out" 2>&1
        diff -u "$ROOT/tests/programs/sql/$name.out" "$BATS_TEST_TMPDIR/out"
    done
}

@test "template1 is the default template; a string continues after a comment" {
    start_node
    psql -X -q -d template1 -c 'create table shared ()'
    q 'create database usual'
    psql -X -q -d usual -c 'table shared'
    q "create database model template template0 locale 'de_DE.UTF-8'"
    [ "$(q $'select \'a\' -- it\'s\n\'b\', E\'c\'\n\'\\\'d\'')" = "ab|c'd" ]
}

@test "a new store has the superuser postgres in addition to its bootstrap superuser, and can do without it" {
    start_node mem: --user founder
    [ "$(q 'select rolname from pg_roles where rolsuper order by 1' | paste -sd,)" = founder,postgres ]
    [ "$(as postgres 'drop role founder')" = 'ERROR:  2BP01' ]
    as founder 'drop role postgres'
    [ "$(as founder "select count(*) from pg_roles where rolname = 'postgres'")" = 0 ]
}

@test "roles of febc419 keep their rights until they are told NOSUPERUSER" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/store"
    local count='select count(*) from sales.best' rows
    rows=$(q "$count")
    [ "$(as reader "$count")" = "$rows" ]
    [ "$(q "alter role reader login; select rolsuper from pg_roles where rolname = 'reader'")" = t ]
    [ "$(as reader "$count")" = "$rows" ]
    q 'alter role reader nosuperuser'
    [ "$(as reader "$count")" = 'ERROR:  42501' ]
    # An old view and an old default name their relations by text: neither needs USAGE on those schemas.
    q 'create view public.front as select * from sales.best; grant select on front to reader'
    [ "$(as reader 'select count(*) from front')" = "$rows" ]
    [ "$(as reader 'select count(pg_get_expr(adbin, adrelid)) > 0 from pg_attrdef')" = t ]
    [ "$(as reader 'select count(definition) > 0 from pg_views')" = t ]
}

@test "a REVOKE holds at once at every node, in prepared statements and open transactions, and disturbs nobody else" {
    three_nodes
    on 1 'create role team; create role app in role team; grant select, insert on t to team'
    local n
    for n in 1 2 3; do
        connect "s$n" "$n"
        say "s$n" 'set role app; prepare p as select count(*) from t where k <= 100; execute p' 100
    done
    connect writer 2
    say writer 'begin; insert into t values (101)'
    say s3 'begin; execute p' 100
    on 1 'revoke select on t from team'
    for n in 1 2 3; do say "s$n" 'execute p' 42501; done
    say s3 rollback
    say writer 'insert into t values (102); commit; select count(*) from t' 102

    on 2 'grant select on t to team'
    for n in 1 2 3; do say "s$n" 'execute p' 100; done
    on 3 'revoke team from app'
    for n in 1 2 3; do say "s$n" 'execute p' 42501; done

    # A new role of the same name is another role.
    on 1 'drop role app; create role app in role team'
    for n in 1 2 3; do say "s$n" 'execute p' 42501; done
}

waits() { [ "$(on 1 'select count(*) from pg_locks where not granted')" -gt 0 ]; }

@test "DROP ROLE waits for a GRANT at another node; a role without privileges takes no lock" {
    three_nodes
    on 1 'create role app; create role stranger'
    connect a 1
    connect b 2
    say a 'begin; grant select on t to app'
    send b 'drop role app'
    until_true 20 waits
    say a commit
    expect b 2BP01

    say a 'begin; insert into t values (101)'
    say b 'set role stranger'
    local statement
    for statement in 'drop table t' 'truncate t' 'alter table t add c int' 'create index on t (k)' 'create index concurrently on t (k)' \
        'reindex table t' "comment on table t is ''"; do
        say b "$statement" 42501 # it would wait for the writer
    done
    say b 'begin; grant select on t to stranger; rollback' 42501
}
