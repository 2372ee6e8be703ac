#!/usr/bin/env bats
# json, jsonb and jsonpath at their limits, in binary, and through a dump. tests/diff/sql has what PostgreSQL answers alike.
# bats file_tags=fast
load common

# The first row of the answer, or the SQLSTATE.
answer() { psql -XAtq -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }

@test "the deepest JSON value goes through every function, and nothing makes a deeper one" {
    start_node
    q "create table deep as select t::json j, t::jsonb b from (select repeat('{\"a\":[', 8192) || repeat(']}', 8192) t) s"
    [ "$(answer 'select b = b::text::jsonb, b > b -> 0 is null, json_strip_nulls(j)::text = j::text from deep')" = 't|t|t' ]
    [ "$(answer 'select count(*) from (select b from deep union select j::jsonb from deep) u')" = 1 ]
    [ "$(answer "select count(*) from deep, jsonb_path_query(b, 'strict \$.**')")" = 16384 ]
    for deeper in 'jsonb_build_array(b)' 'to_jsonb(deep)' "jsonb_set('[0]', '{0}', b)" "b || '[]'" "('[' || j || ']')::json"; do
        [ "$(answer "select $deeper is null from deep")" = 54001 ]
    done
    # These recurse, and may find the stack too small.
    local path="string_to_array(repeat('a,0,', 8191) || 'a', ',')"
    for call in 'b @> b' 'jsonb_strip_nulls(b)' "b #- $path" "b #> $path" "jsonb_path_exists(b, ('\$' || repeat('.a', 8192))::jsonpath)" \
        "(repeat('(', 1000000) || '1' || repeat(')', 1000000))::jsonpath" "('1' || repeat('+1', 100000))::jsonpath::text" \
        "b @? ('1' || repeat('+1', 100000))::jsonpath"; do
        [[ $(answer "select ($call) is null from deep") =~ ^(f|54001)$ ]]
    done
}

@test "a long JSON computation obeys the statement's time limit, and a large value its memory" {
    start_node mem: --sql-memory 64MiB
    q 'create table wide as select jsonb_agg(g) b from generate_series(1, 50000) g'
    q "create table parts as select jsonb_agg(jsonb_build_array(g, 0)) whole, jsonb_agg(jsonb_build_array(g)) part from generate_series(1, 50000) g"
    [ "$(answer 'select b @> b from wide')" = t ]
    for call in 'whole @> part' "b @? '\$[*] ? (@ == \$[*].abs() && @ < 0)'"; do
        [[ $(answer "set statement_timeout = 100; select $call from wide, parts") =~ ^(57014|53200)$ ]]
    done
    [ "$(answer "select jsonb_pretty((repeat('[', 16000) || repeat(']', 16000))::jsonb) is null")" = 53200 ]
    [ "$(answer "select length(('[' || repeat('1e100000,', 2000) || '0]')::jsonb::text)")" = 53200 ]
    [ "$(answer "update wide set b[50000000] = '1'")" = 53200 ]
    [ "$(answer "update wide set b[2000000000] = '1'")" = 54000 ]
}

@test "JSON values survive binary COPY and a dump" {
    start_node
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
create table kept (j json, b jsonb default '{"é": [1.0]}' check (b @? '$.*'), p jsonpath);
insert into kept (j, p) values ('{"a":  1, "a": "\u0000"}', '1 + ($.a * 2).abs()');
create view parts as select b['é'][0] as first, jsonb_path_query_array('{"a": -2}', p) as found, json_build_array(k) from kept k;
SQL
    local rows
    rows=$(q 'select * from parts')
    [[ $rows == '1.0|[5]|'* ]]
    q 'copy kept to stdout (format binary)' >"$BATS_TEST_TMPDIR/binary"
    LC_ALL=C grep -qa $'\x01{"é": \\[1.0\\]}' "$BATS_TEST_TMPDIR/binary"
    q 'truncate kept'
    q 'copy kept from stdin (format binary)' <"$BATS_TEST_TMPDIR/binary"
    q 'create database other'
    pg_dump | psql -X -q -v ON_ERROR_STOP=1 other >/dev/null
    [ "$(PGDATABASE=other q 'select * from parts')" = "$rows" ]
}
