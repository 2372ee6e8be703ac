#!/usr/bin/env bats
# The result cache returns what the query would return.

load common
load cluster

export LINERA_FORCE_RESULT_CACHE=1

# One worker, so that all sessions use the same cache.
play() {
    LINERA_KNOB_SEED=0 LINERA_WORKERS=1 start_node "$BATS_TEST_TMPDIR/store"
    /usr/bin/python3 -B "$BATS_TEST_DIRNAME/result_cache_cases.py" "$1" "$HTTP_PORT"
}

hits() { curl -s "http://$1/metrics" | awk '/^linera_sql_result_cache.*"hit"/ { print $2 }'; } # ADDRESS

@test "a write is seen wherever the query has read, also where it found nothing" { play writes; }
@test "a bulk load is seen, and so is a temporary table with the same name" { play loads; }
@test "a hit respects snapshots, own writes and serializability" { play transactions; }
@test "no entry survives TRUNCATE, RESTORE, PURGE, UNDROP or other DDL" { play schema_changes; }
@test "a hit locks its partitions, and misses no new one" { play partitions; }
@test "an entry gives no session the privileges or the rows of another" { play privileges; }
@test "settings, parameters and result formats do not mix" { play settings; }
@test "metrics and EXPLAIN tell why a query is not cached" { play reasons; }
@test "entries stay within the memory limit of their role, and outlive their session" { play memory; }

@test "a write at one node is seen by remote, distributed and forwarded queries of another" {
    LINERA_WORKERS=1 three_nodes
    lead_from 1
    local count=100 way node before
    for way in '2 off off' '2 off forced' '1 always off'; do
        # shellcheck disable=SC2086 # the node that runs the query, and two settings
        set -- $way
        node=$(field_of "$1" http) before=$(hits "$node")
        on 1 "alter role postgres set linera.shipping = $2; alter role postgres set linera.distribution = $3"
        for _ in 1 2 3 4; do
            on 3 "insert into t values ($((++count)))"
            for _ in 1 2 3; do [ "$(on 2 'select count(*) from t')" = "$count" ]; done
        done
        [ "$(hits "$node")" -gt "$before" ]
    done
}

@test "sessions that share plans and results keep their own privileges and names" {
    local name
    for name in roles names; do
        LINERA_WORKERS=1 start_node
        /usr/bin/python3 "$BATS_TEST_DIRNAME/shared_plan_cases.py" "$name" "$HTTP_PORT"
        [ "$(hits "127.0.0.1:$HTTP_PORT")" -gt 0 ]
        end_node
    done
}
