#!/usr/bin/env bats
# Installations: the deployments of examples/, three hosts with TLS, the package under systemd, and a build for arm64.
load ../programs/common

# passes SCRIPT ARGUMENT...: a script of tests/install, whose exit code 77 skips the test.
passes() {
    run "$ROOT/tests/install/$1" "${@:2}" 3>&-
    echo "$output"
    [ "$status" -ne 77 ] || skip "${lines[-1]}"
    [ "$status" -eq 0 ]
}

setup() { export LINERA_BIN=${LINERA_BIN:-$ROOT/bin}; }

@test "examples/terraform is valid, and its user data forms a cluster in three regions" { passes deployments terraform; }

@test "examples/helm is valid, and the pods of two releases form one cluster" { passes deployments helm; }

@test "an API server of Kubernetes accepts examples/helm with its values for backups" { passes kubernetes; }

@test "examples/compose is valid, and its services form a cluster" { passes deployments compose; }

@test "three hosts form a cluster with one token, and their traffic shows no row and no secret" {
    unshare --net true 2>/dev/null || skip 'network namespaces need root'
    "$ROOT/tests/programs/three-hosts" 3>&-
}

@test "six nodes on three hosts survive the loss of any host" { "$ROOT/tests/trials/lose-host" 3>&-; }

@test "under systemd the package installs, serves, backs up, and starts without its share" { passes systemd "$ROOT/build/systemd"; }

@test "a build for arm64 passes the tests of storage, and opens stores that x86-64 wrote" { passes arm64; }
