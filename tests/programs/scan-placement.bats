#!/usr/bin/env bats
# Wherever the leases of a large scan are, each leaseholder reads its rows, on several workers. Node 1 is the gateway.
bats_require_minimum_version 1.5.0
load common
load cluster

PART=40000 # rows in each of the table's three ranges
GROUPED='select g, count(*), sum(v) from fact group by g'
FILTERED='select k from fact where v = 77'
FIRST='select k, v from fact order by v desc, k limit 5'
JOINED='select name, sum(v) from fact join dim using (g) group by name'
# Tasks can neither add floats nor count distinct values, so they only scan.
AT_GATEWAY='select sum(v::float8 / 7), count(distinct g) from fact'
ROWS_ONLY="select md5(string_agg(v::text, ',')) from fact"
NEAREST="select k, e <=> '[1,2,3]' from fact where e::sparsevec <+> '{}/3' > 1 order by e <=> '[1,2,3]', k limit 5"
HAMMING="select k from fact order by binary_quantize(e) <~> '101', k limit 5"
CENTROIDS='select g, avg(e), sum(l2_normalize(e)::halfvec) from fact group by g order by g'
QUERIES=("$NEAREST" "$HAMMING" "$CENTROIDS" "$GROUPED" "$FILTERED" "$FIRST" "$JOINED" "$AT_GATEWAY" "$ROWS_ONLY")

admin() { linera-admin "$@" --http "http://$(field_of 1 http)"; }
ask() { on 1 "set linera.shipping = off; $1"; }
answers() { ask "$1; $(printf '%s;' "${QUERIES[@]}")"; }

setup_file() {
    stable_leases
    LINERA_WORKERS=2 three_nodes
    for name in split_kib split_table_kib split_by_load merge_kib balance balance_by_load follow_clients; do admin settings set "range.$name" 0; done
    ask "create extension vector; create table dim (g int primary key, name text);
         create table fact (k int primary key, g int, v int8, e vector(3) generated always as (array[g - 3, v::float8 / 7, k % 11]::vector) stored);
         insert into dim select i, 'name ' || i % 3 from generate_series(0, 4) i;
         insert into fact select i, i % 7, i::int8 * 7919 % 10007 from generate_series(0, 3 * $PART - 1) i"
    ask analyze
    RANGES=$(for i in 0 1 2; do admin range split fact $((i * PART)) -F json | jq .range.id; done | xargs)
    SERIAL_ANSWERS=$(answers 'set linera.distribution = off; set max_parallel_workers_per_gather = 0')
    export LINERA_CLUSTER RANGES SERIAL_ANSWERS
}

teardown_file() { linera-cluster stop; }

# The rows that each node has read, and whether it has used both workers, as {"1": [rows, true], ...}. Only one of the two lists of EXPLAIN has the
# gateway's own rows: a parallel pipeline reads them itself, and its workers' counts include the rows that tasks have read for them.
# shellcheck disable=SC2016
SHARES='([.. | .Nodes? // empty | .[] | select(."Rows Read" > 0)]) as $nodes | ([.. | .Workers? // empty | .[] | select(."Rows Read" > 0)]) as $workers
    | ($nodes | map({key: (.Node | tostring), value: [."Rows Read", ."Workers Used" > 1]}) | from_entries)
    | (($workers | map(."Rows Read") | add // 0) - ($nodes | map(select(.Gateway | not)."Rows Read") | add // 0)) as $own
    | if $own > 0 then ."1" = [$own, ($workers | length) > 1] else . end'

has_shares() {
    local found
    found=$(ask "explain (analyze, format json) $1" | jq -cS "$SHARES")
    [ "$found" = "$2" ] || { echo "$1: $found, expected $2"; return 1; }
}

# check NODE NODE NODE: these get the leases of the three ranges.
check() {
    local expected range query
    expected=$(printf '%s\n' "$@" | jq -scS --argjson part "$PART" 'group_by(.) | map({key: (.[0] | tostring), value: [length * $part, true]}) | from_entries')
    for range in $RANGES; do
        until_true 30 admin range lease "$range" --to "$1"
        shift
    done
    [ "$(answers 'reset linera.distribution')" = "$SERIAL_ANSWERS" ]
    for query in "${QUERIES[@]}"; do
        # The system may keep a thread waiting for the whole of a short scan.
        until_true 30 has_shares "$query" "$expected"
    done
}

@test "the leaseholders compute distances and partial sums of vectors" {
    ask "set linera.distribution = forced; explain analyze $NEAREST" | grep 'Distributed: .*first rows'
    ask "set linera.distribution = forced; explain analyze $HAMMING" | grep 'Distributed: .*first rows'
    ask "set linera.distribution = forced; explain analyze $CENTROIDS" | grep 'Distributed: partial aggregates'
}

@test "the gateway leads all ranges" { check 1 1 1; }
@test "the gateway leads two ranges, and another node leads one" { check 1 2 1; }
@test "each node leads one range" { check 3 1 2; }
@test "one other node leads all ranges" { check 2 2 2; }
@test "two other nodes lead the ranges" { check 2 2 3; }

@test "without helpers, no range is cut into parts" {
    local range query='select sum(v) from fact where k >= 0'
    for range in $RANGES; do until_true 30 admin range lease "$range" --to 2; done
    [ "$(ask "set max_parallel_workers_per_gather = 0; explain (analyze, format json) $query" | jq -c '[.. | .Pieces? // empty]')" = '[3]' ]
}

@test "tasks send only the rows that may match a join at the gateway" {
    local range query='select sum(v::float8) from fact join (select i * 1000 k from generate_series(0, 99) i offset 0) q using (k)'
    for range in $RANGES; do until_true 30 admin range lease "$range" --to 2; done
    [ "$(ask "$query")" = "$(ask "set linera.distribution = off; $query")" ]
    ask "set enable_nestloop = off; set enable_mergejoin = off; explain (analyze, format json) $query" |
        jq -e '[.. | ."Rows Sent"? // empty] | add | . >= 100 and . < 2000'
}
