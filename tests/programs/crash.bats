#!/usr/bin/env bats
# Nodes are killed under load; make crash RUNS=200 and make trials are the long forms.
bats_require_minimum_version 1.5.0
load common

@test "kill -9 at random moments loses no acknowledged commit and leaves no half of a transaction" {
    cd "$ROOT"
    run tests/trials/kill9 6
    [ "$status" -eq 0 ] || { echo "$output"; return 1; }
    [[ "$output" == *"nothing lost, no halves"* ]]
}

@test "the leader of three nodes is killed again and again: clients of the others go on, and all that they were told is true" {
    cd "$ROOT"
    run tests/trials/kill-leader 4
    [ "$status" -eq 0 ] || { echo "$output"; return 1; }
    [[ "$output" == *"nothing lost, none twice"* ]]
}

@test "nodes are paused again and again: no transaction on separate rows fails, and shared locks still exclude" {
    cd "$ROOT"
    run tests/trials/stalls 4
    [ "$status" -eq 0 ] || { echo "$output"; return 1; }
    [[ "$output" == *"none failed, no advisory lock lost"* ]]
}
