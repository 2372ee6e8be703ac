#!/usr/bin/env bats
# A statement that crashes a node does so once. linera_crash() is a function of test builds only.
bats_require_minimum_version 1.5.0
: "${LINERA_BIN:=build/test/bin}"
load common
load cluster

setup() {
    STORE=$BATS_TEST_TMPDIR/store
    [ -x "$LINERA_BIN/linera-node" ] || skip "needs a test build: make BUILD=test programs"
    needs_crash_handler
}

# crashes N QUERY: node N of the cluster loses this client.
crashes() {
    run on "$1" "$2"
    [ "$status" -eq 2 ] && [[ "$output" == *"server closed the connection"* ]]
}

# refused N QUERY: it answers, and does not run it.
refused() {
    run on "$1" "$2"
    [ "$status" -eq 1 ] && [[ "$output" == *"the statement is refused: it has crashed a node"* ]] && [[ "$output" == *"linera-admin statement allow"* ]]
}

admin() { linera-admin --http "http://$(field_of 1 http)" "$@"; }

@test "a statement crashes one node of three, once; the cluster serves on; allowed again, it crashes again" {
    local pids id
    three_nodes
    pids=$(jq -c '[.nodes[].pid]' "$LINERA_CLUSTER/cluster.json")
    crashes 2 "select linera_crash('segv')"
    refused 1 "select linera_crash('segv')"
    refused 3 "select linera_crash('whatever') -- the same but for its literal"
    [ "$(on 1 'select count(*) from t' 10s)" = 100 ]
    until_true 20 on 2 'select 1'
    refused 2 "select linera_crash('segv')"
    [ "$(jq -c '[.nodes[].pid]' <(cluster_file))" = "$pids" ] # the same process, started again

    run admin doctor
    [ "$status" -eq 5 ]
    [[ "$output" == *"has crashed node 2, and all nodes refuse it: select linera_crash(\$1)"* ]]
    grep -q 'fn_linera_crash' "$LINERA_CLUSTER"/n[1-3]/crashes/crash-*.txt
    grep -q 'select linera_crash($1)' "$LINERA_CLUSTER"/n[1-3]/crashes/crash-*.txt
    run ! files_with segv "$LINERA_CLUSTER"/n[1-3]/crashes "$LINERA_CLUSTER"/n[1-3]/crash.record

    id=$(admin statement list --format tsv --no-header | cut -f 1)
    admin statement allow "$id"
    [ -z "$(admin statement list --format tsv --no-header)" ]
    until_true 5 crashes 3 "select linera_crash('segv')"
    refused 1 "select linera_crash('segv')"
    refused 2 "select linera_crash('segv')"
}

@test "after two crashes at one code location, the statement's shape is refused for that role only, until it is allowed" {
    local id as_ann='set role ann;'
    three_nodes
    on 1 'create role ann superuser; create role bob superuser; create table u (k int); insert into u values (1)'
    crashes 2 "$as_ann select linera_crash('segv') as one from u"
    [[ "$(on 1 "$as_ann select linera_crash('none') as other from u" 2>&1)" == *"no such crash"* ]]
    until_true 20 on 2 'select 1'
    crashes 3 "$as_ann select linera_crash('segv') as two from u"
    refused 1 "$as_ann select k, linera_crash('segv') as three from u x"
    refused 2 "$as_ann select * from (select linera_crash('segv') from u) s"
    until_true 20 on 3 'select 1'
    refused 3 "$as_ann prepare p as select linera_crash(\$1) from u; execute p('segv')"
    [[ "$(on 1 "set role bob; select linera_crash('none') as three from u" 2>&1)" == *"no such crash"* ]]
    [[ "$(on 1 "$as_ann select linera_crash('none') from t" 2>&1)" == *"no such crash"* ]]
    [[ "$(on 1 "$as_ann select k from u")" == *1 ]]
    run admin doctor
    [[ "$output" == *"all nodes refuse statements of shape"* ]]

    id=$(admin statement list --format tsv --no-header | awk '$2 == "shape-refused" { print $1 }')
    admin statement allow "$id"
    [[ "$(on 1 "$as_ann select linera_crash('none') as three from u" 2>&1)" == *"no such crash"* ]]
}

@test "a shape that has crashed on two tables is refused on all, and a record without a shape is still read" {
    local table
    start_node "$STORE"
    q 'create table a as select 1 k; create table b as table a; create table c as table a'
    for table in a b; do
        run q "select linera_crash('assert') from $table"
        wait "$NODE_PID" || true
        start_node "$STORE"
    done
    [[ "$(q "select linera_crash('none') from c" 2>&1)" == *"in a different form"* ]]
    run q "select linera_crash('segv')"
    wait "$NODE_PID" || true
    truncate -s -32 "$STORE/crash.record"
    start_node "$STORE"
    [[ "$(q "select linera_crash('none')" 2>&1)" == *"the statement is refused"* ]]
}

@test "a node that crashes ends by the signal, leaves a report, and refuses the statement when it is back" {
    local case signal
    for case in 'segv 139' 'assert 134' 'stack 139' 'offload 139'; do
        read -r case signal <<<"$case"
        start_node "$STORE"
        run q "select linera_crash('$case') as $case"
        [ "$status" -eq 2 ]
        NODE_EXIT=0
        wait "$NODE_PID" || NODE_EXIT=$?
        NODE_PID=
        [ "$NODE_EXIT" -eq "$signal" ]
        start_node "$STORE"
        run q "select linera_crash('$case') as $case"
        [[ "$output" == *"the statement is refused"* ]]
        stop_node
    done
    [ "$(find "$STORE/crashes" -name 'crash-*.txt' | wc -l)" = 4 ]
    grep -q "assertion: how.size == 0 at lib/sql/func/debug/crash.c" "$STORE"/crashes/*.txt
}

@test "prepared statements, and those of a message with several, are known by their own text" {
    start_node "$STORE"
    run q "select 1; select linera_crash('segv') as one; select 2"
    [ "$status" -eq 2 ]
    wait "$NODE_PID" || true
    start_node "$STORE"
    [ "$(q 'select 1')" = 1 ]
    run q "select 1; select linera_crash('segv') as one"
    [[ "$output" == *"the statement is refused"* ]]
    run q "prepare p as select linera_crash(\$1) as one"
    [ "$status" -eq 0 ]
    run q "select linera_crash('other') as two"
    [[ "$output" == *"no such crash"* ]]
}

@test "a COMMIT that crashes a node is suspected, and never refused" {
    for _ in 1 2; do
        start_node "$STORE"
        run q "begin; declare c cursor with hold for select linera_crash('segv'); commit"
        [ "$status" -eq 2 ]
        wait "$NODE_PID" || true
    done
    start_node "$STORE"
    [ "$(curl -s "http://127.0.0.1:$HTTP_PORT/api/v1/refusals" | jq -r '.refusals[].state')" = suspected ]
    q 'begin; select 1; commit'
}

@test "killing a node from outside blames no statement" {
    local signal
    for signal in KILL SEGV; do
        start_node "$STORE"
        q 'select pg_sleep(60)' >/dev/null 2>&1 3>&- &
        await_answer "select count(*) from pg_stat_activity where query like '%pg_sleep(60)' and state = 'active'" 1
        stop_node "$signal"
        wait
        start_node "$STORE"
        [ "$(curl -s "http://127.0.0.1:$HTTP_PORT/api/v1/refusals" | jq -c .refusals)" = '[]' ]
        stop_node
    done
}

@test "a crash elsewhere is no proof: the only statement that ran is suspected, and refused the second time" {
    local state
    for state in suspected refused; do
        start_node "$STORE"
        run q "select linera_crash('elsewhere')"
        [ "$status" -eq 2 ]
        wait "$NODE_PID" || true
        start_node "$STORE"
        [ "$(curl -s "http://127.0.0.1:$HTTP_PORT/api/v1/refusals" | jq -r '.refusals[].state')" = "$state" ]
        stop_node
    done
}

@test "with --restart a store in memory begins again as the same process, and refuses the statement" {
    start_node mem: --restart
    run q "select linera_crash('segv')"
    [ "$status" -eq 2 ]
    until_true 60 q 'select 1' # on the port that it had
    [ "$(<"/proc/$NODE_PID/comm")" = linera-node ]
    run q "select linera_crash('segv')"
    [[ "$output" == *"the statement is refused"* ]]
}

@test "an injected kill ends a node that is the first process of a container" {
    local container=(unshare --map-root-user --pid --kill-child)
    "${container[@]}" true || skip "PID namespaces are not available"
    # shellcheck disable=SC2317 # start_node calls it
    linera-node() { exec "${container[@]}" linera-node "$@"; }
    start_node "$STORE" --chaos
    [ "$(jq .pid <<<"$READY")" = 1 ]
    curl -s -d '{"node": 1}' "http://127.0.0.1:$HTTP_PORT/api/v1/faults/kill" || true # it may end before it answers
    until_true 30 has_exited "$NODE_PID"
    stop_node
    [ "$NODE_EXIT" = 137 ]
}

@test "after an out-of-memory kill the doctor names the statement that used the most memory, and no node refuses it" {
    local heavy="select length(string_agg(repeat('x', 1000), '')), pg_sleep(60) from generate_series(1, 100000)"
    start_node "$STORE"
    q "$heavy" >/dev/null 2>&1 3>&- &
    until_true 60 grep -q string_agg "$STORE/crash.record"
    stop_node KILL
    wait
    # The system's count of such kills, as it was: it has another one now.
    printf '\xff\xff\xff' | dd of="$STORE/crash.record" bs=1 seek=80 conv=notrunc 2>/dev/null
    start_node "$STORE"
    run linera-admin --http "http://127.0.0.1:$HTTP_PORT" doctor
    [ "$status" -eq 5 ]
    [[ "$output" == *"was killed when the machine ran out of memory"*"string_agg(repeat("* ]]
    [ "$(q "select length(string_agg(repeat('x', 10), '')), pg_sleep(0) from generate_series(1, 10)")" = '100|' ]
}

@test "a function that the previous release lacks waits for the upgrade to be finalized" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$STORE"
    run -1 q 'create view v as select linera_refuse_memory(0)'
    [[ $output == *'cannot use linera_refuse_memory before the upgrade is finalized'* ]]
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    q 'create view v as select linera_refuse_memory(0)'
}
