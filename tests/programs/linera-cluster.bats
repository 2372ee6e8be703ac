#!/usr/bin/env bats
# A local cluster as an operator uses it: started, queried at every node, broken, repaired, grown and stopped.
bats_require_minimum_version 1.5.0
load common

setup() {
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster PGUSER=postgres PGDATABASE=defaultdb
}

teardown() {
    [ ! -e "$LINERA_CLUSTER" ] || linera-cluster stop || { tail -n 5 "$LINERA_CLUSTER"/n*.log >&2; return 1; }
}

# start NODES [LOG-LEVEL]
start() { linera-cluster start --nodes "$1" -- --user postgres --log-level "${2:-warn}" >"$BATS_TEST_TMPDIR/env" 3>&-; }

# at N STATEMENT: the answer of node N.
at() {
    local address
    address=$(jq -r ".nodes[$1 - 1].sql" "$LINERA_CLUSTER/cluster.json")
    psql -X -q -At -v ON_ERROR_STOP=1 -h "${address%:*}" -p "${address##*:}" -c "$2"
}

# All nodes see that range 1 has COUNT replicas.
has_replicas() {
    local address
    address=$(jq -r '.nodes[0].http' "$LINERA_CLUSTER/cluster.json")
    [ "$(curl -sf "http://$address/api/v1/ranges" | jq '[.ranges[].replicas | map(select(.type == "voter")) | length] | min')" = "$1" ]
}

@test "what is written at one node is read at all, also while one is down, and when it is back" {
    start 3
    at 1 "create table t (a int primary key, b text); insert into t select i, 'v' || i from generate_series(1, 100) i"
    [ "$(at 2 'select count(*), max(a) from t')" = '100|100' ]
    [ "$(at 3 "select b from t where a = 77")" = v77 ]
    until_true 15 has_replicas 3
    linera-cluster kill 3
    [[ "$(linera-cluster status | grep '^3 ')" == *down* ]]
    at 1 'insert into t select i from generate_series(101, 200) i'
    [ "$(at 2 'select count(*) from t')" = 200 ]
    linera-cluster restart 3 3>&-
    [ "$(at 3 'select count(*) from t')" = 200 ]
    at 3 'delete from t where a > 150'
    [ "$(at 1 'select count(*) from t')" = 150 ]
}

@test "the node that bootstrapped the cluster may die: the others continue with all acknowledged writes" {
    start 3
    at 1 'create table t (a int primary key); insert into t select generate_series(1, 100)'
    until_true 15 has_replicas 3
    linera-cluster kill 1
    [ "$(at 2 'select count(*) from t')" = 100 ]
    at 3 'insert into t values (101)'
    [ "$(at 2 'select max(a) from t')" = 101 ]
    linera-cluster restart 1 3>&-
    [ "$(at 1 'select max(a) from t')" = 101 ]
}

@test "a fourth node joins and answers; stop ends all, start brings back what was there" {
    start 3 info
    at 1 'create table t (a int primary key); insert into t values (1)'
    linera-cluster add -- --user postgres --log-level info 3>&-
    [ "$(at 4 'select a from t')" = 1 ]
    [ "$(linera-cluster status | grep -c ' up ')" = 4 ]
    [ "$(linera-cluster status --format json | jq '[.nodes[].id] | unique | length')" = 4 ]
    linera-cluster stop
    [ "$(linera-cluster status | grep -c ' down ')" = 4 ]
    [ "$(cat "$LINERA_CLUSTER"/n*.log | grep -c 'node stopped')" = 4 ] # to the end, by themselves
    linera-cluster start >/dev/null 3>&-
    [ "$(at 4 'select a from t')" = 1 ]
    at 2 'insert into t values (2)'
    [ "$(at 3 'select count(*) from t')" = 2 ]
}

@test "ranges are split as fast as they come, though each new one has yet to elect its leader" {
    start 3
    local key id=1
    export LINERA_HTTP
    LINERA_HTTP=http://$(jq -r .nodes[1].http "$LINERA_CLUSTER/cluster.json")
    for key in 1{0..9}; do
        id=$(linera-admin range split "/table/1000/1/$key" --format ndjson | jq .id)
    done
    [ "$(linera-admin range list | wc -l)" -eq 11 ]
}

@test "start returns when any node may fail" {
    local node out
    for node in 1 2 3; do
        start 3
        linera-cluster kill "$node"
        out=$(PGOPTIONS='-c statement_timeout=30s' at $((node % 3 + 1)) 'create table t (a int); insert into t values (1) returning a')
        [ "$out" = 1 ]
        linera-cluster stop
        rm -r "$LINERA_CLUSTER"
    done
}

@test "start adds the nodes that are missing, and says what it cannot do" {
    start 1
    linera-cluster start --nodes 3 >/dev/null 3>&-
    [ "$(linera-cluster status | grep -c ' up ')" = 3 ]
    has_replicas 3
    run linera-cluster start --nodes 2
    [ "$status" -eq 1 ]
    [[ "$output" == *'has 3 nodes, not 2;'*'unset LINERA_CLUSTER'*'delete the directory'*'linera-admin node decommission'* ]]
    [ "${lines[0]}" = "Directory: $LINERA_CLUSTER (from LINERA_CLUSTER)" ]
    run -1 linera-cluster start --nodes 2 --dir "$LINERA_CLUSTER"
    [[ $output != *LINERA_CLUSTER* ]]
    run linera-cluster start -- --log-level debug
    [ "$status" -eq 1 ]
    start 3 # as before
}

@test "an interrupted start says what runs, and the next start makes the rest as it was asked for" {
    cd "$BATS_TEST_TMPDIR"
    # The script uses the linera-node in its own directory. This one interrupts the script when node 2 starts.
    cp -L "$(command -v linera-cluster)" .
    cat >linera-node <<'END'
#!/usr/bin/env bash
[[ $2 != */n2 ]] || kill -INT "$STARTER"
exec linera-node "$@"
END
    chmod +x linera-node
    run -130 env --default-signal=INT bash -c 'STARTER=$$ exec ./linera-cluster start --regions a,b,c -- --log-level warn' 3>&-
    [[ $output == *'interrupted with 2 of 3 nodes running'* ]]
    linera-cluster start 3>&-
    [ "$(linera-cluster status | grep -c ' up ')" = 3 ]
    grep -qx region=c "$LINERA_CLUSTER/n3.command"
    [ ! -e "$LINERA_CLUSTER/unfinished" ]
}

@test "a table is split by its values, and its ranges spread over the nodes" {
    start 3
    at 1 'create table t (a int primary key); insert into t select generate_series(1, 100)'
    local value
    export LINERA_HTTP
    LINERA_HTTP=http://$(jq -r .nodes[1].http "$LINERA_CLUSTER/cluster.json")
    for value in 20 40 60 80; do linera-admin range split t "$value" >/dev/null; done
    run linera-admin range split t 20
    [[ "$output" == *'a range begins there already' ]]
    run linera-admin range split t x
    [[ "$output" == *'invalid input syntax for type integer: "x"' ]]
    linera-admin range scatter t
    spread() { [ "$(linera-admin range list --table t --format ndjson | jq .leaseholder | sort -u | wc -l)" = 3 ]; }
    until_true 15 spread
    [ "$(at 3 'select count(*) from t')" = 100 ]
}

@test "a cluster that is too small for its replicas is no healthy one, and settings that cannot be right are refused" {
    start 1
    export LINERA_HTTP
    LINERA_HTTP=http://$(jq -r .nodes[0].http "$LINERA_CLUSTER/cluster.json")
    run linera-admin doctor --format ndjson
    [ "$status" -eq 5 ]
    [ "$(jq -r '"\(.rule) \(.command)"' <<<"$output")" = 'under-replicated null' ]
    run linera-admin settings set range.replicas 4
    [ "$status" -eq 1 ]
    [[ $(linera-admin settings set range.replicas 1 2>&1) == *'only one copy'* ]]
    linera-admin doctor
    [[ $(linera-cluster start --nodes 3 2>&1 3>&-) == *'the data has one copy'* ]]
    run -5 linera-admin doctor --format ndjson
    [ "$(jq -r 'select(.rule == "under-replicated").command' <<<"$output")" = 'linera-admin settings reset range.replicas' ]
}

@test "a node has the same number for linera-cluster and linera-admin, whatever its directory is called" {
    start 5
    [ "$(jq -c '[.nodes[].id]' "$LINERA_CLUSTER/cluster.json")" = '[1,2,3,4,5]' ]
    linera-cluster stop
    cd "$LINERA_CLUSTER"
    mv n2 other && mv n3 n2 && mv other n3 # as if they had joined in the other order
    linera-cluster start >"$BATS_TEST_TMPDIR/env" 3>&-
    eval "$(cat "$BATS_TEST_TMPDIR/env")"
    linera-cluster kill 2
    only_two_is_down() { [ "$(linera-admin node list --format ndjson | jq 'select(.live | not) | .id')" = 2 ]; }
    until_true 30 only_two_is_down
    [ "$(linera-cluster status | awk '$2 == "down" { print $1 }')" = 2 ]
    linera-cluster restart 2 3>&-
    [ "$(linera-cluster status | grep -c ' up ')" = 5 ]
}

@test "a link to its directory names the same cluster" {
    start 1
    ln -s "$LINERA_CLUSTER" "$BATS_TEST_TMPDIR/link"
    at 1 'select 1'
    linera-cluster stop --dir "$BATS_TEST_TMPDIR/link"
    run -2 at 1 'select 1'
}

@test "env is for eval: the other programs find the cluster" {
    start 1
    eval "$(cat "$BATS_TEST_TMPDIR/env")"
    curl -sf "$LINERA_HTTP/health"
    unset PGUSER # the URL has the role
    [ "$(linera-sql "$LINERA_URL" --format csv -c 'select current_user' | tail -1)" = postgres ]
    [ "$(linera-cluster sql -- --format csv -c 'select current_user' | tail -1)" = postgres ]
}

@test "what is wrong with the command line, or not there, is one line" {
    run -0 linera-cluster -h
    run -2 linera-cluster sql -h db.example
    run --separate-stderr linera-cluster
    [ "$status" -eq 2 ]
    run --separate-stderr linera-cluster start --nodes x
    [ "$status" -eq 2 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
    run --separate-stderr linera-cluster status
    [ "$status" -eq 1 ]
    [[ "$stderr" == *'there is no cluster in'* ]]
}

@test "a stopped cluster takes new options, unless its nodes do not start with them" {
    linera-cluster start --nodes 2 -- --cache 64MiB >/dev/null 3>&-
    run -1 linera-cluster start -- --chaos
    [[ $output == *'running without "--chaos"; run "linera-cluster stop"'* ]]
    linera-cluster stop
    before=$(cat "$LINERA_CLUSTER"/n?.command)
    run -1 linera-cluster start -- --chaos --no-such-option 3>&-
    [[ $output == *'keep their former options'* ]]
    run -1 linera-cluster start -- --sql 127.0.0.1:0
    run -1 linera-cluster start -- -U bob
    [ "$(cat "$LINERA_CLUSTER"/n?.command)" = "$before" ]
    eval "$(linera-cluster start -- --chaos --cache 32MiB 3>&-)"
    linera-chaos inject delay 2 --for 10ms
    linera-cluster stop
    linera-cluster start -- --cache 64MiB --chaos >/dev/null 3>&-
    [ "$(grep -A1 -e --cache -e --chaos "$LINERA_CLUSTER/n2.command" | xargs)" = '--cache 32MiB --cache 64MiB --chaos' ]
    linera-cluster start -- --cache 64MiB >/dev/null 3>&-
    run -1 linera-cluster start -- --cache 32MiB
    [[ $output == *'running with other values'* ]]
    linera-cluster start --nodes 3 -- --chaos >/dev/null 3>&-
    grep -qx 64MiB "$LINERA_CLUSTER/n3.command"
    run -0 linera-cluster stop 2
    [[ $output == *'"2" is ignored'* ]]
}

@test "an added node has the faults and distances of the others, and one that cannot start is forgotten" {
    run --separate-stderr linera-cluster start --regions a,,b
    [[ $status -eq 2 && $stderr == *'empty name'* ]]
    linera-cluster start --nodes 1 --regions eu-west-1 --distances -- --chaos >/dev/null 3>&-
    run linera-cluster add --regions eu-central-1
    [[ $status -eq 2 && $output == *'--locality region=NAME'* ]]
    run linera-cluster add -- --locality region=mars
    [[ $status -eq 2 && $output == *'does not support the region "mars"'* ]]
    run linera-cluster add -- --no-such-option 3>&-
    [[ $status -eq 1 && $output == *'did not start'* ]]
    linera-cluster start 3>&-
    linera-cluster add -- --locality region=eu-central-1,zone=a 3>&-
    grep -qx -e --chaos "$LINERA_CLUSTER/n2.command"
    grep -q 'eu-west-1=25' "$LINERA_CLUSTER/n2.command"
}

# leaders TABLE: how many ranges it has, and on how many nodes their leases are.
leaders() { linera-admin range list --table "$1" -F ndjson | jq -sr '"\(length) \(map(.leaseholder) | unique | length)"'; }
has_leaders() { [ "$(leaders "$1")" = "$2" ]; }

@test "options alone start a cluster, and with --shards its new tables spread over so many ranges" {
    run -2 linera-cluster --shards=65
    eval "$(linera-cluster --nodes=4 --shards=6 -- --user postgres --log-level warn 3>&-)"
    at 2 'create table keyed (k serial primary key); create table plain as select 1 a; create table whole (a int) with (shards = 1)'
    at 3 'insert into keyed select generate_series(1, 100)'
    until_true 60 has_leaders keyed '6 4'
    until_true 60 has_leaders plain '6 4'
    has_leaders whole '1 1'
    [ "$(at 4 'select sum(k) from keyed')" = 5050 ]
}

@test "restart and stop return although nothing reaps the nodes, as in a container without init" {
    python3 - 3>&- <<'END'
import ctypes, subprocess
PR_SET_CHILD_SUBREAPER = 36
assert ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
for command in "start --nodes 1", "restart 1", "stop":
    subprocess.run(["linera-cluster", *command.split()], check=True, timeout=60)
END
    [[ $(linera-cluster status) == *down* ]]
}

@test "the ports of a stopped cluster stay reserved until its directory is deleted" {
    local links=$BATS_TEST_TMPDIR/linera-cluster-ports.$UID port
    export TMPDIR=$BATS_TEST_TMPDIR LINERA_CLUSTER=$BATS_TEST_TMPDIR/reserving
    mkdir "$links"
    for port in $(seq 26000 20 31980); do ln -s "$BATS_TEST_TMPDIR/other" "$links/$port"; done
    touch "$BATS_TEST_TMPDIR/other"
    run -1 linera-cluster start --nodes 1 3>&-
    [[ $output == *'no free ports'* ]]
    rm "$BATS_TEST_TMPDIR/other"
    linera-cluster start --nodes 1 3>&-
    linera-cluster stop
    port=$(sed -n '/^--sql$/{n;s/.*://p}' "$LINERA_CLUSTER/n1.command")
    [[ $(readlink -e "$links/$port") == "$LINERA_CLUSTER"/* ]]
}
