#!/usr/bin/env bats
# linera-admin as an operator uses it: against a made-up cluster of three nodes (tests/common/fake_cluster.h), whose state
# is a setting, and against a node by itself.
bats_require_minimum_version 1.5.0
load common

# The made-up cluster, with a real SQL port beside it; sets LINERA_HTTP, HTTP_PORT and what psql needs.
start_cluster() {
    local build=${LINERA_BIN:-$ROOT/build/test/bin} ready
    mkfifo "$BATS_TEST_TMPDIR/in" "$BATS_TEST_TMPDIR/out"
    "${build%/bin}/tests/http/test_control_plane" serve \
        <"$BATS_TEST_TMPDIR/in" >"$BATS_TEST_TMPDIR/out" 2>"$BATS_TEST_TMPDIR/cluster.err" 3>&- &
    CLUSTER_PID=$!
    exec 9>"$BATS_TEST_TMPDIR/in"
    read -r -t 20 ready <"$BATS_TEST_TMPDIR/out"
    HTTP_PORT=$(jq -r '.http | split(":") | last' <<<"$ready")
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    export PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres PGPORT
    PGPORT=$(jq -r '.sql | split(":") | last' <<<"$ready")
}

# crash_report STATEMENT: what a node tells that crashes on it.
crash_report() {
    curl -sf -o /dev/null -H 'Content-Type: application/json' -d "{\"statement\": \"$1\", \"node\": 2, \"time_ms\": 1}" "$LINERA_HTTP/api/v1/refusals"
}

scene() { linera-admin settings set scene "$1" >/dev/null; }

teardown() {
    if [ -n "${CLUSTER_PID:-}" ]; then
        exec 9>&-
        wait "$CLUSTER_PID" || { cat "$BATS_TEST_TMPDIR/cluster.err" >&2; return 1; }
    fi
    end_node
}

@test "linera-admin status tells the cluster and its nodes, and that something is wrong" {
    start_cluster
    run --separate-stderr linera-admin status --format table
    [ "$status" -eq 0 ]
    [[ "$output" == *7c6f1a52-fake*10.0.0.3:5432* ]]
    [[ "$output" != *doctor* ]]
    scene node-down
    [[ "$(linera-admin status --format table)" == *'"linera-admin doctor" says what is wrong'* ]]
    [ "$(linera-admin status --format json | jq -c '[.state, .node_count, .live_count, .nodes[2].live]')" = '["running",3,2,false]' ]
}

@test "linera-admin doctor exits 0 for a healthy cluster, 5 for one with faults, which it names with what to do" {
    start_cluster
    run linera-admin doctor --format table
    [ "$status" -eq 0 ]
    [ "$output" = 'nothing is wrong' ]
    for fault in node-down:node-down quorum-lost:quorum-lost no-leader:no-leader clock-skew:clock-skew disk-full:store-read-only \
        disk-low:disk-nearly-full store-stopped:store-stopped version-mismatch:version-mismatch waiting:cluster-waiting; do
        scene "${fault%:*}"
        run linera-admin doctor --format ndjson
        [ "$status" -eq 5 ]
        [ "$(jq -r .rule <<<"${lines[0]}")" = "${fault#*:}" ]
        jq -e '.advice | length > 10' <<<"${lines[0]}"
    done
}

@test "linera-admin statement lists what has crashed a node, and allows it again" {
    local id
    start_cluster
    crash_report 'select f($1)'
    run linera-admin doctor --format ndjson
    [ "$(jq -r .rule <<<"${lines[0]}")" = statement-refused ]
    [ "$(linera-admin statement list --format tsv --no-header | cut -f 2,3,6)" = $'refused\t2\tselect f($1)' ]
    id=$(linera-admin statement list --format tsv --no-header | cut -f 1)
    linera-admin statement allow "$id"
    [ -z "$(linera-admin statement list --format tsv --no-header)" ]
    run --separate-stderr linera-admin statement allow "$id"
    [ "$status" -eq 1 ]
    [[ "$stderr" == *"no statement with id \"$id\" is refused" ]]
}

@test "linera-admin init founds a cluster of the nodes that wait, once" {
    start_cluster
    scene waiting
    [ "$(linera-admin status --format json | jq -r .state)" = waiting ]
    [ "$(linera-admin init --format json | jq -r .state)" = running ]
    run --separate-stderr linera-admin init
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-admin: cannot found a cluster: the cluster is founded already' ]
}

@test "linera-admin node drain returns when the node has no leases left, and with 6 when that takes too long" {
    start_cluster
    [ "$(linera-admin node drain 2 --format json | jq -c '[.node.state, .node.leases]')" = '["draining",0]' ]
    [ "$(linera-admin node undrain 2 | cut -f 2)" = active ]
    scene stuck
    run --separate-stderr linera-admin node drain 2 --timeout 300ms
    [ "$status" -eq 6 ]
    [[ "$stderr" == *'node 2 still has 2 leases; it goes on; the same command waits again' ]]
}

@test "linera-admin node decommission says what it would do, and does it with --yes" {
    start_cluster
    run --separate-stderr linera-admin node decommission 3 </dev/null
    [ "$status" -eq 2 ]
    [[ "$stderr" == *'gives its 5 replicas to other nodes and is then forgotten for good; add --yes to do it' ]]
    run expect -c 'set timeout 10; spawn linera-admin node decommission 3; expect "Go on?"; send "n\r"; expect eof; exit [lindex [wait] 3]'
    [ "$status" -eq 1 ]
    [ "$(linera-admin node list | cut -f 2 | sort -u)" = active ]
    run --separate-stderr linera-admin node decommission 3 --yes
    [ "$status" -eq 1 ]
    [[ "$stderr" == 'linera-admin: cannot decommission node 3: only 2 of 3 replicas'*'; add a node or pass --allow-underreplicated' ]]
    scene new-node
    [ "$(linera-admin node decommission 3 --yes | cut -f 2)" = decommissioned ]
    [ "$(linera-admin range list --format csv --no-header | cut -d , -f 6 | sort -u)" = '1 2 4' ]
}

@test "linera-admin recover says what is left of ranges without a quorum, and has them go on when the lost nodes are named" {
    start_cluster
    run --separate-stderr linera-admin recover
    [ "$status" -eq 0 ]
    [ "$stderr" = 'linera-admin: every range has a quorum' ]
    scene quorum-lost
    run --separate-stderr linera-admin recover --dry-run
    [ "$status" -eq 0 ]
    [ "${#lines[@]}" -eq 5 ]
    [ "${lines[1]}" = $'2\t/table/1000\t/table/1001\t\\N\t1' ]
    [[ "$stderr" == *'5 ranges have no quorum without nodes 2, 3. Be sure that they are off'*'the last commits may be missing'* ]]
    run --separate-stderr linera-admin recover --yes
    [ "$status" -eq 2 ]
    [[ "$stderr" == *'to give them up, name them: linera-admin recover 2 3' ]]
    run --separate-stderr linera-admin recover 2 --yes
    [ "$status" -eq 2 ]
    run --separate-stderr linera-admin recover 2 3 </dev/null
    [ "$status" -eq 2 ]
    [[ "$stderr" == *'; add --yes to do it' ]]
    [ "$(linera-admin node list | cut -f 2 | sort -u)" = active ]
    linera-admin recover 2 3 --yes
    [ "$(linera-admin node list | cut -f 2 | paste -sd ' ')" = 'active lost lost' ]
    [ "$(linera-admin range list --format csv --no-header | cut -d , -f 6 | sort -u)" = 1 ]
    scene range-lost
    run --separate-stderr linera-admin recover
    [ "$status" -eq 5 ]
    [ "$output" = $'\\N\t/table/1001\t/table/1002\t\\N\t' ]
    [[ "$stderr" == *'nothing is left of these keys' ]]
}

@test "linera-admin range splits, moves, gives leases away and shows what came of it" {
    start_cluster
    scene new-node
    [ "$(linera-admin range split /table/1000/1/80 | cut -f 1,2)" = $'6\t/table/1000/1/80' ]
    [ "$(linera-admin range move 6 --from 1 --to 4 | cut -f 6)" = '4 2 3' ]
    [ "$(linera-admin range lease 6 --to 4 | cut -f 5)" = 4 ]
    [[ "$(linera-admin range show 6 --format table)" == *'4 |       4 | voter'* ]]
    run --separate-stderr linera-admin range split /table/1000/1/80
    [ "$status" -eq 1 ]
    [[ "$stderr" == 'linera-admin: cannot split range 6 at "/table/1000/1/80": the key is outside the range, or its first one' ]]
}

@test "linera-admin range list finds a table's ranges by name and by OID, and the busiest with --hot" {
    start_cluster
    psql -Xqc 'create table t (a int)' -c 'create schema s' -c 'create table s.t (a int)' -c 'create table u (a int)'
    linera-admin range scatter u # gives it a range of its own
    [ "$(linera-admin range list --table u | cut -f 1,4)" = $'6\tpostgres.public.u' ]
    [ "$(linera-admin range list --table "$(q "select 'u'::regclass::oid")" | cut -f 1)" = 6 ]
    [ "$(linera-admin range list --table s.t | wc -l)" = 1 ]
    run --separate-stderr linera-admin range list --table t
    [ "$status" -eq 1 ]
    [[ "$stderr" == *'2 tables are called "t"; one of them is postgres.'* ]]
    [ "$(linera-admin range list --hot | cut -f 1 | tr '\n' ' ')" = '6 5 4 3 2 1 ' ]
}

@test "linera-admin range list has every range of many pages once" {
    start_cluster
    scene many-ranges
    [ "$(linera-admin range list | cut -f 1 | sort -un | wc -l)" = 3000 ]
    [ "$(linera-admin range list --format json | jq '.ranges | length')" = 3000 ]
}

@test "linera-admin settings are listed, read, set and reset" {
    start_cluster
    [ "$(linera-admin settings | cut -f 1 | tr '\n' ' ')" = 'gc.ttl scene ' ]
    [ "$(linera-admin settings set gc.ttl 4h)" = 4h ]
    [ "$(linera-admin settings get gc.ttl)" = 4h ]
    [ "$(linera-admin settings reset gc.ttl)" = 25h ]
    run --separate-stderr linera-admin settings get nosuch
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-admin: there is no setting "nosuch"' ]
}

@test "linera-admin events --follow goes on with what comes" {
    start_cluster
    linera-admin events --follow >"$BATS_TEST_TMPDIR/events" 3>&- 9>&- &
    local pid=$!
    until grep -q node-started "$BATS_TEST_TMPDIR/events"; do :; done
    linera-admin node drain 3 >/dev/null
    until grep -q node-draining "$BATS_TEST_TMPDIR/events"; do :; done
    kill "$pid"
    [ "$(cut -f 2 "$BATS_TEST_TMPDIR/events" | tr '\n' ' ')" = 'node-started node-draining ' ]
}

@test "linera-admin top draws rates every second until q, and prints a second of them into a pipe" {
    start_node
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    pgbench -n -f <(echo 'select 1') -T 3 >/dev/null 2>&1 3>&- &
    [ "$(linera-admin top --format json | jq '.nodes[0].statements_per_second > 100')" = true ]
    wait $!
    run expect -c 'set timeout 10; spawn linera-admin top; expect "Statements/s"; expect "Statements/s"; send q; expect eof; exit [lindex [wait] 3]'
    [ "$status" -eq 0 ]
}

@test "linera-admin asks the first address that answers; none is exit 3" {
    start_cluster
    [ "$(linera-admin node list --http "http://127.0.0.1:1,127.0.0.1:$HTTP_PORT" | wc -l)" = 3 ]
    run --separate-stderr linera-admin status --http http://127.0.0.1:1
    [ "$status" -eq 3 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
}

@test "wrong usage is one line and exit 2, what is not there yet one line and exit 1" {
    for wrong in '' nosuch 'node' 'node show' 'node show x' 'node list 3' 'status --hot' 'range move 1 --to 2' 'range lease 1'; do
        # shellcheck disable=SC2086 # words
        run --separate-stderr linera-admin $wrong
        echo "$wrong: $status $stderr"
        [ "$status" -eq 2 ]
        [ "${#stderr_lines[@]}" -eq 1 ]
    done
    for later in 'zone list' 'user create u' 'backup list' 'range merge 3' upgrade; do
        # shellcheck disable=SC2086 # words
        run --separate-stderr linera-admin $later
        [ "$status" -eq 1 ]
        [[ "$stderr" == *'is not supported yet'* ]]
        [ "${#stderr_lines[@]}" -eq 1 ]
    done
}

@test "a node by itself answers every question, and says why it cannot do what takes two" {
    start_node
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    for question in status 'node list' 'node show 1' 'range list' 'range show 1' events settings version doctor; do
        # shellcheck disable=SC2086 # words
        run --separate-stderr linera-admin $question --format table
        [ "$status" -eq 0 ]
        [ -z "$stderr" ]
    done
    run --separate-stderr linera-admin node drain 1
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-admin: cannot drain node 1: the cluster has no other node' ]
    run --separate-stderr linera-admin range split /table/100
    [ "$status" -eq 1 ]
}

@test "every page that docs/openapi.yaml describes is there for a cluster, with every field it names" {
    start_cluster
    psql -Xqc 'select 1'
    psql -Xqc 'select pg_sleep(30)' 2>/dev/null 3>&- 9>&- & # a session to be listed
    local psql=$!
    until [ "$(curl -s "$LINERA_HTTP/api/v1/sessions" | jq '.sessions | length')" = 1 ]; do :; done
    scene node-down
    crash_report 'select 2'
    "$BATS_TEST_DIRNAME/check-openapi" "$ROOT/docs/openapi.yaml" "$LINERA_HTTP" jobs
    kill "$psql"
}

@test "examples/: rolling-restart, move-leases-off and replace-dead-node do what they say" {
    start_cluster
    cd "$ROOT/examples"
    ./rolling-restart echo restart HOST >"$BATS_TEST_TMPDIR/restarts"
    [ "$(grep ^restart "$BATS_TEST_TMPDIR/restarts" | tr '\n' ' ')" = 'restart 10.0.0.1 restart 10.0.0.2 restart 10.0.0.3 ' ]
    scene healthy
    ./move-leases-off 2
    [ "$(linera-admin node show 2 --format json | jq .node.leases)" = 0 ]
    run ./replace-dead-node 3
    [ "$status" -eq 1 ]
    scene quorum-lost
    run ./replace-dead-node 3
    [ "$status" -eq 1 ]
    [[ "$output" == *'its store is still needed'* ]]
    scene replace
    run ./replace-dead-node 3
    [ "$status" -eq 0 ]
    [[ "$output" == *'nothing is wrong' ]]
}

@test "the man page and the completions name every option and every verb" {
    for option in $(linera-admin --help | grep -oE '^ +(-[a-zA-Z], )?--[a-z-]+' | grep -oE -- '--[a-z-]+'); do
        grep -q -- "${option//-/\\\\-}" "$ROOT/man/linera-admin.1" || { echo "man page lacks $option"; return 1; }
        for shell in bash/linera-admin zsh/_linera-admin fish/linera-admin.fish; do
            grep -q -- "${option#--}" "$ROOT/completions/$shell" || { echo "$shell lacks $option"; return 1; }
        done
    done
    while read -r verb; do
        grep -q "^\.B.*$verb" "$ROOT/man/linera-admin.1" || { echo "man page lacks $verb"; return 1; }
        for word in $verb; do
            for shell in bash/linera-admin zsh/_linera-admin fish/linera-admin.fish; do
                grep -qw -- "$word" "$ROOT/completions/$shell" || { echo "$shell lacks $word"; return 1; }
            done
        done
    done < <(linera-admin --help | sed -n 's/^  \([a-z][a-z ]*[a-z]\) .*/\1/p' | sed 's/  .*//')
}
