#!/usr/bin/env bats
# Client drivers as Debian and npm ship them, each with its own program in tests/programs/drivers/ against a node of its own.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

CLIENTS=$ROOT/tests/programs/drivers
BUILT=$ROOT/build/clients # what compilers and npm make; never in the tree

passes() { # COMMAND...: runs against a fresh node; what it prints is shown when it fails
    start_node
    run timeout 120 "$@"
    [ "$status" -eq 0 ] || { echo "$output"; return 1; }
}

@test "a C program with libpq: types as text and binary, COPY, pipelines, cancelling" {
    mkdir -p "$BUILT"
    # shellcheck disable=SC2046 # flags are words
    gcc -std=c17 -D_GNU_SOURCE -Wall -Wextra -o "$BUILT/libpq" "$CLIENTS/libpq.c" $(pkg-config --cflags --libs libpq)
    passes "$BUILT/libpq"
}

@test "a Python program with psycopg2: types, COPY, named cursors, errors" {
    passes /usr/bin/python3 "$CLIENTS/psycopg2_client.py"
}

@test "a Python program with psycopg 3: binary both ways, pipelines, COPY, server-side cursors" {
    passes /usr/bin/python3 "$CLIENTS/psycopg3_client.py"
}

@test "Django's test runner with --parallel 2, which copies its database for each worker" {
    /usr/bin/python3 -c 'import django' 2>/dev/null || skip 'python3-django is not installed'
    passes /usr/bin/python3 "$CLIENTS/django_parallel.py"
    [[ $output == *'Ran 6 tests'* ]]
}

@test "a Perl program with DBD::Pg: placeholders, COPY, asynchronous queries, what DBI asks the catalog for" {
    passes perl "$CLIENTS/dbdpg_client.pl"
}

@test "a Java program with pgjdbc: binary transfer, batches, fetch sizes, DatabaseMetaData" {
    mkdir -p "$BUILT/java"
    export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' # the optimizing compiler costs more than so short a run gains
    javac -Xlint:all,-serial -d "$BUILT/java" -cp /usr/share/java/postgresql.jar "$CLIENTS/Jdbc.java"
    passes java -cp "$BUILT/java:/usr/share/java/postgresql.jar" Jdbc
}

install_node_modules() {
    local dir=$BUILT/node
    mkdir -p "$dir"
    cp "$CLIENTS"/node/*.js "$CLIENTS"/node/package.json "$CLIENTS"/node/package-lock.json "$dir"
    needs_node_modules "$dir"
}

@test "a JavaScript program with node-postgres: text and binary, portals, COPY streams, pools" {
    install_node_modules
    TZ=UTC passes node "$BUILT/node/client.js"
}

@test "twenty instances run knex's migrations at once through three nodes, and there is one schema" {
    install_node_modules
    three_nodes
    local urls=()
    for n in 1 2 3; do urls+=("postgresql://postgres@$(field_of "$n" sql)/defaultdb"); done
    run timeout 120 node "$BUILT/node/migrate.js" "${urls[@]}"
    linera-cluster stop --dir "$LINERA_CLUSTER"
    [ "$status" -eq 0 ] || { echo "$output"; return 1; }
}
