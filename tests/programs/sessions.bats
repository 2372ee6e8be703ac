#!/usr/bin/env bats
# Sessions and locks are those of the whole cluster, whichever node is asked.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load cluster

setup() {
    export LINERA_CLUSTER
    three_nodes
}

answers() { [ "$(on "$1" "$2" 30s 2>/dev/null)" = "$3" ]; }

# start_session NODE NAME SQL [DATABASE]: in the background; its output goes to the file NAME.
start_session() {
    PGAPPNAME=$2 client_of "$1" psql -X -d "${4:-defaultdb}" -c "$3" >"$BATS_TEST_TMPDIR/$2" 2>&1 3>&- &
}

# printed NAME TEXT
printed() { until_true 30 grep -q "$2" "$BATS_TEST_TMPDIR/$1"; }

@test "a third node finds the session that blocks another, and ends it" {
    local waiter="from pg_stat_activity where application_name = 'waiter'"
    start_session 2 holder 'delete from t where k = 1; select pg_sleep(600)'
    until_true 30 answers 3 "select application_name from pg_locks join pg_stat_activity using (pid) where locktype = 'tuple'" holder
    start_session 1 waiter 'delete from t where k = 1'
    until_true 30 answers 3 "select application_name from pg_stat_activity where pid in (select unnest(pg_blocking_pids(pid)) $waiter)" holder
    until_true 30 answers 3 "select pg_terminate_backend((pg_blocking_pids(pid))[1]) $waiter" t
    printed holder 'administrator command'
    printed waiter 'DELETE 1'
}

@test "DROP DATABASE ... WITH (FORCE) ends a session on another node" {
    on 1 'create database gone' 30s
    start_session 2 user 'select pg_sleep(600)' gone
    until_true 30 answers 3 "select numbackends from pg_stat_database where datname = 'gone'" 1
    on 3 'drop database gone with (force)' 30s
    printed user 'administrator command'
}

@test "a dead node costs a warning, not the query" {
    local id
    id=$(jq .node "$LINERA_CLUSTER/n3/addresses.json")
    linera-cluster kill 3
    run --separate-stderr -0 on 1 'select count(*) from pg_stat_activity where pid = pg_backend_pid()' 30s
    [ "$output" = 1 ]
    # shellcheck disable=SC2154 # set by run
    [[ "$stderr" == *"WARNING:  could not reach the sessions and locks of node $id"* ]]
}
