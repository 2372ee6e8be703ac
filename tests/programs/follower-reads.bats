#!/usr/bin/env bats
# Historical reads at a follower: they need neither the leaseholder nor a writer's locks.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() {
    export LINERA_CLUSTER
    three_nodes
    lead_from 1
    linera-admin settings set node.follower_reads 0 --http "http://$(field_of 1 http)" # no read leases
    on 1 'create table c (k int primary key, v int); insert into c select generate_series(1, 100), 7'
}
teardown() { end_all; }

# with_follower CODE: Python with a writer at node 1, and a reader at node 2 that has `past` closed.
with_follower() {
    /usr/bin/python3 - "$(field_of 1 sql)" "$(field_of 2 sql)" "$(field_of 2 http)" <<EOF
import concurrent.futures, subprocess, sys, time, urllib.request, psycopg2
def cursor(address):
    conn = psycopg2.connect(f"postgresql://postgres@{address}/defaultdb")
    conn.autocommit = True
    return conn.cursor()
def metric(prefix):
    lines = urllib.request.urlopen(f"http://{sys.argv[3]}/metrics").read().decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("linera_" + prefix))
def now(c):
    c.execute("select clock_timestamp()::text")
    return c.fetchone()[0]
def total(at, c=None):
    c = c or reader
    c.execute(f"select sum(v) from c as of system time '{at}'")
    return c.fetchone()[0]
def await_closed(at):
    deadline, misses = time.monotonic() + 60, -1
    while misses != metric("closed_misses_total"):
        assert time.monotonic() < deadline
        misses = metric("closed_misses_total")
        assert total(at) == 700
writer, reader = map(cursor, sys.argv[1:3])
$1
EOF
}

@test "a follower serves historical reads without a request while a writer holds locks on the rows" {
    with_follower '
writer.execute("begin; update c set v = 0")
past = now(writer)
await_closed(past)
began, calls = time.monotonic(), metric("rpc_call_us_count{class=\"kv\"")
served, misses = metric("closed_reads_total"), metric("closed_misses_total")
for _ in range(300):
    assert total(past) == 700
calls = metric("rpc_call_us_count{class=\"kv\"") - calls
assert metric("closed_misses_total") == misses
assert metric("closed_reads_total") - served >= 300
# Only calls that follow the clock: two renew the lease on the catalogue every 150 ms, and one looks at the windows every second.
seconds = time.monotonic() - began
assert calls <= 2 * (2 + seconds / 0.15) + 2 + seconds, calls
writer.execute("commit")'
}

@test "a follower that is cut off serves only closed timestamps, and only while its catalog lease lasts" {
    with_follower '
def began_at(c, at):
    """The starts of the reads that are answered, up to the first that is not."""
    starts = []
    try:
        while True:
            start = time.monotonic()
            assert total(at, c) == 700
            starts.append(start)
    except psycopg2.Error as e:
        assert e.pgcode in ("57014", "08006"), e
    return starts
def cut_off():
    """The time of the cut, and the starts of the answered reads."""
    past = now(writer)
    await_closed(past)
    reader.execute("set statement_timeout = 1000")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        starts = pool.submit(began_at, reader, past)
        subprocess.run(["linera-chaos", "inject", "partition", "2|1,3"], check=True)
        cut = time.monotonic()
        assert began_at(other, now(writer)) == []
        return cut, starts.result()
other = cursor(sys.argv[2])
other.execute("set statement_timeout = 1000")
# The lease lasts for 300 ms at most. A busy machine may need longer to make the cut.
for _ in range(20):
    cut, starts = cut_off()
    assert all(start < cut + 0.3 for start in starts)
    if any(start > cut for start in starts):
        break
    subprocess.run(["linera-chaos", "heal"], check=True)
    reader.execute("reset statement_timeout")
else:
    assert False, "no read was answered after the cut"'
}
