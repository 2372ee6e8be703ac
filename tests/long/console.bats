#!/usr/bin/env bats
# Chromium uses the console of three nodes in three regions, with TLS and passwords; loopback is not trusted.
# tests/programs/console/drive.js has the scenes. SCENES='pages sql' runs only these, and CONSOLE_PICTURES=DIR keeps screenshots.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/console

setup() {
    local region
    needs_browser console-drive
    export LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    export LINERA_CERTS=$LINERA_CLUSTER/n1/certs
    linera-cluster start --nodes 1 --regions europe -- --chaos --user postgres --certs "$LINERA_CERTS" >/dev/null 3>&-
    for region in america asia; do
        linera-cluster add -- --chaos --locality "region=$region" --token "@$LINERA_CERTS/join-token" >/dev/null 3>&-
    done
    eval "$(linera-cluster start 3>&-)"
    export LINERA_HTTP=${LINERA_HTTP//http:/https:} PGHOST=127.0.0.1 PGUSER=postgres PGPASSWORD=postgres-secret PGDATABASE=defaultdb
    PGPORT=$(jq -r '.nodes[0].sql | split(":")[1]' "$LINERA_CLUSTER/cluster.json")
    export PGPORT
    q "alter user postgres password 'postgres-secret'; create user alice password 'alice-secret';
       create user watcher password 'watcher-secret' in role pg_monitor"
    q "create table accounts (id int primary key, owner text, balance int); create table orders (id int primary key, account int, total int);
       insert into accounts select i, 'owner ' || i % 40, 100 from generate_series(1, 5000) i;
       insert into orders select i, 1 + i * 7 % 5000, i % 100 from generate_series(1, 2000) i"
    q 'create index concurrently on orders (account)'
    q analyze
    for id in 500 1000 1500 2000 3000 4000; do linera-admin range split accounts "$id" >/dev/null; done
    linera-admin range scatter accounts >/dev/null
    linera-admin backup schedule create nightly "$LINERA_CLUSTER/backups" --every 1d >/dev/null
    linera-admin settings set auth.rules 'hostssl all all all cert-or-scram' >/dev/null
}

# shellcheck disable=SC2086 # each word is a scene
drive() { node "$BROWSER/drive.js" ${SCENES:-$*} 2>&1 3>&- | sed 's/^/# /' >&3; [ "${PIPESTATUS[0]}" -eq 0 ]; }

@test "each page is readable in both themes and on a phone" {
    drive pages details large
}

@test "the list of tables stays short with thousands of them" {
    drive tables
}

@test "the first page names a slower plan, and the statement's page shows its history, errors and plans" {
    drive history
}

@test "the SQL box and the keyboard work; a page shows what its reader may see, and takes foreign text as text" {
    drive sql editor keyboard rights markup origin
}

@test "the map's buttons cut a region and kill a node, and each page works meanwhile" {
    drive chaos
}

@test "the first page names a blocker, a hot key, a slow disk and a full disk" {
    drive blocker hot-key slow-disk full-disk
}

@test "the first page names a dead node and a lost quorum, and claims no health when its own node is gone" {
    drive lost-nodes own-node
}
