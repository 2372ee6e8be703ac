# What bats files share that have a cluster of three nodes, each a process that takes faults (see common.bash).

# The nodes with their current ids. linera-cluster is started only if cluster.json is out of date.
cluster_file() {
    local json file pid ready
    for file in "$LINERA_CLUSTER"/n*.pid; do
        if ! { read -r json <"$LINERA_CLUSTER/cluster.json" && read -r pid <"$file" && read -r ready <"${file%.pid}/addresses.json" &&
            [[ $ready =~ \"node\":([0-9]+) && $json == *"{\"id\":${BASH_REMATCH[1]},\"pid\":$pid,"* ]]; } 2>/dev/null; then
            linera-cluster status --dir "$LINERA_CLUSTER" --format json
            return
        fi
    done
    echo "$json"
}

# field_of N NAME: pid, dir, sql, rpc or http of the node with id N. jq takes longer to start than most statements run.
field_of() { [[ $(cluster_file) =~ \{\"id\":$1(,[^\}]*)?,\"$2\":\"?([^\",\}]*) ]] && echo "${BASH_REMATCH[2]}"; }

# port_of N [NAME]: the port of its sql address, or of another one.
port_of() { [[ $(field_of "$1" "${2:-sql}") =~ [0-9]+$ ]] && echo "${BASH_REMATCH[0]}"; }

# client_of N COMMAND...: a program that is a client of node N.
client_of() {
    local address
    address=$(field_of "$1" sql) || { echo "the cluster has no node $1" >&2; return 1; }
    shift
    PGHOST=${address%:*} PGPORT=${address#*:} PGUSER=postgres PGDATABASE=defaultdb "$@"
}

# on N SQL [TIMEOUT]: the default timeout only catches hangs. `make check-release` shortens it for the tests of failover.
on() { PGOPTIONS="-c statement_timeout=${3:-${LINERA_STATEMENT_TIMEOUT:-60s}}" client_of "$1" q "$2"; }

create_sample() { on 1 'create table t (k int primary key); insert into t select generate_series(1, 100)'; }

# A cluster for one test. Tests that inject no fault and change no setting can share one:
#
#     setup_file() { three_nodes; export LINERA_CLUSTER; }
#     setup() { fresh_schema; }
#     teardown_file() { linera-cluster stop; }
three_nodes() {
    LINERA_CLUSTER=${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/cluster
    linera-cluster start --nodes 3 --dir "$LINERA_CLUSTER" -- --chaos --user postgres --log-level warn ${LINERA_WORKERS:+--workers "$LINERA_WORKERS"} >/dev/null 3>&-
    create_sample
    await_replicas
}

# The old schema is renamed: dropping it would start background work that the next test might count.
fresh_schema() {
    on 1 "alter schema public rename to before_$BATS_TEST_NUMBER; create schema public"
    create_sample
}

# One node in each of eu, us and ap; psql and admin() ask the first.
three_regions() {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    linera-cluster start --regions eu,us,ap --dir "$LINERA_CLUSTER" -- --user postgres --log-level warn >/dev/null 3>&-
    # shellcheck disable=SC2034 # admin() reads it
    HTTP_PORT=$(port_of 1 http)
    PGPORT=$(port_of 1)
    export PGHOST=127.0.0.1 PGPORT PGUSER=postgres PGDATABASE=defaultdb
    await_replicas
}

# For awk: a node's calls to leaseholders, from its metrics. Left out are those that follow the clock, and so the speed of the machine.
# A read lease may expire during its renewal, and then one read goes to the leaseholder.
# shellcheck disable=SC2016,SC2034
CALLS='/^linera_rpc_call_seconds_count.*"kv"/ { all = $2 } /^linera_loan_renewals_total/ { timed += 2 * $2 } /^linera_lock_confirmations_total/ { timed += $2 }'
CALLS+=' END { if (all != "") print all - timed }'

# lead_from NODE: it gets all leases, and keeps them wherever the clients are.
lead_from() {
    local http range
    http=http://$(field_of 1 http)
    linera-admin settings set range.pin_leases "$1" --http "$http"
    for range in $(linera-admin range list -F tsv --no-header --http "$http" | cut -f 1); do
        until_true 30 linera-admin range lease "$range" --to "$1" --http "$http"
    done
}

# A busy machine can stall a node for 200 ms, which costs it its leases. After this call, new nodes of a test build tolerate 5 s.
# For tests that inject no faults, and whose results depend on where the leases are or on a sequence without gaps.
stable_leases() { export LINERA_SUPPORT_US=5000000; }

# Until every range has a voter on every node, and nothing else: a learner does not help a quorum.
await_replicas() { until_true 120 has_all_replicas; }
has_all_replicas() {
    local cluster
    cluster=$(cluster_file) && [[ $cluster =~ \"http\":\"([^\"]+) ]] || return
    [ "$(curl -s -m 30 "http://${BASH_REMATCH[1]}/api/v1/ranges" | jq --argjson cluster "$cluster" \
        '[.ranges[].replicas | map([.node, .type]) | sort] | unique == [$cluster.nodes | map([.id, "voter"]) | sort]')" = true ]
}

# await_statistics TABLE ROWS: the node collects them automatically after a large write. A manual ANALYZE would race with that.
await_statistics() { await_answer "select reltuples from pg_class where oid = '$1'::regclass" "$2"; }
