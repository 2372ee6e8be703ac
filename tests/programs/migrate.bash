# What the tests of linera-admin migrate share. Load it after `common`.
load replication

setup() {
    replicating_node
    TARGET="$LINERA dbname=shop"
}

migrate() { linera-admin migrate "$@" --source "$SOURCE" --target "$TARGET"; }
reports() { [ "$(migrate status -F json | jq -r ".migration.$1")" = "$2" ]; }
is_fenced() { refuses 'is read-only' at "$1" 'begin read write; insert into t default values; commit'; }

# shop SERVER [DATABASE_OPTIONS]
shop() {
    at "$1" "create database old ${2:-}" "create role app login password 'secret'"
    SOURCE="$1 dbname=old password=secret"
    at "$SOURCE" "create table t (k serial primary key, v text); insert into t (v) values ('a'), ('b'); grant all on t to app;
        create table \"o'dd\" (a int, twice int generated always as (2 * a) stored, k int generated always as identity primary key);
        create table log (a int) partition by list (a); create table log1 partition of log default; alter table log1 replica identity full;
        alter table log owner to app; insert into log values (1), (1); create type span as range (subtype = float8);
        create materialized view z as select count(*) from t; create materialized view a as table z; create extension pg_trgm;
        create table word (k text primary key, n int); insert into word values ('a', 1), ('B', 1), ('c', 1)"
}
postgres_shop() { replicating_postgres && shop "$POSTGRES" "$@"; }

# The same in a second cluster, whose process is NODE_PID. `q` still asks the first.
linera_shop() {
    local port=$PGPORT
    start_node "$BATS_TEST_TMPDIR/blue" --subscribe-from 127.0.0.1
    PGPORT=$port
    shop "host=127.0.0.1 port=$SQL_PORT user=postgres" "$@"
}

# open_transaction CONNECTION SQL: it stays open until end_transaction SQL.
open_transaction() {
    mkfifo "$BATS_TEST_TMPDIR/in"
    psql -X -At -v ON_ERROR_STOP=1 -d "$1" <"$BATS_TEST_TMPDIR/in" >"$BATS_TEST_TMPDIR/out" 2>&1 3>&- &
    SESSION=$!
    exec 8>"$BATS_TEST_TMPDIR/in"
    echo "begin isolation level repeatable read; $2; select 'open';" >&8
    until_true 30 grep -q open "$BATS_TEST_TMPDIR/out"
}
end_transaction() {
    echo "$1; \\q" >&8 # one write: after an error, psql is gone before a second
    wait "$SESSION"
}
