#!/usr/bin/env bats
# Unmodified applications run their migrations and concurrent work on three nodes. See tests/applications/README.md.
load ../programs/common

setup() {
    export LINERA_BIN=${LINERA_BIN:-$ROOT/bin}
    unshare --net --mount true 2>/dev/null || skip 'namespaces need root'
}

# passes APPLICATION OPTION...: exit code 77 means that its packages are unavailable.
passes() {
    run "$ROOT/tests/applications/$1" "${@:2}" 3>&-
    echo "$output"
    [ "$status" -ne 77 ] || skip "${lines[-1]}"
    [ "$status" -eq 0 ]
}

@test "Bacula restores the files of concurrent backups" { passes bacula; }

@test "four Kea servers agree on their leases and counters" { passes kea; }

@test "pg-boss runs each job once while queues are created and dropped" { passes pg-boss; }

@test "Tryton's stock is the sum of concurrent moves" { passes tryton; }

# These two have true conflicts at SERIALIZABLE, and do not retry. docs/reference/correctness.md names the conflicts.
@test "MediaWiki keeps every edit at READ COMMITTED" { passes mediawiki --isolation read-committed; }

@test "Prefect completes every run at READ COMMITTED" { passes prefect --isolation read-committed; }
