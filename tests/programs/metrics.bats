#!/usr/bin/env bats
# /metrics as Prometheus wants it: names, units, buckets.
bats_require_minimum_version 1.5.0
load common

metrics() { curl -sf "http://127.0.0.1:$HTTP_PORT/metrics$1"; }
value() { metrics | awk -v name="$1" '$1 == name { print $2 }'; }

@test "names have the prefix and base units" {
    start_node "$BATS_TEST_TMPDIR/store"
    metrics >"$BATS_TEST_TMPDIR/standard"
    awk '/^# TYPE/ { n++; if ($3 !~ /^linera_[a-z0-9_]+$/ || $3 ~ /_(us|ms|ns|kb|mb)(_|$)/ || ($4 == "counter") != ($3 ~ /_total$/) || seen[$3]++) {
        print "wrong name: " $3; wrong = 1 } } END { exit wrong || n < 80 }' "$BATS_TEST_TMPDIR/standard"
    if command -v promtool; then promtool check metrics <"$BATS_TEST_TMPDIR/standard"; fi
    [ "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$HTTP_PORT/metrics?names=other")" = 400 ]
}

@test "statements have a latency" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'select pg_sleep(0.05)'
    [ "$(value linera_sql_statements_total)" -ge 1 ]
    [ "$(value linera_sql_statement_duration_seconds_count)" = 1 ]
    [ "$(value 'linera_sql_statement_duration_seconds_bucket{le="0.049152"}')" = 0 ]
}

@test "docs/reference/metrics.md has each metric that a node prints, with its kind and its labels" {
    start_node "$BATS_TEST_TMPDIR/store"
    run -1 grep -vxFf <(sed -nE 's/^\| .(linera_\w+)[^|]*\| (\w+) .*/# TYPE \1 \2/p' "$ROOT/docs/reference/metrics.md") \
        <(metrics | grep '^# TYPE')
    run -1 grep -vxFf <(grep -oE 'linera_\w+(\{[a-z_,]+\})?' "$ROOT/docs/reference/metrics.md") \
        <(metrics '?names=standard' | sed -E '/^#|_bucket\{/d; s/(_seconds|_batches)_(sum|count)/\1/; s/="[^"]*"//g; s/\{worker\}//; s/ .*//')
}

@test "the series are the same before and after work" {
    start_node "$BATS_TEST_TMPDIR/store"
    local before
    before=$(metrics | cut -d' ' -f1)
    q 'create table t (a int primary key); insert into t select generate_series(1, 10000)'
    diff <(echo "$before") <(metrics | cut -d' ' -f1)
}
