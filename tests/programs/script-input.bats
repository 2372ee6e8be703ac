#!/usr/bin/env bats
# linera-sql loses nothing silently: of a script that it reads, or of the rows that it prints as JSON.
bats_require_minimum_version 1.5.0
load common

setup() {
    unset LINERA_URL
    start_node
    cd "$BATS_TEST_TMPDIR" || return
}

@test "a carriage return ends a comment, and a byte-order mark is skipped in each file" {
    printf -- '-- one\rselect :n; -- two\rselect 2 -- three\r+ 1\r' >mac.sql
    printf '\xef\xbb\xbf\\set n 7\r\n\\i inner.sql\r\nselect :n;\r\n' >windows.sql
    printf '\xef\xbb\xbfselect 6;\r\n' >inner.sql
    [ "$(linera-sql -v n=1 -f mac.sql | xargs)" = '1 3' ]
    [ "$(linera-sql <windows.sql | xargs)" = '6 7' ]
}

@test "a script that cannot be read whole is an error, and its cut statement does not run" {
    q 'create table t as select 1 a'
    printf 'delete from t\0 where false;\n' >zero.sql
    run -1 linera-sql -f zero.sql
    [[ $output == *'zero.sql:1: the line contains a zero byte'* && $(q 'table t') == 1 ]]
    run -1 linera-sql -f .
}

@test "no name, comment or body in a dump becomes a command of the shell, however long its dollar quote" {
    local tag text=$'x\n\\echo ran\n' url=postgresql://postgres@127.0.0.1:$SQL_PORT
    tag=$(printf 'x%.0s' {1..200})
    psql -X -q -v ON_ERROR_STOP=1 -v text="$text" -v body="-- \$function$tag$text" <<'SQL'
create database loaded;
set check_function_bodies = off;
create schema :"text";
create table :"text".:"text" (:"text" text primary key default :'text');
insert into :"text".:"text" default values;
comment on table :"text".:"text" is :'text';
create function f() returns int language sql as :'body';
SQL
    linera-dump sql "$url/postgres" >dump.sql
    grep -qF "\$function$tag" dump.sql
    run -0 linera-sql "$url/loaded" -f dump.sql
    [[ $output != *ran* ]]
    [ "$(PGDATABASE=loaded q "select prosrc from pg_proc where proname = 'f'")" = "$(q "select prosrc from pg_proc where proname = 'f'")" ]
    [ "$(printf 'select 1; select length($%s$\n;\n$%s$);' "$tag" "$tag" | linera-sql | xargs)" = '1 3' ]
}

@test "\\copy says which line of the data is wrong" {
    q 'create table t (a int primary key)'
    printf '1\n2\nthree\n' >data
    run -1 linera-sql -c '\copy t from data'
    [[ $output == *'CONTEXT:  COPY t, line 3, column a: "three"'* ]]
}

@test "AUTOCOMMIT and ON_ERROR_ROLLBACK work as in psql" {
    local client
    cat >script.sql <<'END'
\set AUTOCOMMIT off
create table t (a int primary key);
commit;
vacuum t;
insert into t values (1);
rollback;
\set ON_ERROR_ROLLBACK on
insert into t values (2);
insert into t values (2);
savepoint mine;
insert into t values (3);
rollback to mine;
commit;
\copy t from program 'echo 4'
END
    for client in 'linera-sql --on-error continue' 'psql -Xq'; do
        run $client -f script.sql
        [[ $(grep -c ERROR <<<"$output") == 1 && $(q 'table t') == 2 ]]
        q 'drop table t'
    done
}

@test "the JSON formats give repeated names distinct keys" {
    [ "$(linera-sql -F ndjson -c 'select 1 a, 2 a, 3 a_2, 4 a')" = '{"a":1,"a_3":2,"a_2":3,"a_4":4}' ]
    [ "$(linera-sql -F json -c 'select 1, 2' | jq -c '.rows[0] | [.[]]')" = '[1,2]' ]
}

@test "--nested prints what row_to_json() gives; without it values stay strings" {
    local query
    query=$(
        cat <<'END'
select E'{"a":\n"\\\\"}'::json j, '[1]'::jsonb b, '[0:1][1:2]={{1,NULL},{3,4}}'::int[] m, '{}'::text[] e, null::int[] n,
    array['NULL', null, '', 'a,"b" \c', '{'] t, array[true, false] f, array['NaN', 1.50]::numeric[] x, array['{"k": [1]}'::jsonb] aj,
    array[row(1, array['x y', ''], '"q"', 'a"b\')::pair, row(null, null, null, '')::pair, null] p, '{7}'::numbers d, date '2020-01-02' z
END
    )
    q 'create domain numbers as int[]; create domain id as int; create type pair as (k id, v text[], j jsonb, s text)'
    diff <(linera-sql -F ndjson --nested -c "$query" | jq -c .) <(q "select row_to_json(r) from ($query) r" | jq -c .)
    [ "$(linera-sql -F ndjson --nested -c "select array[1] a; select row(1, null) r")" = $'{"a":[1]}\n{"r":{"f1":"1","f2":null}}' ]
    [ "$(linera-sql -F ndjson -c "select array[1] a, '1'::json j")" = '{"a":"{1}","j":"1"}' ]
}

@test "+ adds descriptions to lists, and materialized views have their type" {
    local command
    q "create materialized view m as select 1; create domain d int; create schema s; create role r; create collation c from \"C\";
        comment on materialized view m is 'noted'; comment on domain d is 'noted'; comment on schema s is 'noted';
        comment on role r is 'noted'; comment on collation c is 'noted'; comment on database postgres is 'noted'"
    for command in 'dm+ m' 'dD+ d' 'dT+ d' 'dn+ s' 'du+ r' 'dO+ c' 'l+ postgres'; do
        [[ $(linera-sql -c "\\$command") == *$'\tnoted' ]]
    done
    linera-sql -c '\df+ abs' -c '\di+' -c '\dv+' -c '\ds+'
    [ "$(linera-sql -c '\dm' -c '\dp m' | cut -f 3 | uniq)" = 'materialized view' ]
}

@test "a script is cut into statements as standard_conforming_strings says" {
    cat >escapes.sql <<'END'
set standard_conforming_strings = off; set escape_string_warning = off;
select 'a\'; :n';
reset standard_conforming_strings; select 'b\'; select :n;
END
    [ "$(linera-sql -v n=1 -f escapes.sql | grep -v '^SET\|^RESET' | tr -d "\\\\" | paste -sd'|')" = "a'; :n|b|1" ]
}

@test "the statements of BEGIN ATOMIC belong to their routine" {
    cat >atomic.sql <<'END'
create table t (begin int, atomic int); begin; create or replace function f(begin int) returns int
Begin /* ; */ Atomic
    insert into t values (1);
    select case when true then (case 1 when 1 then 7 end) end;
end; commit;
create procedure begin() begin atomic end; create function g() returns int return case when true then 8 end;
select begin as atomic from t; select f(1); select g();
END
    [ "$(linera-sql -f atomic.sql | grep '^[0-9]' | xargs)" = '7 8' ]
}
