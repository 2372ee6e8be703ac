#!/usr/bin/env bats
# Privileges and row security in queries: what a role gets, through any node and from any cached plan.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup() { export LINERA_CLUSTER; }

as_ann() { psql -X -q -At -v ON_ERROR_STOP=1 -c 'set role ann' -c "$1"; }

notes() {
    q "create role team; create role ann login in role team; create schema app; create table app.members (who name, tenant int);
       create table notes (id int primary key, tenant int not null, body text); create index on notes (tenant, body);
       insert into app.members values ('ann', 1); insert into notes select i, i % 100, i from generate_series(1, 1000) i;
       grant all on notes, app.members to team; alter table notes enable row level security;
       create policy own on notes to team using (tenant = (select tenant from app.members where who = current_user));
       create view recent with (security_barrier) as select id, body from notes where id > 900 with check option;
       grant all on recent to team"
}

@test "every path to a row, under every kind of grant and policy, answers as PostgreSQL 15 does" {
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/access" 3>&-
}

@test "rows, errors and plans are the same whatever the hidden rows hold" {
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/hidden-rows" --seed 1 --rounds "$(short_or_full 3 10)" 3>&-
}

@test "policies and comparisons use indexes, also behind a barrier and in a join" {
    start_node
    notes
    [[ $(as_ann "explain select * from notes where id = 7 and body::int > 0") == 'Index Scan using notes_pkey'* ]]
    [[ $(as_ann "explain select * from notes where body = '101'") == *'using notes_tenant_body_idx'*'Index Cond'*'tenant'*'body'* ]]
    [[ $(as_ann "explain select * from recent where id = 901") == *'Index Cond: (id = 901)'* ]]
    [[ $(as_ann "explain select * from (values (1)) v (k) join notes on id = k") == *'Index Scan using notes_pkey'* ]]
}

@test "the routine of an index is not called for hidden rows" {
    start_node
    notes
    q "create function g(s text) returns text immutable return s; create schema ann authorization ann;
       create function f(s text) returns text immutable language plpgsql as 'begin return g(s); end';
       create index whole on notes (f(body)); create index part on notes (tenant) where f(body) < '3'; drop index notes_tenant_body_idx;
       alter policy own on notes using (id % 100 = (select tenant from app.members where who = current_user))"
    as_ann "create function ann.g(s text) returns text immutable language plpgsql as
            'begin assert s::int % 100 = 1, ''saw '' || s; return s; end'"
    local off='set enable_seqscan = off' query="select id from notes where f(body) < '3' order by f(body) limit 3 offset 1"
    [[ $(as_ann "$off; explain $query") == *'using whole'* ]]
    [ "$(as_ann "$off; $query" | xargs)" = '101 201' ]
    q 'drop index whole'
    [[ $(as_ann "$off; explain select id from notes where f(body) < '3'") == *'using part'* ]]
    [ "$(as_ann "$off; select count(*) from notes where f(body) < '3'")" = 3 ]
}

@test "a large table's estimates choose the better index, and are the same for a common value and an absent one" {
    start_node
    q "create role ann; create table mail (id int primary key, tenant int, address int, subject text);
       insert into mail select i, i % 2, i / 2, case when i % 2 = 0 then 'secret' else i::text end from generate_series(1, 12000) i;
       create index on mail (tenant); create index on mail (address); grant select on mail to ann;
       alter table mail enable row level security; create policy own on mail using (tenant = 1)"
    await_statistics mail 12000
    [[ $(as_ann 'explain select * from mail where address = 7') == *mail_address_idx* ]]
    estimate() { "$1" "explain select * from mail where subject = '$2'" | head -1; }
    [ "$(estimate as_ann secret)" = "$(estimate as_ann absent)" ]
    [ "$(estimate q secret)" != "$(estimate q absent)" ]
}

@test "policies outlive a restart and a dump, and a dump never leaves rows out silently" {
    start_node "$BATS_TEST_TMPDIR/store"
    notes
    q "create policy short on notes as restrictive for insert with check (length(body) < 9); comment on policy own on notes is 'why';
       alter table notes force row level security; alter table app.members rename who to login; grant usage on schema app to team"
    dump() { pg_dump "$@" | sed -E '/^\\(un)?restrict /d'; }
    dump >"$BATS_TEST_TMPDIR/first.sql"
    end_node
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create database copied'
    psql -X -q -v ON_ERROR_STOP=1 -d copied -f "$BATS_TEST_TMPDIR/first.sql" >/dev/null
    diff -u "$BATS_TEST_TMPDIR/first.sql" <(dump)
    diff -u "$BATS_TEST_TMPDIR/first.sql" <(dump copied)
    [ "$(grep -cE 'POLICY (own|short) ON public|ROW LEVEL SECURITY|security_barrier|CHECK OPTION' "$BATS_TEST_TMPDIR/first.sql")" -eq 7 ]
    [ "$(PGDATABASE=copied as_ann 'select count(*) from notes')" -eq 10 ]

    run -1 pg_dump -U ann -t notes
    [[ $output == *'query would be affected by row-level security policy for table "notes"'* ]]
    [ "$(pg_dump -U ann -t notes --data-only --enable-row-security | grep -c '^[0-9]')" -eq 10 ]
}

@test "what one node changes of privileges, roles and policies holds at once for the cached plans of another" {
    three_nodes
    on 1 'create role team; create role ann in role team; grant select on t to team; create policy low on t to team using (k <= 10)'
    connect a 3
    say a 'set role ann; prepare n as select count(*) from t'
    holds() { # CHANGE ANSWER: for the prepared statement and for the plan cache
        on 1 "$1"
        say a 'execute n' "$2"
        say a 'select count(*) from t where k > 0' "$2"
    }
    holds 'select' 100
    holds 'alter table t enable row level security' 10
    holds 'alter policy low on t using (k <= 20)' 20
    holds 'alter role ann bypassrls' 100
    holds 'alter role ann nobypassrls noinherit' 42501
    holds 'alter role ann inherit' 20
    holds 'revoke select on t from team' 42501
    holds 'grant select (k) on t to public' 20
    holds 'revoke team from ann' 0
    holds 'grant team to ann' 20
    holds 'drop role ann; create role ann in role team' 0

    # A REVOKE ends nobody's transaction, and counts from its next statement.
    connect b 2
    say b 'begin; insert into t values (101); set local role team; select count(*) from t' 20
    on 1 'revoke select (k) on t from public'
    say b 'savepoint s; select count(*) from t' 42501
    say b 'rollback to s; commit; select count(*) from t' 101
}

@test "a policy on current_user follows a renamed or dropped role within an open transaction" {
    three_nodes
    on 1 "create role ann; create table mail (who name); insert into mail values ('ann'), ('anna'); grant select on mail to public;
          alter table mail enable row level security; create policy own on mail using (who = current_user)" 30s
    connect a 2
    say a 'set role ann; begin isolation level read committed; table mail' ann
    on 1 'alter role ann rename to anna; create role ann' 30s
    say a 'table mail' anna
    on 1 'drop role anna; create role anna' 30s
    say a 'select count(*) from mail' 0
}

@test "a new foreign key or unique index shows no key that FORCE hides from the owner, also as a job" {
    local change
    start_node
    q "create role ann; create table parent (k int primary key); create table child as select 4711 k, repeat('x', 500) pad from generate_series(1, 4000);
       alter table parent owner to ann; alter table child owner to ann; alter table child enable row level security, force row level security;
       grant create on schema public to ann"
    for change in 'alter table child add foreign key (k) references parent' 'create unique index on child (k)'; do
        run -1 as_ann "$change"
        [[ $output == *@(violates|unique)* && $output != *4711* ]]
        run -1 as_ann "begin; $change"
        [[ $output == *@(violates|unique)* && $output != *4711* ]]
    done
}

@test "a row that is hidden while a statement waits for it is left alone, and no condition sees it" {
    three_nodes
    on 1 "create role ann; alter table t add shown bool default true, add s text default '1'; grant all on t to ann;
          alter table t enable row level security; create policy p on t using (shown)"
    connect a 1
    connect b 1
    waits() { [ "$(on 1 "select count(*) from pg_stat_activity where wait_event_type = 'Lock'")" -eq 1 ]; }
    local k=0 statement
    for statement in "update t set s = '2'" 'delete from t' 'select s from t'; do
        k=$((k + 1))
        say a "begin; update t set shown = null, s = 'secret' where k = $k"
        statement+=" where k = $k and s::int > 0"
        [[ $statement == select* ]] && statement+=' for update' || statement+=' returning s'
        send b "set role ann; begin isolation level read committed; $statement; commit"
        until_true 30 waits
        say a commit
        expect b ''
    done
    [ "$(on 1 "select count(*) from t where s = 'secret'")" -eq 3 ]
}

@test "a store of febc419 takes policies, and its views need no USAGE on the schemas that they read" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/store"
    local statement later=('create policy p on sales.orders using (false)' 'alter table sales.orders enable row level security'
        'alter view sales.best set (security_invoker)' 'create view checked as select * from sales.orders with check option')
    q 'alter view nested set (security_barrier)'
    q 'create role ann; grant select on nested to ann'
    as_ann 'select * from nested' >"$BATS_TEST_TMPDIR/rows"
    diff -u <(q 'select * from nested') "$BATS_TEST_TMPDIR/rows"
    for statement in "${later[@]}"; do q "$statement"; done
    run -1 as_ann 'select count(*) from nested'
    [[ $output == *'permission denied for table customers'* ]]
}

@test "long chains of policies and of writable views end with an answer or an error" {
    start_node mem: --sql-memory 512MiB
    local i deep
    deep=$(printf ' + 1%.0s' {1..900})
    {
        echo 'create role ann; create table p0 (a int); insert into p0 values (1); create view deep0 as select a, a b from p0;'
        echo 'create view wide0 as table deep0;'
        for i in {1..5}; do echo "create view deep$i as select a, b $deep b from deep$((i - 1));"; done
        for i in {1..60}; do echo "create view wide$i as select a, b + b b from wide$((i - 1));"; done
        for i in {1..400}; do
            echo "create table p$i as table p0; alter table p$i enable row level security; create policy p on p$i using (a in (table p$((i - 1))));"
        done
        echo 'grant all on all tables in schema public to ann;'
    } | psql -X -q -1 -v ON_ERROR_STOP=1
    [ "$(as_ann 'table p40')" = 1 ]
    run as_ann 'table p400'
    [[ $output == 1 || $output == *'stack depth limit exceeded'* ]]
    [ "$(q 'update deep1 set a = 1 returning b')" = 901 ]
    run -1 q 'update deep5 set a = 1 returning b'
    [[ $output == *'stack depth limit exceeded'* ]]
    run -1 q 'set statement_timeout = 500; update wide60 set a = 1 returning b'
    [[ $output == *'statement timeout'* || $output == *memory* ]]
}
