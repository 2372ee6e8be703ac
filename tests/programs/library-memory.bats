#!/usr/bin/env bats
# What a library allocates for a user's input counts against the limits on memory.
load common

state_of() { psql -X -q -At -v VERBOSITY=sqlstate -c "$1" 2>&1 >/dev/null | sed -n 's/^ERROR: *//p'; }

# limited SIZE: the following statements run as a role with that much memory.
limited() {
    start_node
    q "create role app login; alter role app set linera.max_memory = '$1'; grant create on schema public to app"
    export PGUSER=app
}

@test "the iterations of a regular expression are charged, and released" {
    local text="repeat('ab', 600000) || 'c'"
    limited 8MB
    [ "$(q "select $text ~ '^(a|bb?)*c'")" = t ]
    [ "$(state_of "select $text ~ '^(?:(a|b)\\1?)*c'")" = 53200 ]
    [ "$(state_of "select regexp_match($text, '^(a|bb?)*c')")" = 53200 ]
    [ "$(state_of "select to_jsonb($text) @@ '\$ like_regex \"^(?:(a|b)\\\\1?)*c\"'")" = 53200 ]
    [ "$(q "select count(regexp_match(repeat('ab', 20000 + n) || 'c', '^(a|bb?)*c')) from generate_series(1, 30) n")" = 30 ]
}

@test "ICU's memory for a sort key, a comparison with a bound or the words of a text is charged" {
    limited 16MB
    q "create table ranged (w text collate \"en-x-icu\") partition by range (w); create table low partition of ranged for values from ('a') to ('b')"
    [ "$(state_of "insert into ranged values (repeat(chr(8203), 1000000) || 'z')")" = 53200 ]
    [ "$(state_of "insert into ranged values (repeat(chr(8203), 100000) || 'z')")" = 23514 ]
    [ "$(state_of "select initcap(repeat('日本語', 130000) collate \"en-x-icu\") = ''")" = 53200 ]
    # The first budget does not suffice for these keys, which differ only in their last level.
    [ "$(q "select repeat('ﷺ', 30000) || 'a' < repeat('ﷺ', 30000) || 'A' collate \"en-x-icu\"")" = t ]
}

@test "GMP's memory for a power with many digits is charged" {
    limited 2MB
    [ "$(state_of 'select power(1.00014, 2147483647)')" = 53200 ]
    [ "$(q 'select round(power(1.0000001, 2147483647) / 1e93, 3)')" = 1.837 ]
}

@test "parameters of one role that fill the memory do not fail a small statement of another" {
    start_node mem: --sql-memory 16MiB
    q 'create role loader login; create table t (k int primary key, v text)'
    for k in 1 2 3; do
        "$BATS_TEST_DIRNAME/hold-parameters" loader psql -X -q -v ON_ERROR_STOP=1 -c "insert into t values ($k, repeat('x', 100000))"
    done
    [ "$(q 'select count(*) from t')" = 3 ]
}
