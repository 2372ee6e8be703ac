#!/usr/bin/env bats
# Autoscaling, driven by its bounds so that no test depends on the machine's speed. tests/trials/autoscale uses real load.
# shellcheck disable=SC2016 # the runner's shell expands the commands
bats_require_minimum_version 1.5.0
load common

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    export LINERA_CLUSTER=$PWD/cluster
    runners=()
}

teardown() {
    kill -KILL "${runners[@]}" 2>/dev/null || true
    [ ! -e "$LINERA_CLUSTER" ] || linera-cluster stop
}

start() {
    linera-cluster start "$@" -- --user postgres --log-level warn >variables 3>&-
    eval "$(<variables)"
    configure grow_after_ms 1000
    configure shrink_after_ms 1000
    configure cpu_percent 100
}
configure() { linera-admin settings set "autoscale.$1" "$2" >/dev/null; }
shows() { linera-admin autoscale status -F json "${@:2}" | jq -e "any(.regions[]; $1)" >/dev/null; }
says() { [[ $(linera-admin autoscale run "${@:2}" 2>&1) == *"$1"* ]]; }
runner() {
    linera-admin autoscale run --add "$1" --remove "$2" 3>&- &
    runners+=($!)
}

@test "two runners grow a region and shrink it to what its zone rule needs, although commands fail" {
    start --regions eu,us
    shows '.target == 2 and (.reason | startswith("off"))'
    run -1 configure nodes 5..3
    [[ $output == *MIN..MAX* ]]
    run -2 linera-admin autoscale run --add true
    run -1 linera-cluster remove 3
    [[ $output == *'not decommissioned'* ]]

    configure nodes us=3..3
    until_true 30 says 'grow to 3 nodes' --dry-run --add 'touch ran' --remove 'touch ran'
    until_true 30 shows '.region == "us" and .target == 3 and .step == null' --http "${LINERA_HTTP##*,}"
    [ ! -e ran ]
    until_true 30 says 'add command failed: exit code 7' --once --add 'exit 7' --remove false
    for _ in 1 2; do runner 'linera-cluster grow' 'linera-cluster remove && ! mkdir failed-once'; done
    until_true 60 shows '.region == "us" and .nodes == 3 and .step == null'

    linera-admin settings set range.zone voters_in=region=us:2
    configure nodes us=1..1
    until_true 60 shows '.nodes == 2 and .step == null and (.reason | contains("zone rules"))'
    [ "$(echo cluster/n?)" = 'cluster/n1 cluster/n2 cluster/n3 cluster/n4' ]
    linera-cluster start --nodes 4 3>&-
    run -1 linera-cluster restart 5
    configure nodes us=3..3
    until_true 60 test -e cluster/n6/identity
    [ ! -e cluster/n5 ]
}

@test "no node leaves while another is down or draining, or in a dry run" {
    start --nodes 4
    linera-cluster kill 2
    until_true 30 sh -c 'linera-admin node show 2 -F json | jq -e ".node.live | not"'
    configure nodes 3..3
    until_true 30 says 'node 2 is not responding' --once --add false --remove false
    linera-admin node drain 3
    linera-cluster restart 2 3>&-
    until_true 30 says 'node 3 is draining' --once --add false --remove false
    shows '.nodes == 4 and .target == 4 and .step == null'
    linera-admin node undrain 3
    until_true 30 says 'decommission node 4' --dry-run
    shows '.nodes == 4 and .step == null'
}

@test "a command ends when its runner is killed, frozen or out of time, and never runs twice concurrently" {
    start --nodes 1
    configure nodes 2..2
    local command='flock -n lock sh -c "touch started; exec sleep 600" || touch overlapped'
    runner "$command" false
    until_true 30 rm started
    runner "$command" false
    kill -STOP "${runners[0]}"
    until_true 30 rm started
    kill -KILL "${runners[@]}"
    until_true 30 flock -n lock true
    until_true 30 says 'longer than --timeout' --once --timeout 100ms --add "$command" --remove false
    until_true 30 flock -n lock true
    [ ! -e overlapped ]
}

@test "scale-statefulset removes only the last pod, with its volume, and reuses no volume" {
    mkdir mock pvc
    cat >mock/kubectl <<'END'
#!/bin/bash
case $* in
'get statefulset/db '*' -n ns') echo "$(<replicas) eu" ;;
'get pvc/'*' -n ns') [ ! -e "$2" ] || echo "$2" ;;
"scale statefulset/db --current-replicas $(<replicas) --replicas $6 -n ns") echo "$6" >replicas ;;
'delete pvc/'*' -n ns') [ "${2##*-}" -ge "$(<replicas)" ] && ! mkdir failed-once && rm -f "$2" ;;
*) exit 9 ;;
esac
END
    chmod +x mock/kubectl
    scale() { # ACTION SIZE [REGION]
        PATH=$PWD/mock:$PATH LINERA_SCALE_REGION=${3:-eu} LINERA_SCALE_NODES=$2 LINERA_SCALE_HOST=db-$2.db-nodes.ns.svc \
            "$ROOT/examples/scale-statefulset" "$1" db -n ns
    }
    echo 3 >replicas
    for size in 5 5 4; do scale add $size; done
    touch pvc/store-db-{3,4}
    run -1 scale remove 3
    run -1 scale remove 4 us
    [ "$(<replicas)" = 5 ]
    run -1 scale remove 4
    run -1 scale add 5
    [[ $output == *'store of a former node'* ]]
    scale remove 4
    scale remove 4
    [ "$(<replicas) $(ls pvc)" = '4 store-db-3' ]
    scale add 5
}
