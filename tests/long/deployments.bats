#!/usr/bin/env bats
# The deployments of examples/, with their start scripts, and three hosts with TLS, in network namespaces.
load ../programs/common

deploys() {
    run "$ROOT/tests/install/deployments" "$1" 3>&-
    echo "$output"
    [ "$status" -ne 77 ] || skip "${lines[-1]}"
    [ "$status" -eq 0 ]
}

setup() { export LINERA_BIN=${LINERA_BIN:-$ROOT/bin}; }

@test "examples/terraform is valid, and its user data forms a cluster in three regions" { deploys terraform; }

@test "examples/helm is valid, and the pods of two releases form one cluster" { deploys helm; }

@test "examples/compose is valid, and its services form a cluster" { deploys compose; }

@test "three hosts form a cluster with one token, and their traffic shows no row and no secret" {
    unshare --net true 2>/dev/null || skip 'network namespaces need root'
    "$ROOT/tests/programs/three-hosts" 3>&-
}
