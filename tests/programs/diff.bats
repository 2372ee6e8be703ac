#!/usr/bin/env bats
# Random expressions and queries get the same answers as from a PostgreSQL 15.

load common
load diff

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

@test "syntax that an internal function implements needs no privilege" { agrees scripts -o grouping-sets from-items cursors; }

@test "random queries on random tables have the rows that PostgreSQL 15 finds" {
    agrees queries --seed 1 --rounds "$(short_or_full 3 12)"
}

@test "random joins of many rows, with wrong statistics, have the rows that PostgreSQL 15 finds" { agrees joins --seed 1 --rounds 2; }

@test "functions have their declared effects, and plans run the expressions that PostgreSQL 15 runs" { agrees effects --seed 1 --rounds 4; }
