#!/usr/bin/env bats
# What needs more memory than there is fails alone: its session, the others and the node go on.
bats_require_minimum_version 1.5.0
load common

# state_of SQL: the SQLSTATE that it fails with.
state_of() { psql -X -q -At -v VERBOSITY=sqlstate -c "$1" 2>&1 >/dev/null | sed -n 's/^ERROR: *//p'; }

@test "a value, a row, a group or a message that exceeds free memory fails with 53200, and the node continues" {
    start_node mem: --sql-memory 48MB
    while read -r sql; do
        echo "$sql"
        [ "$(state_of "$sql")" = 53200 ]
        [ "$(q 'select 1')" = 1 ]
    done <<'END'
select repeat('x', 60000000)
select a, a, a from (select repeat('x', 20000000) a offset 0) t
select length(a || a || a || a) from (select repeat('x', 10000000) a offset 0) t
select length(format('%s%s%s%s%s', a, a, a, a, a)) from (select repeat('x', 10000000) a offset 0) t
select length(string_agg(repeat('x', 1000000), ',')) from generate_series(1, 60)
select array_length(array_agg(repeat('x', 1000000)), 1) from generate_series(1, 60)
select count(*) from (select a, a b, a c, a d, a e, a f from (select repeat('x', 9000000) a offset 0) t order by 1, 2 offset 0) u
select length(replace(repeat('x', 1000), 'x', repeat('y', 100000)))
select length(lpad('x', 50000000, 'ab'))
copy (select a, a, a from (select repeat('x', 20000000) a offset 0) t) to stdout
END
}

@test "open large objects count against the limit, and pg_largeobject may exceed it" {
    start_node "$BATS_TEST_TMPDIR/store" --sql-memory 16MB
    q "select lo_create(7), lo_from_bytea(6, 'a'), lo_from_bytea(8, 'bc')"
    [ "$(state_of 'select count(lo_open(7, 262144)) from generate_series(1, 20000)')" = 53200 ]
    for i in {0..23}; do echo "select from lo_put(7, $i << 20, repeat('x', 1 << 20)::bytea);"; done | psql -Xq -v ON_ERROR_STOP=1
    [ "$(q 'select count(*), count(distinct (loid, pageno)), sum(length(data)) from pg_largeobject')" = '12290|12290|25165827' ]
    [ "$(q 'select sum(length(data)) from pg_largeobject where loid in (6, 7, 9)')" = 25165825 ]
    [ "$(q 'select (select sum(length(data)) from pg_largeobject where pageno = n) from generate_series(0, 1) n' | xargs)" = '2051 2048' ]
}

@test "a stream that lacks memory fails with 53200, and loses nothing" {
    local read="select sum(length(data)) > 12e6 from pg_logical_slot_peek_binary_changes('s', null, null)"
    start_node "$BATS_TEST_TMPDIR/store"
    q "create table t (v text); create role reader login replication; alter role reader set linera.max_memory = '24MB'"
    for write in "select from pg_logical_emit_message(true, 'p', repeat('x', 12 << 20))" "insert into t values (repeat('x', 12 << 20))"; do
        q "select from pg_create_logical_replication_slot('s', 'test_decoding')"
        q "$write"
        [ "$(PGUSER=reader state_of "$read")" = 53200 ]
        [ "$(q "$read")" = t ]
        q "select pg_drop_replication_slot('s')"
    done
}

@test "a message that exceeds free memory fails its statement, not its connection" {
    start_node mem: --sql-memory 32MB
    [ "$("$BATS_TEST_DIRNAME/send-parameter" 127.0.0.1 "$SQL_PORT" 1000000 | paste -sd' ')" = "1000000 1" ]
    [ "$("$BATS_TEST_DIRNAME/send-parameter" 127.0.0.1 "$SQL_PORT" 60000000 | paste -sd' ')" = "53200 1" ]
}

@test "a text whose tree would not fit is refused before it is parsed" {
    start_node mem: --sql-memory 32MB
    q 'create table t (a int, b text)'
    insert() { echo "insert into t values (0, 'x')"; seq -f ", (%.0f, 'x')" "$1"; }
    insert 5000 | psql -X -q -v ON_ERROR_STOP=1
    run -3 psql -X -q -v ON_ERROR_STOP=1 -v VERBOSITY=sqlstate < <(insert 100000)
    [[ "$output" == *53200* ]]
    [ "$(q 'select count(*) from t')" = 5001 ]
}

@test "an error that quotes a large value shows its beginning" {
    start_node mem: --sql-memory 64MB
    run psql -X -q -c "select repeat('x', 5000000)::int"
    [ "$status" -eq 1 ]
    [[ "${output:0:100}" == *'invalid input syntax for type integer: "xxx'* ]]
    [ "${#output}" -lt 1100000 ]
}

@test "a statement with much to do lets others run" {
    start_node mem:
    psql -X -q -c 'select count(*) from generate_series(1, 300000000000)' >/dev/null 2>&1 3>&- &
    local long=$!
    await_answer "select count(*) from pg_stat_activity where state = 'active' and query like '%300000000%' and pid <> pg_backend_pid()" 1
    [ "$(q 'select 1')" = 1 ]
    kill -0 "$long"
    q "select pg_cancel_backend(pid) from pg_stat_activity where query like '%300000000%' and pid <> pg_backend_pid()"
    run wait "$long"
}

@test "the text of an array takes memory by its size, and a template that does not fit in memory is refused" {
    start_node mem: --sql-memory 64MB
    [ "$(q "select cardinality(('{' || repeat('7,', 199999) || '7}')::int[])")" = 200000 ]
    run psql -X -v VERBOSITY=sqlstate -c "select to_char(now(), repeat('y', 10000000))"
    [[ $output == *53200* ]]
}

@test "statement_timeout ends a single call that would take hours" {
    start_node mem:
    local call
    # && takes a fraction of a second for these arrays, so it gets a batch of them.
    for call in "translate(repeat('a', 3000000), repeat('b', 1000000), '')" \
        "repeat('a', 3000000) like '%' || repeat('_', 1000000) || 'b'" \
        "case when g > 0 then array_fill(1, array[1000000]) end && array_fill(2, array[1000000]) from generate_series(1, 100000) g"; do
        PGOPTIONS="-c statement_timeout=200ms" run timeout 60 psql -X -v VERBOSITY=sqlstate -c "select $call"
        [[ $output == *57014* ]]
    done
}

@test "a line of COPY with ten million fields is refused for its fields" {
    start_node mem: --sql-memory 64MB
    q 'create table t (a text)'
    run psql -X -v VERBOSITY=sqlstate -c 'copy t from stdin (format csv, force_null (a))' < <(head -c 10000000 /dev/zero | tr '\0' ,)
    [[ $output == *22P04* ]]
}

@test "subqueries that each double an expression are planned in little memory" {
    start_node mem: --sql-memory 128MB
    q 'create table t as select 1::int8 as a'
    local query='select a from t'
    for _ in {1..40}; do query="select a + a as a from ($query) q"; done
    [ "$(q "select a from ($query) q where a > 0")" = $((1 << 40)) ]
}

@test "a large constant is freed with its statement, and the plans of an idle session are evicted for another session" {
    start_node mem: --sql-memory 48MB
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff python3 - "$SQL_PORT" <<'END'
import sys, wire

def state(client, sql):
    return client.query(sql)[-1].state

with wire.Client("127.0.0.1", int(sys.argv[1]), "defaultdb") as a, wire.Client("127.0.0.1", int(sys.argv[1]), "defaultdb") as b:
    large = "select length(repeat('x'::text, '25000000'::int))"
    for client in a, b, a:
        assert state(client, large) is None
    constants = ", ".join(["repeat('x'::text, '16000'::int)"] * 60)  # a megabyte of plan
    for i in range(15):
        assert state(a, f"prepare p{i} as select num_nulls(random(), {constants})") is None
        assert state(a, f"select num_nulls(random(), {constants}) as n{i}") is None
    assert state(b, large) is None
    assert a.query("execute p0")[0].rows == [("0",)]
END
}
