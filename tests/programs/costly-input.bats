#!/usr/bin/env bats
# Short statements that ask for much work are refused, or can be cancelled.
load common

# The rows of the answer, or the SQLSTATE.
answer() { psql -XAtq -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }

@test "a long run of combining marks is neither normalized nor collated" {
    start_node
    for marks in 'chr(3953)' 'chr(3955)' 'chr(769)' 'chr(65438)'; do
        for call in "t collate \"vi-x-icu\" < 'b'" "array[t] collate \"en-x-icu\" < '{b}'" 'normalize(t, nfkc) > $$$$' '(t is normalized) is not null'; do
            [ "$(answer "select $call from (select 'a' || repeat($marks, 250) || 'a' || $marks t) s")" = t ]
            [ "$(answer "select $call from (select 'a' || repeat($marks, 251) t) s")" = 54000 ]
        done
    done
    [ "$(answer "select repeat('a' || repeat(chr(3953), 30), 1000) collate \"en-x-icu\" < 'B'")" = t ]
}

@test "the rounds of an xdes hash have a limit" {
    start_node
    q 'create extension pgcrypto'
    [ "$(answer "select gen_salt('xdes', 1000001)")" = 54000 ]
    [ "$(answer "select crypt('a', '_zzzzsalt')")" = 54000 ]
    [ "$(answer "select crypt('a', '_zz')")" = 22023 ]
    [ "$(answer "select length(gen_salt('xdes', 999999)), length(crypt('a', gen_salt('xdes')))")" = '9|20' ]
}

@test "texts that double with each level, and numbers with large exponents, obey the time limit" {
    start_node mem: --sql-memory 2GiB
    local rows="'\"'::text" arrays="'\"'::text" numbers="repeat('1e131000,', 20000)" before
    for _ in {1..20}; do rows="row(row($rows))" arrays="array[row($arrays)]"; done
    for value in "$rows" "$arrays" "('[' || $numbers || '1]')::jsonb" "('{' || $numbers || '1}')::numeric[]" \
        "('\$[' || $numbers || '1]')::jsonpath"; do
        before=$(cpu_us)
        [ "$(answer "set statement_timeout = 50; select length(($value)::text)")" = 57014 ]
        [ $(($(cpu_us) - before)) -lt 1000000 ]
    done
}
