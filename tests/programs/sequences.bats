#!/usr/bin/env bats
# Sequences through several nodes. Gaps at moves of the lease are tested in the simulator, where no election comes by chance.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_CLUSTER; }

# values SEQUENCE COUNT
values() { q "select nextval('$1') from generate_series(1, $2)" | paste -sd ' '; }

# Each of the nodes gives a value above $last, and the next one shows it.
rises_through() {
    local node value shown listed
    for node; do
        read -r shown listed value < <(on "$node" "select last_value from s; select last_value from pg_sequences; select nextval('s')" 60s | paste -sd ' ')
        [ "$shown" -ge "$last" ]
        [ "$listed" -ge "$last" ]
        [ "$value" -gt "$last" ]
        last=$value
    done
}

@test "values rise through all nodes, also after setval() and the death of a node" {
    three_nodes
    last=$(on 2 "create sequence s; select nextval('s')" 60s)
    rises_through 1 2 3 1
    last=$(on 3 "select setval('s', 1000)" 60s)
    rises_through 2 1 3
    on 2 "select setval('s', 5, false)" 60s
    [ "$(on 1 "select last_value, is_called from s" 60s)" = '5|f' ]
    last=$(on 3 "select nextval('s')" 60s)
    [ "$last" -lt 1000 ]
    linera-chaos inject kill 1
    rises_through 2 3 2
}

@test "a statement of many rows takes its values in few writes, and skips none" {
    three_nodes
    proposals() { for http in $(cluster_file | jq -r '.nodes[].http'); do curl -s "http://$http/metrics"; done | awk '/^linera_raft_proposals_total/ { n += $2 } END { print n }'; }
    on 1 'create table s (id serial, k int)' 60s
    before=$(proposals)
    on 1 'insert into s (k) select generate_series(1, 20000)' 60s
    seq 20000 | client_of 1 psql -Xqc 'copy s (k) from stdin'
    [ $(($(proposals) - before)) -lt 300 ] # 1,250 with 32 values each
    [ "$(on 1 "select count(distinct id), max(id), nextval('s_id_seq') from s" 60s)" = '40000|40000|40001' ]

    # As in PostgreSQL, a row that WHERE rejects takes a value, and one that ON_ERROR skips takes none.
    on 1 "alter database defaultdb set linera.dialect = '17'" 60s
    before=$(proposals)
    seq 20000 | client_of 2 psql -Xqc 'copy s (k) from stdin where k % 4 = 1'
    seq 20000 | sed '/0$/s/$/x/' | client_of 3 psql -Xqc 'copy s (k) from stdin (on_error ignore)'
    [ $(($(proposals) - before)) -lt 300 ]
    [ "$(on 1 "select count(distinct id), max(id), nextval('s_id_seq') from s" 60s)" = '63000|78001|78002' ]
}

@test "bounds, cycles and caches are used up" {
    start_node
    q 'create sequence a maxvalue 3; create sequence b increment -2 minvalue 1 maxvalue 5 cycle cache 2'
    [ "$(values a 3)" = '1 2 3' ]
    run -1 q "select nextval('a')"
    [[ "$output" == *'reached maximum value of sequence "a" (3)'* ]]
    [ "$(values b 7)" = '5 3 1 5 3 1 5' ]
    q 'create sequence c cache 1000000000000'
    [ "$(values c 2) $(values c 1)" = '1 2 1000000000001' ]
    q 'create sequence d minvalue -9223372036854775808 increment 9223372036854775807 cycle'
    [ "$(values d 4)" = '-9223372036854775808 -1 9223372036854775806 -9223372036854775808' ]
}

@test "ALTER SEQUENCE discards a session's cache" {
    start_node
    q 'create sequence s cache 10'
    [ "$(q "select nextval('s'); alter sequence s increment 100; select nextval('s')" | paste -sd ' ')" = '1 110' ]
}

@test "a restart skips no value, and a crash after a new increment repeats none" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create sequence s'
    [ "$(values s 2)" = '1 2' ]
    end_node
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(values s 1)" = 3 ]
    q 'alter sequence s increment 100'
    [ "$(values s 2)" = '103 203' ]
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/store"
    [ "$(values s 1)" -gt 203 ]
}

@test "a rollback of ALTER SEQUENCE undoes the values that followed it" {
    start_node
    q 'create sequence s'
    [ "$(values s 3)" = '1 2 3' ]
    [ "$(q "begin; alter sequence s maxvalue 3 cycle; select nextval('s'); rollback; select nextval('s')" | paste -sd ' ')" = '1 4' ]
    [ "$(q "begin; alter sequence s as int; select setval('s', 1, false); rollback; select nextval('s')" | paste -sd ' ')" = '1 5' ]
    [ "$(q "alter sequence s start 2; select last_value, is_called from s; select nextval('s')" | paste -sd ' ')" = '5|t 6' ]
}

@test "workers take reserved values themselves, in order, and see setval() immediately" {
    LINERA_WORKERS=2 start_node
    q 'create sequence s; create sequence down increment -3 minvalue -100 cycle'
    calls() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk '$1 ~ /env_thread_calls_total/ && $1 != "#" { sum += $2 } END { print sum }'; }
    before=$(calls)
    q "do \$\$ begin for i in 1..2000 loop assert nextval('s') = i; end loop; end \$\$"
    [ "$(calls)" -gt "$before" ]
    [ "$(calls)" -lt $((before + 500)) ]
    q "do \$\$ begin for i in 0..99 loop assert nextval('down') = -1 - i % 34 * 3; end loop; end \$\$"
    [ "$(q "select nextval('s'), nextval('s'), setval('s', 7), nextval('s'), nextval('s'), (select last_value from s)")" = '2001|2002|7|8|9|9' ]
    q 'create table drawn (n bigint primary key)'
    pgbench -n -c 4 -t 200 -f - <<<"insert into drawn values (nextval('s'))" >/dev/null
    [ "$(q 'select count(*), min(n), max(n) from drawn')" = '800|10|809' ]
}
