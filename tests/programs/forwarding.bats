#!/usr/bin/env bats
# Transactions that are forwarded to their leaseholder: what their clients see, also when a node fails.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() { export LINERA_CLUSTER; }

teardown() {
    [ -z "${PAUSED:-}" ] || kill -CONT "$PAUSED"
    end_all
}

NODE="select current_setting('linera.transaction_node')"

admin() { linera-admin "$@" --http "http://$(field_of 2 http)"; }
lease_to() { for range in $(admin range list -F tsv --no-header | cut -f 1); do until_true 30 admin range lease "$range" --to "$1"; done; }
metric() { curl -s "http://$(field_of "$1" http)/metrics" | awk -v name="linera_$2" '$1 ~ "^" name { print $2 }'; }
prints() { [ "$(on "$1" "$2")" = "$3" ]; }

# begin_at NAME NODE: begin transactions until one runs on that node, and leave it open.
begin_at() {
    for _ in $(seq 20); do
        say "$1" 'begin; update c set n = n where k = 0'
        send "$1" "$NODE"
        if expect "$1" "$2" 2>/dev/null; then return; fi
        say "$1" 'select from t where k = 1 union all select from t where k = 2 union all select from t where k = 3; commit'
    done
    false
}

start() {
    three_nodes
    on 1 'create table c (k int primary key, n int, id serial); insert into c select generate_series(0, 3), 0'
    lease_to 1
    connect a 2
}

@test "transactions follow the lease, and keep their session" {
    start
    say a "set timezone = 'Asia/Tokyo'; set app.who = 'ann'; prepare p as select n from c where k = \$1; select pg_backend_pid() as pid \\gset
           select 1" 1
    begin_at a 1
    say a "select current_setting('timezone') || current_setting('app.who') || (pg_backend_pid() = :pid)" Asia/Tokyoanntrue
    say a "execute p(1)" 0
    say a "set app.who = 'bob'; set local timezone = 'UTC'; prepare q as select 7; deallocate p; insert into c values (4, 0) returning id" 5
    prints 3 "select string_agg(state || ':' || left(query, 6), ',') from pg_stat_activity where pid / 1000000 < 3" 'idle in transaction:insert'
    say a commit
    say a "select current_setting('timezone') || current_setting('app.who') || lastval()" Asia/Tokyobob5
    say a 'execute q' 7
    say a 'execute p(1)' 26000
    [ "$(metric 2 sql_shipped_total)" -ge 1 ] && [ "$(metric 1 sql_hosted_total)" -ge 1 ]
    curl -s "http://$(field_of 2 http)/api/v1/statements" | grep -q 'insert into c values'
    lease_to 3
    begin_at a 3
    say a 'commit; set linera.shipping = off'
    begin_at a 2
}

@test "a pipeline of writes runs at the leaseholder from its first statement" {
    start
    client_of 2 /usr/bin/python3 -c "if True:
        import psycopg
        with psycopg.connect() as c:
            c.cursor().executemany('insert into c values (%s, current_setting(%s)::int)', [(k, 'linera.transaction_node') for k in range(10, 510)])"
    prints 3 'select count(*), min(n), max(n) from c where k >= 10' '500|1|1'
}

@test "with linera.ship_large_statements = off a large statement is not forwarded" {
    start
    say a "set linera.ship_large_statements = off; insert into c select generate_series(10, 12), ($NODE)::int returning n" 2
    say a "reset linera.ship_large_statements; insert into c select generate_series(20, 22), ($NODE)::int returning n" 1
}

@test "a query that has used a sequence runs once, although it then pins its session" {
    start
    on 2 'insert into c select generate_series(10, 12), 0; select pg_advisory_lock(1)'
    prints 3 "select string_agg(id::text, ' ' order by k) from c where k >= 10" '5 6 7'
}

@test "the check of a domain runs once, in the statement's own transaction" {
    start
    on 1 "create role app superuser; create table seen (k int);
        create function note(int) returns bool language sql as 'insert into seen values (\$1) returning true';
        create domain noted as int check (note(value)); create table lists (a noted[])"
    say a 'set role app'
    say a "insert into lists values ('{1}') returning 1" 1
    say a "update lists set a = '{2}' where 1 / (cardinality(a) - 1) = 1" 22012
    prints 1 'select array_agg(k) from seen' '{1}'
}

@test "a SET before a large statement is counted once and audited once" {
    start
    on 2 'create extension pg_stat_statements'
    calls="select calls from pg_stat_statements where query like 'set work_mem%'"
    load() { on 2 "set work_mem = '8MB'; insert into c select generate_series($1, $1 + 2), ($NODE)::int"; }
    load 10
    prints 2 'select n from c where k = 10' 1
    prints 2 "$calls" 1
    on 2 "set work_mem = '8MB'; select 1" # this stays
    prints 2 "$calls" 2
    admin settings set audit.classes other
    audited() { admin audit tail -n 1000 --format ndjson | grep -ci "set $1"; }
    is_audited() { on 2 'set lock_timeout = 0' && audited lock_timeout; }
    until_true 10 is_audited
    load 20
    on 2 'set statement_timeout = 0'
    until_true 10 audited statement_timeout
    [ "$(audited work_mem)" -eq 1 ]
    prints 2 "$calls" 3
}

@test "a large statement whose Parse was answered stays on the node where it has locked its tables" {
    start
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff client_of 2 python3 -c "if True:
        import os, wire
        parse = \"P p - insert into c select generate_series(%d, %d), current_setting('linera.transaction_node')::int\"
        for messages in [parse % (10, 11)], [parse % (20, 21), 'H']:
            with wire.Client(os.environ['PGHOST'], int(os.environ['PGPORT']), 'defaultdb') as c:
                c.ask(*messages, 'B \"\" p - - -', 'E \"\" 0', 'S')"
    prints 3 "select string_agg(n::text, ' ' order by k) from c where k >= 10" '1 1 2 2'
}

@test "a prepared write is weighed with its values" {
    start
    on 1 'insert into c select generate_series(10, 3000), 0; analyze c'
    client_of 2 /usr/bin/python3 -c "if True:
        import psycopg
        for last, form, node in (11, 't', 2), (3000, 't', 1), (11, 'b', 2), (3000, 'b', 1):
            with psycopg.connect(autocommit=True) as c:
                sql = f'update c set n = current_setting(%s)::int where k between %{form} and %{form} returning n'
                assert c.execute(sql, ('linera.transaction_node', 10, last)).fetchone() == (node,), (last, form)"
}

@test "a forwarded statement waits, times out and is cancelled under its client's process id" {
    start
    connect b 3
    say b 'begin; select k from c where k = 1 for update' 1
    begin_at a 1
    say a "savepoint s; set local lock_timeout = '20ms'; update c set n = 1 where k = 1" 55P03
    say a "rollback to s; set local statement_timeout = '20ms'; select pg_sleep(60)" 57014
    send a 'rollback to s; update c set n = 1 where k = 1'
    until_true 30 prints 1 "select pid / 1000000, (pg_blocking_pids(pid))[1] / 1000000 from pg_stat_activity where wait_event_type = 'Lock'" '2|3'
    prints 1 "select pg_cancel_backend(pid) from pg_stat_activity where wait_event_type = 'Lock'" t
    expect a 57014
    say a 'rollback to s; update c set n = 2 where k = 2'
    prints 1 'select pg_terminate_backend(pid) from pg_stat_activity where pid / 1000000 = 2' t
    prints 3 'select n from c where k = 2 for update' 0
}

@test "a session stays pinned to its remote session while that has an advisory lock, a channel or a temporary table" {
    start
    begin_at a 1
    say a "listen news; select pg_advisory_lock(1); commit; $NODE" 1
    prints 3 'select pg_try_advisory_lock(1)' f
    say a "unlisten news; select pg_advisory_unlock(1); $NODE" 2
    connect b 3 # the first node no longer forwards this transaction
    begin_at b 1
    say b "create temp table x as select 5 as k; commit; select k from x" 5
    say b "$NODE" 1
    say b "drop table x; $NODE" 3
    say b "create temp table x as select 6 as k; select k from x" 6
}

# forwarded NAME: a new session of node 2 whose block runs on node 1. Each begins differently: a block like one that pinned its session stays local.
forwarded() {
    connect "$1" 2
    say "$1" "begin; with $1 as (select generate_series(10, 12) k) insert into t select k from $1 where random() < 0; $NODE" 1
}

BONDS=('listen news' 'select from pg_advisory_lock(pg_backend_pid())' 'create temp table x (k int)' 'declare h cursor with hold for select 1')
RELEASES=('unlisten *' 'select from pg_advisory_unlock_all()' 'drop table x' 'close h')

@test "a forwarded block that pins its session commits, and the session returns to the gateway when it is unpinned" {
    start
    for n in 0 1 2 3; do
        forwarded "s$n"
        say "s$n" "update c set n = n + 1 where k = 0; ${BONDS[n]}; commit; $NODE" 1
        say "s$n" 'begin isolation level read committed; update c set n = n + 1 where k = 0; commit'
        say "s$n" "${RELEASES[n]}; $NODE" 2
    done
    linera-cluster restart 1
    for n in 0 1 2 3; do say "s$n" 'select n from c where k = 0' 8; done
}

@test "a connection ends with the node of its remote session only if that session has state that would survive a rollback" {
    start
    for n in 0 1 2 3; do
        forwarded "kept$n"
        say "kept$n" "${BONDS[n]}; commit and chain; $NODE" 1
    done
    forwarded open
    say open "${BONDS[0]}; ${BONDS[2]}; ${BONDS[3]}; $NODE" 1
    forwarded dropped
    say dropped "${BONDS[1]}; ${BONDS[2]}; commit; ${RELEASES[2]}; begin; ${RELEASES[1]}; $NODE" 1
    linera-cluster kill 1
    for name in open dropped; do
        say $name commit 40001
        say $name "$NODE" 2
    done
    for n in 0 1 2 3; do send "kept$n" commit; done
    for name in kept0 kept1 kept2 kept3; do
        read -r -t 60 -u "${!name#* }" line
        [[ $line == *FATAL:*08006 ]]
    done
}

@test "by default READ COMMITTED forwards only what ends with its first response, so it survives the loss of any other node" {
    local large="insert into c select generate_series(10, 12), ($NODE)::int returning n"

    start
    say a "set default_transaction_isolation = 'read committed'; $large" 1
    say a "delete from c where k >= 10; set linera.shipping = eager; begin; $large" 1
    say a "rollback; reset linera.shipping; begin \; $large" 2
    for _ in $(seq 6); do
        say a 'select from t where k = 1 union all select from t where k = 2 union all select from t where k = 3; rollback'
        say a "begin; update c set n = 7 where k = 0; $NODE" 2
    done
    linera-cluster restart 1
    say a 'commit; select n from c where k = 0' 7
}

@test "by default a READ ONLY block is not forwarded, so it survives the loss of a former leaseholder" {
    local reads='select from t where k = 1 union all select from t where k = 2 union all select from t where k = 3'

    start
    connect b 2
    for _ in $(seq 6); do
        say a "rollback; begin read only; $reads; $reads; $NODE" 2
        say b "rollback; begin; set transaction read only; $reads; $reads; $NODE" 2
    done
    lease_to 3
    linera-cluster restart 1
    say a 'select count(*) from t; commit' 100
    say b 'select count(*) from t; commit' 100
}

@test "a forwarded COPY that waits for its client is cancelled, and times out" {
    start
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff client_of 2 python3 -c "if True:
        import os, time, wire
        with wire.Client(os.environ['PGHOST'], int(os.environ['PGPORT']), 'defaultdb', settings={'linera.shipping': 'always'}) as c:
            for limit in 0, 300:
                c.query('begin')
                assert c.query(\"$NODE\")[0].rows != [('2',)]
                c.query(f'set local statement_timeout = {limit}')
                c.send('Q copy c (k) from stdin')
                assert c.receive(time.monotonic() + 30)[0] == 'G'
                if limit == 0:
                    c.cancel()
                assert [a[:13] for a in c.answers(1)] == ['E ERROR 57014', 'Z E']
                c.send('d 9', 'c')
                assert c.query('rollback')[0].tag == 'ROLLBACK'"
}

@test "a session whose temporary table ends with its forwarded transaction returns to the gateway, and outlives that node" {
    start
    connect b 3
    begin_at a 1
    say a "create temp table x on commit drop as select 5 as k; commit; $NODE" 2
    begin_at b 1
    say b "create temp table x as select 5 as k; rollback; $NODE" 3
    linera-cluster kill 1
    say a 'select count(*) from c' 4
    say b 'select count(*) from c' 4
}

@test "a node does not forward a transaction that begins like one which has pinned its session" {
    start
    begin_at a 1
    say a 'select pg_advisory_lock(1); commit'
    connect b 3
    say b 'begin; update c set n = n where k = 0; create temp table x (k int); commit'
    for node in 2 3; do
        connect other $node
        for _ in $(seq 6); do
            say other "begin; update c set n = n where k = 0; $NODE" $node
            say other 'select from t where k = 1 union all select from t where k = 2 union all select from t where k = 3; commit'
        done
    done
}

@test "pg_stat_activity shows an application_name while the forwarded transaction that has set it runs" {
    local name="select application_name from pg_stat_activity where pid / 1000000 = 2"

    start
    begin_at a 1
    say a "set local application_name = 'job 7'"
    prints 3 "$name" 'job 7'
    say a commit
    prints 3 "$name" psql
}

@test "a client outlives the node of its transaction, and a transaction ends with its client's node" {
    start
    connect b 3
    begin_at b 1
    say b commit
    begin_at a 1
    say a 'savepoint s; update c set n = 1 where k = 1'
    PAUSED=$(field_of 1 pid) && kill -STOP "$PAUSED"
    say a 'select 1' 40001
    say a 'rollback to s' 40001
    say a 'rollback; select n from c where k = 1 for update' 0
    say b "begin; update c set n = n where k = 0; commit; $NODE" 3
    kill -CONT "$PAUSED" && PAUSED=
    lease_to 1
    begin_at a 1
    say a 'update c set n = 2 where k = 2'
    linera-cluster kill 2
    [ "$(on 3 'select n from c where k = 2 for update' 60s)" = 0 ]
}

# The session may end before it has read all its input.
send_last() { (send "$@") || true; }

@test "transaction_timeout ends a forwarded transaction, idle or running, and frees its locks" {
    start
    connect b 2
    begin_at a 1
    send_last a "set local transaction_timeout = '100ms'"
    on 3 'update c set n = 1 where k = 0'
    until_true 60 prints 2 "select count(*) from pg_stat_activity where state = 'idle in transaction'" 0
    begin_at b 1
    send_last b "set local transaction_timeout = '100ms' \\; select pg_sleep(1000)"
    on 3 'update c set n = 2 where k = 0'
    send_last a 'select 1'
    for name in a b; do timeout 60 grep -qm 1 'FATAL:  25P04' <&"${!name#* }"; done
}
