#!/usr/bin/env bats
# The console's files and sessions, and SQL over HTTP, on one node. tests/long/console.bats drives the console on a cluster.
# shellcheck disable=SC2016 # $1 is SQL's
bats_require_minimum_version 1.5.0
load common
load console

one_node() {
    start_node mem: "$@"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT PGDATABASE=defaultdb
    q "create user alice password 'alice-secret'"
    AS=(-u alice:alice-secret)
}

api() { curl -s "${@:2}" "$LINERA_HTTP/api/v1/$1"; }
code() { api "$@" -o /dev/null -w '%{http_code}'; }
bearer() { echo "Authorization: Bearer $1"; }
open_session() { api console/session -X POST "$@" | jq -er .session.token; }

# http_sql TEXT [MEMBERS [CURL OPTION...]]: as the caller of AS.
http_sql() { api sql "${AS[@]}" -H 'Content-Type: application/json' -d "$(jq -n --arg sql "$1" "{\$sql} + {${2:-}}")" "${@:3}"; }
failure() { http_sql "$@" | jq -r '"\(.status) \(.sqlstate)"'; }

@test "Chromium opens each page through a link, without an error and without a request to another address" {
    needs_browser console-pages
    one_node
    q 'create table t (k int primary key); insert into t values (1)'
    q 'create table u (k int primary key, v int); create index on u (v)'
    q 'create database many'
    PGDATABASE=many q "$(printf 'create table m%d ();' {10..69})"
    node "$BROWSER/pages.js" "$(linera-admin console)"
}

@test "the console is below 300 KB, openapi.yaml is served, and no answer can be framed" {
    local file size=0 path
    one_node
    for file in "$ROOT"/lib/console/web/*; do size=$((size + $(curl -sf "$LINERA_HTTP/console/${file##*/}" | wc -c))); done
    echo "# $size bytes" >&3
    ((size > 50000 && size < 300000))
    curl -sf "$LINERA_HTTP/" | cmp - "$ROOT/lib/console/web/index.html"
    curl -sf "$LINERA_HTTP/openapi.yaml" | cmp - "$ROOT/docs/openapi.yaml"
    for path in '' console/main.js console/nothing api/v1/nodes; do
        [[ $(curl -sI "$LINERA_HTTP/$path") == *"default-src 'none'; script-src 'self';"*"frame-ancestors 'none'"*'X-Frame-Options: DENY'* ]]
    done
    [ "$(curl -s --path-as-is -o /dev/null -w '%{http_code}' "$LINERA_HTTP/console/..%2findex.html")" = 404 ]
    run -1 grep -rE 'innerHTML|outerHTML|insertAdjacentHTML|eval\(' "$ROOT/lib/console/web"
}

@test "a link works once and only to open a session; a session ends with a logout, a new password, or its role" {
    local link session
    one_node
    link=$(linera-admin console alice)
    [[ $link == "$LINERA_HTTP/#link="* ]]
    [ "$(code users -H "$(bearer "${link#*=}")")" = 401 ]
    session=$(open_session -H "$(bearer "${link#*=}")")
    [ "$(code console/session -X POST -H "$(bearer "${link#*=}")")" = 401 ]
    [ "$(api console/session -H "$(bearer "$session")" | jq -c '[.role, .rights, .proof]')" = '["alice","role","session"]' ]
    [ "$(code nodes -H "$(bearer "$session")")" = 403 ]
    [ "$(code console/links -X POST -H "$(bearer "$session")")" = 403 ]
    [ "$(code console/session -X POST -H "$(bearer "$session")")" = 403 ]
    [ "$(code console/session -X POST -H "$(bearer "$(linera-admin token create alice)")")" = 403 ]
    [ "$(code console/session -X DELETE -H "$(bearer "$session")")" = 204 ]
    [ "$(code users -H "$(bearer "$session")")" = 401 ]

    session=$(open_session "${AS[@]}")
    q 'grant pg_monitor to alice'
    [ "$(code nodes -H "$(bearer "$session")")" = 200 ]
    q "alter user alice password 'alice-secret'"
    [ "$(code nodes -H "$(bearer "$session")")" = 401 ]
    session=$(open_session "${AS[@]}")
    q "drop user alice; create user alice password 'alice-secret'"
    [ "$(code users -H "$(bearer "$session")")" = 401 ]
    run -1 linera-admin console nobody
    run -1 linera-admin console pg_monitor
    refute grep linera_console "$BATS_TEST_TMPDIR/node.err"
}

@test "a role that logs in again and again ends only its own sessions" {
    local session
    one_node
    session=$(open_session "${AS[@]}")
    curl -s -X POST "$LINERA_HTTP/api/v1/console/links#[1-300]" | jq -es 'length == 300 and all(.link.role == "postgres")'
    [ "$(code users -H "$(bearer "$session")")" = 200 ]
}

@test "SQL over HTTP takes only POST with JSON and a credential, on loopback and with --insecure too" {
    local flag json=(-H 'Content-Type: application/json' -d '{"sql": "select 1"}')
    for flag in --log-format=text --insecure; do
        one_node "$flag"
        [ "$(code sql "${json[@]}")" = 401 ]
        [ "$(code sql "${json[@]}" -u postgres:)" = 401 ]
        [ "$(code sql "${json[@]}" -u alice:wrong)" = 401 ]
        [ "$(code 'sql?sql=select+1' "${AS[@]}")" = 405 ]
        [ "$(code sql "${AS[@]}" -d '{"sql": "select 1"}')" = 415 ]
        [ "$(code sql "${AS[@]}" -H 'Content-Type: text/plain; application/json' -d '{"sql": "select 1"}')" = 415 ]
        [ "$(code sql "${AS[@]}" "${json[@]}" -H 'Origin: http://localhost:1')" = 403 ]
        [ "$(code sql "${AS[@]}" "${json[@]}" -H 'Idempotency-Key: k')" = 400 ]
        [ "$(code sql "${AS[@]}" "${json[@]}")" = 200 ]
        [ "$(code sql -H "$(bearer "$(linera-admin token create alice)")" "${json[@]}")" = 200 ]
        [ "$(code sql -H "$(bearer "$(open_session "${AS[@]}")")" "${json[@]}")" = 200 ]
        end_node
    done
}

@test "SQL over HTTP gives rows, notices and errors as JSON, and leaves nothing open" {
    one_node
    q 'grant create on schema public to alice'
    http_sql "create table t (k int primary key, v text); insert into t values (1, null), (2, e'\"ü\\n'); table t; drop table if exists u" | jq -e '
        (.results | map(.command)) == ["CREATE TABLE", "INSERT 0 2", "SELECT 2", "DROP TABLE"] and
        .results[2].rows == [["1", null], ["2", "\"ü\n"]] and
        .results[2].columns[0] == {name: "k", type: "int4", type_oid: 23} and .notices[0].severity == "NOTICE"'
    http_sql 'select v is null, current_user from t where k = $1' 'params: ["1"]' | jq -e '.results[0].rows == [["t", "alice"]]'
    http_sql 'select $1::int is null, $2::text' 'params: [null, ""]' | jq -e '.results[0].rows == [["t", ""]]'
    http_sql "set client_encoding = latin1; select 'ü'" | jq -e '.results[1].rows == [["ü"]]'
    http_sql 'select generate_series(1, 20000)' 'limit: 3' | jq -e '.results[0] | .command == "SELECT 20000" and .truncated and (.rows | length) == 3'
    http_sql "select repeat('x', 1000000) from generate_series(1, 6)" 'limit: 9' | jq -e '.results[0] | .truncated and (.rows | length) == 4'
    http_sql '' | jq -e '.results == []'
    http_sql 'select nothing' | jq -e '.status == 400 and .sqlstate == "42703" and .position == 8'
    http_sql 'insert into t values (3); insert into t values (1)' | jq -e '.sqlstate == "23505" and (.sql_detail | contains("(k)=(1)"))'
    [ "$(failure 'select 1; insert into t values (3)' 'params: []')" = '400 42601' ]
    [ "$(failure 'select $1' 'params: []')" = '400 08P01' ]
    [ "$(failure 'begin; insert into t values (3)')" = '400 25001' ]
    [ "$(failure 'copy t from stdin')" = '501 0A000' ]
    [ "$(failure 'copy t to stdout')" = '501 0A000' ]
    [ "$(failure 'select 1' 'database: "nowhere"')" = '400 3D000' ]
    [ "$(failure 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(30)')" = '503 57P01' ]
    local before
    before=$(q 'select linera_hlc()')
    [ "$(q 'delete from t returning k' | xargs)" = '1 2' ]
    http_sql 'select count(*) from t' "as_of: \"$before\"" | jq -e '.results[0].rows == [["2"]]'
    http_sql 'table t' 'as_of: "-1h"' | jq -e '.sqlstate == "22023" and .reason == "before_oldest_readable_time"'
    http_sql 'table t' 'as_of: "1h"' | jq -e '.sqlstate != null and (has("reason") | not)'
    [ "$(failure 'delete from t' "as_of: \"$before\"")" = '400 25006' ]

    run -28 http_sql 'select pg_sleep(600)' '' --max-time 0.5
    kill -STOP "$NODE_PID" # this client is gone before it is accepted
    run http_sql 'select pg_sleep(600)' '' --max-time 0.2
    kill -CONT "$NODE_PID"
    http_sql 'select 1' | jq -e .results
    timeout 30 sh -c "until [ \"\$(psql -XAtc 'select count(*) from pg_stat_activity where usename = \$\$alice\$\$')\" = 0 ]; do sleep 0.1; done"
}

@test "SQL over HTTP without a limit gives all rows, or fails and rolls back" {
    one_node
    q "create table t (k int primary key, v text); grant all on t to alice;
       insert into t select i, repeat('x', case i when 1 then 5000000 else 1 end) from generate_series(1, 40000) i"
    [ "$(failure 'delete from t where k > 1 returning *')" = '400 54000' ]
    [ "$(failure 'delete from t where k = 1 returning v')" = '400 54000' ]
    [ "$(failure 'delete from t where k = $1 returning v' 'params: ["1"]')" = '400 54000' ]
    [ "$(failure "select repeat('x', 4190000); delete from t where k between 2 and 99 returning k")" = '400 54000' ]
    [ "$(q 'select count(*) from t')" = 40000 ]
    http_sql 'delete from t where k > 38000 returning k' | jq -e '.results[0] | (.rows | length) == 2000 and (.truncated | not)'
}

@test "SQL over HTTP obeys privileges, the rules for a database, the role's limits and the audit log" {
    one_node
    q 'create table t (k int primary key)'
    q 'create database closed'
    linera-admin settings set audit.classes login,refused
    linera-admin settings set auth.rules $'host closed alice all reject\nhost all all all trust'
    [ "$(failure 'table t')" = '403 42501' ]
    [ "$(failure 'select 1' 'database: "closed"')" = '403 28000' ]
    q "alter role alice set linera.audit = 'read'; alter role alice set linera.max_statement_time = '100ms'"
    [ "$(failure "select 'marked', pg_sleep(30)")" = '400 57014' ]
    q 'alter role alice connection limit 0'
    [ "$(failure 'select 1')" = '503 53300' ]
    run -0 linera-admin audit tail --format json
    [[ $output == *'SQL login by password'* && $output == *pg_sleep* && $output == *'rejects connection'* && $output != *marked* ]]
}

@test "a range names its tables, and gives the values of its bounds to superusers only" {
    start_node "$BATS_TEST_TMPDIR/store"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT PGDATABASE=defaultdb
    q "create user alice password 'alice-secret' in role pg_monitor; create table t (k int primary key); create table u (k int primary key)"
    linera-admin range split t 4711
    api ranges | jq -e '.ranges | .[0].end_values == "k = 4711" and .[1].start_values == "k = 4711" and
                                  .[1].tables == "defaultdb.public.t, defaultdb.public.u"'
    api ranges -u alice:alice-secret | jq -e '.ranges | length == 2 and all(.start_values == null and .end_values == null)'
    api ranges/1/split --json "$(api ranges | jq '{key: .ranges[1].start_key[:-2]}')" | jq -e '.range' # half a value
    api ranges | jq -e '.ranges | length == 3 and .[1].start_values == null'
}

@test "tables and indexes have the counts of pg_stat and the sizes of pg_relation_size; only an index that nothing needs is unused" {
    one_node
    q 'create table parent (k int primary key); create table t (k int primary key, a int, b int, c int unique, p int references parent);
       create index used on t (a); create index idle on t (b, (a + 1)); create index on t (p);
       create table parts (k int) partition by range (k); create table part partition of parts default; create view v as select 1'
    api tables | jq -e '(.tables | map(.name)) == ["parent", "part", "t"] and .totals.size_bytes == 0'
    q 'insert into t select i, i, i, i from generate_series(1, 2000) i'
    q 'update t set b = 0 where k <= 3; delete from t where k = 4; select k from t where a = 7; select count(*) from t where b + c = 1'
    local expected
    expected=$(q "select json_build_array(pg_table_size(relid), pg_indexes_size(relid), n_live_tup, seq_scan, seq_tup_read, idx_scan)
                  from pg_stat_user_tables where relname = 't'")
    api tables | jq -e --argjson expected "$expected" '.tables[0] | .name == "t" and .size_bytes > .index_bytes and .index_bytes > 0 and
        [.size_bytes - .index_bytes, .index_bytes, .rows, .full_scans, .full_scan_rows, .index_scans] == $expected and
        [.inserted, .updated, .deleted, .writes, .indexes, .unused_indexes] == [2000, 3, 1, 2004, 5, 1]'
    api "indexes?sort=name&table=$(q "select 't'::regclass::oid")" | jq -e '.indexes | map([.name, .purpose, .unused]) ==
        [["idle", "queries", true], ["t_c_key", "unique", false], ["t_p_idx", "foreign key", false], ["t_pkey", "primary key", false],
         ["used", "queries", false]]'
    api 'indexes?unused=true' | jq -e --argjson size "$(q "select pg_relation_size('idle')")" '.totals.unused_bytes == $size and
        (.indexes | map([.key, .size_bytes, .table_writes])) == [["b, (a + 1)", $size, 2004]]'
    q 'truncate t'
    api tables | jq -e '.totals.size_bytes == 0'
    [ "$(code tables "${AS[@]}")" = 403 ]
}

@test "tables are filtered by database and name, sorted, and listed in pages" {
    one_node
    q 'create table here ()'
    q 'create database many'
    PGDATABASE=many q "create schema s; $(printf 'create table s.m%d (k int);' {10..39}) insert into s.m25 values (1)"
    api 'tables?limit=1' | jq -e '.total == 31 and .tables[0].name == "m25" and (.databases | contains(["defaultdb", "many"]))'
    api 'tables?database=defaultdb' | jq -e '.totals.tables == 1 and .tables[0].name == "here"'
    api 'tables?search=S.M1&sort=name&limit=6' | jq -e '.total == 10 and .totals.tables == 31 and .tables[0].name == "m10" and .next_cursor == "6"'
    api 'tables?search=S.M1&sort=name&limit=6&cursor=6' | jq -e '(.tables | map(.name)) == ["m16", "m17", "m18", "m19"] and .next_cursor == null'
    api 'tables?cursor=999' | jq -e '.tables == [] and .next_cursor == null'
    [ "$(code 'tables?database=nowhere')" = 404 ]
    [ "$(code 'tables?sort=scans')" = 400 ]
}

@test "other nodes stand in for the throughput of a silent node, and give it back after its restart" {
    local end=$((SECONDS + 90))
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    eval "$(linera-cluster start 3>&-)"
    LINERA_HTTP=${LINERA_HTTP%%,*}
    linera-cluster sql 1 -- -c 'create table t (k int); create index on t (k)'
    has_errors() { api throughput | jq -e ".nodes[1] | .answered == $1 and (.errors | add) >= 1" >/dev/null; }
    until has_errors true; do
        run linera-cluster sql 2 -- -c 'select 1 / (random() * 0)::int'
        ((SECONDS < end))
        sleep 0.2
    done
    until linera-cluster pause 2 && has_errors false; do # a frozen node can go on if the copy is not made yet
        linera-cluster resume 2
        ((SECONDS < end))
        sleep 1
    done
    api 'resources?limit=1&cursor=1' | jq -e '.next_cursor == "2" and (.nodes[0] | .node == 2 and .cores == null and (.memory_kib | max) > 0)'
    api indexes | jq -e '.missing_nodes == [2] and .indexes[0].scans == 0 and .totals.unused_indexes == 0'
    linera-cluster kill 2
    linera-cluster restart 2 3>&-
    until has_errors true; do
        ((SECONDS < end))
        sleep 0.2
    done
    run -0 linera-admin events
    [[ $output == *'new replica at node 2'* && $output != *'node 0'* ]]
}

@test "the throughput counts statements and errors, with a value for each step" {
    one_node
    counted() { api throughput | jq -e '.nodes[0] | (.errors | add) >= 1 and (.statements | add) >= 1 and (.p99_us | max) > 0' >/dev/null; }
    local end=$((SECONDS + 30))
    until counted; do
        run -1 q 'select 1 / (random() * 0)::int'
        ((SECONDS < end))
        sleep 0.2
    done
    api 'throughput?window=24h' | jq -e '.step_us == 60000000 and (.nodes[0].statements | length) == 1440'
}

@test "a node's resources have its CPU time, memory and connections, and their limits" {
    one_node --connections 17
    psql -Xqc 'select pg_sleep(600)' 2>/dev/null 3>&- &
    local psql=$!
    counted() { api resources | jq -e '.nodes[0] | (.cpu_us | max) > 0 and (.memory_kib | max) > 1000 and .connections[-1] == 1' >/dev/null; }
    until_true 60 counted
    api resources | jq -e '.nodes[0] | .connection_limit == 17 and .cores >= 1 and .memory_limit_bytes > 1024 * (.memory_kib | max)'
    kill "$psql"
}
