#!/usr/bin/env bats
# The demo of three regions.
load ../programs/common

@test "examples/regions-demo prints the times of three regions, loses one, and leaves nothing behind" {
    local scratch=$BATS_TEST_TMPDIR/demo
    mkdir "$scratch"
    run env TMPDIR="$scratch" "$ROOT/examples/regions-demo" 3>&-
    echo "$output"
    [ "$status" -eq 0 ]
    [ "$(grep -cE '^(us-west-2|us-east-1|eu-west-1)( +[0-9]+\.[0-9]){3}$' <<<"$output")" -eq 3 ]
    [ "${lines[-1]}" = 'eu-west-1 reads 28 of 28 writes' ]
    rm -r "$scratch"/linera-cluster-ports.* # shared by all clusters of the user
    rmdir "$scratch"
}
