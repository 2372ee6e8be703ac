#!/usr/bin/env bats
# Follower read leases: they save calls, and their reads see every acknowledged write.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() { export LINERA_CLUSTER; }
teardown() { end_all; }

counter() { curl -s "http://$(field_of "$1" http)/metrics" | awk -v name="linera_$2" '$1 == name { print $2 }'; }

@test "a busy follower serves reads itself, and they see each write that another node has acknowledged" {
    three_nodes
    linera-admin settings set range.pin_leases 1 --http "http://$(field_of 1 http)"
    on 1 'create table c (k int primary key, v int); insert into c select generate_series(1, 100), 0'
    run -0 /usr/bin/python3 - "$(field_of 1 sql)" "$(field_of 2 sql)" <<'EOF'
import sys, psycopg2
def cursor(address):
    conn = psycopg2.connect(f"postgresql://postgres@{address}/defaultdb")
    conn.autocommit = True
    return conn.cursor()
writer, reader = map(cursor, sys.argv[1:3])
for v in range(1, 301):
    writer.execute("update c set v = %s where k = %s", (v, v % 100 + 1))
    for k in [v % 100 + 1, *range(1, 30)]:
        reader.execute("select v from c where k = %s", (k,))
        found = reader.fetchone()[0]
        assert found == max(v - (v - k + 1) % 100, 0), (v, k, found)
EOF
    [ "$(counter 2 loan_reads_total)" -gt 0 ]
    [ "$(counter 1 loan_warnings_total)" -gt 0 ]
}

@test "a node caches a table that is seldom written, and its cached reads see each change" {
    three_nodes
    linera-admin settings set range.pin_leases 1 --http "http://$(field_of 1 http)"
    linera-admin settings set range.replicas 1 --http "http://$(field_of 1 http)" # workers would prefer a replica to the cache
    on 1 'create table c (k int primary key, v int); insert into c select generate_series(1, 500), 0'
    run -0 /usr/bin/python3 - "$(field_of 1 sql)" "$(field_of 2 sql)" "$(field_of 2 http)" <<'EOF'
import re, sys, time, urllib.request, psycopg2
def cursor(address):
    conn = psycopg2.connect(f"postgresql://postgres@{address}/defaultdb")
    conn.autocommit = True
    return conn.cursor()
def rows(cursor, query):
    cursor.execute(query)
    return cursor.fetchall()
def hits():
    page = urllib.request.urlopen(f"http://{sys.argv[3]}/metrics").read().decode()
    return int(re.search(r"^linera_row_cache_reads_total (\d+)", page, re.M)[1])
writer, reader = map(cursor, sys.argv[1:3])
reader.execute("set linera.shipping = off")
queries = ["select * from c where k in (7, 300, 501) order by k", "select * from c where k between 60 and 70 order by k desc"]
def read_until_cached():
    wanted, before, deadline = [rows(writer, q) for q in queries], hits(), time.time() + 120
    while hits() < before + 100:
        assert time.time() < deadline
        for _ in range(20):
            assert [rows(reader, q) for q in queries] == wanted
for change in ("update c set v = 1 where k = 7", "delete from c where k = 65", "insert into c values (501, 2)", "update c set v = v + 1", "truncate c"):
    read_until_cached()
    writer.execute(change)
    assert [rows(reader, q) for q in queries] == [rows(writer, q) for q in queries], change
    time.sleep(0.6)  # frequent writes would end the caching
EOF
}

# The writer's timestamp comes from its gateway, so it may arrive in the reader's uncertainty, between two batches of the scan.
@test "a READ COMMITTED scan at a follower does not fail for the writes of another gateway" {
    three_nodes
    linera-admin settings set range.pin_leases 1 --http "http://$(field_of 1 http)"
    on 1 'create table b (k int primary key, v int); insert into b select generate_series(1, 200), 0'
    printf '%s\n' '\set k random(1, 100)' 'update b set v = v + 1 where k in (:k, :k + 100);' '\sleep 1 ms' >"$BATS_TEST_TMPDIR/write.sql"
    printf '%s\n' 'begin isolation level read committed;' 'select sum(v) from b;' 'commit;' >"$BATS_TEST_TMPDIR/read.sql"
    export PGOPTIONS='-c linera.shipping=off'
    client_of 3 pgbench -n -t 500 -f "$BATS_TEST_TMPDIR/write.sql" >/dev/null 3>&- &
    run -0 client_of 2 pgbench -n -c 2 -t 500 -f "$BATS_TEST_TMPDIR/read.sql"
    wait $!
    [[ $output == *'number of failed transactions: 0 '* ]]
}

# The cursor first comes to the leaseholder after the write, which lies within the uncertainty of its snapshot.
@test "a READ COMMITTED cursor or portal at a follower neither sees nor fails for a write that follows its opening" {
    three_nodes
    linera-admin settings set range.pin_leases 1 --http "http://$(field_of 1 http)"
    on 1 'create table b (k int primary key, v int); insert into b values (1, 0)'
    PYTHONPATH=$BATS_TEST_DIRNAME/../diff run -0 /usr/bin/python3 -B - "$(field_of 1 sql)" "$(field_of 2 sql)" <<'EOF'
import sys
from wire import Client
writer, reader = (Client(host, int(port), "defaultdb") for host, port in (address.split(":") for address in sys.argv[1:3]))
reader.query("set linera.shipping = off")
rows = "select -1 from generate_series(1, 5000) union all select v from b"
for v in range(10):
    reader.query("begin isolation level read committed")
    if v % 2 == 0:
        reader.query(f"declare c cursor for {rows}; move 1 in c")
    else:
        reader.ask(f'P "" - {rows}', 'B c "" - - -', "E c 1", "S")
    writer.query("update b set v = v + 1")
    result = reader.query("move 4999 in c; fetch all from c")[-1]
    assert result.rows == [(str(v),)], (v, result.state, result.rows)
    reader.query("commit")
EOF
}
