#!/usr/bin/env bats
# Statements that PostgreSQL accepts, and that fail here instead of giving another result.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

refuses() { # STATEMENT PART-OF-THE-MESSAGE
    run -1 psql -X -q -v VERBOSITY=verbose -c "$1"
    echo "$output"
    [[ $output == *"ERROR:  0A000"*"$2"* ]]
}

@test "a foreign key action that would skip a rule fails" {
    start_node mem:
    q 'create table owner (id int primary key); insert into owner values (1), (2), (3);
       create table pet (owner int references owner on delete cascade on update cascade);
       create table toy (owner int references owner on delete set null) partition by list (owner);
       create table any_toy partition of toy default;
       insert into pet values (1); insert into toy values (2);
       create rule keep as on delete to pet do instead nothing;
       create rule freeze_toys as on update to toy do instead nothing'
    refuses 'delete from owner where id = 1' 'rule "keep" of table "pet"'
    refuses 'delete from owner where id = 2' 'rule "freeze_toys" of table "toy"'
    q 'delete from owner where id = 3; update owner set id = 4 where id = 1'
    q 'alter table pet disable rule keep; delete from owner where id = 4'
    [ "$(q 'select (select count(*) from pet), (select owner from toy)')" = '0|2' ]
}

@test "currval() fails for the rows of a writing WITH query that has drawn several values" {
    start_node mem:
    q "create table head (id serial, n int); create table line (head int, n int); create sequence batch"
    heads='with a as (insert into head (n) select generate_series(1, 3) returning n)'
    refuses "$heads insert into line select currval('head_id_seq'), n from a" 'currval of sequence "head_id_seq"'
    refuses "$heads select lastval(), n from a" 'currval of sequence "head_id_seq"'
    [ "$(q "$heads select count(*), currval('head_id_seq') from a")" = '3|9' ]
    [ "$(q "${heads/3/1} select currval('head_id_seq') from a")" = 10 ]
    [ "$(q "select nextval('batch'); $heads select currval('batch') from a limit 1; select currval('head_id_seq')" | xargs)" = '1 1 13' ]

    q "create function current_head() returns bigint language plpgsql as 'begin return (select currval(''head_id_seq'')); end';
       create function new_head() returns bigint language plpgsql as 'begin insert into head values (default); return current_head(); end';
       create function fill() returns trigger language plpgsql as 'begin new.head := current_head(); return new; end';
       create function look() returns trigger language plpgsql as 'begin perform current_head(); return null; end';
       create trigger late after insert on head for each row execute function look();
       create trigger early before insert on line for each row execute function fill()"
    [ "$(q "$heads select new_head() from a" | xargs)" = '17 18 19' ]
    refuses "$heads select current_head() from a" 'currval of sequence "head_id_seq"'
    refuses "$heads insert into line (n) select n from a" 'currval of sequence "head_id_seq"'

    q 'create table other (id serial)'
    refuses "$heads, b as (insert into other select from generate_series(1, 2) returning id)
        select (select max(id) from b where id > n - 9), currval('head_id_seq') from a" 'currval of sequence "head_id_seq"'
}

@test "a setting that would be ignored, although it changes results or records, is refused" {
    start_node mem:
    for setting in 'exit_on_error = on' 'timezone_abbreviations = Australia' 'log_duration = on' 'track_counts = off' 'track_functions = pl' \
        'default_tablespace = fast' 'temp_tablespaces = fast' 'session_preload_libraries = safeupdate' 'lo_compat_privileges = on' \
        'log_min_messages = panic' 'pg_stat_statements.track = none' 'array_nulls = off'; do
        refuses "set $setting" "${setting%% *}"
        refuses "alter role current_user set $setting" "${setting%% *}"
        q "set ${setting%% *} to default"
    done
    q "set timezone_abbreviations = 'Default'; set temp_tablespaces = ''; set default_table_access_method = heap; set log_min_messages = debug1"
    PGOPTIONS='-c log_connections=on' run -2 psql -X -c 'select 1'
    [[ $output == *'log_connections = on is not supported'* ]]
}

@test "a misspelt setting is not taken for a customized option" {
    start_node mem:
    q 'create extension pg_trgm; set plpgsql.check_asserts = off; set app.anything = 1'
    for name in linera.asof LINERA.AsOf plpgsql.check_assert pg_trgm.threshold; do
        for statement in "set $name = 1" "select set_config('$name', '1', true)" "alter role current_user set $name = 1" \
            "create function f() returns int set $name = 1 return 1; select f()"; do
            run -1 q "$statement"
            [[ ${output,,} == *"\"${name,,}\""* ]]
        done
    done
    PGOPTIONS='-c linera.asof=-1s' run -2 psql -X -c 'select 1'
    [[ $output == *'"linera.asof"'* ]]
}

@test "a system view without data is refused, not empty" {
    start_node mem:
    for view in pg_stat_progress_copy pg_stat_wal pg_stats_ext information_schema.sql_features; do
        refuses "select count(*) from $view" "\"${view#*.}\" is not supported"
    done
}
