#!/usr/bin/env bats
# linera-chaos as a user drives it: client histories are recorded and checked, and faults are injected and healed.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() {
    export LINERA_URL LINERA_CLUSTER
    history=$BATS_TEST_TMPDIR/history.ndjson
}
node() {
    start_node
    LINERA_URL=postgresql://postgres@127.0.0.1:$SQL_PORT/postgres
}

# A cluster of one, as linera-cluster keeps it; its processes get ports that were free a moment ago.
cluster() {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    local port http
    read -r port http _ < <(free_ports)
    mkdir "$LINERA_CLUSTER"
    printf '%s\n' "$(command -v linera-node)" --store "$LINERA_CLUSTER/n1" --sql "127.0.0.1:$port" --http "127.0.0.1:$http" \
        --user postgres --log-level warn >"$LINERA_CLUSTER/n1.command"
    linera-cluster start --dir "$LINERA_CLUSTER" >/dev/null 3>&-
    export PGUSER=postgres
}

# Two transactions that do not see each other.
write_skew() {
    cat <<'END'
{"process":0,"type":"invoke","f":"txn","value":[["append",1,5],["r",2,null]]}
{"process":1,"type":"invoke","f":"txn","value":[["append",2,7],["r",1,null]]}
{"process":0,"type":"ok","f":"txn","value":[["append",1,5],["r",2,[]]]}
{"process":1,"type":"ok","f":"txn","value":[["append",2,7],["r",1,[]]]}
END
}

@test "every workload writes a history in which check finds nothing" {
    node
    for model in append register bank set long-fork write-skew monotonic locks notify ledger routines sums owners; do
        [ $model = routines ] && operations=$(short_or_full 100 200) || operations=$(short_or_full 300 1000)
        # With an odd number of clients, the last reads use the extended protocol, so a statement that it refuses is an error.
        linera-chaos workload $model --operations "$operations" --clients 5 | tee "$history" | linera-chaos check >"$BATS_TEST_TMPDIR/result"
        grep -q "^$model: [1-9]" "$BATS_TEST_TMPDIR/result"
        grep -q '^nothing violated$' "$BATS_TEST_TMPDIR/result"
        refute grep -q 'too old' "$history"
        [ "$(jq -r 'select(.f == "workload") | .value.name' "$history")" = $model ]
        [ "$(jq -s 'map(select(.type == "ok")) | length > 20' "$history")" = true ]
    done
}

@test "a level below serializable is told from it, and allowed what it may do" {
    node
    linera-chaos workload write-skew --operations 2000 --isolation repeatable-read >"$history"
    run linera-chaos check "$history"
    [ "$status" -eq 0 ]
    [[ "$output" == *'G2 write skew (allowed at this level): '* ]]
    run linera-chaos check --isolation serializable "$history"
    [ "$status" -eq 5 ]
}

@test "check exits 5 and prints the anomaly with the shortest cycle and its transactions" {
    run linera-chaos check < <(write_skew)
    [ "$status" -eq 5 ]
    [ "${lines[1]}" = "G2-item write skew: T0 did not see T1's 7 in key 2; T1 did not see T0's 5 in key 1" ]
    [ "${lines[2]}" = '    T0  process 0, lines 1-3, ok: txn append 1 5, r 2 []' ]
    [ "${lines[4]}" = 'violated: 1 anomaly' ]
    run linera-chaos check --format json < <(write_skew)
    [ "$status" -eq 5 ]
    [ "$(jq -c '[.version, .model, .valid, .anomalies[0].anomaly, (.anomalies[0].operations | map(.id))]' <<<"$output")" = \
        '[1,"append",false,"G2-item write skew",[0,1]]' ]
    [ "$(linera-chaos check --format csv --no-header < <(write_skew) | cut -d , -f 1-3)" = 'G2-item write skew,t,T0 T1' ]
}

@test "a history in which nothing succeeded, or none at all, does not pass" {
    run --separate-stderr linera-chaos check < <(write_skew | head -2)
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-chaos: append: no operation succeeded, so nothing was checked' ]
    run --separate-stderr linera-chaos check </dev/null
    [ "$status" -eq 1 ]
    run --separate-stderr linera-chaos check < <(write_skew; echo '{"process":3')
    [ "$status" -eq 1 ]
    [[ "$stderr" == 'linera-chaos: line 5: '* ]]
    run linera-chaos check /nonexistent
    [ "$status" -eq 1 ]
}

@test "Jepsen's histories go in and out" {
    write_skew >"$history"
    linera-chaos history convert --to edn "$history" >"$history.edn"
    [ "$(head -1 "$history.edn")" = '{:process 0, :type :invoke, :f :txn, :value [[:append 1 5] [:r 2 nil]]}' ]
    linera-chaos history convert --to ndjson <"$history.edn" | diff - "$history"
    run linera-chaos check "$history.edn"
    [ "$status" -eq 5 ]
}

@test "when the server dies, what was under way is recorded as unknown, and the end as not read" {
    node
    linera-chaos workload set --timeout 1s --clients 16 --duration 600s >"$history" 2>"$BATS_TEST_TMPDIR/err" 3>&- &
    local pid=$! code=0
    SESSIONS+=("$pid")
    until_true 60 grep -qs '"ok"' "$history"
    stop_node KILL
    kill -INT $pid
    wait $pid || code=$?
    [ "$code" -eq 130 ]
    jq -se 'map(select(.type == "info" and .error != null)) | length > 0' "$history"
    linera-chaos check "$history"
}

@test "a killed node is started again by heal, a frozen one goes on when its time is over" {
    cluster
    [ "$(linera-chaos status --format tsv --no-header | cut -f 1,2)" = $'1\tup' ]
    [ "$(linera-chaos inject kill 1)" = 'kill 1' ]
    [ "$(linera-chaos status --format ndjson | jq -r .state)" = down ]
    run --separate-stderr linera-chaos inject pause 1
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-chaos: node 1 is not running' ]
    linera-chaos heal 3>&-
    linera-chaos inject pause leader --for 300ms
    [ "$(linera-chaos status | cut -f 2)" = up ]
    run --separate-stderr linera-chaos inject delay 1
    [ "$status" -eq 1 ]
    [[ "$stderr" == *'node 1 rejected the fault; nodes accept faults only if started with --chaos' ]]
}

@test "run kills a node under load, and nothing is lost" {
    cluster
    run --separate-stderr linera-chaos run kill --duration 3s --clients 3 --progress --format json 3>&-
    echo "$stderr"
    [ "$status" -eq 0 ]
    [[ "$stderr" == *' s  kill 1'*' s  heal kill 1'* ]]
    [ "$(jq -c '[.scenario, .faults.kill > 0, (.checks | map(.model, .valid))]' <<<"$output")" = \
        '["kill",true,["append",true,"bank",true,"register",true]]' ]
    run --separate-stderr linera-chaos run partition
    [ "$status" -eq 1 ]
}

@test "run --ranges cuts the workloads' tables, and changes the ranges while clients work" {
    cluster
    run --separate-stderr linera-chaos run pause --ranges 8 --duration 2s --clients 2 --workload bank --history "$BATS_TEST_TMPDIR/h" --format json 3>&-
    echo "$stderr"
    [ "$status" -eq 0 ]
    [ "$(jq '.faults | .split + .merge > 0' <<<"$output")" = true ]
    [ "$(linera-admin range list --http "http://$(field_of 1 http)" --table chaos_bank | wc -l)" -ge 7 ]
    grep -q '"f":"split","value":{"table":"defaultdb.public.chaos_bank"' "$BATS_TEST_TMPDIR/h/bank.ndjson"
}

@test "faults of network, clock and disk are sent to the nodes as docs/openapi.yaml says" {
    local log=$BATS_TEST_TMPDIR/log
    coproc ENDPOINTS { "$BATS_TEST_DIRNAME/fault-endpoints" 3 "$log" 3>&-; }
    read -r -u "${ENDPOINTS[0]}" LINERA_CLUSTER
    sent() { : >"$log"; linera-chaos inject "$@" >"$BATS_TEST_TMPDIR/said"; sort "$log"; }

    [ "$(sent partition '1|2,3')" = '1 POST /api/v1/faults {"kind":"partition","peers":[2,3],"direction":"both"}
2 POST /api/v1/faults {"kind":"partition","peers":[1],"direction":"both"}
3 POST /api/v1/faults {"kind":"partition","peers":[1],"direction":"both"}' ]
    [ "$(cat "$BATS_TEST_TMPDIR/said")" = 'partition 1 | 2 3' ]
    [ "$(sent isolate leader | head -1)" = '1 POST /api/v1/faults {"kind":"partition","peers":[2],"direction":"both"}' ]
    [ "$(sent partition ring --seed 1 | grep -c '"direction":"in"')" -eq 3 ]
    [ "$(sent delay 2 --by 50ms --jitter 20ms)" = '2 POST /api/v1/faults {"kind":"delay","peers":[1,3],"ms":50,"jitter_ms":20}' ]
    [ "$(sent loss 2 --percent 10)" = '2 POST /api/v1/faults {"kind":"loss","peers":[1,3],"percent":10}' ]
    [ "$(sent clock-skew 3 --by -100ms)" = '3 POST /api/v1/faults {"kind":"clock-skew","ms":-100}' ]
    [ "$(sent disk-slow 1 --by 20ms --for 100ms)" = '1 DELETE /api/v1/faults
1 POST /api/v1/faults {"kind":"disk-slow","ms":20,"for_ms":5100}' ]
    [ "$(sent disk-error 1,2 | wc -l)" -eq 2 ]
    [ "$(linera-chaos status | cut -f 1,5 | tail -1)" = $'3\tpartition, partition, partition, clock-skew' ]
    linera-chaos heal
    [ "$(linera-chaos status | cut -f 5 | sort -u)" = none ]
    eval "exec ${ENDPOINTS[1]}>&-"
}

@test "a fault is not sent to an address at which another node would get it" {
    local log=$BATS_TEST_TMPDIR/log
    coproc ENDPOINTS { "$BATS_TEST_DIRNAME/fault-endpoints" 3 "$log" shared 3>&-; }
    read -r -u "${ENDPOINTS[0]}" LINERA_CLUSTER
    linera-chaos inject disk-error 1
    run ! linera-chaos inject disk-error 2
    [[ $output == *'node 2 shares the address'* ]]
    [ "$(grep -c POST "$log")" -eq 1 ]
    eval "exec ${ENDPOINTS[1]}>&-"
}

@test "writes go on without a leader that hears nobody, and it is one of them again when healed" {
    three_nodes
    local leader other said start
    said=$(linera-chaos inject partition leader)
    leader=$(cut -d ' ' -f 2 <<<"$said")
    other=$(cut -d ' ' -f 4 <<<"$said")
    start=${EPOCHREALTIME/.}
    on "$other" 'insert into t values (101)'
    echo "without node $leader: $((${EPOCHREALTIME/.} - start)) us"
    ! is_release_build || [ $((${EPOCHREALTIME/.} - start)) -lt 3000000 ]
    [ "$(linera-chaos status --format tsv --no-header | grep -c partition)" -eq 3 ]
    linera-chaos heal
    [ "$(on "$leader" 'insert into t values (102); select count(*) from t')" = 102 ]
}

@test "what a node that is cut off has locked is free again within seconds" {
    three_nodes
    local http leader away
    http=$(jq -r .nodes[0].http "$LINERA_CLUSTER/cluster.json")
    read -r leader away < <(curl -s "http://$http/api/v1/ranges" | jq -r '.ranges[-1] | "\(.leaseholder) \(.nodes - [.leaseholder] | first)"')
    connect a "$away"
    say a 'set linera.shipping = off; begin; update t set k = 0 where k = 1'
    run ! on "$leader" 'select k from t where k = 1 for update nowait'
    linera-chaos inject isolate "$away"
    [ "$(on "$leader" 'update t set k = 1000 where k = 1 returning k')" = 1000 ]
    linera-chaos heal
}

@test "a node whose store is damaged begins again as another one, and the others fill its store" {
    three_nodes
    on 1 'create table filler (v text)'
    has_flushed() { curl -s "http://$(cluster_file | jq -r .nodes[1].http)/metrics" | grep '^linera_storage_flushes_total [1-9]'; }
    for _ in 1 2 3 4 5; do on 1 "insert into filler select repeat('x', 8000) from generate_series(1, 1000)" 15s; done
    until_true 30 has_flushed
    linera-cluster kill 2
    for table in "$LINERA_CLUSTER"/n2/0*.sst; do echo damaged >"$table"; done
    linera-cluster start >/dev/null 3>&-
    [ "$(jq .nodes[1].id "$LINERA_CLUSTER/cluster.json")" = 4 ]
    ls -d "$LINERA_CLUSTER"/n2.damaged-[23]
    await_replicas
    linera-cluster kill 3
    [ "$(on 4 'insert into t values (101); select count(*) from t')" = 101 ]
}

@test "run chooses partitions at random, the same for the same seed, and checks what clients saw of them" {
    local log=$BATS_TEST_TMPDIR/log
    node
    coproc ENDPOINTS { "$BATS_TEST_DIRNAME/fault-endpoints" 5 "$log" 3>&-; }
    read -r -u "${ENDPOINTS[0]}" LINERA_CLUSTER
    run --separate-stderr linera-chaos run partition --url "$LINERA_URL" --duration 1s --seed 7 --workload set --history "$BATS_TEST_TMPDIR/histories"
    [ "$status" -eq 0 ]
    [[ "${lines[0]}" == 'partition, seed 7, 5 nodes: '* ]]
    [[ "${lines[1]}" == 'set: '*' faults' ]]
    [ "$(tail -1 "$log" | cut -d ' ' -f 2)" = DELETE ]
    first_fault() { jq -c 'select(.process == "nemesis" and .f != "workload") | [.f, .value]' "$BATS_TEST_TMPDIR/histories/set.ndjson" | head -1; }
    local first
    first=$(first_fault)
    linera-chaos run partition --url "$LINERA_URL" --duration 500ms --seed 7 --workload set --history "$BATS_TEST_TMPDIR/histories"
    [ "$(first_fault)" = "$first" ]
    eval "exec ${ENDPOINTS[1]}>&-"
}

@test "corrupt-sst changes bytes of a table, in place" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR
    mkdir "$BATS_TEST_TMPDIR/n1"
    echo "{\"nodes\":[{\"id\":1,\"pid\":0,\"dir\":\"$BATS_TEST_TMPDIR/n1\"}]}" >"$BATS_TEST_TMPDIR/cluster.json"
    run --separate-stderr linera-chaos inject corrupt-sst 1
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-chaos: node 1 has no SSTables yet' ]
    head -c 10000 /dev/zero | tee "$BATS_TEST_TMPDIR/whole" >"$BATS_TEST_TMPDIR/n1/000000000007.sst"
    linera-chaos inject corrupt-sst 1
    changed=$(cmp -l "$BATS_TEST_TMPDIR/whole" "$BATS_TEST_TMPDIR/n1/000000000007.sst" | wc -l)
    [ "$changed" -ge 1 ]
    [ "$changed" -le 8 ]
    rm "$BATS_TEST_TMPDIR/cluster.json"
}

@test "without a server it says so in one line and exits 3" {
    run --separate-stderr linera-chaos workload append --url postgresql://127.0.0.1:1/x
    [ "$status" -eq 3 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
    for verb in 'run kill' status heal 'inject pause 1'; do
        # shellcheck disable=SC2086
        run --separate-stderr linera-chaos $verb --cluster http://127.0.0.1:1
        [ "$status" -eq 3 ] || { echo "$verb: $status $stderr"; return 1; }
        [ "${#stderr_lines[@]}" -eq 1 ]
    done
}

@test "wrong usage is one line that says what would be right, and exits 2" {
    for words in '' jump '--nosuch' 'workload' 'workload tpcc' 'workload append --clients 0' 'workload bank --keys 1' \
        'workload append --isolation none' 'check --model none' 'history' 'history convert' 'history convert --to xml' 'run' 'run fire' \
        'run kill --workload none' 'run kill --workload set --workload set' 'inject' 'inject kill' 'inject fire 1' 'inject loss 1 --percent 101'; do
        # shellcheck disable=SC2086
        run --separate-stderr linera-chaos $words
        [ "$status" -eq 2 ] || { echo "$words: $status $stderr"; return 1; }
        [ "${#stderr_lines[@]}" -eq 1 ]
    done
}

@test "--help lists every verb" {
    [ "$(linera-chaos --help | grep -oE '^  [a-z]+' | xargs)" = 'run soak sim workload check inject heal status history' ]
}

@test "sim runs a cluster without a server, and the same seed gives the same line" {
    run -0 linera-chaos sim --seed 3 --seconds "$(short_or_full 5 20)" --faults kill --faults partition
    [[ "$output" == "seed 3 ok "* ]]
    first=$output
    run -0 linera-chaos sim --seed 3 --seconds "$(short_or_full 5 20)" --faults kill --faults partition --trace "$BATS_TEST_TMPDIR/trace"
    [ "$output" = "$first" ]
    grep -q 'all faults are healed' "$BATS_TEST_TMPDIR/trace"
    run -2 linera-chaos sim --faults rain
    [[ "$output" == *'--faults must be one of kill, '* ]]
}

@test "sim compares restores with AS OF" {
    run -0 linera-chaos sim --seed 4 --workload backup
    [[ "$output" =~ ^'seed 4 ok '.*' backup: '[1-9][0-9]*' restores compared' ]]
}

@test "a seed that a signal ends prints the command that replays it" {
    run -5 --separate-stderr prlimit --cpu=1 --core=0 linera-chaos sim --seeds 7..7 --minutes 600 --workload bank --faults kill
    [[ "$output" == "seed 7 FAILED: the process ended by signal"* ]]
    [ "$stderr" = "replay: linera-chaos sim --seed 7 --nodes 3 --minutes 600 --workload bank --faults kill" ]
    run -5 --separate-stderr prlimit --cpu=1 --core=0 linera-chaos sim --seeds 7..7 --seconds 36001
    [ "$stderr" = "replay: linera-chaos sim --seed 7 --nodes 3 --seconds 36001" ]
    run -2 linera-chaos sim --minutes 1 --seconds 1
}
