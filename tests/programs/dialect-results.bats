#!/usr/bin/env bats
# Immutable functions whose results differ between the dialects. The answers are those of PostgreSQL 15 and 17.
load common

reported() { linera-admin --http "127.0.0.1:$HTTP_PORT" doctor | grep -oP 'REINDEX INDEX public\.\K\w+' | sort | xargs; }
uses_index() { [[ $(q "set enable_seqscan = off; explain select from t where $1") == *'Index Cond'* ]]; }

@test "powers and headlines follow the dialect" {
    start_node mem:
    local query in_15 in_17 got
    q 'create database newer'
    q 'alter database newer set linera.dialect = 17'
    while IFS=';' read -r query in_15 in_17; do
        got="$(q "select $query");$(PGDATABASE=newer q "select $query")"
        [ "$got" = "$in_15;$in_17" ] || { echo "$query: $got"; false; }
    done <<'CASES'
1.5 ^ 2;2.2500000000000000;2.2500000000000000
7.25 ^ 30;64586269008025320745210363.0825663672828009;64586269008025320745210363.08
0.1 ^ 20;0.0000000000000000;0.000000000000000000010000000000000000
power(-0.03, -7);-45724737082.7617741197988112;-45724737082.761774
10.0 ^ 3;1000.0000000000000000;1000.0000000000000
0.99999999999999999999 ^ 5;0.99999999999999999995;0.99999999999999999995
0.0 ^ 4;0.0000000000000000;0.0000000000000000
12.5 ^ 0;1.0000000000000000;1.0000000000000000
scale(0.5 ^ 100000);16;1000
to_number('4711', '99V99');47.1100000000000000;47.110000000000000000
ts_headline('simple', 'red one two red three four blue five', 'red & blue', 'MaxWords=9, MinWords=1');<b>red</b> one two <b>red</b> three four <b>blue</b>;<b>red</b> three four <b>blue</b>
ts_headline('simple', 'red one two red blue five', 'red <-> blue', 'MaxWords=9, MinWords=2');<b>red</b> one two <b>red</b> <b>blue</b>;<b>red</b> <b>blue</b>
ts_headline('simple', 'red one red two green six blue', '(red & blue) | (green & grey)', 'MaxFragments=2, MaxWords=5, MinWords=1');<b>red</b> one <b>red</b> two <b>green</b> ... <b>blue</b>;<b>red</b> two <b>green</b> six <b>blue</b>
ts_headline('simple', 'one two three red four', 'red | !blue', 'MaxWords=2, MinWords=1');<b>red</b>;<b>red</b>
ts_headline('simple', 'one red ' || repeat('x ', 200) || 'blue', 'red & blue', 'MaxWords=3, MinWords=1');one;<b>red</b> 
CASES
}

@test "an index with results of the dialect 15 serves no query in the dialect 17 until REINDEX" {
    local index
    start_node
    stop_rebuilds
    q "create table t (x numeric, n numeric, s text); insert into t values (0.1, 20, 'a');
       create function cubed(x numeric) returns numeric immutable language plpgsql as 'begin return x ^ 3; end';
       create index changed_call on t (s) where power(x, n) > 0;
       create index changed_headline on t (ts_headline('simple', s, 'a & b'));
       create index changed_operator on t ((x ^ n));
       create index kept_routine on t (cubed(x));
       create index kept_float on t ((x::float8 ^ n))"
    uses_index 'x ^ n = 1e-20'
    q 'create table parts (x numeric) partition by hash ((x ^ -1))'
    run q 'alter database postgres set linera.dialect = 17'
    [[ $output == *'the partition key of "parts" depends on the dialect'* ]]
    q 'drop table parts'
    q 'alter database postgres set linera.dialect = 17'
    [ "$(reported)" = 'changed_call changed_headline changed_operator' ]
    [ "$(q 'set enable_seqscan = off; select s from t where x ^ n = 1e-20')" = a ]
    uses_index 'x::float8 ^ n = 1'
    uses_index 'cubed(x) = 1'
    for index in $(reported); do q "reindex index $index"; done
    q 'alter database postgres set linera.dialect = 15'
    [ "$(reported)" = '' ]
    uses_index 'x ^ n = 1e-20'
    [ "$(q 'set enable_seqscan = off; select s from t where x ^ n = 1e-20')" = a ]
}
