#!/usr/bin/env bats
# Settings and transaction modes for which PostgreSQL cannot serve as the reference.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

said() { psql -X -q -At -c "$1" 2>&1; }

@test "a setting without effect says so, unless its value is what the server does anyway" {
    local setting

    start_node mem:
    for setting in 'synchronous_commit = off' 'random_page_cost = 1' 'jit = on'; do
        [[ "$(said "set $setting")" == "NOTICE:  parameter \"${setting%% *}\" has no effect"* ]]
        [[ "$(said "alter role current_user set $setting; alter role current_user reset all")" == NOTICE:* ]]
    done
    [[ "$(said "select set_config('enable_sort', 'off', true)")" == NOTICE:* ]]
    [ -z "$(said "set synchronous_commit = local; set check_function_bodies = false; set xmloption = content; set jit = off;
                  set default_tablespace = ''; set synchronize_seqscans = off; set lc_messages = 'C'; reset log_statement")" ]
    [[ "$(said 'create role plain; set role plain; set pg_stat_statements.track = none')" == *"permission denied to set"* ]]
}

@test "a search path that is too long is refused, not cut" {
    start_node mem:
    [[ "$(said "set search_path = $(seq -s, -f 's%g' 64)")" == *"at most 63 schemas"* ]]
}

@test "ISOLATION LEVEL SNAPSHOT is REPEATABLE READ" {
    local sql

    start_node mem:
    for sql in 'begin isolation level snapshot' 'start transaction read only, ISOLATION /* */ LEVEL Snapshot' \
        'begin; set transaction isolation level snapshot' 'set session characteristics as transaction isolation level snapshot; commit'; do
        [[ "$(said "$sql; show transaction_isolation")" == *'repeatable read' ]]
    done
    [[ "$(said 'select isolation level snapshot')" == *'syntax error'* ]]
}
