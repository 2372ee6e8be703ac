#!/usr/bin/env bats
# Limits of the operating system cost a statement or a client, never the node.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() {
    STORE=$BATS_TEST_TMPDIR/store
}

# start_limited LIMIT... -- [FLAG...]: a node under `ulimit LIMIT...`, which the test itself is not.
start_limited() {
    local -a limit=()
    while [ "$1" != -- ]; do limit+=("$1"); shift; done
    shift
    mkdir -p "$BATS_TEST_TMPDIR/bin"
    printf '#!/bin/bash\nulimit %s || exit 9\nexec %q "$@"\n' "${limit[*]}" "$(command -v linera-node)" >"$BATS_TEST_TMPDIR/bin/linera-node"
    chmod +x "$BATS_TEST_TMPDIR/bin/linera-node"
    PATH=$BATS_TEST_TMPDIR/bin:$PATH start_node "$@"
}

# use_ready_line LINE: psql asks that node.
use_ready_line() {
    PGPORT=$(jq -r '.sql | split(":") | last' <<<"$1")
    export PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres PGPORT
}

# readable_copy PROGRAM: where any user may run it.
readable_copy() {
    chmod o+x "$BATS_RUN_TMPDIR" "$BATS_FILE_TMPDIR" "$BATS_TEST_TMPDIR" "$(dirname "$BATS_TEST_TMPDIR")"
    install -m 755 "$(command -v "$1")" "$BATS_TEST_TMPDIR/$1"
    echo "$BATS_TEST_TMPDIR/$1"
}

@test "with few descriptors clients are refused with 53300, and the store has what it needs" {
    start_limited -n 120 -- "$STORE"
    q 'create table t (a int, b text)'
    "$BATS_TEST_DIRNAME/fill-connections" 127.0.0.1 "$SQL_PORT" 200 \
        'insert into t select i, repeat(md5(i::text), 100) from generate_series(1, 10000) i' 4 >"$BATS_TEST_TMPDIR/said" 3>&-
    cat "$BATS_TEST_TMPDIR/said"
    grep -q '^refused with 53300: [1-9]' "$BATS_TEST_TMPDIR/said"
    grep -q '^accepted: [1-9][0-9]' "$BATS_TEST_TMPDIR/said"
    grep -q '^others: 0' "$BATS_TEST_TMPDIR/said"
    has_no_session() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -qx 'linera_sql_sessions 0'; }
    until_true 30 has_no_session # the workers have closed what was accepted
    [ "$(q 'select count(*) from t')" = 40000 ]
    [ "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$HTTP_PORT/metrics")" = 200 ]
}

@test "a file that may not grow further is an error of the statement, as a full disk is" {
    start_limited -f 40000 -- "$STORE"
    q 'create table t (a int, b text)'
    for _ in 1 2 3 4; do
        run q "set work_mem = '64kB'; select count(*) from (select repeat(md5(i::text), 30) x from generate_series(1, 60000) i order by 1 offset 0) s"
        [ "$status" -eq 0 ] || break
    done
    [ "$status" -ne 0 ]
    [[ "$output" == *"File too large"* ]]
    [ "$(q 'select 1')" = 1 ]
}

@test "a node whose log nobody reads any more serves on" {
    local reader
    exec {reader}< <(linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --user postgres --log-level debug --pid-file "$BATS_TEST_TMPDIR/pid" \
        2> >(head -c 1 >/dev/null) 3>&-)
    read -r -t 20 -u "$reader" READY
    exec {reader}<&- # nor the ready line's pipe
    NODE_PID=$(cat "$BATS_TEST_TMPDIR/pid")
    use_ready_line "$READY"
    for _ in 1 2 3; do [ "$(q 'select 1')" = 1 ]; done
    kill "$NODE_PID"
    tail --pid="$NODE_PID" -s 0.02 -f /dev/null
    NODE_PID=
}

@test "a log whose reader hangs costs lines, which are counted, and nobody's time" {
    mkfifo "$BATS_TEST_TMPDIR/log"
    exec {log}<>"$BATS_TEST_TMPDIR/log"
    dd if=/dev/zero of="$BATS_TEST_TMPDIR/log" oflag=nonblock bs=4096 count=300 2>/dev/null || true # until it is full
    linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --user postgres --log-level debug \
        >"$BATS_TEST_TMPDIR/ready" 2>"$BATS_TEST_TMPDIR/log" 3>&- &
    NODE_PID=$!
    until_true 60 [ -s "$BATS_TEST_TMPDIR/ready" ]
    use_ready_line "$(cat "$BATS_TEST_TMPDIR/ready")"
    [ "$(q 'select 1')" = 1 ]
    dd if="$BATS_TEST_TMPDIR/log" iflag=nonblock of=/dev/null 2>/dev/null || true # the reader wakes up: it is empty
    stop_node
    [ "$NODE_EXIT" -eq 0 ]
    dd if="$BATS_TEST_TMPDIR/log" iflag=nonblock of="$BATS_TEST_TMPDIR/read" 2>/dev/null || true
    exec {log}>&-
    grep -q 'log lines were dropped.* lines=[1-9]' "$BATS_TEST_TMPDIR/read"
}

@test "a plain user who may have no more threads is told so at the start" {
    [ "$EUID" -eq 0 ] || skip 'the limit is counted for each user: this needs one who has no other process'
    run setpriv --reuid 54321 --regid 54321 --clear-groups bash -c \
        'ulimit -u 3; exec "$0" --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0' "$(readable_copy linera-node)"
    [ "$status" -eq 1 ]
    [[ "$output" == *"could not start the threads"* ]]
}

@test "under a limit of 20 threads a node starts with one worker, and more are refused with advice" {
    [ "$EUID" -eq 0 ] || skip 'the limit is counted for each user: this needs one who has no other process'
    limited() {
        setpriv --reuid 54322 --regid 54322 --clear-groups bash -c 'ulimit -u 20; exec "$0" "$@"' "$node" \
            --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 "$@"
    }
    node=$(readable_copy linera-node)
    limited --print-config | grep -x 'workers = 1'
    run -1 limited --workers 16
    [[ $output == *'could not start the thread'*--workers* ]]
}

@test "a sync of the log that fails ends the node, also when the reason is a full disk" {
    BAD_DISK_SYNC=$BATS_TEST_TMPDIR/sync on_bad_disk start_node "$STORE"
    q 'create table t (a int primary key); insert into t values (1)'
    touch "$BATS_TEST_TMPDIR/sync"
    run q 'insert into t select generate_series(2, 2000)'
    [ "$status" -ne 0 ]
    NODE_EXIT=0
    wait "$NODE_PID" || NODE_EXIT=$?
    NODE_PID=
    [ "$NODE_EXIT" -eq 1 ]
    grep -q 'the store stopped.*No space left on device' "$BATS_TEST_TMPDIR/node.err"
    start_node "$STORE"
    [ "$(q 'select count(*) from t where a = 1')" = 1 ]
}

@test "SIGHUP, SIGUSR1 and SIGUSR2 are logged and ignored" {
    start_node
    for signal in HUP USR1 USR2; do kill -"$signal" "$NODE_PID"; done
    until_true 60 grep -q 'are ignored' "$BATS_TEST_TMPDIR/node.err"
    [ "$(q 'select 1')" = 1 ]
}

@test "a node serves, and stops in order, while its ready line waits for a full pipe" {
    mkfifo "$BATS_TEST_TMPDIR/out"
    exec {out}<>"$BATS_TEST_TMPDIR/out"
    dd if=/dev/zero of="$BATS_TEST_TMPDIR/out" oflag=nonblock bs=4096 count=300 2>/dev/null || true # until it is full
    linera-node --store "$STORE" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --user postgres &>"$BATS_TEST_TMPDIR/out" 3>&- &
    NODE_PID=$!
    until_true 60 test -s "$STORE/addresses.json"
    use_ready_line "$(cat "$STORE/addresses.json")"
    [ "$(q 'select 1')" = 1 ]
    end_node
    exec {out}>&-
}

# open_silent PORT: 200 connections that say nothing, in SILENT.
open_silent() {
    local fd
    SILENT=()
    for _ in {1..200}; do exec {fd}<>"/dev/tcp/127.0.0.1/$1"; SILENT+=("$fd"); done
}
close_silent() { for fd in "${SILENT[@]}"; do exec {fd}>&-; done; }

@test "silent connections keep no client from its answer" {
    start_limited -n 120 -- "$STORE"
    open_silent "$HTTP_PORT"
    curl -sf -m 25 "http://127.0.0.1:$HTTP_PORT/ready"
    close_silent
    open_silent "$SQL_PORT"
    PGSSLMODE=disable PGCONNECT_TIMEOUT=15 run q 'select 1'
    close_silent
    echo "$output"
    [[ "$output" == *'too many clients'* || "$output" == 1 ]] # an HTTP connection may end late, and free a slot
}
