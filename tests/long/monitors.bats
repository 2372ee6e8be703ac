#!/usr/bin/env bats
# PostgreSQL's own monitoring tools against a cluster: they report no error, and their counts are those of a known load.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster

PATH=$PATH:$ROOT/build/exporter/usr/bin # where make check-long unpacks it

setup() {
    export LINERA_CLUSTER
    cd "$BATS_TEST_TMPDIR" || return
}

known_cluster() {
    three_nodes
    on 1 'create table counted (k serial primary key, v int); create user watcher in role pg_monitor'
    printf '%s\n' 'insert into counted (v) values (0) returning k \gset' 'update counted set v = 1 where k = :k;' >load.sql
}
# 3 times 50 inserts and as many updates, each a transaction, and one rollback.
known_load() {
    for node in 1 2 3; do client_of "$node" pgbench -n -t 50 -f load.sql >/dev/null; done
    on 2 'begin; select 1; rollback'
}
watcher_at() { echo "postgresql://watcher@$(cluster_file | jq -r ".nodes[$1].sql")/defaultdb?sslmode=disable"; }

@test "postgres_exporter scrapes without an error, and counts a load on all nodes" {
    command -v prometheus-postgres-exporter || skip "prometheus-postgres-exporter is not installed"
    known_cluster
    cat >queries.yaml <<'END'
pg_stat_user_tables:
  query: SELECT relname, n_tup_ins, n_tup_upd, idx_scan, n_live_tup FROM pg_stat_user_tables
  metrics: [relname: {usage: LABEL}, n_tup_ins: {usage: COUNTER}, n_tup_upd: {usage: COUNTER}, idx_scan: {usage: COUNTER}, n_live_tup: {usage: GAUGE}]
END
    port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
    DATA_SOURCE_NAME=$(watcher_at 0) prometheus-postgres-exporter --web.listen-address "127.0.0.1:$port" --extend.query-path queries.yaml \
        2>exporter.log 3>&- &
    SESSIONS+=($!)
    scrape() { curl -sf "http://127.0.0.1:$port/metrics" >"$1"; }
    value() { awk -v name="$2" '$1 ~ "^" name "($|[{])" && (!/datname/ || /"defaultdb"/) && (!/relname/ || /"counted"/) { print $2 + 0 }' "$1"; }
    growth() { echo $(($(value after "$1") - $(value before "$1"))); }
    until_true 30 scrape before
    known_load
    scrape after
    refute grep -i -e level=error -e level=warn exporter.log
    [ "$(value after pg_up) $(value after pg_exporter_last_scrape_error)" = '1 0' ]
    [ "$(growth pg_stat_database_tup_inserted) $(growth pg_stat_database_tup_updated) $(growth pg_stat_database_xact_rollback)" = '150 150 1' ]
    commits=$(growth pg_stat_database_xact_commit) # with the queries of one scrape
    ((commits >= 300 && commits < 330))
    for name in n_tup_ins n_tup_upd idx_scan n_live_tup; do [ "$(value after "pg_stat_user_tables_$name")" = 150 ]; done
}

@test "pg_activity shows the running, waiting and blocking sessions of all nodes" {
    command -v pg_activity || skip "pg_activity is not installed"
    known_cluster
    on 2 "begin; update t set k = k where k = 1; select pg_sleep(100), 'holder'" 0 3>&- &
    runs() { [ "$(on 1 "select count(*) from pg_stat_activity where query like '$1%'")" = 1 ]; }
    until_true 20 runs 'select pg_sleep'
    on 3 'delete from t where k = 1' 0 3>&- &
    until_true 20 runs delete
    cat >drive.exp <<'END'
set timeout 30
set stty_init "rows 40 columns 220"
spawn pg_activity [lindex $argv 0]
proc see {text} { expect -re $text {} timeout { exit 1 } eof { exit 1 } }
see {RUNNING QUERIES.*holder}
send 2
see {WAITING QUERIES.*delete from t}
send 3
see {BLOCKING QUERIES.*holder}
send q
expect eof
exit [lindex [wait] 3]
END
    TERM=xterm expect drive.exp "$(watcher_at 0)" >screen || { tail -c 3000 screen; false; }
    on 1 "select pg_terminate_backend(pid) from pg_stat_activity where query like 'select pg_sleep%'"
    refute grep -i -e traceback -e error screen
    sed 's/\x1b[^a-zA-Z]*[a-zA-Z]//g' screen | grep -E 'Sessions: 3/[0-9]+ total .* 3 active .* 1 waiting'
}
