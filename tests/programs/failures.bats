#!/usr/bin/env bats
# Cluster failures as an operator sees them: "linera-admin doctor" names each one and gives advice, and the cluster
# repairs what it can automatically.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_URL LINERA_CLUSTER LINERA_HTTP; }

# The directory of node $1: n1, n2 or n3.
directory_of() { cluster_file | jq -r --argjson id "$1" '.nodes[] | select(.id == $id) | .dir | split("/") | last'; }
ask_node() { LINERA_HTTP=http://$(field_of "$1" http); }

# Rules of what the doctor finds now, the worst first, each once.
rules() { linera-admin doctor --format ndjson | jq -r .rule | uniq | paste -sd ' '; }
finds() { [[ $(linera-admin doctor --format ndjson) == *"\"rule\":\"$1\""* ]]; }
finds_nothing() { linera-admin doctor >/dev/null; }
# What it says of rule $1, and what to do about it.
says() { linera-admin doctor --format ndjson | jq -r --arg rule "$1" 'select(.rule == $rule) | "\(.what): \(.advice)"' | head -1; }

@test "doctor names a node that is down, ranges that lack replicas, and a quorum that is lost" {
    three_nodes
    ask_node 1
    until_true 15 finds_nothing
    linera-cluster kill 3
    [[ "$(says node-down)" == 'node 3 has been silent for '*' s: start it again; if it is permanently lost, add a node with --join, and then: linera-admin node decommission 3' ]]
    [[ "$(linera-admin doctor --format table)" == 'error: node 3 has been silent for '*' s [node-down]'$'\n'* ]]
    [[ "$(says under-replicated)" == 'range 1 has 2 live replicas instead of 3: restart the nodes that are down, or add a node' ]]
    linera-chaos inject kill 2
    until_true 15 finds quorum-lost
    [[ "$(says quorum-lost)" == 'range 1 is unavailable: 1 of its 3 voters are live: start these nodes again, with their stores: '*'2'* ]]
    [[ "$(says node-down)" != *decommission* ]]
    run -1 linera-admin node decommission 2 --yes --allow-underreplicated
    [[ "$output" == *'the cluster has no quorum'* ]]
    linera-chaos heal 3>&-
    until_true 15 finds_nothing
    [ "$(on 3 'select count(*) from t')" = 100 ]
}

@test "without a quorum the doctor says that before the regions, and other verbs blame no live node" {
    three_regions
    ask_node 1
    linera-cluster kill 2
    linera-cluster kill 3
    until_true 15 finds quorum-lost
    both_are_silent() { [ "$(linera-admin node list -F json | jq -c '[.nodes[1:][].leases]')" = '[0,0]' ]; }
    until_true 15 both_are_silent
    [[ $(rules) == 'quorum-lost region-down'* ]]
    [ "$(linera-admin check disk -F json | grep -o '"the node does not answer"' | wc -l)" = 2 ]
    linera-admin debug zip "$BATS_TEST_TMPDIR/report.zip"
    run -0 unzip -p "$BATS_TEST_TMPDIR/report.zip" linera-debug/errors.txt
    [[ $output == *'jobs: no response while ranges have no quorum'* && $output != *'did not respond'* ]]
}

@test "doctor names an emptied first node that has bootstrapped another cluster, on both sides" {
    three_nodes
    linera-cluster kill 1
    mv "$LINERA_CLUSTER/n1" "$BATS_TEST_TMPDIR/away"
    linera-cluster restart 1 3>&-
    ask_node 2
    until_true 60 finds other-cluster
    [[ "$(says other-cluster)" == *"stop the process at $(field_of 1 rpc) "* ]]
    ask_node 1
    until_true 60 finds other-cluster
}

@test "doctor names keys whose only replica is down, and does not advise to decommission its node" {
    three_nodes
    ask_node 1
    local holder
    linera-admin settings set range.replicas 1
    has_one() { curl -s "$LINERA_HTTP/api/v1/nodes" | jq -e '[.nodes[].ranges] | add == 1' >/dev/null; }
    holder() { curl -s "$LINERA_HTTP/api/v1/ranges" | jq -e '.ranges[0].replicas | select(length == 1)[0].node'; }
    until_true 120 holder
    until_true 120 has_one
    holder=$(holder)
    ask_node $((holder % 3 + 1))
    linera-chaos inject kill "$holder"
    until_true 60 finds no-replica
    [[ "$(linera-admin doctor)" != *decommission* ]]
}

@test "doctor names a wrong clock; its node resumes serving automatically when the clock is corrected" {
    three_nodes
    ask_node 1
    linera-chaos inject clock-skew 2 --by 400ms
    until_true 15 finds clock-skew
    until_true 15 finds clock-stopped
    [[ "$(says clock-stopped)" == 'node 2 refuses statements: '* ]]
    [[ "$(says clock-skew)" == 'the clock of node 2 is '*' ms ahead of that of node 1; more than 250 ms stops a node: '*chronyc* ]]
    run ! on 2 'select 1' 5s
    [[ $output == *'the clock has stopped after a forward jump'* ]]
    [ "$(on 3 'insert into t values (101) returning k')" = 101 ]
    linera-chaos heal
    until_true 15 finds_nothing
    serves() { [ "$(on 2 'select max(k) from t')" = 101 ]; }
    until_true 15 serves
}

@test "doctor names a clock that is far behind, and is not content before the corrected clock runs again" {
    local faults
    three_nodes
    ask_node 1
    faults=http://$(field_of 2 http)/api/v1/faults
    linera-chaos inject clock-skew 2 --by=-2s
    until_true 15 finds clock-skew
    curl -sf -X DELETE "$faults" # "linera-chaos heal" would wait for the node
    until_true 30 finds_nothing
    on 2 'select 1'
    linera-chaos inject clock-skew 2 --by=-2s
    is_silent() { [ "$(curl -s "$LINERA_HTTP/api/v1/nodes/2" | jq .node.live)" = false ]; }
    until_true 15 is_silent
    until_true 15 finds clock-skew
    [[ "$(says clock-skew)" == 'the clock of node 2 is '*' ms behind that of node 1'* ]]
    refute finds cut-off
    linera-chaos heal 3>&-
}

@test "doctor names a disk that is nearly full, and a node of another version" {
    three_nodes
    ask_node 1
    local place
    place=$(directory_of 2)
    BAD_DISK_LEFT=200000000 on_bad_disk linera-cluster restart "${place#n}" --dir "$LINERA_CLUSTER" 3>&-
    until_true 15 finds disk-nearly-full
    [[ "$(says disk-nearly-full)" == 'store 2 of node 2 has 190 MiB left on its disk and uses '*': free up disk space, or add a node' ]]
    # The same program but for its version: as long as the one it has.
    local version other
    version=$(linera-node --version | cut -d ' ' -f 2)
    other=${version%?}9
    sed "s/$version/$other/g" "$(command -v linera-node)" >"$BATS_TEST_TMPDIR/linera-node"
    chmod +x "$BATS_TEST_TMPDIR/linera-node"
    place=$(directory_of 3)
    sed -i "1s|.*|$BATS_TEST_TMPDIR/linera-node|" "$LINERA_CLUSTER/$place.command"
    linera-cluster restart "${place#n}" --dir "$LINERA_CLUSTER" 3>&-
    until_true 15 finds version-mismatch
    [[ "$(says version-mismatch)" == "node 3 runs $other, node 1 runs $version: finish the upgrade: "* ]]
}

@test "a client whose data has lost its quorum gets an error, keeps its connection, and is served when the quorum returns" {
    three_nodes
    ask_node 1
    linera-chaos inject kill 2
    linera-chaos inject kill 3
    client_of 1 psql -XAt -v VERBOSITY=sqlstate -c 'insert into t values (101)' >"$BATS_TEST_TMPDIR/insert" 2>&1 3>&- &
    until_true 15 finds quorum-lost
    run client_of 1 psql -XqAt <<EOF
select count(*) from t where k <= 100;
\! until [ -s "$BATS_TEST_TMPDIR/insert" ]; do sleep 0.1; done; linera-chaos heal 3>&- >&2
select count(*) from t where k <= 100;
EOF
    echo "$output"
    [ "$status" -eq 0 ]
    [[ "${lines[0]}" == 'ERROR:  no node answers for the data at '* ]]
    [ "${lines[-1]}" = 100 ]
    grep -x 'ERROR:  0800[67]' "$BATS_TEST_TMPDIR/insert" # not that it is done
}

@test "a cluster goes on with what is left when the disks of two nodes are lost and its operator says so" {
    three_nodes
    ask_node 1
    for n in 1 2 3; do linera-cluster kill "$n" --dir "$LINERA_CLUSTER"; done
    rm -r "$LINERA_CLUSTER"/n[23]
    linera-cluster restart 1 --dir "$LINERA_CLUSTER" 3>&- & # it waits for the others, and can be asked
    local restart=$!
    until_true 15 curl -sfo /dev/null "$LINERA_HTTP/health"
    until_true 15 finds quorum-lost
    [[ "$(says quorum-lost)" == *'if those are permanently lost: linera-admin recover' ]]
    run linera-admin recover 2 3 --yes
    [ "$status" -eq 1 ]
    [[ "$output" == *'may still be up; Stop it for good first'* ]]
    recovers() { read -rt 0.5 <> <(:) || linera-admin recover 2 3 --yes; }
    until_true 20 recovers
    wait "$restart"
    [ "$(on 1 'select count(*) from t')" = 100 ]
    linera-cluster restart 2 --dir "$LINERA_CLUSTER" 3>&-
    linera-cluster restart 3 --dir "$LINERA_CLUSTER" 3>&-
    await_replicas
    until_true 15 finds_nothing
    [ "$(on 5 'insert into t values (101); select count(*) from t')" = 101 ]
}

@test "nodes that are cut off are not considered lost, and cannot be declared lost" {
    three_nodes
    ask_node 1
    linera-chaos inject partition '1|2,3'
    until_true 15 finds cut-off
    [[ "$(says cut-off)" == 'node 2 is cut off from node 1'*'the node is not lost' ]]
    [[ "$(linera-admin doctor)" != *recover* ]]
    [ "$(on 2 'insert into t values (101) returning k')" = 101 ]
    is_not_called_down() { [[ "$(ask_node 2; says under-replicated)" == *'these nodes are silent, not down: 1;'* ]]; }
    until_true 15 is_not_called_down
    run linera-admin recover 2 3 --yes
    [ "$status" -eq 1 ]
    [[ "$output" == *'node 2 is cut off'* ]]
    linera-chaos heal
    until_true 15 finds_nothing
    [ "$(on 1 'select max(k) from t')" = 101 ]
}

@test "a node that only this machine reaches is not treated as lost" {
    three_nodes
    ask_node 1
    http=$(field_of 3 http)
    linera-cluster kill 2
    linera-cluster kill 3
    mkdir -p "$BATS_TEST_TMPDIR/third/api/v1"
    echo '{"node": 3}' >"$BATS_TEST_TMPDIR/third/api/v1/cluster"
    python3 -m http.server --directory "$BATS_TEST_TMPDIR/third" --bind "${http%:*}" "${http##*:}" >/dev/null 2>&1 3>&- &
    SESSIONS+=($!)
    tells_both() { [[ $(linera-admin doctor) == *"this machine can reach it at $http"* && $(says node-down) == 'node 2 '* ]]; }
    until_true 30 tells_both
    run -1 linera-admin recover 2 3 --yes
    [[ $output == *'node 3 is cut off, not lost'* ]]
}

@test "a node that returns after it was declared lost sets its data aside, and joins as a new node" {
    three_nodes
    ask_node 1
    linera-cluster kill 2
    linera-cluster kill 3
    until_true 15 finds quorum-lost
    recovers() { read -rt 0.5 <> <(:) || linera-admin recover 2 3 --yes; }
    until_true 20 recovers
    [ "$(on 1 'insert into t values (101); select count(*) from t')" = 101 ]
    linera-cluster restart 2 3>&-
    linera-cluster restart 3 3>&-
    [ "$(linera-admin node list | cut -f 1,2 | tail -2 | paste -sd ' ')" = $'4\tactive 5\tactive' ]
    linera-dump store --verify "$LINERA_CLUSTER"/n2.lost-* >/dev/null
    until_true 15 finds_nothing
    [ "$(on 5 'select count(*) from t')" = 101 ]
}

# Three nodes, of which the second and the third have what was there before them in tables, as they got it in snapshots.
three_nodes_with_tables() {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    local flags=(--chaos --user postgres --log-level warn)
    linera-cluster start --nodes 1 --dir "$LINERA_CLUSTER" -- "${flags[@]}" >/dev/null 3>&-
    on 1 "create table papers (id int primary key, text text); insert into papers
        select i, (select string_agg(md5((i * 10 + j)::text), '') from generate_series(0, 9) j) from generate_series(1, 20000) i" 20s
    # A catalog of many blocks: a start reads the first block of a table for the store's own keys, and keeps it in the cache.
    on 1 "$(for i in {1..8}; do printf "create view v$i as select '%010000d';" 0; done)"
    linera-cluster add --dir "$LINERA_CLUSTER" -- "${flags[@]}" >/dev/null 3>&-
    linera-cluster add --dir "$LINERA_CLUSTER" -- "${flags[@]}" >/dev/null 3>&-
    await_replicas
}

papers() { on "$1" 'select count(*), sum(id), min(text), max(text) from papers' 15s; }

# The new store is a new node. It need not be node 4: a request for an id that times out uses one up.
newest() { cluster_file | jq '[.nodes[].id] | max'; }
has_rejoined() { [ "$(newest)" -gt 3 ]; }
has_repaired() { [[ $(curl -s "http://$(field_of "$1" http)/api/v1/events?limit=1000") == *'no corrupt SSTable is left'* ]]; }
counter_of() { curl -s "http://$(field_of "$1" http)/metrics" | sed -n "s/^$2 //p"; }

# A flush writes node 2's own keys and the rows to one table, so that damage at its beginning affects the whole store.
mix_own_keys_with_rows() {
    has_flushed() { [ "$(counter_of 2 linera_storage_flush_bytes_total)" -gt 5000000 ]; }
    has_compacted() { [ "$(counter_of 2 linera_storage_compactions_running)" = 0 ]; }
    until_true 30 linera-admin range lease 1 --to 1
    for _ in 1 2 3 4 5; do on 1 "update papers set text = text || '!'" 15s; done
    until_true 30 has_flushed
    linera-cluster restart 2 --dir "$LINERA_CLUSTER" 3>&- # with an empty cache
    until_true 60 has_compacted
}

@test "after one damaged block in the last level, at most ten of 100 ranges are copied, and clients notice nothing" {
    three_nodes_with_tables
    ask_node 1
    local whole table copies
    whole=$(papers 1)
    for id in $(seq 200 200 19800); do until_true 30 linera-admin range split papers "$id" >/dev/null; done
    [ "$(linera-admin range list --no-header | wc -l)" -ge 100 ]
    linera-admin settings set range.pin_leases 1
    linera-cluster kill 2 --dir "$LINERA_CLUSTER"
    table=$(linera-dump manifest "$LINERA_CLUSTER/n2" -F ndjson | jq -s 'map(select(.level == 6)) | max_by(.size) | .number')
    table=$(printf '%s/n2/%012d.sst' "$LINERA_CLUSTER" "$table")
    printf damage | dd of="$table" bs=1 seek=3000000 conv=notrunc status=none
    linera-cluster restart 2 --dir "$LINERA_CLUSTER" 3>&-
    linera-admin settings set range.pin_leases 2
    reads_until_repaired() {
        [ "$(papers 2)" = "$whole" ] || touch "$BATS_TEST_TMPDIR/noticed"
        has_repaired 2 && [ ! -e "$table" ]
    }
    until_true 60 reads_until_repaired
    [ ! -e "$BATS_TEST_TMPDIR/noticed" ]
    copies=$(counter_of 2 linera_raft_snapshots_installed_total)
    echo "$copies ranges were copied"
    ((copies >= 1 && copies <= 10))
    refute has_rejoined
    refute finds table-damaged
    linera-admin range check
}

@test "a parallel scan at the leaseholder succeeds despite a damaged index block" {
    three_nodes_with_tables
    ask_node 1
    local whole table offset
    whole=$(papers 1)
    on 1 'analyze papers' 15s
    linera-admin settings set range.pin_leases 1
    linera-cluster kill 2 --dir "$LINERA_CLUSTER"
    table=$(linera-dump manifest "$LINERA_CLUSTER/n2" -F ndjson | jq -s 'max_by(.size) | .number')
    table=$(printf '%s/n2/%012d.sst' "$LINERA_CLUSTER" "$table")
    offset=$(linera-dump sst --show blocks "$table" -F ndjson | jq -es 'map(select(.kind == "index" and .level == 1)) | .[1].offset')
    printf damage | dd of="$table" bs=1 seek="$offset" conv=notrunc status=none
    linera-cluster restart 2 --dir "$LINERA_CLUSTER" 3>&-
    linera-admin settings set range.pin_leases 2
    until_true 30 linera-admin range lease 1 --to 2
    [ "$(papers 2)" = "$whole" ]
    until_true 60 has_repaired 2
}

# damage_large_tables MIB: overwrite one MiB from there in node 2's large tables. A compaction may remove one meanwhile, which must not be recreated.
damage_large_tables() {
    find "$LINERA_CLUSTER/n2" -ignore_readdir_race -name '*.sst' -size +1M \
        -exec dd if=/dev/urandom of={} bs=1M seek="$1" count=1 conv=notrunc,nocreat status=none ';' -print | grep sst
}

@test "corruption of a running node's own keys does not affect clients, and the other nodes rebuild its store automatically" {
    three_nodes_with_tables
    ask_node 1
    mix_own_keys_with_rows
    local whole urls
    whole=$(papers 1)
    urls=$(cluster_file | jq -r '[.nodes[].sql | "postgresql://postgres@\(.)/defaultdb"] | join(",")')
    linera-chaos workload register --url "$urls" --rate 300 --duration 8s >"$BATS_TEST_TMPDIR/history" 3>&- &
    local clients=$!
    until_true 60 grep -qs '"ok"' "$BATS_TEST_TMPDIR/history" # they are at work
    until_true 30 damage_large_tables 0
    # Now it is the one that reads, unless its own clients have met the damage already and its replica is gone.
    linera-admin range lease 1 --to 2 || grep -q 'the store is damaged' "$LINERA_CLUSTER/n2.log"
    [ "$(papers 1)" = "$whole" ]
    until_true 20 has_rejoined
    await_replicas
    until_true 15 finds_nothing
    until_true 30 linera-admin range lease 1 --to "$(newest)" >"$BATS_TEST_TMPDIR/range"
    [ "$(cut -f 7 "$BATS_TEST_TMPDIR/range")" -gt 5000000 ] # bytes, all of which came in a snapshot
    [ "$(papers "$(newest)")" = "$whole" ]
    wait $clients
    linera-chaos check "$BATS_TEST_TMPDIR/history"
    jq -se 'map(select(.error != null and (.error | startswith("XX")))) | length == 0' "$BATS_TEST_TMPDIR/history"
}

@test "a node that is told to stop while it takes its damaged store down ends without a crash" {
    three_nodes_with_tables
    ask_node 1
    mix_own_keys_with_rows
    local pid
    pid=$(field_of 2 pid)
    # A statement that is under way keeps the node from being down at once.
    PGOPTIONS='' client_of 2 psql -X -c 'select pg_sleep(600)' >/dev/null 2>&1 3>&- &
    SESSIONS+=($!)
    is_sleeping() { [ "$(on 1 "select count(*) from pg_stat_activity where query = 'select pg_sleep(600)'")" = 1 ]; }
    until_true 30 is_sleeping
    until_true 30 damage_large_tables 0
    meets_damage() {
        grep -q 'the store is damaged; it is to be rebuilt' "$LINERA_CLUSTER/n2.log" || { linera-admin range lease 1 --to 2 && papers 1 && false; }
    }
    until_true 60 meets_damage
    kill "$pid"
    until_true 60 has_exited "$pid"
    refute grep 'assertion failed\|crashed' "$LINERA_CLUSTER/n2.log"
}

@test "corruption that only a compaction finds is repaired too, even while another node is missing" {
    three_nodes_with_tables
    ask_node 1
    local whole
    until_true 30 linera-admin range lease 1 --to 1
    linera-cluster kill 3 --dir "$LINERA_CLUSTER"
    # In the middle, where only rows lie: the store reads its own keys, at the beginning, while it applies entries.
    until_true 30 damage_large_tables 2
    # The tables of the snapshot may have been merged already. More than a memtable of new versions makes another compaction necessary.
    for _ in 1 2 3 4 5; do on 1 "update papers set text = text || '!'" 15s; done
    compaction_fails() { grep -q 'a compaction failed' "$LINERA_CLUSTER/n2.log"; }
    until_true 20 compaction_fails
    whole=$(papers 1)
    until_true 30 has_repaired 2
    linera-cluster restart 3 --dir "$LINERA_CLUSTER" 3>&-
    until_true 15 finds_nothing
    until_true 30 linera-admin range lease 1 --to 2
    [ "$(papers 2)" = "$whole" ]
    refute has_rejoined
}

@test "a damaged store that nobody can replace yet lets the other one serve" {
    three_nodes_with_tables
    ask_node 1
    local whole
    whole=$(papers 1)
    linera-cluster restart 2 --dir "$LINERA_CLUSTER" 3>&- # with an empty cache
    linera-cluster kill 3 --dir "$LINERA_CLUSTER"
    until_true 15 finds node-down
    until_true 30 damage_large_tables 2
    until_true 15 linera-admin range lease 1 --to 2
    [ "$(papers 1)" = "$whole" ]
    [ "$(papers 2)" = "$whole" ]
}

@test "a node waits, rather than fail, when the one that it asks has a damaged store that nobody can replace yet" {
    three_nodes_with_tables
    ask_node 2
    local whole
    on 1 "$(for i in {1..8}; do printf "create view w$i as select '%010000d';" 0; done)"
    mix_own_keys_with_rows # and node 2 has not read the catalog from its own tables
    whole=$(papers 1)
    linera-cluster kill 3 --dir "$LINERA_CLUSTER"
    on 1 'create table later (k int)' 15s # node 3 lacks this entry, so that it cannot win against node 2
    # Only tables with the store's own keys: other damage would be repaired.
    damage_own_keys() { # fails if a compaction replaces a file meanwhile
        local numbers number table size
        numbers=$(linera-dump manifest "$LINERA_CLUSTER"/n2/*.manifest -F ndjson | jq 'select(.least | startswith("meta:")) | .number')
        [ -n "$numbers" ] || return
        for number in $numbers; do
            table=$(printf '%s/n2/%012d.sst' "$LINERA_CLUSTER" "$number")
            size=$(stat -c %s "$table") || return
            head -c $((size * 9 / 10)) /dev/urandom | dd of="$table" bs=1M conv=notrunc,nocreat status=none || return
        done
    }
    until_true 30 damage_own_keys
    until_true 30 linera-admin range lease 1 --to 2
    linera-cluster kill 1 --dir "$LINERA_CLUSTER"
    linera-cluster restart 3 --dir "$LINERA_CLUSTER" 3>&- &
    waits() { grep -q 'waiting for the other nodes.*checksum mismatch' "$LINERA_CLUSTER/n3.log"; }
    until_true 20 waits
    linera-cluster restart 1 --dir "$LINERA_CLUSTER" 3>&-
    wait $!
    until_true 20 has_rejoined
    await_replicas
    until_true 15 finds_nothing
    [ "$(papers "$(newest)")" = "$whole" ]
}

@test "a node stops in order while another one waits there for an id" {
    three_nodes
    linera-cluster kill 2
    linera-cluster kill 3
    linera-node --store "$BATS_TEST_TMPDIR/new" --join "$(sed -n '/^--rpc$/{n;p}' "$LINERA_CLUSTER/n1.command")" \
        --sql 127.0.0.1:0 --rpc 127.0.0.1:0 --http 127.0.0.1:0 >/dev/null 2>&1 3>&- &
    local joiner=$!
    run ! on 1 'insert into t values (0)' 1s # there is no quorum, for this row or for the id
    run timeout 60 linera-cluster stop
    kill -KILL $joiner
    [ "$status" -eq 0 ]
    run ! grep crashed "$LINERA_CLUSTER/n1.log"
}
