#!/usr/bin/env bats
# linera-node as an operator uses it: flags, ready line, signals, errors, the control plane, durability.
bats_require_minimum_version 1.5.0
load common
load cluster

@test "linera-node --help and --version go to stdout and exit 0" {
    run --separate-stderr linera-node --help
    [ "$status" -eq 0 ]
    [[ "$output" == *"--store DIR"* ]]
    [ -z "$stderr" ]
    run linera-node --version
    [ "$status" -eq 0 ]
    [[ "$output" == linera-node\ * ]]
}

@test "without --store the node lives in ./linera-data" {
    cd "$BATS_TEST_TMPDIR"
    mkfifo ready
    linera-node --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 >ready 2>node.err 3>&- &
    NODE_PID=$!
    read -r READY <ready
    [ "$(<linera-data/addresses.json)" = "$READY" ]
}

@test "a first start that cannot listen or write its pid file bootstraps nothing" {
    local flag
    start_node
    cd "$BATS_TEST_TMPDIR"
    for flag in --sql --http --rpc; do
        run -1 linera-node --store new --certs certs --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 "$flag" "127.0.0.1:$SQL_PORT"
        [[ $output == *'already in use'*"$flag"* ]]
    done
    run -1 linera-node --store new --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --pid-file nowhere/pid
    [[ ! -e new && ! -e certs ]]
}

@test "a request that would be cut or half ignored is refused, and changes nothing" {
    local body url
    start_node
    url=http://127.0.0.1:$HTTP_PORT/api/v1
    for body in '{"name":"a\u0000b"}' '{"name":"a","password":"x\u00zzy"}' '{"name\u0000s":"a"}' '{"name":"a"}{"name":"b"}'; do
        [ "$(curl -s -d "$body" "$url/users" | jq .status)" = 400 ]
    done
    [ "$(printf '{"name":"a\0b"}' | curl -s --data-binary @- "$url/users" | jq .status)" = 400 ]
    [ "$(curl -s "$url/events?limit=1&limit=2" | jq .status)" = 400 ]
    [[ $(curl -s -d '{"name":"a1","name":"a2"}' "$url/users" | jq -r '"\(.status) \(.detail)"') == '400 '*'"name" is given twice'* ]]
    [[ $(curl -s -d "{\"name\":\"a$(printf %063d 0)\"}" "$url/users" | jq -r '"\(.status) \(.detail)"') == '400 '*'at most 63 bytes'* ]]
    curl -sf -d "{\"name\":\"b$(printf %062d 0)\"}" "$url/roles"
    [ "$(curl -s -X DELETE "$url/roles/b$(printf %063d 0)" | jq .status)" = 400 ]
    curl -sf -d $'{"name":"a\\\\u0000"}\r\n' "$url/users"
    [ "$(q "select rolname from pg_roles where rolname like 'a%'")" = 'a\u0000' ]
    for body in 'all /^t' '"/^d{1,2}" all'; do
        run -1 linera-admin --http "${url%/api*}" settings set auth.rules "host $body all reject"$'\nhost all all all trust'
        [[ $output == *'line 1: regular expressions'* ]]
    done
    for body in '/^t' +team; do
        run -1 linera-admin --http "${url%/api*}" settings set auth.name_map "people ann $body"
        [[ $output == *'line 1: a regular expression or a group in the place of the role'* ]]
    done
}

@test "an unknown flag is named and exits 2" {
    run --separate-stderr linera-node --stoer mem:
    [ "$status" -eq 2 ]
    [[ "$stderr" == *"unknown option --stoer"* ]]
}

# refused STATUS TEXT FLAG...: a node does not start with these, and says why. What it may not mean is no usage error.
# shellcheck disable=SC2154 # `run` sets them
refused() {
    local expected=$1 text=$2
    shift 2
    run --separate-stderr timeout 20 linera-node --sql 127.0.0.1:0 --http 127.0.0.1:0 "$@"
    [ "$status" -eq "$expected" ] && [[ "$stderr" == *"$text"* ]] && [ -z "$output" ]
}

@test "flags of clusters that say nothing together, or are not there yet, are refused" {
    refused 2 'an in-memory store cannot join a cluster' --store mem: --join 127.0.0.1:7432
    refused 2 '--expect requires --join' --store "$BATS_TEST_TMPDIR/store" --expect 3
    refused 2 '--expect must be at most 99' --store "$BATS_TEST_TMPDIR/store" --join 127.0.0.1:1 --expect 100
    refused 2 'no place for the certificates' --store mem: --sql 0.0.0.0:0
    [ ! -e "$BATS_TEST_TMPDIR/store" ]
}

@test "a lone node takes a free port for other nodes when its own is taken; one that was told the port does not" {
    local listener=
    start_node "$BATS_TEST_TMPDIR/a"
    local taken
    taken=$(jq -r .rpc <<<"$READY")
    refused 1 "${taken##*:}" --store "$BATS_TEST_TMPDIR/b" --rpc "$taken" --log-level error
    # Whichever process has the default port, two more nodes without the flag find a free one.
    for name in c d; do
        linera-node --store "$BATS_TEST_TMPDIR/$name" --sql 127.0.0.1:0 --http 127.0.0.1:0 --log-level warn \
            >"$BATS_TEST_TMPDIR/$name.ready" 2>/dev/null 3>&- &
        listener+=" $!"
    done
    for name in c d; do
        until_true 60 grep -q '"event":"ready"' "$BATS_TEST_TMPDIR/$name.ready"
    done
    [ "$(jq -r .rpc "$BATS_TEST_TMPDIR/c.ready")" != "$(jq -r .rpc "$BATS_TEST_TMPDIR/d.ready")" ]
    # shellcheck disable=SC2086 # two words
    kill $listener
    # shellcheck disable=SC2086
    wait $listener
}

@test "the ready line is one JSON document that names the ports" {
    start_node
    [ "$(jq -r .event <<<"$READY")" = ready ]
    [ "$SQL_PORT" -gt 0 ]
    [ "$HTTP_PORT" -gt 0 ]
    [ "$(q 'select 1 + 1')" = 2 ]
}

@test "SIGTERM drains and exits 0" {
    start_node
    q 'select 1'
    stop_node TERM
    [ "$NODE_EXIT" -eq 0 ]
}

@test "a port in use is one clear line and exit 1" {
    start_node
    run --separate-stderr linera-node --store mem: --sql "127.0.0.1:$SQL_PORT" --http 127.0.0.1:0 --log-level error
    [ "$status" -eq 1 ]
    [[ "$stderr" == *"$SQL_PORT"* ]]
    [ "${#stderr_lines[@]}" -eq 1 ]
}

@test "a store that another process uses is refused" {
    start_node "$BATS_TEST_TMPDIR/store"
    run --separate-stderr linera-node --store "$BATS_TEST_TMPDIR/store" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --log-level error
    [ "$status" -eq 1 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
}

@test "what was committed is there after kill -9" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create table t (id int primary key, v text)'
    q "insert into t select i, 'v' || i from generate_series(1, 100) i"
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(q 'select count(*), min(v), max(id) from t')" = '100|v1|100' ]
}

@test "addresses.json stands in the store and the pid file where it was asked for" {
    start_node "$BATS_TEST_TMPDIR/store" --pid-file "$BATS_TEST_TMPDIR/pid"
    [ "$(jq -r .event "$BATS_TEST_TMPDIR/store/addresses.json")" = ready ]
    [ "$(cat "$BATS_TEST_TMPDIR/pid")" = "$NODE_PID" ]
}

@test "health, readiness, metrics, cluster and sessions answer over HTTP" {
    start_node
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/health" | jq -r .status)" = ok ]
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/ready" | jq -r .status)" = ready ]
    curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | grep -q '^linera_sql_statements_total '
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/api/v1/cluster" | jq -r '.nodes[0].state')" = active ]
    curl -sf "http://127.0.0.1:$HTTP_PORT/api/v1/sessions" | jq -e .sessions
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/api/v1/cluster" | jq -r '.nodes[0].sql')" = "127.0.0.1:$SQL_PORT" ]
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/api/v1/ranges" | jq -c '.ranges[0].nodes')" = '[1]' ]
}

@test "a store on disk counts what its engine does" {
    start_node "$BATS_TEST_TMPDIR/store"
    metric() { curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="$1" '$1 == name { print $2 }'; }
    [ "$(metric linera_storage_flushes_total)" -eq 0 ]
    q "create table t (a int primary key, b text)"
    # More than a memtable. ON CONFLICT keeps it from being a bulk load, which would bypass the memtable.
    q "insert into t select i, repeat(md5(i::text), 100) from generate_series(1, 12000) i on conflict do nothing"
    [ "$(metric linera_storage_memtable_bytes)" -gt 1000000 ]
    end_node
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(q 'select count(b) from t where a > 0')" -eq 12000 ]
    [ "$(q 'select length(b) from t where a = 77')" -eq 3200 ]
    local tables
    tables=$(curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | awk '/^linera_storage_level_tables/ { n += $2 } END { print n }')
    [ "$tables" -gt 0 ]
    [ "$(metric linera_storage_cache_misses_total)" -gt 0 ]
    # The compaction of an idle store takes its input out of the cache, perhaps just after a read.
    fills() { q 'select length(b) from t where a = 77' >/dev/null && [ "$(metric "$1")" -gt 0 ]; }
    fills linera_storage_cache_bytes || fills linera_storage_cache_bytes
    fills linera_storage_tables_open || fills linera_storage_tables_open
    [ "$(metric linera_storage_filter_checks_total)" -ge "$(metric linera_storage_filter_negatives_total)" ]
    [ "$(metric linera_storage_corrupt_reads_total)" -eq 0 ]
    for name in linera_storage_flush_bytes_total linera_storage_compactions_total linera_storage_compaction_debt_bytes linera_storage_write_stops_total \
        linera_storage_write_delay_seconds_total 'linera_storage_level_bytes{level="6"}'; do
        [ -n "$(metric "$name")" ] || { echo "no $name"; false; }
    done
}

@test "every page that docs/openapi.yaml describes is there, and every field it names" {
    start_node
    q 'create table t (a int)'
    q 'create index concurrently on t (a)' # a job to be listed
    psql -X -q -c 'select pg_sleep(30)' 2>/dev/null & # a session to be listed
    local psql=$!
    has_session() { [ "$(api sessions | jq '.sessions | length')" = 1 ]; }
    until_true 60 has_session
    curl -sf -o /dev/null -H 'Content-Type: application/json' -d '{"statement": "select 2", "node": 1, "time_ms": 1}' \
        "http://127.0.0.1:$HTTP_PORT/api/v1/refusals"
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set audit.classes control
    linera-admin --http "127.0.0.1:$HTTP_PORT" token create postgres
    "$BATS_TEST_DIRNAME/check-openapi" "$ROOT/docs/openapi.yaml" "http://127.0.0.1:$HTTP_PORT" \
        errors findings notes places schedules slots subscriptions tenants violations waits warnings
    kill "$psql"
}

api() { curl -s "http://127.0.0.1:$HTTP_PORT/api/v1/$1"; }

@test "/api/v1/statements counts calls, errors, rows, reused plans and times by the statement's shape" {
    start_node
    psql -X -q -At >/dev/null 2>&1 <<<"create table t (id int primary key, v text);
        insert into t values (1, 'secret'), (2, 'b'), (3, 'c');
        select v from t where id = 1; select v from t where id = 2; select v from t where id < 4;
        select 1 / (id - 1) from t where v = 'secret';"
    local statement='.statements[] | select(.statement == "select v from t where id = $1")'
    [ "$(api statements | jq -c "$statement | [.calls, .errors, .rows, .plans_reused, .database, .user]")" = \
        '[2,0,2,1,"postgres","postgres"]' ]
    api statements | jq -e "$statement | .min_us <= .p50_us and .p50_us <= .p99_us and .p99_us <= .max_us and
        .max_us <= .total_us and (.mean_us * 2 == .total_us) and (.last_seen | endswith(\"Z\"))"
    [ "$(api statements | jq '[.statements[] | select(.errors > 0)] | length')" = 1 ]
    run api statements
    [[ "$output" != *secret* ]]
}

@test "/api/v1/statements counts prepared statements and the plans they reuse" {
    start_node
    echo 'select :client_id::int + g from generate_series(1, 10) g' >"$BATS_TEST_TMPDIR/script"
    pgbench -n -M prepared -t 3 -f "$BATS_TEST_TMPDIR/script" >/dev/null 2>&1
    [ "$(api statements | jq -c '.statements[] | select(.statement | test("generate_series"))
        | [.statement, .calls, .rows, .plans_reused]')" = \
        '["select $1::int + g from generate_series($2, $3) g",3,30,2]' ]
}

@test "lists come in pages: each statement and each session once, and bad arguments are 400" {
    start_node
    for i in 1 2 3 4 5; do q "select 1 as c$i" >/dev/null; done
    for sort in total_us mean_us calls last_seen; do
        local cursor='' all=''
        while :; do
            page=$(api "statements?limit=2&sort=$sort${cursor:+&cursor=$cursor}")
            all+=$(jq -r '.statements[].id' <<<"$page")$'\n'
            cursor=$(jq -r '.next_cursor // empty' <<<"$page")
            [ -n "$cursor" ] || break
        done
        [ "$(grep -c . <<<"$all")" = 5 ]
        [ "$(sort -u <<<"$all" | grep -c .)" = 5 ]
    done
    [ "$(api 'sessions?limit=1' | jq -c '[.sessions, .next_cursor]')" = '[[],null]' ]
    for bad in 'limit=0' 'limit=x' 'cursor=x' 'sort=x' 'nosuch=1'; do
        [ "$(curl -s -o "$BATS_TEST_TMPDIR/body" -w '%{http_code} %{content_type}' \
            "http://127.0.0.1:$HTTP_PORT/api/v1/statements?$bad")" = '400 application/problem+json' ]
        jq -e '.detail | length > 0' "$BATS_TEST_TMPDIR/body"
    done
}

@test "statements of the extended protocol leave no memory behind" {
    start_node
    pgbench -i -s 1 -q 2>/dev/null
    local memory='curl -s http://127.0.0.1:'$HTTP_PORT'/metrics'
    before=$($memory | awk '$1 == "linera_sql_memory_bytes" { print $2 }')
    pgbench -n -M extended -S -t 2000 >/dev/null 2>&1
    has_no_session() { $memory | grep -x 'linera_sql_sessions 0' >/dev/null; }
    until_true 30 has_no_session # pgbench does not wait for that
    is_as_before() { [ "$($memory | awk '$1 == "linera_sql_memory_bytes" { print $2 }')" -le "$before" ]; }
    until_true 30 is_as_before # the automatic ANALYZE has memory while it runs
}

@test "an unknown page is a problem document with 404, a POST one with 405" {
    start_node
    run curl -s -o "$BATS_TEST_TMPDIR/body" -w '%{http_code} %{content_type}' "http://127.0.0.1:$HTTP_PORT/nothing"
    [ "$output" = '404 application/problem+json' ]
    [ "$(jq .status "$BATS_TEST_TMPDIR/body")" = 404 ]
    run curl -s -o /dev/null -w '%{http_code}' -X POST -d x=1 "http://127.0.0.1:$HTTP_PORT/health"
    [ "$output" = 405 ]
}

@test "whatever is wrong with a request, the answer is a problem document in JSON" {
    start_node
    local url=http://127.0.0.1:$HTTP_PORT a
    a=$(printf 'a%.0s' $(seq 20000))
    status_of() { curl -s "$@" | jq -r .status; }
    [ "$(status_of --data-binary $'{"key":"\xff\xfe"}' "$url/api/v1/ranges/1/split")" = 400 ]
    [ "$(status_of "$url/api/v1/ranges/%ff")" = 404 ]
    [ "$(status_of --data-binary "$a$a$a$a" "$url/api/v1/ranges/1/split")" = 413 ]
    [ "$(status_of "$url/$a")" = 414 ]
    [ "$(status_of -H "X-Long: $a" "$url/ready")" = 431 ]
}
