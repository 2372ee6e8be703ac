#!/usr/bin/env bats
# linera-admin as an operator uses it, against real nodes. failures.bats has more of the doctor, and "recover" to its end.
bats_require_minimum_version 1.5.0
load common
load cluster

# one_node [STORE]
one_node() {
    start_node "$@"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}

# Three nodes with a table t; node 1 is asked.
start_cluster() {
    export LINERA_CLUSTER LINERA_HTTP
    three_nodes
    LINERA_HTTP=http://$(field_of 1 http)
    until_true 20 is_healthy
}

is_healthy() { linera-admin doctor >/dev/null; }
finds() { [[ "$(linera-admin doctor)" == *"$1"* ]]; }
has_nodes() { [ "$(linera-admin node list | grep -c $'\tt\t127')" = "$1" ]; }
kill_node() { linera-cluster kill "$(cluster_file | jq -r --argjson id "$1" '.nodes[] | select(.id == $id) | .dir[-1:]')" >/dev/null; }

# waiting_node RPC_PORT HTTP_PORT JOIN_PORT: a new store that waits for a cluster.
waiting_node() {
    linera-node --store "$BATS_TEST_TMPDIR/$1" --sql 127.0.0.1:0 --rpc "127.0.0.1:$1" --http "127.0.0.1:$2" --join "127.0.0.1:$3" --log-level error 3>&- &
    WAITING+=($!)
    export LINERA_HTTP=http://127.0.0.1:$2
    until_true 20 curl -sf "$LINERA_HTTP/health"
}

# crash_report STATEMENT: what a node tells that crashes on it.
crash_report() {
    curl -sf -o /dev/null -H 'Content-Type: application/json' -d "{\"statement\": \"$1\", \"node\": 2, \"time_ms\": 1}" "$LINERA_HTTP/api/v1/refusals"
}

teardown() {
    for pid in "${WAITING[@]}"; do kill "$pid" && wait "$pid"; done
    end_all
}

@test "linera-admin status tells the cluster and its nodes, and that something is wrong" {
    start_cluster
    run -0 linera-admin status --format table
    [[ "$output" == *running*"$(cluster_file | jq -r .nodes[2].sql)"* && "$output" != *doctor* ]]
    [ "$(linera-admin doctor --format table)" = 'nothing is wrong' ]
    kill_node 3
    until_true 20 finds node-down
    run -5 linera-admin doctor --format table
    [[ "$(linera-admin status --format table)" == *'"linera-admin doctor" for details'* ]]
    [ "$(linera-admin status --format json | jq -c '[.state, .node_count, .live_count, .nodes[2].live]')" = '["running",3,2,false]' ]
}

@test "linera-admin doctor names a job that has failed, until its work is done again" {
    one_node
    q 'create table t (a int); insert into t values (1), (1)'
    run ! q 'create unique index concurrently on t (a)'
    run -5 linera-admin doctor
    [[ "$output" == *job-failed*'linera-admin job show '* ]]
    q 'delete from t'
    q 'create unique index concurrently on t (a)'
    is_healthy
}

@test "linera-admin statement lists what has crashed a node, and allows it again" {
    local id
    one_node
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

@test "linera-admin node drain returns when the node has no leases left, and with 6 when that takes too long" {
    start_cluster
    until_true 30 linera-admin range lease 1 --to 1
    [ "$(linera-admin node drain 1 --format json | jq -c '[.node.state, .node.leases]')" = '["draining",0]' ]
    [ "$(linera-admin node undrain 1 | cut -f 2)" = active ]
    one_node "$BATS_TEST_TMPDIR/store"
    run -6 linera-admin node drain 1 --timeout 1s
    [[ "$output" == *'node 1 still has 1 leases; the operation continues; run the same command to keep waiting' ]]
}

@test "linera-admin node decommission says what it would do, and does it with --yes" {
    start_cluster
    run --separate-stderr linera-admin node decommission 3 </dev/null
    [ "$status" -eq 2 ]
    [[ "$stderr" == *'will move its '?' replicas to other nodes and then be removed permanently; add --yes to confirm' ]]
    run expect -c 'set timeout 60; spawn linera-admin node decommission 3; expect "Go on?"; send "n\r"; expect eof; exit [lindex [wait] 3]'
    [ "$status" -eq 1 ]
    [ "$(linera-admin node list | cut -f 2 | sort -u)" = active ]
    run --separate-stderr linera-admin node decommission 3 --yes
    [ "$status" -eq 1 ]
    [[ "$stderr" == 'linera-admin: cannot decommission node 3: '*'only 2 other nodes would be left for 3 replicas'*'Add a node first'* ]]
    [[ "$stderr" != *decommission*decommission* ]]
    run -1 linera-admin node decommission 99 --yes
    [ "$output" = 'linera-admin: cannot decommission node 99: there is no node 99' ]
    linera-cluster add 3>&-
    until_true 20 has_nodes 4
    [ "$(linera-admin node decommission 3 --yes | cut -f 2)" = decommissioned ]
    [ "$(linera-admin range list --format csv --no-header | cut -d , -f 6 | sort -u)" = '1 2 4' ]
    run ! linera-admin range move 1 --from 4 --to 3
    [[ $output == *'node 3 is decommissioned, and takes no replica'* ]]
    until_true 20 grep -q 'the cluster refuses this node' "$LINERA_CLUSTER/n3.log"
    linera-cluster stop
    run -0 linera-cluster start 3>&-
    [[ $output == *'node 3 was decommissioned, and stays down'* ]]
}

@test "linera-admin recover says what is left of ranges without a quorum, and does nothing until the lost nodes are named" {
    start_cluster
    run -0 linera-admin recover
    [ "$output" = 'linera-admin: every range has a quorum' ]
    run -1 linera-admin recover 2 3 --yes
    [[ $output == *'still counts as running'* ]]
    kill_node 2
    kill_node 3
    run -0 --separate-stderr linera-admin recover --dry-run
    [ "$output" = $'1\t\\N\t\\N\t\\N\t1' ]
    [[ "$stderr" == *'1 range has no quorum without nodes 2, 3. Make sure that they are shut down'*'recent commits'*'may be missing'* ]]
    run -2 --separate-stderr linera-admin recover --yes
    [[ "$stderr" == *'to declare them lost, list them: linera-admin recover 2 3' ]]
    run -2 linera-admin recover 2 --yes
    run -2 --separate-stderr linera-admin recover 2 3 </dev/null
    [[ "$stderr" == *'; add --yes to confirm' ]]
    [ "$(linera-admin node list | cut -f 2 | sort -u)" = active ]
    run -1 "$ROOT/examples/replace-dead-node" 3
    [[ "$output" == *'its store is still needed'* ]]
}

@test "linera-admin range splits, transfers leases and scatters" {
    stable_leases
    start_cluster
    [ "$(linera-admin range split /table/1000/1/80 | cut -f 1,2)" = $'2\t/table/1000/1/80' ]
    run -1 linera-admin range split /table/1000/1/80
    [[ "$output" == 'linera-admin: cannot split range 2 at "/table/1000/1/80": '* ]]
    run -1 linera-admin range move 2 --from 1 --to 2
    [[ "$output" == 'linera-admin: cannot move range 2 from node 1 to 2: '* ]]
    [[ "$(linera-admin range show 2 --format table)" == *'| voter'* ]]
    for k in 30 60; do linera-admin range split t "$k"; done
    for range in $(linera-admin range list --table t | cut -f 1); do until_true 30 linera-admin range lease "$range" --to 3; done
    linera-admin range scatter t
    is_spread() { [ "$(linera-admin range list --table t | cut -f 5 | sort | xargs)" = '1 2 3' ]; }
    until_true 20 is_spread
}

@test "linera-admin range list finds a table's ranges by name and by OID, and the busiest with --hot" {
    one_node "$BATS_TEST_TMPDIR/store"
    psql -Xqc 'create table t (a int)' -c 'create schema s' -c 'create table s.t (a int)' -c 'create table u (a int)'
    linera-admin range split u
    [ "$(linera-admin range list --table u | cut -f 1,4)" = $'2\tpostgres.public.u' ]
    [ "$(linera-admin range list --table "$(q "select 'u'::regclass::oid")" | cut -f 1)" = 2 ]
    [ "$(linera-admin range list --table s.t | wc -l)" = 1 ]
    run --separate-stderr linera-admin range list --table t
    [ "$status" -eq 1 ]
    [[ "$stderr" == *'2 tables are called "t"; one of them is postgres.'* ]]
    is_hot() { psql -Xq <<<"$(yes 'insert into u values (1);' | head -100)" && [ "$(linera-admin range list --hot | cut -f 1 | xargs)" = '2 1' ]; }
    until_true 30 is_hot
    linera-admin range list --hot -F json | jq -e 'all(.ranges[].keys[]; .reads_per_second + .writes_per_second + .waiters > 0 or .percent >= 10)'
}

@test "linera-admin range list has every range of many pages once" {
    one_node "$BATS_TEST_TMPDIR/store"
    for ((i = 3000; i >= 2000; i--)); do
        printf 'next\nurl = %s\ndata = {"key":"/table/%d"}\n' "$LINERA_HTTP/api/v1/ranges/1/split" "$i"
    done | tail -n +2 | curl -sK - >/dev/null
    [ "$(linera-admin range list | cut -f 1 | sort -un | wc -l)" = 1002 ]
    [ "$(linera-admin range list --format json | jq '.ranges | length')" = 1002 ]
}

@test "linera-admin settings are listed, read, set and reset" {
    one_node
    linera-admin settings | grep ^snapshot.rate_mib
    [ "$(linera-admin settings set snapshot.rate_mib 4)" = 4 ]
    [ "$(linera-admin settings get snapshot.rate_mib)" = 4 ]
    [ "$(linera-admin settings reset snapshot.rate_mib)" = 16 ]
    run --separate-stderr linera-admin settings get nosuch
    [ "$status" -eq 1 ]
    [ "$stderr" = 'linera-admin: there is no setting "nosuch"' ]
}

@test "the events of CREATE TABLE and DROP TABLE do not name a referenced table" {
    one_node
    q 'create table parent (a int primary key)'
    q 'create table child (a int references parent)'
    q 'drop table child'
    has_event() { linera-admin events | grep -q "$1"; }
    until_true 20 has_event 'CREATE TABLE public.child by'
    until_true 20 has_event 'DROP TABLE public.child by'
}

@test "linera-admin events --follow goes on with what comes" {
    one_node
    linera-admin events --follow >"$BATS_TEST_TMPDIR/events" 3>&- &
    local pid=$!
    until_true 20 grep -q cluster_founded "$BATS_TEST_TMPDIR/events"
    linera-admin settings set snapshot.rate_mib 4
    until_true 20 grep -q 'rate_mib is 4' "$BATS_TEST_TMPDIR/events"
    kill "$pid"
    [ "$(<"$BATS_TEST_TMPDIR/events")" = "$(linera-admin events)" ]
}

@test "linera-admin events --follow continues at another node, which numbers its events differently" {
    local events=$BATS_TEST_TMPDIR/events other i
    one_node
    other=$LINERA_HTTP
    one_node
    for i in 1 2 3 4 5 6; do linera-admin settings set snapshot.rate_mib "$i"; done
    linera-admin events --follow --http "$LINERA_HTTP,$other" >"$events" 3>&- &
    SESSIONS+=($!)
    until_true 20 grep -q 'rate_mib is 6' "$events"
    stop_node KILL
    linera-admin settings set snapshot.rate_mib 7 --http "$other"
    until_true 20 grep -q 'rate_mib is 7' "$events"
    [ "$(grep -c cluster_founded "$events")" -eq 1 ]
}

@test "linera-admin repeats a read at the next node when one falls silent, and never a change" {
    local log=$BATS_TEST_TMPDIR/log
    coproc ENDPOINTS { "$BATS_TEST_DIRNAME/stalling-endpoints" "$log" 3>&-; }
    read -r -u "${ENDPOINTS[0]}" LINERA_HTTP
    export LINERA_HTTP
    run -6 expect -c 'set timeout 30; spawn linera-admin node decommission 3 --timeout 1s; expect "y/N"; send "y\r"; expect eof; exit [lindex [wait] 3]'
    [[ $output == *'did not respond'*'the operation may still complete'* ]]
    [ "$(grep POST "$log")" = '1 POST /api/v1/nodes/3/decommission' ]
    linera-admin doctor --watch --interval 100ms --timeout 2s >/dev/null 2>"$BATS_TEST_TMPDIR/errors" 3>&- &
    SESSIONS+=($!)
    until_true 20 grep -q '2 GET /api/v1/findings' "$log"
    refute grep -v '^--- 20' "$BATS_TEST_TMPDIR/errors"
}

@test "linera-admin top draws rates every second until q, and prints a second of them into a pipe" {
    one_node
    pgbench -n -f <(echo 'select 1') -T 600 >/dev/null 2>&1 3>&- &
    local load=$!
    SESSIONS+=("$load")
    has_begun() { curl -s "$LINERA_HTTP/api/v1/statements" | jq -e 'any(.statements[]; .calls > 100)' >/dev/null; }
    until_true 60 has_begun
    [ "$(linera-admin top --format json | jq '.nodes[0].statements_per_second > 100')" = true ]
    kill "$load"
    run expect -c 'set timeout 60; spawn linera-admin top; expect "Statements/s"; expect "Statements/s"; send q; expect eof; exit [lindex [wait] 3]'
    [ "$status" -eq 0 ]
}

@test "linera-admin asks the first address that answers; none is exit 3" {
    one_node
    [ "$(linera-admin node list --http "http://127.0.0.1:1,127.0.0.1:$HTTP_PORT" | wc -l)" = 1 ]
    run --separate-stderr linera-admin status --http http://127.0.0.1:1
    [ "$status" -eq 3 ]
    [ "${#stderr_lines[@]}" -eq 1 ]
}

@test "wrong usage is one line and exit 2" {
    for wrong in '' nosuch 'node' 'node show' 'node show x' 'node list 3' 'status --hot' 'range move 1 --to 2' 'range lease 1'; do
        # shellcheck disable=SC2086 # words
        run --separate-stderr linera-admin $wrong
        echo "$wrong: $status $stderr"
        [ "$status" -eq 2 ]
        [ "${#stderr_lines[@]}" -eq 1 ]
    done
}

@test "a single node answers every query, and explains why it cannot do what needs two nodes" {
    one_node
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
    one_node "$BATS_TEST_TMPDIR/store"
    psql -Xqc 'create table t (k int primary key)' # a table and an index to be listed
    psql -Xqc 'select pg_sleep(30)' 2>/dev/null 3>&- & # a session to be listed
    local psql=$!
    has_session() { [ "$(curl -s "$LINERA_HTTP/api/v1/sessions" | jq '.sessions | length')" = 1 ]; }
    until_true 60 has_session
    crash_report 'select 2'
    linera-admin settings set audit.classes control
    linera-admin token create postgres
    linera-admin tenant create acme
    refute psql -Xqc 'select pg_sleep(0.1)' -c "select pg_create_logical_replication_slot('s', 'pgoutput')" \
        -c "create subscription s connection 'host=127.0.0.1' publication p with (connect = false)" -c 'select 1 / 0'
    "$BATS_TEST_DIRNAME/check-openapi" "$ROOT/docs/openapi.yaml" "$LINERA_HTTP" name=acme notes places schedules violations warnings
    kill -INT "$psql"
}

@test "examples/: rolling-restart, move-leases-off and replace-dead-node do what they say" {
    start_cluster
    cd "$ROOT/examples"
    [ "$(./rolling-restart echo restart HOST | grep -c '^restart 127.0.0.1$')" = 3 ]
    until_true 30 linera-admin range lease 1 --to 1
    ./move-leases-off 1
    [ "$(linera-admin node show 1 --format json | jq .node.leases)" = 0 ]
    run -1 ./replace-dead-node 3
    linera-cluster add 3>&-
    kill_node 3
    until_true 20 finds node-down
    [[ "$(./replace-dead-node 3)" == *'nothing is wrong' ]]
}

@test "tables fit the terminal; --wide and pipes have all columns" {
    one_node "$BATS_TEST_TMPDIR/store"
    q 'create table a_table_with_a_long_name (k text primary key)'
    linera-admin range split a_table_with_a_long_name 'a key that is long too'
    crash_report "select $(yes a, | head -60 | xargs) b"
    narrow() { expect -c "set stty_init {cols 80}; spawn -noecho linera-admin $*; expect eof"; }
    for verb in 'node list' status 'range list' 'range show 2' settings events 'statement list' operations 'key list' 'role list' 'upgrade status'; do
        narrow "$verb"
        [ "$(narrow "$verb" | LC_ALL=C.UTF-8 wc -L)" -le 80 ]
    done
    [[ "$(narrow node list)" == *Leases*'--wide shows all 11 columns'* ]]
    [[ "$(narrow node list --wide)" == *Uptime* && "$(linera-admin node list -F table)" == *Uptime* ]]
}

@test "the control plane names the methods of a page, replays a write, and refuses large bodies and pages of other sites" {
    one_node
    local setting=$LINERA_HTTP/api/v1/settings/snapshot.rate_mib
    [[ "$(curl -si -X PATCH "$setting")" == *' 405 '*$'Allow: GET, HEAD, PUT, DELETE\r'* ]]
    [[ "$(curl -si -X DELETE -H 'Idempotency-Key: a' "$setting")" != *Idempotency-Replayed* ]]
    [[ "$(curl -si -X DELETE -H 'Idempotency-Key: a' "$setting")" == *'Idempotency-Replayed: true'* ]]
    [ "$(printf '%70000s' '' | curl -s -X PUT -d @- "$setting" | jq .status)" = 413 ]
    [ "$(curl -s -X DELETE -H 'Origin: http://other.example' "$setting" | jq .status)" = 403 ]
    curl -sf -X DELETE -H "Origin: $LINERA_HTTP" "$setting"
    curl -sf -H 'Origin: http://other.example' "$setting"
}

@test "linera-admin init bootstraps a cluster of waiting nodes; until then they ask the service manager for more time" {
    local rpc1 rpc2 http1 http2 told=$BATS_TEST_TMPDIR/told
    read -r rpc1 rpc2 http1 http2 < <(free_ports)
    python3 -u -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
s.settimeout(60)
while "READY" not in (message := s.recv(4096).decode()):
    print(message)
print(message)' "$told.socket" >"$told" 3>&- &
    until_true 20 test -S "$told.socket"
    NOTIFY_SOCKET=$told.socket waiting_node "$rpc1" "$http1" "$rpc2"
    [ "$(linera-admin status --format json | jq -r .state)" = waiting ]
    finds cluster-waiting
    run -1 linera-admin init
    [[ $output == *'does not answer'*--force* ]]
    run -1 linera-admin range list
    until_true 20 grep -q EXTEND_TIMEOUT_USEC= "$told"
    run -1 grep READY "$told"
    waiting_node "$rpc2" "$http2" "$rpc1"
    linera-admin init
    until_true 20 grep -q READY=1 "$told"
    until_true 20 has_nodes 2
    run -1 linera-admin init
}

@test "a host without a port is asked at 8432" {
    unshare -rn true || skip "needs a network namespace, for the default port"
    cd "$BATS_TEST_TMPDIR"
    mkfifo ready
    # shellcheck disable=SC2016
    env -u LINERA_HTTP unshare -rn bash -ec 'ip link set lo up
        linera-node --store mem: --certs certs >ready 2>log &
        trap "kill $!; wait" EXIT
        read -r <ready
        linera-admin --http 127.0.0.1 node list
        linera-admin --http localhost --certs certs node list' 3>&-
}

@test "audit tail takes refused as a class, as audit.classes does" {
    start_node
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
    linera-admin settings set audit.classes refused,ddl
    q 'create table t (a int); create role guest'
    run -1 q 'set role guest; table t'
    [ "$(linera-admin audit tail --class refused -F ndjson | jq -r '"\(.class) \(.outcome)"')" = 'read refused' ]
}

@test "chaos-night ends at the next 07:00, also when it starts after midnight" {
    cd "$BATS_TEST_TMPDIR"
    mkdir fake
    # A clock that begins at 01:00, and runs that take two hours each.
    echo 3600 >now
    cat >fake/date <<'END'
#!/bin/bash
case $* in *tomorrow*) echo $((31 * 3600)) ;; *07:00*) echo $((7 * 3600)) ;; *) cat now ;; esac
END
    printf '#!/bin/bash\necho $(($(<now) + 7200)) >next && mv next now\n' >fake/linera-chaos
    chmod +x fake/*
    [ "$(PATH=$PWD/fake:$PATH "$ROOT/examples/chaos-night" cluster one two)" = '3 runs, 0 with violations' ]
}

# Serves the current directory as a control plane, and sets `port`.
serve_files() {
    mkfifo ready
    python3 -c 'import http.server as h; s = h.HTTPServer(("127.0.0.1", 0), h.SimpleHTTPRequestHandler); print(s.server_port, flush=True); s.serve_forever()' \
        >ready 2>/dev/null 3>&- &
    STARTED_NODES+=("$!")
    read -r port <ready
}

@test "recover does not take an election for a loss while all nodes respond" {
    cd "$BATS_TEST_TMPDIR"
    mkdir -p api/v1
    echo '{"nodes": [{"id": 1, "live": true}]}' >api/v1/nodes
    echo '{"ranges": [{"id": 1, "quorum": true, "leaseholder": null}]}' >api/v1/ranges
    serve_files
    run -0 linera-admin recover --http "127.0.0.1:$port"
    [[ $output == *'every range has a quorum'* ]]
}

@test "a misspelled command gets a suggestion" {
    run -2 linera-admin docter
    [[ $output == *'did you mean "doctor"'* ]]
    run -2 linera-admin node lsit
    [[ $output == *'did you mean "node list"'* ]]
    run -2 linera-admin frobnicate
    [[ $output != *'did you mean'* ]]
}

@test "every list can be watched" {
    [ -z "$(linera-admin operations -F json | jq '.operations[] | select((.verb // "" | endswith(" list")) and all(.options[]; .name != "watch")).verb')" ]
    one_node
    [ "$(linera-admin node list --watch --interval 100ms 2>/dev/null | head -2 | cut -f 1 | xargs)" = '1 1' ]
}

@test "for people, range list names the tables of a range that begins before them" {
    one_node "$BATS_TEST_TMPDIR/store"
    q 'create table accounts (id int primary key)'
    [[ $(linera-admin range list --table accounts -F table) == *postgres.public.accounts* ]]
    [[ $(linera-admin range list --table accounts) != *accounts* ]]
}

@test "a command goes to the next address if the first node is frozen" {
    one_node
    local frozen=$NODE_PID first=$LINERA_HTTP
    one_node
    kill -STOP "$frozen"
    run linera-admin node list --http "$first,$LINERA_HTTP"
    kill -CONT "$frozen"
    [[ $status == 0 && $output == *":$SQL_PORT"* ]]
}
