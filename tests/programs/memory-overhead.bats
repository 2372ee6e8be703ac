#!/usr/bin/env bats
# Memory use stays proportional to the work, or the error explains why not.

load common
load cluster
stable_leases
load dialogue

address_space_mib() { awk '/^VmSize/ { print int($2 / 1024) }' "/proc/$(field_of "$1" pid)/status"; }

@test "thousands of advisory locks follow a lease without a stack for each" {
    three_nodes
    lead_from 1
    connect a 3
    say a 'select count(pg_advisory_lock(i)) from generate_series(1, 2000) i' 2000
    local before=$(($(address_space_mib 2) + $(address_space_mib 3)))
    lead_from 2
    say a 'select count(*) filter (where pg_advisory_unlock(i)) from generate_series(1, 2000) i' 2000
    local grown=$(($(address_space_mib 2) + $(address_space_mib 3) - before))
    echo "grown by $grown MiB"
    [ "$grown" -lt 600 ]
}

@test "a store in memory says that it cannot spill writes that are larger than --sql-memory" {
    start_node mem: --sql-memory 32MiB
    q 'create table t (k int primary key, v text); create table u (like t)'
    local i statement
    for i in 0 1 2 3 4; do
        q "insert into t select k, repeat('x', 200) from generate_series($i * 50000, $i * 50000 + 49999) k"
    done
    for statement in "update t set v = v || 'y'" 'delete from t' 'insert into u select * from t'; do
        run q "$statement"
        echo "$statement: $output"
        [[ $status -eq 0 || $output == *'this store cannot spill writes to disk'* ]]
    done
    [[ $output == *'cannot spill'* ]]
}

@test "an advisory lock on another node is charged for its lock claim and its remote lock owner" {
    three_nodes
    lead_from 1
    counted() { curl -s "http://$(field_of "$1" http)/metrics" | awk '$1 == "linera_sql_memory_bytes" { print $2 }'; }
    is_remote() { (($(counted "$1") > 2000 * 2400)); }
    connect a 1
    connect b 3
    say a 'select count(pg_advisory_lock(i)) from generate_series(1, 2000) i' 2000
    say b 'select count(pg_advisory_lock(-i)) from generate_series(1, 2000) i' 2000
    (($(counted 1) < 2000 * 2400))
    is_remote 3
    lead_from 2
    until_true 30 is_remote 1
}
