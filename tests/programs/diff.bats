#!/usr/bin/env bats
# Random input gets the same answers as from a PostgreSQL 15. The programs of tests/diff/ take other seeds by hand.

load common
load cluster

agrees() { # PROGRAM ARGUMENT...
    LINERA_BIN=${LINERA_BIN:-bin} run "$ROOT/tests/diff/$1" "${@:2}" 3>&-
    echo "$output"
    [[ $output != "PostgreSQL 15 is missing"* ]] || needs_postgres
    [ "$status" -eq 0 ]
}

@test "dates, times, intervals and time zones mean what PostgreSQL 15 takes them for" { agrees literals --seed 1 --rounds 5; }

@test "the script of each feature gets the answers of PostgreSQL 15" { agrees scripts; }

@test "every operator and function on strings, and every nested type, obeys its collation" { agrees collations; }

@test "random regular expressions have the matches and groups that PostgreSQL 15 finds" {
    agrees regexes --seed 1 --rounds "$(short_or_full 4 24)"
}

@test "every type works in every position" { agrees positions --seed 1 --rounds "$(short_or_full 30 1000)"; }

@test "SQLsmith's statements cause no internal error and no undocumented refusal" {
    command -v sqlsmith >/dev/null || skip "SQLsmith is not installed"
    agrees sqlsmith --seed 1 --rounds "$(short_or_full 1 10)"
}

@test "every reference in the catalogs resolves" { agrees catalog-keys; }

@test "syntax that an internal function implements needs no privilege" { agrees scripts -o grouping-sets from-items cursors; }

@test "random queries on random tables have the rows that PostgreSQL 15 finds" {
    agrees queries --seed 1 --rounds "$(short_or_full 3 12)"
}

@test "random joins of many rows, with wrong statistics, have the rows that PostgreSQL 15 finds" { agrees joins --seed 1 --rounds 2; }

@test "functions have their declared effects, and plans run the expressions that PostgreSQL 15 runs" { agrees effects --seed 1 --rounds 4; }

@test "random schema changes leave the rows and the catalog that they leave in PostgreSQL 15" {
    agrees schema --seed 1 --rounds "$(short_or_full 5 20)"
}

@test "a table that comes back after a change of what it uses is refused, or fits" { agrees recoveries --rounds "$(short_or_full 6 30)"; }

@test "every copy of a database has the fields of its original, and PURGE leaves no marker" { agrees copies --rounds "$(short_or_full 3 8)"; }

@test "tables with sharded keys answer as plain ones do, also while their shards change" { agrees shards --seed 1; }

@test "foreign keys whose actions meet in the same rows leave what PostgreSQL 15 leaves" {
    agrees foreign-keys --seed 120 --rounds "$(short_or_full 20 60)"
}

@test "concurrent writers leave no child without its parent" {
    agrees orphans --transactions "$(short_or_full 15 60)"
}

@test "random sequences of messages get the answers of PostgreSQL 15" {
    agrees messages --seed 1 --rounds "$(short_or_full 100 400)"
}

@test "a PostgreSQL subscriber follows random writes, schema changes and restores" { agrees streams --seed 6013 --rounds "$(short_or_full 2 8)"; }

@test "a subscriber follows a primary key under an ICU collation" { agrees streams --icu-locale en --seed 5 --rounds "$(short_or_full 1 5)"; }

@test "random databases migrate from PostgreSQL and back, or check names the obstacle" { agrees migrations --seed 1 --rounds "$(short_or_full 3 20)"; }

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
