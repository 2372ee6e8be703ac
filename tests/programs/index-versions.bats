#!/usr/bin/env bats
# Indexes whose expressions give other keys than when they were built.
bats_require_minimum_version 1.5.0
load common

# From here on, nodes see a tz database in which Asia/Almaty has kept its offset of 2023.
use_old_zones() {
    unshare -rm true 2>/dev/null || skip "no mount namespaces here"
    local old=$BATS_TEST_TMPDIR/zones
    cp -a /usr/share/zoneinfo "$old"
    cp --remove-destination -L /usr/share/zoneinfo/Etc/GMT-6 "$old/Asia/Almaty"
    mkdir "$BATS_TEST_TMPDIR/bin"
    printf '#!/bin/sh\nexec unshare -rm sh -c '\''mount --bind "%s" /usr/share/zoneinfo && exec "%s" "$@"'\'' sh "$@"\n' \
        "$old" "$(command -v linera-node)" >"$BATS_TEST_TMPDIR/bin/linera-node"
    chmod +x "$BATS_TEST_TMPDIR/bin/linera-node"
    PATH=$BATS_TEST_TMPDIR/bin:$PATH
}

findings() {
    linera-admin doctor --http "http://127.0.0.1:$HTTP_PORT" -F json | jq -r --arg rule "$1" '.findings[] | select(.rule == $rule) | .what'
}

@test "the doctor names the indexes of a zone that has changed, which serve no query and check no row until a job has rebuilt them" {
    local day="(at at time zone 'Asia/Almaty')::date"
    start_node "$BATS_TEST_TMPDIR/db"
    q "create table visit (id int primary key, at timestamptz, zone text default 'Asia/Almaty');
       create unique index by_day on visit (($day)); create index by_own_zone on visit ((at at time zone zone));
       create index by_berlin on visit ((at at time zone 'Europe/Berlin')); create index by_name on visit (lower(zone));
       insert into visit values (1, '2025-03-10 18:30+00'), (2, '2025-03-20 18:30+00')"
    [ -z "$(findings index-outdated)" ]
    stop_rebuilds
    stop_node
    use_old_zones
    start_node "$BATS_TEST_TMPDIR/db"
    [ "$(findings index-outdated | cut -d ' ' -f 2 | xargs)" = "public.by_day public.by_own_zone" ]
    [[ "$(findings index-outdated)" == *"no query uses it: time zone Asia/Almaty ("* ]]
    [ "$(q "set enable_seqscan = off; select id from visit where $day = '2025-03-21'")" = 2 ]
    run ! q "insert into visit values (3, '2025-03-10 18:30+00')"
    [[ "$output" == *'index "by_day" is outdated'* ]]
    q "update visit set zone = 'UTC' where id = 2; delete from visit where id = 1"
    linera-admin settings set index.auto_rebuild 1 --http "http://127.0.0.1:$HTTP_PORT"
    is_rebuilt() { [ -z "$(findings index-outdated)" ]; }
    until_true 60 is_rebuilt
    run ! q "insert into visit values (3, '2025-03-20 18:30+00')"
    [[ "$output" == *'violates unique constraint "by_day"'* ]]
    [[ "$(q "explain select id from visit where $day = '2025-03-21'")" == *"using by_day"* ]]
    linera-admin range check --http "http://127.0.0.1:$HTTP_PORT"
}

@test "the doctor names an index whose collator has another version, and how to rebuild it" {
    local query="set enable_seqscan = off; explain select from word where w = 'a'"
    start_node
    stop_rebuilds
    q "create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false, version = '1.0');
       create table word (w text collate blind, n int); create index by_word on word (w); create index by_number on word (n)"
    [[ $(q "$query") != *'Index Cond'* ]]
    [ "$(findings index-outdated)" = 'index public.by_word was built with different library versions, and no query uses it: a collator of ICU' ]
    [[ $(linera-admin doctor --http "http://127.0.0.1:$HTTP_PORT") == *'REFRESH VERSION: REINDEX INDEX public.by_word'* ]]
    q 'alter collation blind refresh version; reindex index by_word'
    [ -z "$(findings index-outdated)" ]
    [[ $(q "$query") == *'Index Cond'* ]]
}

@test "the doctor names a node that has another tz database" {
    start_node "$BATS_TEST_TMPDIR/one"
    local first=$HTTP_PORT rpc
    rpc=$(jq -r .rpc <<<"$READY")
    use_old_zones
    start_node "$BATS_TEST_TMPDIR/two" --join "$rpc"
    HTTP_PORT=$first
    for _ in $(seq 100); do
        [[ "$(findings library-mismatch)" != "node 2 has different library versions than node 1: tzdata ("* ]] || return 0
    done
    false
}

# A configuration of text search changes keys as a new stemmer does, and no version tells of it.
@test "a stale entry gives no row, refuses no row, and is not removed for another row" {
    start_node
    local key="strip(to_tsvector('lingo', s))::text"
    q "create text search configuration lingo (copy = english);
       create table word (id int primary key, s text); create unique index by_stem on word (($key));
       create table owner (id int primary key); insert into owner values (1), (2);
       create table line (id int primary key, owner int references owner, s text);
       create index on line (($key)); create index on line (owner, ($key)); create index on line using gin (to_tsvector('lingo', s));
       insert into word values (1, 'walking'), (2, 'talking'), (3, 'barking');
       insert into line select n, 1, 'walking' from generate_series(1, 100) n;
       insert into line values (101, 2, 'walk')"
    q "alter text search configuration lingo alter mapping for asciiword with simple"
    export PGOPTIONS="-c enable_seqscan=off"

    q "insert into word values (4, 'walking'); delete from word where id = 1"
    [ "$(q "select id from word where $key = '''walking'''")" = 4 ]
    [ -z "$(q "select id from word where $key = '''walk'''")" ]
    q "insert into word values (1, 'walk')"
    q "update word set s = 'singing' where id = 2"
    [ "$(q "select id from word where $key > '''c''' order by $key" | xargs)" = "2 1 4" ]
    [ "$(q "insert into word values (5, 'talk'), (6, 'walk') on conflict do nothing returning id")" = 5 ]

    q "delete from line where id < 100; update line set s = 'resting', owner = 2 where id = 100"
    [ "$(q "select id from line where $key = '''walk'''")" = 101 ]
    [ "$(q "select id from line where to_tsvector('lingo', s) @@ 'walk'")" = 101 ]
    [ "$(q "select count(*) from line where owner > 0")" = 2 ]
    q "delete from owner where id = 1"
}

@test "the collation of a name yields to that of a column, on either side of a comparison" {
    start_node
    q "create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
       create table owner (who text collate blind);
       insert into owner values (upper(current_user))"
    [ "$(q 'select who = current_user::text, current_user::text = who from owner')" = 't|t' ]
}

@test "records of a routine are refused where a nondeterministic collation cannot work" {
    start_node
    q "create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
       create table word as select w collate blind as w from unnest('{a,A}'::text[]) w;
       create function boxed(x text) returns record language sql as 'select x, 1 offset 0'"
    [ "$(q 'select count(distinct boxed(w)) from word')" = 1 ]
    run ! q 'select array_agg(distinct boxed(w)) from word'
    [[ $output == *'nondeterministic collations are not supported for DISTINCT'* ]]
    run ! q 'select count(*) from word group by rollup (boxed(w))'
    [[ $output == *'nondeterministic collations are not supported for grouping sets'* ]]
    run ! q 'select count(*) from word group by rollup (boxed(w)) having count(*) = 2'
    [[ $output == *'nondeterministic collations are not supported for grouping sets'* ]]
    run ! q 'select (select r::text) from (select boxed(w) r from word offset 0) s group by r'
    [[ $output == *'nondeterministic collations are not supported for a key of GROUP BY'* ]]
    [ "$(q "select array_agg(boxed(x) order by boxed(x)) from (select w from word where w = 'a' collate \"C\" union all select 'B') s (x)")" = '{"(a,1)","(B,1)"}' ]
}

@test "records without an ICU collation have none of its limits, in a database that uses one" {
    start_node
    q "create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
       create table word (w text, unused text collate blind); insert into word values ('a'), ('B'), ('A'), ('a'), (null);
       create sequence calls;
       create function boxed(x text) returns record strict language sql as \$\$select x, nextval('calls') * 0\$\$"
    [ "$(q 'select array_agg(distinct boxed(w)) from word')" = '{"(A,0)","(B,0)","(a,0)",NULL}' ]
    [ "$(q 'select array_agg(boxed(w) order by boxed(w) desc) from word')" = '{NULL,"(a,0)","(a,0)","(B,0)","(A,0)"}' ]
    [ "$(q 'select array_agg(distinct array[boxed(w)] order by array[boxed(w)]) is null from word')" = f ]
    [ "$(q 'select count(*) from word group by rollup (boxed(w)) order by 1' | xargs)" = '1 1 1 2 5' ]
    [ "$(q 'select (select r::text) from (select boxed(w) r from word offset 0) s group by r having count(*) = 2')" = '(a,0)' ]
    [ "$(q 'select last_value from calls')" = 20 ]
}
