#!/usr/bin/env bats
# The cost of an idle node, measured with the program in bin/. The bounds are documented guarantees (docs/reference/benchmarks.md).
# bats file_tags=alone,release
bats_require_minimum_version 1.5.0
load common

rss_kib() { awk '$1 == "VmRSS:" { print $2 }' "/proc/$NODE_PID/status"; }

# Microseconds that a process was ready to run while others had the processors; 0 on an idle machine. The result is in QUEUED.
queued_us() {
    read -r _ QUEUED _ <"/proc/$1/schedstat" || QUEUED=0
    QUEUED=$((QUEUED / 1000))
}

# hold_connections COUNT: opens them and returns when all are there. release_connections: all of them must still answer.
hold_connections() {
    mkfifo "$BATS_TEST_TMPDIR/hold" "$BATS_TEST_TMPDIR/holder"
    "$BATS_TEST_DIRNAME/hold-connections" 127.0.0.1 "$SQL_PORT" "$1" \
        <"$BATS_TEST_TMPDIR/hold" >"$BATS_TEST_TMPDIR/holder" 2>"$BATS_TEST_TMPDIR/holder.err" 3>&- &
    exec {hold}>"$BATS_TEST_TMPDIR/hold" {holder}<"$BATS_TEST_TMPDIR/holder"
    read -r -t 120 line <&"$holder" && [ "$line" = ready ] || { cat "$BATS_TEST_TMPDIR/holder.err" >&2; return 1; }
}
release_connections() {
    exec {hold}>&-
    read -r -t 120 line <&"$holder" && [ "$line" = held ] || { cat "$BATS_TEST_TMPDIR/holder.err" >&2; return 1; }
}

@test "a node in memory is ready in less than 100 ms" {
    local best=1000000 begin end us
    for _ in 1 2 3 4 5; do # the best of five: the machine may be busy with something else
        mkfifo "$BATS_TEST_TMPDIR/line"
        begin=${EPOCHREALTIME/./}
        linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --log-level warn >"$BATS_TEST_TMPDIR/line" 3>&- &
        NODE_PID=$!
        read -r -t 20 READY <"$BATS_TEST_TMPDIR/line"
        end=${EPOCHREALTIME/./}
        queued_us "$NODE_PID"
        us=$((end - begin - QUEUED))
        [ "$us" -ge "$best" ] || best=$us
        stop_node KILL
        rm "$BATS_TEST_TMPDIR/line"
    done
    echo "# ready after $((best / 1000)) ms" >&3
    [ "$best" -lt 100000 ]
}

@test "an idle node has less than 32 MiB resident and takes less than 1 % of a core" {
    start_node
    q 'select 1' # what the first statement brings in belongs to it
    local before after kib seconds=3
    before=$(cpu_us)
    sleep "$seconds"
    after=$(cpu_us)
    kib=$(rss_kib)
    echo "# $((kib / 1024)) MiB, $((after - before)) us in $seconds s" >&3
    [ "$kib" -lt $((32 * 1024)) ]
    [ "$before" -gt 0 ] # the kernel counts
    [ $(((after - before) * 100)) -lt $((seconds * 1000000)) ]
}

@test "1,000 idle connections add less than 64 MiB" {
    ulimit -n 2048
    start_node
    q 'select 1'
    local before after
    before=$(rss_kib)
    hold_connections 1000
    after=$(rss_kib)
    echo "# $(((after - before) / 1024)) MiB more" >&3
    [ $((after - before)) -lt $((64 * 1024)) ]
    release_connections
}

@test "10,000 connections are held, and each is answered" {
    ulimit -n 10500 || { echo "this test needs 10,500 descriptors a process: raise the hard limit (ulimit -Hn)" >&2; return 1; }
    start_node
    hold_connections 10000
    [ "$(curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | awk '$1 == "linera_sql_sessions" { print $2 }')" -eq 10000 ]
    [ "$(q 'select 1')" = 1 ]
    echo "# $(($(rss_kib) / 1024)) MiB with 10,000 connections" >&3
    release_connections
}
