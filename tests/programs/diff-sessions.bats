#!/usr/bin/env bats
# Messages, lock waits and foreign keys act as in a PostgreSQL 15, through any node.

load common
load cluster
load diff

@test "foreign keys whose actions meet in the same rows leave what PostgreSQL 15 leaves" {
    agrees foreign-keys --seed 120 --rounds "$(short_or_full 20 60)"
}

@test "concurrent writers leave no child without its parent" {
    agrees orphans --transactions "$(short_or_full 15 60)"
}

@test "random sequences of messages get the answers of PostgreSQL 15" {
    agrees messages --seed 1 --rounds "$(short_or_full 100 400)"
}

@test "sessions wait for each other where they do in PostgreSQL 15" { agrees sessions; }

@test "sessions wait for each other alike, and foreign keys act alike, through a node that holds no lease" {
    needs_postgres
    three_nodes
    local holder
    holder=$(curl -s "http://$(field_of 1 http)/api/v1/ranges" | jq '.ranges[0].leaseholder')
    "$ROOT/tests/diff/sessions" --gateway "$(port_of $((holder % 3 + 1)))" --leaseholder "$(port_of "$holder")"
    agrees foreign-keys --seed 400 --rounds 15 --gateway "$(port_of $((holder % 3 + 1)))"
}

@test "pipelined statements through such a node get the answers of PostgreSQL 15" {
    stable_leases
    three_nodes
    lead_from 1
    agrees pipelines --rounds "$(short_or_full 10 30)" --gateway "$(port_of 2)"
}
