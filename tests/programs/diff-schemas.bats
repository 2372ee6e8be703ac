#!/usr/bin/env bats
# Random schemas are changed, copied, streamed and migrated, and compared with a PostgreSQL 15 or their originals.

load common
load diff

@test "every reference in the catalogs resolves" { agrees catalog-keys; }

@test "random schema changes leave the rows and the catalog that they leave in PostgreSQL 15" {
    agrees schema --seed 1 --rounds "$(short_or_full 5 20)"
}

@test "a table that comes back after a change of what it uses is refused, or fits" { agrees recoveries --rounds "$(short_or_full 6 30)"; }

@test "every copy of a database has the fields of its original, and PURGE leaves no marker" { agrees copies --rounds "$(short_or_full 3 8)"; }

@test "tables with sharded keys answer as plain ones do, also while their shards change" { agrees shards --seed 1; }

@test "a PostgreSQL subscriber follows random writes, schema changes and restores" { agrees streams --seed 6013 --rounds "$(short_or_full 2 8)"; }

@test "a subscriber follows a primary key under an ICU collation" { agrees streams --icu-locale en --seed 5 --rounds "$(short_or_full 1 5)"; }

@test "random databases migrate from PostgreSQL and back, or check names the obstacle" { agrees migrations --seed 1 --rounds "$(short_or_full 3 20)"; }

@test "a refreshed view equals its query as of the refresh" { agrees refreshes --rounds "$(short_or_full 5 40)"; }

@test "undo by predicate agrees with a model, and keeps the writes of other tenants" { agrees undone-rows --rounds "$(short_or_full 10 100)"; }

@test "pg_xact_status() is right after the gateway is killed" { agrees outcomes --kills "$(short_or_full 1 10)"; }
