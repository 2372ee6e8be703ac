#!/usr/bin/env bats
# Statements through a gateway without leases: they give the leaseholder's answers, and cost few calls.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup() { export LINERA_CLUSTER; }
teardown() { end_all; }

admin() { linera-admin "$@" --http "http://$(field_of 1 http)"; }
statements() { grep -v '^--' "$BATS_TEST_DIRNAME/batches.sql"; }

# script SCHEMA NODE: the statements, each followed by a note of how many calls the node has made.
script() {
    local calls
    calls="curl -s http://$(field_of "$2" http)/metrics | awk '$CALLS' >>$BATS_TEST_TMPDIR/$1.calls"
    [ "$1" != near ] || calls=: # only the gateway's calls are checked
    echo "set linera.shipping = off; create schema $1; set search_path = $1;"
    printf '\\! %s\n' "$calls"
    statements | while read -r statement; do
        [[ $statement == \\* ]] || statement+=';'
        printf '%s\n\\! %s\n' "$statement" "$calls"
    done
}

run_at() { script "$1" "$2" | client_of "$2" psql -X -At >"$BATS_TEST_TMPDIR/$1.out" 2>&1; }

@test "bulk statements give the same answers and errors through any gateway, in few calls" {
    three_nodes
    lead_from 1
    linera-admin settings set node.follower_reads 0 --http "http://$(field_of 2 http)" # a read lease would hide single reads
    run_at near 1
    run_at far 2
    diff "$BATS_TEST_TMPDIR/near.out" "$BATS_TEST_TMPDIR/far.out"
    grep -q 'COPY odd, line 1500$' "$BATS_TEST_TMPDIR/far.out"
    [ "$(grep -c ERROR "$BATS_TEST_TMPDIR/far.out")" -eq 12 ]
    awk 'NR > 1 { print $1 - last } { last = $1 }' "$BATS_TEST_TMPDIR/far.calls" | paste -d ' ' - <(statements) |
        awk '$1 !~ /^-?[0-9]+$/ || $1 > 150 { print; failed = 1 } END { exit failed }' # with the node's own work, such as ANALYZE
}

# A read lease would serve single lookups without a call, so follower reads count here too.
@test "a cascade keeps its batches while the rows that it has changed are checked" {
    three_nodes
    lead_from 1
    requests() { curl -s "http://$(field_of 2 http)/metrics" | awk '/^linera_rpc_call_seconds_count.*"kv"|^linera_loan_reads_total/ { n += $2 } END { print n }'; }
    on 1 'create table parent (id int primary key); insert into parent select generate_series(1, 1000);
        create table child (id int primary key, p int references parent on update cascade); create index on child (p);
        insert into child select i, i % 1000 + 1 from generate_series(1, 3000) i' 60s
    local before
    before=$(requests)
    on 2 'set linera.shipping = off; update parent set id = -id' 60s
    [ $(($(requests) - before)) -lt 300 ]
}

@test "a batch takes no later lock while it waits for one, and keeps none that the statement does not need" {
    three_nodes
    lead_from 1
    free() { on 1 "select count(*) from (select from t for update skip locked) s"; }
    has_free() { [ "$(free)" = "$1" ]; }
    connect a 1
    connect b 2
    say b 'set linera.shipping = off'
    say a 'begin; select k from t where k = 40 for update' 40
    send b 'begin; select count(*) from (select from t where k in (10, 20, 30, 40, 50, 60) for update) s'
    until_true 10 has_free 96
    say a 'select k from t where k = 50 for update nowait; commit' 50
    expect b 6
    say b 'rollback; begin; insert into t select generate_series(1, 200) on conflict do nothing'
    until_true 30 has_free 100
    say b 'select count(*) from (select from t order by k limit 7 for update) s' 7
    has_free 93
    say b 'declare c cursor for select k from t where k > 50 for update; fetch 2 from c' 52
    has_free 91
    send a 'insert into t values (150)'
    say b commit
    expect a 23505
}

@test "deferrable keys and children that are checked together see what others commit, and wait for it" {
    three_nodes
    lead_from 1
    is_waiting() { [ "$(on 1 'select count(*) from pg_locks where not granted')" = 1 ]; }
    on 1 'create table u (k int primary key, at int unique deferrable); create table c (k int references t); create index on c (k)'
    connect a 1
    connect b 2
    say b 'set linera.shipping = off'
    say a 'begin; insert into u values (-1, 70)'
    send b 'insert into u select i, i from generate_series(1, 100) i'
    until_true 10 is_waiting
    say a commit
    expect b 23505
    say b 'begin isolation level repeatable read; select count(*) from u' 1
    say a 'insert into u values (-2, 170)'
    say b 'insert into u select i, i from generate_series(101, 200) i' 23505
    say b 'rollback; begin; insert into u select i, i from generate_series(201, 300) i'
    send a 'insert into u values (-3, 270)'
    until_true 10 is_waiting
    say b commit
    expect a 23505
    say b 'begin isolation level repeatable read; select count(*) from c' 0
    say a 'insert into c values (60)'
    say b 'delete from t' 40001
}

@test "deferred checks of READ COMMITTED do not fail with concurrent writers on other nodes" {
    three_nodes
    on 1 'create table p (k int primary key); insert into p select generate_series(1, 90);
          create table c (k int primary key, p int references p deferrable initially deferred, v int);
          insert into c select generate_series(1, 90), 1, 0'
    for node in 2 3; do
        range=$(admin range split c $((30 * node - 30)) -F json | jq .range.id)
        until_true 30 admin range lease "$range" --to "$node"
    done
    echo 'update c set v = v + 1 where k % 30 = 1;' >"$BATS_TEST_TMPDIR/write.sql"
    echo 'begin; insert into p values (100 + :client_id); delete from p where k = 100 + :client_id; commit;
          begin; insert into p values (100 + :client_id); delete from p where k = 100 + :client_id; set constraints all immediate; commit;' |
        sed 's/; */;\n/g' >"$BATS_TEST_TMPDIR/check.sql"
    PGOPTIONS='-c default_transaction_isolation=read\ committed' client_of 2 run -0 pgbench -n --random-seed 1 -c 4 -t 100 \
        -f "$BATS_TEST_TMPDIR/write.sql" -f "$BATS_TEST_TMPDIR/check.sql"
    [[ $output == *'processed: 400/400'* ]]
}

@test "ANALYZE does not conflict with writers of its table" {
    three_nodes
    on 1 "create table d (k int primary key, j jsonb); create index on d using gin (j); insert into d values (1, '[1]'), (2, '[2]')"
    connect a 2
    say a 'begin; analyze d'
    on 1 "update d set j = '[3]'"
    say a "notify x; commit; select reltuples from pg_class where relname = 'd'" 2 # NOTIFY makes the commit validate its reads
}

@test "concurrent statements over three leaseholders never fail at READ COMMITTED, and take effect once" {
    three_nodes
    on 1 'create table n (k int primary key, v int); insert into n select generate_series(1, 90), 0; create table log (k int)'
    for node in 2 3; do
        range=$(admin range split n $((30 * node - 30)) -F json | jq .range.id)
        until_true 30 admin range lease "$range" --to "$node"
    done
    script=$BATS_TEST_TMPDIR/script.sql
    echo 'begin; insert into log values (0);
          with u as (update n set v = v + 1 where k % 30 = 1 returning k) insert into log select k from u;
          update n set v = v + 1 where k % 30 = 1; select sum(v) from n; commit;
          update n set v = v + 1 where k % 30 = 1;' | sed 's/; */;\n/g' >"$script"
    for mode in simple prepared; do
        PGOPTIONS='-c default_transaction_isolation=read\ committed' client_of 2 run -0 pgbench -n -M "$mode" -c 4 -t 25 -f "$script"
        [[ $output == *'processed: 100/100'* ]]
    done
    [ "$(on 3 'select sum(v), (select count(*) from log) from n')" = '1800|800' ]
}
