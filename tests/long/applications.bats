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

@test "AiiDA finds every result in its graph" { passes aiida --dialect 17; }

@test "Buildbot builds each change once" { passes buildbot --dialect 17; }

@test "JupyterHub keeps its users and groups" { passes jupyterhub --dialect 17; }

@test "Mailman keeps the members of a shared list" { passes mailman --dialect 17; }

@test "Minion runs each job after its parents" { passes minion --dialect 17; }

@test "Parse Server finds every object while its class gains columns" { passes parse-server --dialect 17; }

@test "four Prosody servers share their rosters and archives" { passes prosody --dialect 17; }

# These have true conflicts at SERIALIZABLE, and do not retry. docs/reference/correctness.md names the conflicts.
@test "MediaWiki keeps every edit at READ COMMITTED" { passes mediawiki --isolation read-committed; }

@test "Prefect completes every run at READ COMMITTED" { passes prefect --isolation read-committed; }

@test "DAViCal keeps every event at READ COMMITTED" { passes davical --dialect 17 --isolation read-committed; }

@test "MLflow numbers the versions of a model at READ COMMITTED" { passes mlflow --dialect 17 --isolation read-committed; }

@test "OpenStack Placement counts every claim at READ COMMITTED" { passes placement --dialect 17 --isolation read-committed; }

@test "Optuna runs each queued trial once at READ COMMITTED" { passes optuna --dialect 17 --isolation read-committed; }

@test "Wagtail publishes and finds every page at READ COMMITTED" { passes wagtail --dialect 17 --isolation read-committed; }
