# What the tests of logical replication share: a node that may subscribe, and a PostgreSQL that may publish. Load it after `common`.
load dumps

# replicating_node [FLAG...]: the same store each time. LINERA is its connection string without a database.
replicating_node() {
    start_node "$BATS_TEST_TMPDIR/store" --subscribe-from 127.0.0.1 "$@"
    export LINERA="host=127.0.0.1 port=$SQL_PORT user=postgres" LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    export LINERA_URL=postgresql://postgres@127.0.0.1:$SQL_PORT/postgres
}

# replicating_postgres [OPTIONS]: POSTGRES is its connection string without a database.
replicating_postgres() {
    read -r PG_PORT _ < <(free_ports)
    start_postgres "-p $PG_PORT -c listen_addresses=127.0.0.1 -c wal_level=logical -c wal_retrieve_retry_interval=100ms ${1:-}"
    export POSTGRES="host=127.0.0.1 port=$PG_PORT user=postgres"
}

# at CONNECTION SQL...: each SQL is a transaction. Without any, it runs its input.
at() {
    local connection=$1 commands=() sql
    for sql in "${@:2}"; do commands+=(-c "$sql"); done
    psql -X -q -At -v ON_ERROR_STOP=1 -d "$connection" "${commands[@]}"
}

# answers CONNECTION SQL VALUE
answers() { [ "$(at "$1" "$2")" = "$3" ]; }

# refuses TEXT COMMAND...: it fails with that text.
refuses() {
    run "${@:2}"
    echo "$output"
    [[ $status != 0 && $output == *"$1"* ]]
}

# The rows of all tables in the schema public, sorted.
contents() {
    at "$1" <<'SQL' | LC_ALL=C sort
select format('select %L, x::text from %I x', relname, relname) from pg_class
    where relnamespace = 'public'::regnamespace and relkind in ('r', 'p') and not relispartition \gexec
SQL
}
has_contents() { [ "$(contents "$1")" = "$2" ]; }

# converges SOURCE TARGET
converges() {
    until_true 30 has_contents "$2" "$(contents "$1")" && return
    diff <(contents "$1") <(contents "$2") | cut -c 1-300 | head -20
    at "$LINERA" 'select * from linera_catalog.subscriptions'
    [ -z "${PG_DIR:-}" ] || tail "$PG_DIR/log"
    false
}

is_synchronized() { answers "$1" "select count(*) from pg_subscription_rel where srsubstate <> 'r'" 0; }

# subscribe TARGET SOURCE [NAME [OPTIONS]]: to the publication p. Waits for the first copy.
subscribe() {
    at "$1" "create subscription ${3:-s} connection '$2' publication p ${4:+with ($4)}"
    until_true 60 is_synchronized "$1" || { at "$LINERA" 'select * from linera_catalog.subscriptions'; false; }
}
