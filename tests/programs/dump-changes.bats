#!/usr/bin/env bats
# linera-dump changes, and the example that pipes it to kcat.
bats_require_minimum_version 1.5.0
load common
load cluster
load replication

setup() { cd "$BATS_TEST_TMPDIR" || return; }
teardown() {
    kill -KILL "${follower:-}" "${broker:-}" 2>/dev/null || true
    end_all
}

changes() { linera-dump changes --slot s --exec cat "$@"; }
with_slot() {
    replicating_node
    q 'create table t (k bigint primary key, v text)'
    changes --create-slot
}
follow() { # OUTPUT [OPTION...]
    linera-dump changes --slot s --follow "${@:2}" >"$1" 2>errors 3>&- &
    follower=$!
}
follow_into_pipe() {
    mkfifo pipe
    follow pipe --acknowledge
    exec {pipe}<pipe
}
insert() { q "insert into t select i, repeat('x', ${3:-1}) from generate_series($1, $2) i"; } # FIRST LAST [SIZE]
# await_replies INTERVAL: the follower keeps acknowledging for so long.
await_replies() { await_answer "select reply_time > '$(q "select now() + '$1'")' from pg_stat_replication" t; }

@test "changes prints old and new rows, and resumes from its slot" {
    with_slot
    at "$LINERA" "insert into t values (1, e'a\n')" 'update t set v = null' 'delete from t' 'truncate t'
    [ "$(changes --peek --transactions | jq -j '.op[:1], .seq')" = b0i1c2b0u1c2b0d1c2b0t1c2 ]
    linera-dump changes --slot s --create-slot >out
    diff - <(jq -c '[.op, .schema, .table, .key, .old, .new]' out) <<'END'
["insert","public","t",{"k":1},null,{"k":1,"v":"a\n"}]
["update","public","t",{"k":1},{"k":1,"v":"a\n"},{"k":1,"v":null}]
["delete","public","t",{"k":1},{"k":1,"v":null},null]
["truncate","public","t",null,null,null]
END
    q "create publication \"It's, odd\" for table t (k) where (k > 3)"
    insert 2 2
    end=$(q 'select pg_current_wal_lsn()')
    insert 3 4
    [ "$(changes --end-lsn "$end" | jq .new.k)" = 2 ]
    [ "$(changes --publication "It's, odd" | jq -c .new)" = '{"k":4}' ]
    run -0 changes
    [ -z "$output" ]
}

@test "a run on an idle database advances the slot" {
    with_slot
    began=$(q 'select now()')
    has_advanced() { changes && [ "$(q "select confirmed > '$began' from linera_catalog.replication_slots")" = t ]; }
    until_true 10 has_advanced
}

@test "the settings of the session do not change the values" {
    with_slot
    q "create table u as select timestamptz '2020-01-02 03:04+00' t, 0.1::float8 + 0.2 f, chr(233) s, 1.50 n"
    PGTZ=Asia/Tokyo PGDATESTYLE=German PGCLIENTENCODING=LATIN1 PGOPTIONS='-c extra_float_digits=-3' changes >out
    grep -F '"key":{},"new":{"t":"2020-01-02 03:04:00+00","f":0.30000000000000004,"s":"é","n":"1.50"}' out
}

@test "errors name their cause, and consume nothing" {
    with_slot
    insert 1 1
    at "$LINERA" "select pg_create_logical_replication_slot('other', 'pgoutput')"
    fails 2 'requires --slot' changes
    fails 2 'must look like' changes --slot s --end-lsn 5
    fails 2 'cannot be used with' sql --slot s
    fails 1 'use --create-slot' changes --slot missing --follow --peek
    fails 1 'uses the plugin pgoutput' changes --slot other --create-slot
    fails 1 'publication "p" does not exist' changes --slot s --follow --publication p --peek
    refuses 'No space left' bash -c 'linera-dump changes --slot s --acknowledge >/dev/full'
    [ "$(changes | jq .new.k)" = 1 ]
}

@test "output that cannot confirm its lines is refused, and a terminal consumes nothing" {
    replicating_node
    q 'create table t (k bigint primary key, v text)'
    run -0 linera-dump changes --slot s --create-slot
    insert 1 1
    fails 2 'use --exec COMMAND' changes --slot s
    fails 2 'use --exec COMMAND' changes --slot s --create-slot
    fails 2 'use --exec COMMAND' changes --slot new --create-slot --follow
    fails 2 'cannot be used with --peek' changes --slot s --acknowledge --peek
    run -2 bash -c 'linera-dump changes --slot s >/dev/null'
    [[ $(script -qec 'linera-dump changes --slot s' /dev/null </dev/null) == *'"new":{"k":1'* ]]
    [ "$(linera-dump changes --slot s --acknowledge | jq .new.k)" = 1 ]
    [ -z "$(changes)" ]
}

@test "--exec acknowledges only what a successful command has read" {
    with_slot
    changes --exec 'touch ran'
    [ ! -e ran ]
    for size in 1 300000; do
        insert $size $((size + 1)) $size
        fails 1 'exited with code 7' changes --slot s --exec 'cat >/dev/null; sleep 0.5; exit 7'
        fails 1 'exited with code 5' changes --slot s --exec 'jq error | cat'
        fails 1 'exited with code 127' changes --slot s --follow --exec no-such-command
        fails 1 'ended by signal 9' changes --slot s --follow --exec 'cat >/dev/null; kill -9 $$'
        fails 1 'did not read all' changes --slot s --exec 'read -r line'
        [ "$(changes | jq .new.k | xargs)" = "$size $((size + 1))" ]
        [ -z "$(changes)" ]
    done
}

@test "--exec with --follow acknowledges each batch, and repeats the one that failed" {
    with_slot
    follow out --exec 'jq -e "select(.new.k < 3).new.k"'
    insert 1 2
    await_answer "select confirmed_flush_lsn >= '$(q 'select pg_current_wal_lsn()')' from pg_replication_slots" t
    insert 3 3
    wait "$follower" || code=$?
    [[ $code == 1 && $(xargs <out) == '1 2' ]]
    await_answer 'select active from pg_replication_slots' f
    [ "$(changes | jq .new.k)" = 3 ]
}

@test "SIGINT and SIGTERM acknowledge what is in the file" {
    with_slot
    for signal in 2 15; do
        follow "out$signal"
        insert $signal $signal
        until_true 60 test -s "out$signal"
        kill -$signal "$follower"
        wait "$follower"
        [ "$(jq .new.k "out$signal")" = $signal ]
    done
    [ -z "$(changes)" ]
}

@test "lines that remain in the pipe of a dead reader are printed again" {
    with_slot
    insert 1 2
    follow_into_pipe
    read -r -u "$pipe"
    await_replies 1s
    exec {pipe}<&-
    wait "$follower" || code=$?
    [[ $code == 141 && ! -s errors ]]
    [ "$(changes | jq -j .new.k)" = 12 ]
}

@test "a blocked reader outlasts wal_sender_timeout, and a signal leaves it whole lines" {
    with_slot
    insert 1 5 300000
    PGOPTIONS='-c wal_sender_timeout=3s' follow_into_pipe
    until_true 60 read -r -t 0 -u "$pipe"
    await_replies 4s
    kill "$follower"
    jq .new.k <&"$pipe" >out
    wait "$follower"
    [[ $(<out) == 1 && ! -s errors ]]
    [ "$(changes | jq -j .new.k)" = 12345 ]
}

@test "--follow prints each line once when a node dies inside a transaction, or freezes" {
    three_nodes
    LINERA_HTTP=http://$(field_of 3 http)
    PGPORT=$(port_of 3)
    export LINERA_CLUSTER LINERA_HTTP LINERA_URL PGHOST=127.0.0.1 PGPORT PGUSER=postgres PGDATABASE=postgres
    LINERA_URL="postgresql://postgres@$(field_of 1 sql),$(field_of 2 sql)/postgres"
    q 'create table t (k int primary key, v text)'
    changes --create-slot
    # JSON needs six bytes for this character, so the transaction is larger than the socket buffers.
    q 'insert into t select i, repeat(chr(1), 4000) from generate_series(1, 1000) i'
    follow_into_pipe
    until_true 60 read -r -t 0 -u "$pipe"
    linera-cluster kill 1
    jq --unbuffered .new.k <&"$pipe" >out 3>&- &
    until_true 60 grep -qx 1000 out
    grep reconnecting errors
    linera-cluster restart 1 3>&-
    linera-cluster pause 2
    insert 1001 1001
    until_true 60 grep -qx 1001 out
    linera-cluster resume 2
    seq 1001 | diff - out
}

@test "examples/changes-to-kafka loses nothing when kcat fails" {
    type kcat || skip 'kcat is not installed'
    with_slot
    mkfifo hold
    kcat -b '' -X test.mock.num.brokers=3 -P -t hold <>hold >mock 2>&1 3>&- &
    broker=$!
    until_true 60 grep -q 'replaced with' mock
    brokers=$(sed -n 's/.*replaced with //p' mock)
    at "$LINERA" "insert into t values (9007199254740993, repeat('x', 2000))" "update t set v = e'\t}'" 'delete from t' 'truncate t' \
        "create table u (k text primary key); insert into u values ('\"}')"
    changes --peek >expected

    echo message.max.bytes=1000 >small.conf
    KCAT_CONFIG=small.conf refuses 'too large' "$ROOT/examples/changes-to-kafka" s "$brokers" feed
    echo message.timeout.ms=500 >impatient.conf
    kill -STOP "$broker"
    KCAT_CONFIG=impatient.conf refuses 'timed out' "$ROOT/examples/changes-to-kafka" s "$brokers" feed
    kill -CONT "$broker"

    "$ROOT/examples/changes-to-kafka" s "$brokers" feed 3>&- &
    follower=$!
    await_answer "select confirmed_flush_lsn > '$(jq -rs 'last.lsn' expected)' from pg_replication_slots" t
    kcat -C -b "$brokers" -t feed -e -q -K '\t' | LC_ALL=C sort -s -k 1,1 >messages
    grep -F '["public","t",{"k":9007199254740993}]' messages | cut -f 2 | diff - <(head -3 expected)
    grep -F '["public","t",null]' messages
    grep -F '["public","u",{"k":"\"}"}]' messages
    [ "$(wc -l <messages)" = 5 ]
}
