#!/usr/bin/env bats
# The connection options that all client programs share, and their messages.
bats_require_minimum_version 1.5.0
load common

# Every default leads to a port that this test has found free, so only the options can reach the node.
setup() {
    local unused
    cd "$BATS_TEST_TMPDIR" || return
    start_node "$PWD/store" --certs certs
    read -r unused _ < <(free_ports)
    q 'create database shop'
    q "create user ann superuser password 'secret'"
    unset PGHOST PGPORT PGUSER PGDATABASE
    export LINERA_URL=postgresql://127.0.0.1:$unused LINERA_HTTP=127.0.0.1:$unused LINERA_CLUSTER=$PWD/nowhere
}

# all_connect OPTION...
all_connect() {
    [ "$(linera-sql "$@" -c 'select current_user, current_database()')" = $'postgres\tshop' ]
    linera-bench init kv --keys 1 --drop "$@"
    [[ $(linera-dump schema "$@") == *bench_kv* ]]
    linera-chaos workload bank --operations 2 --clients 1 "$@" >/dev/null
    [[ $1 != --http ]] || set -- "${@:1:$#-2}" # the control plane has no database
    [[ $(linera-chaos status "$@") == *":$SQL_PORT"* ]]
    [[ $(linera-admin node list "$@") == *":$SQL_PORT"* ]]
}

@test "every program connects with a URL, a host and port, or a control plane address" {
    local rules=$'hostssl all ann all scram-sha-256\nhostssl all all all cert' port=(--port "$SQL_PORT")
    linera-admin --certs certs "${port[@]}" settings set auth.rules "$rules"
    until_true 30 refute linera-sql "${port[@]}" -U postgres -c 'select 1'
    all_connect --url "postgresql://ann@127.0.0.1:$SQL_PORT/postgres" --certs certs --user postgres --dbname shop
    all_connect --host localhost "${port[@]}" --certs certs -U postgres --dbname shop
    all_connect --http "127.0.0.1:$HTTP_PORT" --certs certs --dbname shop
    LINERA_CERTS=certs linera-chaos workload bank --operations 2 --clients 1 --url "postgresql://127.0.0.1:$SQL_PORT/shop" >/dev/null

    mkdir ca && cp certs/ca.crt ca
    linera-admin status --certs ca --url "postgresql://ann:secret@127.0.0.1:$SQL_PORT"
    run -4 linera-admin status --certs ca "${port[@]}" --user ann
    [[ $output == *'no password supplied'*--http* ]]
    expect -c "spawn linera-dump schema --certs ca ${port[*]} -U ann -W; expect Password:; send secret\\r; expect eof; exit [lindex [wait] 3]"
    run -2 linera-bench run kv --prompt </dev/null
}

@test "the released spellings work, and options that would be ignored are rejected" {
    export PGPASSWORD=secret
    [ "$(linera-sql -h 127.0.0.1 -p "$SQL_PORT" --username ann -d shop -c 'select current_user')" = ann ]
    linera-dump schema -h 127.0.0.1 -p "$SQL_PORT" --username ann --database shop
    run -2 linera-admin status --dbname shop
    run -2 linera-chaos status --cluster . --port "$SQL_PORT"
    run -2 linera-dump store store --certs certs
}

@test "an expired client certificate is named, with its date and the remedy" {
    linera-admin cert create-client postgres --admin --valid 1s --certs certs --out old
    until_true 30 refute linera-sql --port "$SQL_PORT" --certs old -c 'select 1'
    run -4 linera-admin doctor --http "127.0.0.1:$HTTP_PORT" --certs old
    [[ $output == *'"old/client.postgres.crt" expired at 2'*'cert create-client'* ]]
    run -3 linera-sql --port "$SQL_PORT" --certs old -c 'select 1'
    [[ $output == *'"old/client.postgres.crt" expired at 2'*'cert create-client'* ]]
}
