#!/usr/bin/env bats
# Workers send reads to the workers of other nodes, and call neither store thread for them.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

sum_of() { curl -s --cacert a/certs/ca.crt --cert a/certs/client.postgres.crt --key a/certs/client.postgres.key "https://$(address "$1" http)/metrics" |
    awk -v name="^linera_$2" '$1 ~ name { sum += $2 } END { print sum + 0 }'; }
calls() { echo $(($(sum_of a env_thread_calls_total) + $(sum_of b env_thread_calls_total))); }
leads_all() { as_admin a range list --format json | jq -e '[.ranges[].leaseholder] | unique == [1]' >/dev/null; }

# Each statement fails unless its result is right.
read_at_b() {
    PGOPTIONS='-c linera.shipping=off' pgbench -n -M prepared -c 8 -t "$1" -f reads.sql "postgresql://postgres@$(address b sql)/defaultdb" >/dev/null
}

reads_directly() {
    local reads calls
    reads=$(sum_of b worker_remote_reads_total) calls=$(calls)
    read_at_b 100 || exit
    reads=$(($(sum_of b worker_remote_reads_total) - reads)) calls=$(($(calls) - calls))
    echo "3200 statements: $reads direct reads, $calls cross-thread calls"
    ((reads > 2400 && reads <= 3300 && calls < 1600))
}

@test "point reads, short scans, index lookups and batches pass through neither store thread, with TLS" {
    stable_leases
    export LINERA_KNOB_SEED=0
    three_with_tls --workers 2
    as_admin a settings set node.follower_reads 0
    as_admin a settings set range.pin_leases 1
    eventually leads_all
    sql a 'create table c (k int primary key, u int unique, v int); insert into c select i, -i, 2 * i from generate_series(1, 1000) i; analyze c'
    cat >reads.sql <<'EOF'
\set k random(1, 990)
\set next :k + 7
\set u -:k
select 1 / count(*) from c where k = :k and v = 2 * k;
select 1 / (count(*) = 8)::int from c where k between :k and :next;
select 1 / count(*) from c where u = :u and v = -2 * u;
select 1 / (count(*) = 2)::int from c where k in (:k, :next);
EOF
    eventually reads_directly
    # The connections are made again after the leaseholder has restarted.
    stop a
    start a --certs a/certs --workers 2
    eventually leads_all
    eventually reads_directly
}
