#!/usr/bin/env bats
# Traces and the latency by phase, on one node. tests/long/traces.bats has three, and a collector.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

TRACE=4bf92f3577b34da6a3ce929d0e0e4736
PARENT=00-$TRACE-00f067aa0ba902b7-01

admin() { linera-admin --http "http://127.0.0.1:$HTTP_PORT" "$@"; }
metric() { curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="linera_$1" '$1 == name { print $2 }'; }

quiet_node() {
    start_node "$BATS_TEST_TMPDIR/store"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    admin settings set trace.sample_ppm 0
    admin settings set trace.slow_ms 0
    q 'create table t (k int primary key, v text)'
}

@test "a client names its trace in a comment or a setting, and linera-admin draws it" {
    quiet_node
    q "insert into t values (1, 'a') /*traceparent='$PARENT'*/"
    psql -Xq -c "set linera.traceparent = '$PARENT'" -c 'select 1 / (k - 1) from t' || true
    q "select 2 /*traceparent='${PARENT%1}0'*/"
    admin trace "$TRACE" --format json | jq -e '(.statements | map([.kind, .sqlstate, .reason])) == [["insert", null, "requested"],
        ["select", "22012", "requested"]] and .spans[0].parent == "00f067aa0ba902b7" and .statements[0].phases.replication_us > 0'
    run -0 admin trace "$TRACE" --format table
    echo "$output"
    [[ $output == *' INSERT '*'#'*'   commit '*'     replication of range '*' SELECT (failed) '* ]]
    [ "$(admin trace list --no-header | cut -f 1 | uniq -c | xargs)" = "2 $TRACE" ]
    "$BATS_TEST_DIRNAME/check-openapi" <(python3 -c 'import sys, yaml; spec = yaml.safe_load(sys.stdin)
spec["paths"] = {path: x for path, x in spec["paths"].items() if "/traces" in path}; yaml.dump(spec, sys.stdout)' <"$ROOT/docs/openapi.yaml") \
        "http://127.0.0.1:$HTTP_PORT"

    run -1 admin trace "${TRACE/4/5}"
    [[ $output == *'no node has trace'* ]]
    run ! admin trace 4bf92f
    run -1 q "set linera.traceparent = '00-$TRACE'"
    [[ $output == *'invalid value for parameter "linera.traceparent"'* ]]
}

@test "the commit at Sync counts for the statement before it, in its trace and its latency" {
    quiet_node
    pgbench -n -M prepared -t 3 -f - <<<"insert into t values (random() * 1e9, 'a') /*traceparent='$PARENT'*/"
    admin trace "$TRACE" --format json | jq -e '.statements | map(.phases.replication_us > 0) == [true, true, true]'
    [ "$(metric 'sql_latency_seconds_count{kind="insert"}')" = 3 ]
    [ "$(metric 'sql_latency_seconds_count{kind="ddl"}')" = 1 ]
    [ "$(metric 'sql_phase_seconds_count{phase="replication"}')" = 4 ]
}

@test "a failure in Parse or Bind has a trace, and a text that does not parse is not kept" {
    quiet_node
    fails() { refute pgbench -n -M extended -t 1 -D n=MARK -f - <<<"$1 /*traceparent='$PARENT'*/"; }
    fails "select nothing, 'MARK' from t"
    fails 'select v from t where k = :n'
    fails "select 'it's MARK it's'"
    run -1 q "select 'it's MARK it's' /*traceparent='$PARENT'*/"
    admin trace "$TRACE" --format json | jq -e '.statements | map([.kind, .sqlstate, .statement]) == [["select", "42703", "select nothing, $1 from t"],
        ["select", "22P02", "select v from t where k = $1"], ["other", "42601", ""], ["other", "42601", ""]]'
    [ "$(metric 'sql_failures_total{cause="statement"}')" = 4 ]
}

@test "a slow statement is kept although nothing is sampled, and trace.enabled ends all timing" {
    quiet_node
    admin settings set trace.per_second 0
    admin settings set trace.slow_ms 50
    q "select pg_sleep(0.05) /*traceparent='${PARENT%1}0'*/"
    admin trace "$TRACE" --format json | jq -e '.statements | map([.reason, .statement]) == [["slow", "select pg_sleep($1)"]]'
    [ -z "$(admin trace list --slower-than 1h --no-header)" ]
    admin settings set trace.enabled 0
    q "select pg_sleep(0.05) /*traceparent='$PARENT'*/"
    admin trace "$TRACE" --format json | jq -e '.statements | length == 1'
    [ "$(metric 'sql_latency_seconds_count{kind="select"}')" = 1 ]
}

@test "no trace or metric has a literal, a parameter, a password or an error's text" {
    quiet_node
    admin settings set trace.sample_ppm 1000000
    admin settings set trace.per_second 1000
    psql -Xq -f "$BATS_TEST_DIRNAME/scripts/marked.sql" || true
    pgbench -n -M extended -t 1 -D v=MARKED -f - <<<'select :v::text'
    local id seen
    seen=$(for id in $(admin trace list --no-header | cut -f 1); do admin trace "$id" --format json; done)
    [[ $seen == *'create role marten password $'* && $seen == *'"23505"'* ]]
    refute grep -i 'marked\|424242' <<<"$seen"
    refute grep -i marked < <(curl -sf "http://127.0.0.1:$HTTP_PORT/metrics")
    [ "$(metric 'sql_failures_total{cause="statement"}')" = 4 ]
}

@test "the address of the collector is a plain URL, and no error repeats it" {
    local url
    for url in '' 127.0.0.1:1 file:///x http:// http://me:secret@127.0.0.1:1 'http://127.0.0.1:1/?key=secret'; do
        run -2 linera-node --store mem: --otlp-endpoint "$url"
        [[ $output == *'--otlp-endpoint: the address'* && $output != *secret* ]]
    done
}
