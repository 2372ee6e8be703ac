#!/usr/bin/env bats
# Reads that have lost conflicts queue for what they will write.
bats_require_minimum_version 1.5.0
load common
load cluster

metric() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | awk -v name="$1" '$1 == name {print $2}'; }

# One thread with two connections: the first reads, the second changes the row, the first loses. Prints each round's SQLSTATE.
lose_updates() { # STATEMENTS OF THE SECOND CONNECTION...
    /usr/bin/python3 - "http://127.0.0.1:$HTTP_PORT/metrics" "$@" <<'PYTHON'
import sys
import urllib.request
import psycopg2

first, second = psycopg2.connect(""), psycopg2.connect("")
for _ in range(6):
    first.cursor().execute("select n from counter where id = 1")
    for sql in sys.argv[2:]:
        second.cursor().execute(sql)
    second.commit()
    try:
        first.cursor().execute("update counter set n = 0 where id = 1")
        first.commit()
    except psycopg2.Error as e:
        print(e.pgcode)
        first.rollback()
    urllib.request.urlopen(sys.argv[1]).read()  # it asks all workers, so each has heard of the loss
PYTHON
}

start_with_counter() {
    start_node mem:
    q 'create table counter (id int primary key, n int); insert into counter values (1, 0)'
}

@test "fewer than 1 % of transactions that read, compute and write fail" {
    LINERA_BIN=${LINERA_BIN:-bin} "$BATS_TEST_DIRNAME/../bench/read-compute-write" check 3>&-
}

@test "a client that waits for its own other connection goes on, and no update is lost" {
    start_with_counter
    run lose_updates 'select n from counter where id = 1' 'update counter set n = n + 1 where id = 1'
    [ "$(uniq -c <<<"$output" | xargs)" = '6 40001' ]
    [ "$(metric linera_sql_adaptive_lock_timeouts_total)" = 1 ]
    [ "$(q 'select n from counter')" = 6 ]
}

@test "a writer that does not read waits behind adaptive locks only for a limited time" {
    start_with_counter
    PGOPTIONS='-c lock_timeout=20ms' run lose_updates 'update counter set n = n + 1 where id = 1'
    [ "$(uniq -c <<<"$output" | xargs)" = '6 40001' ]
    [ "$(metric linera_sql_adaptive_lock_timeouts_total)" -ge 1 ]
}

@test "linera.adaptive_locks = off learns nothing" {
    start_with_counter
    PGOPTIONS='-c linera.adaptive_locks=off' run lose_updates 'select n from counter where id = 1' 'update counter set n = n + 1 where id = 1'
    [ "$(uniq -c <<<"$output" | xargs)" = '6 40001' ]
    [ "$(metric linera_sql_adaptive_lock_waits_total)" = 0 ]
}

@test "a row that is read FOR UPDATE gets no adaptive lock when another read loses" {
    start_with_counter
    q 'create table rate (id int primary key, n int); insert into rate values (1, 0); insert into counter values (2, 0)'
    /usr/bin/python3 - <<'PYTHON'
import psycopg2

first, second = psycopg2.connect(""), psycopg2.connect("")


def begin(connection, row):
    connection.cursor().execute("select n from rate where id = 1")
    connection.cursor().execute(f"select n from counter where id = {row} for update")


losses = 0
for _ in range(15):  # enough for the level of the whole table
    try:
        begin(first, 1)
        second.cursor().execute("update rate set n = n + 1; select n from counter")
        second.commit()
        first.cursor().execute("update counter set n = n + 1 where id = 1")
        first.commit()
    except psycopg2.errors.SerializationFailure:
        losses += 1
        first.rollback()
assert losses == 15, losses
begin(first, 1)
begin(second, 2)
PYTHON
    [ "$(metric linera_sql_adaptive_lock_timeouts_total)" = 0 ]
}

# The number of guards that a block takes with its first read.
guards_of_read() {
    psql -X -q -At -c begin -c 'select n from counter where id = 1' -c "select count(*) from pg_locks where locktype = 'tuple'" | tail -n 1
}
is_guarded() { [ "$(guards_of_read)" = 1 ]; }

@test "what was learned survives a restart, on all workers" {
    start_node "$BATS_TEST_TMPDIR/store" --workers 1
    q 'create table counter (id int primary key, n int); insert into counter values (1, 0)'
    [ "$(guards_of_read)" = 0 ]
    PGOPTIONS='-c lock_timeout=20ms' lose_updates 'update counter set n = n + 1 where id = 1'
    end_node
    start_node "$BATS_TEST_TMPDIR/store" --workers 3
    until_true 60 is_guarded
    for _ in 1 2 3 4 5 6; do is_guarded; done
}

@test "a node that was down learns what the others have learned" {
    export LINERA_CLUSTER PGOPTIONS='-c linera.shipping=off -c lock_timeout=20ms'
    three_nodes
    on 1 'create table counter (id int primary key, n int); insert into counter values (1, 0)'
    linera-cluster kill 3
    on 1 'select from counter'
    HTTP_PORT=$(port_of 1 http) client_of 1 lose_updates 'update counter set n = n + 1 where id = 1'
    until_true 60 client_of 2 is_guarded
    linera-cluster restart 3
    until_true 60 client_of 3 is_guarded
}
