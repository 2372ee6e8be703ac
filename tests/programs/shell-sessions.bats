#!/usr/bin/env bats
# linera-sql runs its input in the given order, and only in the session that it was written for.
bats_require_minimum_version 1.5.0
load common
load terminal

url() { echo "postgresql://postgres@127.0.0.1:$SQL_PORT/postgres"; }

# The next statement would empty public.t in any other session.
with_two_tables() {
    cd "$BATS_TEST_TMPDIR" || return
    start_node
    q 'create schema scratch; create table scratch.t (k int); create table t as select 1 k'
    cat >end-session <<'END'
psql -Xqtc "select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name = 'linera-sql'" >/dev/null
END
}

@test "-c and -f run in the order of the command line" {
    start_node
    [ "$(linera-sql "$(url)" -f <(echo 'select 1') -c 'select 2' --file - --command 'select 4' <<<'select 3' | xargs)" = '1 2 3 4' ]
}

@test "a script ends with its connection, whatever notices the loss" {
    with_two_tables
    for next in '' '\d' '\copy t to stdout' 'select 1 \gdesc' '\lo_unlink 1' '\status' '\set AUTOCOMMIT off'; do
        printf '%s\n' 'set search_path = scratch;' '\! sh end-session' "$next" 'delete from t;' >script.sql
        for action in stop continue; do
            run linera-sql "$(url)" --on-error $action -f script.sql -c 'delete from t'
            [[ $status == 3 || ($status == 1 && $action == stop && $next == \\lo* ) || ($status == 1 && $action == stop && $next == *gdesc) ]]
        done
    done
    run -3 linera-sql "$(url)" --on-error continue <<<$'select pg_terminate_backend(pg_backend_pid()), pg_sleep(60);\ndelete from t;'
    [[ $output == *'may or may not have taken effect'* ]]
    [ "$(q 'table t')" = 1 ]
}

@test "on a terminal, a lost connection or a failed \\c drops the rest of the file and of the line" {
    with_two_tables
    printf '%s\n' 'set search_path = scratch;' '\! sh end-session' 'delete from t;' 'delete from t;' >lost.sql
    printf '%s\n' '\c nowhere' 'delete from t;' >elsewhere.sql
    run terminal '
send "\\i lost.sql \\\\ delete from t;\rdelete from t;\r"
want "this is a new session"
want "postgres=> "
send "\\i elsewhere.sql\r"
want "Previous connection kept"
want "postgres=> "
send "select 6 * 7;\r"
want "42"
send "\\q\r"
expect eof'
    echo "$output"
    [ "$status" -eq 0 ]
    [ "$(q 'table t')" = 1 ]
}
