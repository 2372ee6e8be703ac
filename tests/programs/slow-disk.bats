#!/usr/bin/env bats
# A slow disk delays what needs the disk, and never the worker. A node that cannot serve is not ready.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_URL LINERA_CLUSTER LINERA_HTTP; }

http_of() { field_of "$1" http; }
ready_says() { [[ $(curl -s "http://$(http_of "$1")/ready") == *"$2"* ]]; }
findings() { linera-admin doctor --http "$(http_of "$1")" --format ndjson | jq -r '"\(.rule) \(.node)"' | tee -a "$BATS_TEST_TMPDIR/found"; }
finds() { grep -qx "$2" <(findings "$1"); }

@test "certificates, the audit log and temporary files wait for a slow disk on other threads" {
    local lines
    start_node "$BATS_TEST_TMPDIR/store" --certs "$BATS_TEST_TMPDIR/certs" --chaos
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    linera-admin settings set audit.classes all
    curl -sf -d '{"kind": "disk-slow", "ms": 400}' "$LINERA_HTTP/api/v1/faults"
    export PGCONNECT_TIMEOUT=60
    q 'select 1' # by now the node knows of its disk: the first write may have been on the worker
    lines=$(wc -l <"$BATS_TEST_TMPDIR/node.err")
    q "set work_mem = '64kB'; select count(*) from (select * from generate_series(1, 1800) order by 1 desc offset 0) s"
    curl -sf -X DELETE "$LINERA_HTTP/api/v1/faults"
    run -1 grep -E 'kept the worker.* us=([4-9][0-9]{5}|[0-9]{7,}) cpu_us=[0-9]{1,4}\b' <(tail -n "+$((lines + 1))" "$BATS_TEST_TMPDIR/node.err")
    linera-admin audit verify
}

@test "doctor names the node with a slow disk, at every node, and blames no clock" {
    three_nodes
    linera-chaos inject disk-slow 1 --by 400ms
    until_true 30 finds 1 'slow-disk 1'
    until_true 30 finds 3 'slow-disk 1'
    advice() { linera-admin doctor --http "$(http_of 3)" --format json | jq -r '.findings[], .notes[] | .advice'; }
    advises() { [[ $(advice) == *"$1"* ]]; }
    until_true 30 advises 'meanwhile: linera-admin node drain 1'
    linera-admin node drain 1 --http "$(http_of 3)"
    until_true 30 advises 'the node is already drained'
    advises 'linera-admin node undrain 1'
    linera-chaos inject disk-slow 2 --by 250ms
    until_true 30 advises 'draining will not help'
    run -1 grep clock-skew "$BATS_TEST_TMPDIR/found"
    run -1 grep -E 'kept the worker.* fiber=gossip us=([4-9][0-9]{5}|[0-9]{7,}) cpu_us=[0-9]{1,4}\b' <(linera-cluster logs 1)
    linera-chaos heal 3>&-
}

@test "with slow disks on all nodes, reads and commits continue, nodes stay ready, and doctor names the disks" {
    # The limit of five seconds is for failover. Here one statement can take four syncs; test_slow_disks.c bounds that in simulated time.
    local -x LINERA_STATEMENT_TIMEOUT=60s
    local ms node rows=100
    three_nodes
    names_all() { [ "$(findings 1 | grep -c '^slow-disk [123]$')" = 3 ]; }
    for ms in 300 2000; do
        for node in 1 2 3; do
            curl -sf -d "{\"kind\": \"disk-slow\", \"ms\": $ms}" "http://$(http_of "$node")/api/v1/faults"
        done
        for node in 1 2 3; do
            PGCONNECT_TIMEOUT=60 on "$node" "insert into t values ($((++rows)))"
            [ "$(PGCONNECT_TIMEOUT=60 on $((node % 3 + 1)) 'select count(*) from t')" = "$rows" ]
        done
        until_true 60 names_all
        until_true 30 ready_says 2 '"ready"'
    done
    linera-chaos heal 3>&-
}

@test "a disk that turns very slow under writes never blocks the worker, and its node is named and stays not ready" {
    three_nodes
    on 1 'create table w (a int)'
    client_of 1 pgbench -n -R 50 -T 600 -f - <<<'insert into w values (1)' >/dev/null 2>&1 3>&- & # ends with the cluster
    linera-chaos inject disk-slow 3 --by 2500ms
    until_true 30 ready_says 3 'the disk stalls'
    for _ in {1..8}; do # they span more than one sync
        refute ready_says 3 '"ready"'
        read -rt 0.4 <> <(:) || true
    done
    linera-chaos inject disk-slow 3 --by 8s # at 2.5 s the node falls silent only briefly
    named_while_silent() { [ "$(findings 1 | grep -v 'null$' | xargs)" = 'slow-disk 3' ] && tail -1 "$BATS_TEST_TMPDIR/found" | grep -q under-replicated; }
    until_true 60 named_while_silent
    linera-chaos heal 3>&-
    run -1 grep -E 'kept the worker.* us=(2[4-9]|79|8[0-9])[0-9]{5} cpu_us=[0-9]{1,4}\b' <(linera-cluster logs 3)
}

@test "a node is not ready while its disk stalls, or while it reaches no quorum" {
    three_nodes
    linera-chaos inject disk-slow 3 --by 2500ms
    until_true 30 ready_says 3 'the disk stalls'
    linera-chaos heal 3>&-
    until_true 30 ready_says 3 '"ready"'
    linera-cluster kill 2
    until_true 30 finds 1 'node-down 2'
    ready_says 1 '"ready"'
    linera-cluster kill 3
    until_true 30 ready_says 1 'does not reach a quorum'
    linera-cluster restart 2 3>&-
    until_true 30 ready_says 1 '"ready"'
}

@test "doctor, events and metrics answer while the node's own disk stalls" {
    local token
    start_node "$BATS_TEST_TMPDIR/store" --chaos
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    token=$(linera-admin token create postgres)
    metrics() { curl -sf -m 30 -H "Authorization: Bearer $token" "$LINERA_HTTP/metrics" >/dev/null; }
    stalls() { [[ $(curl -s "$LINERA_HTTP/ready") == *'the disk stalls'* ]]; }
    metrics
    curl -sf -d '{"kind": "disk-slow", "ms": 4000}' "$LINERA_HTTP/api/v1/faults"
    until_true 30 stalls
    metrics 3>&- &
    linera-admin events --timeout 20s >/dev/null
    run -5 linera-admin doctor --timeout 20s
    [[ $output == *slow-disk* && $output != *drain* ]]
    wait $!
    stop_node KILL
}

@test "commits do not wait while a slow disk fills a new log file with zeros" {
    start_node "$BATS_TEST_TMPDIR/store" --chaos
    q 'create table t (a int, b text)'
    curl -sf -d '{"kind": "disk-slow", "ms": 150}' "http://127.0.0.1:$HTTP_PORT/api/v1/faults"
    for _ in {1..12}; do # more than two files of the log; filling one would take longer than a statement may
        q "set statement_timeout = '25s'; insert into t select g, repeat(md5(g::text), 100) from generate_series(1, 1000) g"
    done
}
