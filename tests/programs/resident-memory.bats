#!/usr/bin/env bats
# What sessions cause is counted in --sql-memory or returned, so the process grows by at most twice that limit.
load common

resident_mib() { awk -v field="$1:" '$1 == field { print int($2 / 1024) }' "/proc/$NODE_PID/status"; }

setup() {
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "sanitizers have their own allocator"
    start_node "$BATS_TEST_TMPDIR/store" --workers 16 --sql-memory 32MiB --cache 8MiB
}

# stays_within_limit SESSIONS THREADS SQL: each session runs the statement, and stays connected.
stays_within_limit() {
    local before
    before=$(resident_mib VmRSS)
    /usr/bin/python3 - "$@" <<'END'
import concurrent.futures, sys, psycopg2.errors
def run(session):
    session.autocommit = True
    try:
        session.cursor().execute(sys.argv[3].replace("TWO_MEGABYTES", "x" * 2000000))
    except (psycopg2.errors.OutOfMemory, psycopg2.errors.StatementTooComplex):
        pass
sessions = [psycopg2.connect("") for _ in range(int(sys.argv[1]))]
list(concurrent.futures.ThreadPoolExecutor(int(sys.argv[2])).map(run, sessions))
END
    echo "from $before to $(resident_mib VmHWM) MiB"
    (($(resident_mib VmHWM) - before <= 64))
}

@test "parallel helpers share the limit" {
    q 'create table t as select md5(i::text) from generate_series(1, 100000) i'
    q 'analyze t'
    # The block cache and the first use of each thread take 8 MiB, which --sql-memory does not cover.
    for _ in {1..16}; do q 'select max(reverse(md5)) from t'; done
    stays_within_limit 12 4 'select max(repeat(md5, 30000)) is null from t'
}

@test "workers do not all take the same free memory" { stays_within_limit 32 32 "select length(repeat(pg_backend_pid()::char, 20000000))"; }

@test "idle workers return what their statements have freed" {
    stays_within_limit 16 1 "select length(string_agg(repeat('x', 1000), '')) from generate_series(1, 7000)"
}

@test "idle parser threads keep no trees" {
    stays_within_limit 16 1 "select length('TWO_MEGABYTES')"
}

@test "idle sessions return the stack of a deep recursion" {
    q "create function down(n int) returns int language plpgsql as 'begin return down(n); end'"
    stays_within_limit 20 1 'select down(1)'
}

@test "advisory locks take no more memory than is counted for them" {
    local before
    before=$(resident_mib VmRSS)
    run psql -X -v VERBOSITY=sqlstate -c 'select count(pg_advisory_lock(i)) from generate_series(1, 500000) i'
    [[ $output == *53200* ]]
    echo "from $before to $(resident_mib VmHWM) MiB"
    (($(resident_mib VmHWM) - before <= 40))
}
