#!/usr/bin/env bats
# What an operator sees of sessions, locks and statements: linera-admin, the views pg_stat_*, and the node's log.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() {
    export LINERA_CLUSTER LINERA_HTTP
    cd "$BATS_TEST_TMPDIR" || return
}

one_node() {
    start_node "$@"
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}
json() { linera-admin "${@:2}" --format json | jq -rc "$1"; }
has() { [ "$("${@:2}")" = "$1" ]; }
logged() { jq -rc "select(.message == \"$1\") | $2" node.err; }

@test "any node lists, counts and ends the sessions of all nodes, and says who waits for whom" {
    three_nodes
    LINERA_HTTP=http://$(field_of 1 http)
    connect a 2
    connect b 3
    connect c 1
    say a 'begin; update t set k = k where k = 7'
    say b 'begin; update t set k = k where k = 8'
    send b "explain (analyze, format json) update t set k = k where k = 7 \\g plan.json"$'\n'
    until_true 20 has 2 json '.locks | length' locks
    send c 'update t set k = k where k = 8'
    until_true 20 has '[[0,2,2,null],[1,3,1,"a row of defaultdb.public.t"],[2,1,0,"a row of defaultdb.public.t"]]' \
        json '[.locks[] | [.depth, .node, .blocks, .object]]' locks
    read -r first second third < <(json '[.locks[].session] | join(" ")' locks)
    [[ $(linera-admin locks -F table) == *"$first "*"+->$second "*"+--->$third "* ]]
    has "[[$third,[$second]],[$second,[$first]]]" json '[.sessions[] | [.id, .blocked_by]]' session list --state waiting

    run -1 linera-admin session cancel "$first"
    [[ $output == *'it is idle in transaction'*"session kill $first"* ]]
    linera-admin session cancel "$third"
    expect c 57014
    linera-admin session kill "$first"
    expect b ''
    say b commit
    jq -e '.[0] | ."Lock Waits" > 0 and ."Lock Wait Time" > 0 and ."Blocks Written" == 1 and .Replays == 0 and has("Messages")' plan.json
    run -1 linera-admin session kill 2999999
    [[ $output == *'there is no session 2999999'* ]]

    on 1 'create extension pg_stat_statements; create table n (k int primary key, v int); select pg_stat_statements_reset()'
    for node in 1 2 3; do
        on "$node" "insert into n values ($node, 0), (1$node, 0)"
        on "$node" "insert into n values ($node, 0) on conflict (k) do update set v = 1"
        on "$node" "delete from n where k = 1$node"
        on "$node" "select pg_sleep(0.02) from n where k = $node"
    done
    has '6|3|3|3|6' on 2 "select n_tup_ins, n_tup_upd, n_tup_del, n_live_tup, idx_scan from pg_stat_user_tables where relname = 'n'"
    has 3 on 3 "select calls from pg_stat_statements where query like 'delete from n%'"
    has '[3,[1,2,3]]' json '.statements[] | select(.statement | startswith("select pg_sleep")) | [.calls, .nodes]' statement top
    has 1 on 1 "select sessions_killed from pg_stat_database where datname = 'defaultdb'"

    counts="select n_tup_ins, idx_scan, tup_inserted > 0, stats_reset is not null from pg_stat_user_tables, pg_stat_database
            where relname = 'n' and datname = 'defaultdb'"
    has '6|6|t|f' on 2 "$counts"
    on 1 "select pg_stat_reset_single_table_counters('n'::regclass), pg_stat_reset_shared('wal'), pg_stat_clear_snapshot()"
    has '0|6|t|t' on 2 "$counts"
    on 3 'select pg_stat_reset()'
    has '0|0|f|t' on 2 "$counts"
    run -1 on 1 'set role pg_monitor; select pg_stat_reset()'
    [[ $output == *'permission denied for function pg_stat_reset'* ]]
    run -1 on 1 "select pg_stat_reset_shared('all')"
    [[ $(on 2 'explain (analyze, buffers) select from n where k = 1 for update') == *'Scan'*'Buffers: shared hit=1'* ]]

    lead_from 1 >/dev/null
    trace=4bf92f3577b34da6a3ce929d0e0e4736
    client_of 2 psql -Xq -c 'set linera.shipping = always' -c "update t set k = k where k = 9 /*traceparent='00-$trace-00f067aa0ba902b7-01'*/"
    has '[[2,1,1]]' json '[.spans[] | select(.name == "call SHIP") | [.node, .peer, .depth]]' trace "$trace"

    has '[[1,2,3],[]]' json '[[.disks[] | select(.sync_us > 0).node], .missing_nodes]' check disk
    linera-cluster kill 3
    run -5 --separate-stderr linera-admin check disk
    run -0 --separate-stderr linera-admin session list
    # shellcheck disable=SC2154 # run sets it
    [ "$stderr" = 'linera-admin: warning: node 3 did not respond and is omitted' ]
    on 1 'insert into n values (4, 0)'
    lags() { curl -sf "$LINERA_HTTP/metrics" | awk '/^linera_replica_lag_seconds.peer="3"/ && $2 > 0 { found = 1 } END { exit !found }'; }
    until_true 20 lags
}

@test "slow statements are logged with their plans, waits with their blockers, and nothing shows a literal or a password" {
    one_node "$PWD/store" --log-level info --log-format json
    q "create table t (k text primary key, v int); insert into t values ('MARK', 1), ('b', 2)"
    psql -Xq -c "set log_statement = 'ddl'" -c "create role r password 'MARK'" -c "update t set v = 1 where k = 'MARK'"
    has "create role r password \$1" logged statement .statement
    for _ in 1 2; do
        psql -Xq -c 'set log_min_duration_statement = 30' -c "select pg_sleep(0.03) from t where k = 'MARK' and v not in (select 7654321)"
    done
    [[ $(logged 'slow statement' .plan) == *'Index Scan using t_pkey on t'*'Index Cond: (k = '* ]]
    id=$(json '.statements[] | select(.statement | startswith("select pg_sleep")).id' statement top)
    [[ $(linera-admin statement show "$id" -F table) == *'Index Scan using t_pkey on t'* ]]

    psql -Xq -c "begin; update t set v = 3 where k = 'MARK'" -c "select pg_sleep(60), 'MARK'" 3>&- &
    SESSIONS+=($!)
    until_true 20 has 1 json '[.sessions[] | select(.query | startswith("select pg_sleep"))] | length' session list
    psql -Xq -c 'set log_lock_waits = on; set deadlock_timeout = 20' -c "delete from t where k = 'MARK'" 3>&- &
    SESSIONS+=($!)
    until_true 20 grep -q 'still waiting for a lock' node.err
    has "$(json '.locks[0].session' locks) delete from t where k = \$1" logged 'still waiting for a lock' '.blocked_by + " " + .statement'
    linera-admin session list | grep -q MARK # a superuser may see it
    linera-admin range split t MARK

    linera-admin debug zip report.zip
    unzip -q report.zip
    jq -e '.locks | length == 2' linera-debug/locks.json
    jq -e '.ranges[-1].start_key | endswith("/1/...")' linera-debug/ranges.json
    has 't|t' q 'select bool_and((waitstart is null) = granted), max(waitstart) <= clock_timestamp() from pg_locks'
    grep -q linera_sql_statements_total linera-debug/metrics/node-1.txt
    refute grep -ri -e MARK -e 4d41524b -e 7654321 node.err linera-debug

    psql -Xq -c "set log_statement = 'all'; set linera.log_values = on" -c "select 'SHOWN'" -c "alter role r password 'MARK'" \
        -c "select 'MARK' as password"
    grep -q SHOWN node.err
    refute grep MARK node.err
    run -1 q 'set role r; set linera.log_values = on'
}

@test "the doctor shows the control characters of a user's statement, and does not send them to the terminal" {
    one_node
    linera-admin settings set doctor.long_transaction_ms 1
    psql -Xq -c begin -c $'select pg_sleep(60) as "\e[2J"' 3>&- &
    SESSIONS+=($!)
    names_it() { [[ $(linera-admin doctor -F table) == *pg_sleep* ]]; }
    until_true 20 names_it
    run -5 linera-admin doctor -F table
    [[ $output == *'"\x1B[2J"'* && $output != *$'\e'* ]]
}

@test "a line break in a name does not break the doctor's line" {
    one_node
    linera-admin settings set doctor.long_transaction_ms 1
    q $'create user "a\nb"; grant all on database postgres to "a\nb"'
    PGUSER=$'a\nb' psql -Xq -c begin -c 'select pg_sleep(60)' 3>&- &
    SESSIONS+=($!)
    names_role() { [[ $(linera-admin doctor -F table) == *'a\x0Ab'* ]]; }
    until_true 20 names_role
    [[ $(linera-sql -c '\status') == *'a\x0Ab'* ]]
}

@test "RAISE LOG reaches the log, ALTER SYSTEM has a hint, ANALYZE of a parent counts, and a missing plan is explained" {
    one_node mem: --log-level info --log-format json
    has '' q "do 'begin raise log ''order %'', 6; end'"
    has '' q "set linera.log_values = on; do 'begin raise log ''order %'', 7; raise debug ''not this''; end'"
    until_true 20 has $'(hidden)\norder 7' logged 'message of a routine' .text
    run -1 q "alter system set work_mem = '1MB'"
    [[ $output == *'HINT:  ALTER ROLE ALL SET'* ]]
    q 'create table p (k int) partition by list (k); create table c partition of p default'
    q 'analyze p'
    has 'c p' q "select string_agg(relname, ' ' order by relname) from pg_stat_user_tables where last_analyze is not null"
    id=$(json '[.statements[] | select(tostring | test("analyze p"; "i"))][0].id' statement top)
    [[ $(linera-admin statement show "$id" -F table) == *'No plan is stored'* ]]
}

@test "the runbook lists every rule of the doctor" {
    local rule count=0
    sed -n '/^## Findings of the doctor/,/^## Install/p' "$BATS_TEST_DIRNAME/../../docs/guides/runbook.md" >section
    while read -r rule; do
        grep -qF "\`$rule\`" section || { echo "not listed: $rule"; false; }
        count=$((count + 1))
    done < <(grep -oP '^    \{"\K[a-z-]+' "$BATS_TEST_DIRNAME/../../lib/control/doctor/examination.c")
    [ "$count" -gt 50 ]
}

@test "events record which role a setting is for, and who issued the command" {
    one_node "$PWD/store"
    q "alter role all set work_mem = '1MB'"
    q "alter role postgres set work_mem = '2MB'"
    q "alter role all set work_mem = '3MB'"
    linera-admin user create ann
    has 'ALTER ROLE ALL by postgres in postgres
ALTER ROLE postgres by postgres in postgres
ALTER ROLE ALL by postgres in postgres
CREATE ROLE ann by an operator without a role' json '.events[] | select(.type == "ddl").text' events
}

@test "a flood of notices leaves the node while its statement runs" {
    one_node
    psql -Xq -c "do 'begin for i in 1..30 loop raise notice ''%'', repeat(''x'', 100000); end loop; perform pg_sleep(60); end'" 2>notices 3>&- &
    SESSIONS+=($!)
    until_true 20 grep -q '^NOTICE:  xxx' notices
}

@test "the notices of a long statement arrive while it runs, once each, and it is still repeated after a conflict" {
    one_node
    psql -Xq -c "do 'begin raise notice ''sleeps''; perform pg_sleep(60); end'" 2>sleeper 3>&- &
    SESSIONS+=($!)
    until_true 20 grep -q 'NOTICE:  sleeps' sleeper
    q "create table t (k int primary key, v int); insert into t values (1, 0), (2, 0);
       create function slowly(n int) returns int language plpgsql as \$\$ begin
           raise notice 'has read %', n;
           while (select count(*) from pg_stat_activity where application_name = 'go') = 0 loop perform pg_sleep(0.01); end loop;
           raise notice 'writes';
           return n + 1;
       end \$\$"
    psql -X -c 'update t set v = slowly((select v from t where k = 2)) where k = 1' >writer 2>&1 3>&- &
    writer=$!
    SESSIONS+=("$writer")
    until_true 20 grep -q 'has read 0' writer
    q 'update t set v = 10 + (select v from t where k = 1) where k = 2'
    PGAPPNAME=go psql -Xq -c 'select pg_sleep(60)' 3>&- &
    SESSIONS+=($!)
    wait "$writer"
    [ "$(grep -v writes writer | xargs)" = 'NOTICE: has read 0 NOTICE: has read 10 UPDATE 1' ]
    has 11 q 'select v from t where k = 1'
}

@test "over HTTP a monitor finds no literal in any view, and a password is in none for anybody" {
    one_node "$PWD/store"
    export PGDATABASE=defaultdb
    q "create extension pg_stat_statements; create table t (k text primary key); insert into t values ('MARK'); analyze;
       create user watcher in role pg_monitor;
       create function queries() returns setof text security definer language sql as 'select query from pg_stat_activity'"
    linera-admin range split t MARK
    psql -Xq -c "select pg_sleep(60), 'MARK' from t for update" 3>&- &
    SESSIONS+=($!)
    psql -Xq -c "do \$\$ begin create role r password 'SECRET'; perform pg_sleep(60); end \$\$" 3>&- &
    SESSIONS+=($!)
    until_true 20 has 2 json '.sessions | length' session list --state active
    as() { curl -sf -H "Authorization: Bearer $(linera-admin token create "$1")" -H 'Content-Type: application/json' \
        -d "$(jq -n --arg sql "$2" '{$sql}')" "$LINERA_HTTP/api/v1/sql"; }
    views=$(q "select string_agg(format('table %s', oid::regclass), '; ') from pg_class where has_table_privilege('watcher', oid, 'select')
               and (relnamespace = 'linera_catalog'::regnamespace or relname ~ '^pg_(stat|locks|cursors|prepared)') and relkind in ('r', 'v')
               and relname !~ '^pg_(stat_(wal|progress_analyze|progress_copy)|stats_ext)$'") # these cannot be scanned
    as watcher "$views; select queries()" >seen.json
    grep -qF "select pg_sleep(\$1), \$2 from t" seen.json
    refute grep -i -e MARK -e 4d41524b -e SECRET seen.json
    as postgres 'table pg_stat_activity' >all.json
    PGUSER=watcher q 'table pg_stat_activity' >port.txt
    grep -q MARK all.json
    grep -q MARK port.txt
    refute grep SECRET all.json port.txt
}

@test "the doctor names a disk that a fault has filled, although nothing is written" {
    one_node "$PWD/store" --chaos
    curl -sf -o /dev/null -d '{"kind": "disk-full"}' "$LINERA_HTTP/api/v1/faults"
    is_named() { [[ $(linera-admin doctor -F table) == *'store 1 of node 1 '@(has 0 MiB|rejects writes)* ]]; }
    until_true 20 is_named
    curl -sf -o /dev/null -X DELETE "$LINERA_HTTP/api/v1/faults"
}

@test "a role with CONNECTION LIMIT 0 reads the metrics with its token, and runs no SQL" {
    one_node
    q 'create user watcher connection limit 0 in role pg_monitor'
    token=(-H "Authorization: Bearer $(linera-admin token create watcher)")
    curl -sf -o /dev/null "${token[@]}" "$LINERA_HTTP/metrics"
    curl -s "${token[@]}" -H 'Content-Type: application/json' -d '{"sql": "select 1"}' "$LINERA_HTTP/api/v1/sql" | jq -e '.sqlstate == "53300"'
}

@test "SQL over HTTP runs on a worker, and ends when its client leaves" {
    LINERA_WORKERS=2 one_node
    post=(curl -s -H "Authorization: Bearer $(linera-admin token create postgres)" -H 'Content-Type: application/json' "$LINERA_HTTP/api/v1/sql" -d)
    calls() { curl -sf "$LINERA_HTTP/metrics" | awk '/^linera_env_thread_calls_total.worker/ { sum += $2 } END { print sum + 0 }'; }
    before=$(calls)
    for _ in {1..20}; do
        "${post[@]}" '{"sql": "select 1 + 1"}' | jq -e '.results[0].rows == [["2"]]'
    done
    [ "$(calls)" -ge $((before + 40)) ] # each login calls the store thread twice
    "${post[@]}" '{"sql": "select 1 / 0"}' | jq -e '.sqlstate == "22012"'
    "${post[@]}" '{"sql": "select 1", "database": "none"}' | jq -e '.sqlstate == "3D000"'
    "${post[@]}" '{"sql": "select pg_sleep(600)"}' 3>&- &
    request=$!
    until_true 20 has 1 json '.sessions | length' session list --state active
    kill "$request"
    until_true 20 has 0 json '.sessions | length' session list --state active
}

@test "a node that stops lets SQL over HTTP finish" {
    one_node "$PWD/store"
    curl -s -H "Authorization: Bearer $(linera-admin token create postgres)" -H 'Content-Type: application/json' \
        -d '{"sql": "select pg_sleep(1.5)"}' "$LINERA_HTTP/api/v1/sql" >answer.json 3>&- &
    request=$!
    has_begun() { [ -s answer.json ] || has 1 json '.sessions | length' session list --state active; }
    until_true 20 has_begun
    stop_node
    [ "$NODE_EXIT" = 0 ]
    wait "$request"
    jq -e '.results[0].command == "SELECT 1"' answer.json
}

@test "events come as server-sent events, and --watch repeats a verb" {
    one_node
    linera-admin settings set snapshot.rate_mib 4
    last=$(json '.events[-1].id' events)
    run -0 curl -sSi -H "Last-Event-ID: $((last - 1))" "$LINERA_HTTP/api/v1/events/stream?duration=0"
    [[ $output == *'Content-Type: text/event-stream'*"id: $last"$'\ndata: {'*'rate_mib is 4'* ]]
    [ "$(grep -c ^data: <<<"$output")" = 1 ]
    [ "$(linera-admin locks --watch --interval 100ms -F json | head -2 | jq -c .locks)" = $'[]\n[]' ]
    [[ $(linera-admin locks --watch --interval 100ms -F table | head -1) == '--- 20'*T*Z ]]
    [[ $(linera-admin range list --watch --interval 100ms 2>&1 | head -2) == '--- 20'*$'Z\n1\t'* ]]
    run -2 linera-admin locks --watch --interval 1ms
}

@test "linera-sql prints a long result in parts that look like one, and \\status says where it is" {
    one_node
    for format in table csv json ndjson markdown html unaligned vertical; do
        sql="select i, nullif(i, 2) as n from generate_series(1, 7) i"
        diff <(linera-sql -v FETCH_COUNT=0 -F "$format" -c "$sql") <(linera-sql -v FETCH_COUNT=3 -F "$format" -c "$sql")
    done
    run -1 --separate-stderr linera-sql -F csv --no-header -c 'select 1 / (5 - i) from generate_series(1, 9) i'
    [ -z "$output" ]
    [ "$(linera-sql -F csv --no-header -c 'select generate_series(1, 1000000000000)' | head -1)" = 1 ]
    run -0 linera-sql -c '\status' -c begin -c '\status'
    [[ $output == *'Transaction: none'*'Cluster:     1 of 1 nodes live'*'Doctor: '*'Transaction: open'* ]]
}

@test "linera-node reads its options from a file, the command line wins, and --print-config gives them back" {
    printf '\xef\xbb\xbf# a node\r\n\r\nconnections = 77\r\ncache=64MiB\nchaos = yes\nlocality = "zone=a #1"\nbackup-to = /a\nbackup-to = /b\ntoken = MARK' >node.conf
    linera-node --config node.conf --cache 1GiB --backup-to /c --print-config >printed.conf
    has $'connections = 77\ncache = 1GiB\nlocality = "zone=a #1"\nchaos = true\nbackup-to = /c' \
        grep -E '^(connections|cache|locality|chaos|backup-to|token) =' printed.conf
    refute grep MARK printed.conf
    grep -qx 'sql = 127.0.0.1:5432' printed.conf
    has 3 grep -c 'is set, and not shown' <(linera-node --print-config --backup-to s3://key:MARK@b/x --backup-to s3://b/x@y \
        --store-key "$(printf '%064d' 1)" --old-store-key "$(printf '%064d' 2)")
    diff <(grep -v '^#' printed.conf) <(linera-node --config printed.conf --print-config | grep -v '^#')
    for line in 'colour = red' 'cache = much' 'chaos = perhaps' 'cache' 'user = a # b' 'config = other' 'connections = 2'; do
        printf 'connections = 1\n%s\n' "$line" >bad.conf
        run -2 linera-node --config bad.conf --print-config
        [[ $output == 'linera-node: bad.conf:2: '* ]]
    done
    run -2 linera-node --config missing.conf
    echo 'connections = 77' >node.conf
    start_node mem: --config node.conf
    has 77 q 'show max_connections'
}
