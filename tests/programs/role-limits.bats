#!/usr/bin/env bats
# What a role meets when it logs in: privileges, stored settings and its limits.
bats_require_minimum_version 1.5.0
load common
load cluster

app() { psql -X -q -At -U app -v ON_ERROR_STOP=1 -v VERBOSITY=verbose -c "$@"; }
answers() { [ "$(q "$1")" = "$2" ]; }

node_with_app() {
    start_node
    q "create role app login; create role team; grant team to app; $1"
}

@test "a login needs CONNECT on the database" {
    node_with_app 'revoke connect on database postgres from public'
    run -2 app 'select 1'
    [[ $output == *'permission denied for database "postgres"'* ]]
    q 'grant connect on database postgres to team'
    app 'select 1'
}

@test "stored settings apply from the most general to the startup packet, and RESET returns to them" {
    local shown="select setting, source from pg_settings where name = 'work_mem'"
    node_with_app "alter role all set work_mem = '100kB'"
    [ "$(app "$shown")" = '100|global' ]
    q "alter database postgres set work_mem = '200kB'"
    [ "$(app "$shown")" = '200|database' ]
    app "alter role app set work_mem = '300kB'"
    [ "$(app "$shown")" = '300|user' ]
    q "alter role app in database postgres set work_mem = '400kB'"
    [ "$(app "set work_mem = 999; reset all; show work_mem")" = 400kB ]
    [ "$(PGOPTIONS='-c work_mem=500' app "$shown")" = '500|client' ]
    run -1 q "alter role app set timezone = 'Nowhere'"
    run -1 app 'alter role app set temp_file_limit = -1'
    q 'alter role app set role = team'
    [ "$(app 'set role app; reset role; select current_user')" = team ]
    q 'revoke team from app'
    run -0 app 'select current_user'
    [[ $output == *'WARNING:  permission denied to set role "team"'*app ]]
    PGOPTIONS='-c role=postgres' run -2 app 'select 1'
    PGOPTIONS='-c session_authorization=postgres' run -2 app 'select 1'
}

@test "a role at its limit of statement time" {
    node_with_app "alter role app set linera.max_statement_time = '200ms'"
    run -1 app 'set statement_timeout = 0; set role team; select pg_sleep(60)'
    [[ $output == *'57014: canceling statement due to the time limit of role "app": maximum is 200 ms'* ]]
    [ "$(app 'show linera.max_statement_time')" = 200ms ]
}

@test "a role at its limit of statements per second; it can still end its transaction" {
    node_with_app 'alter role app set linera.max_statements_per_second = 1'
    run -0 psql -X -At -U app -v VERBOSITY=verbose -f <(echo 'begin;' && seq 100 | sed 's/.*/select &;/' && echo 'rollback;')
    [[ $output == BEGIN*'53400: too many statements for role "app": maximum is 1 per second'*ROLLBACK ]]
    q 'alter role app set linera.max_statements_per_second = 200'
    echo 'select 1' >"$BATS_TEST_TMPDIR/script"
    run -2 pgbench -n -t 100000 -M prepared -U app -f "$BATS_TEST_TMPDIR/script"
    [[ $output == *'maximum is 200 per second'* ]]
    until_true 30 app 'select 1'
}

@test "a role at its limit of memory, which its sessions share" {
    local big="select length(string_agg(repeat('x', 1000), '')) from generate_series(1, 100000)"
    node_with_app "alter role app set linera.max_memory = '16MB'"
    run -1 app "$big"
    [[ $output == *'53200: the memory limit of the role "app" (linera.max_memory) is reached: 16777216 bytes'* ]]
    q "$big"
    app "select length(repeat('x', 10000000))"
    app begin -c "declare c cursor for select repeat('x', 10000000 + i) from generate_series(1, 1) i" -c 'move 1 in c' \
        -c 'select pg_sleep(600)' 3>&- &
    until_true 30 answers "select query from pg_stat_activity where usename = 'app'" 'select pg_sleep(600)'
    run -1 app "select length(repeat('x', 10000000))"
    [[ $output == *linera.max_memory* ]]
    app 'select 1'
    q "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'"
}

@test "what a session keeps counts against its role's memory, and the session can give it back" {
    local kept
    node_with_app "alter role app set linera.max_memory = '2MB'; grant create on schema public to app;
        create table t (k int primary key, up int references t initially deferred); grant all on t to app"
    # fills FIRST EACH TIMES LAST: the answers of one session, in which EACH has its number in the place of &.
    fills() { { echo "$1;" && seq "$3" | sed "s/.*/$2;/" && echo "$4;"; } | psql -X -q -At -U app -v VERBOSITY=sqlstate 2>&1 | uniq; }
    local big="repeat('x', 100000)" again="select length(set_config('a.b', repeat('x', 100000), false))"
    for kept in "'a.v&', $big, false" "'a.v&' || $big, '', false"; do
        [[ $(fills '' "select set_config($kept) is null" 40 'reset all; select 1') == $'f\nERROR:  53200\n1' ]]
    done
    for kept in "'a.b', $big, true" "'search_path', $big, false"; do
        [[ $(fills begin "select set_config($kept) is null" 40 "rollback; $again") == $'f\nERROR:  53200\nERROR:  25P02\n100000' ]]
    done
    [[ $(fills begin 'savepoint s' 9000 "rollback; $again") == $'ERROR:  53200\nERROR:  25P02\n100000' ]]
    # Deferred checks spill at the role's limit, long before work_mem.
    q "alter role app set temp_file_limit = '16kB'; alter role app set work_mem = '1GB'"
    [[ $(fills 'insert into t values (0); begin' 'update t set up = -&' 20000 "rollback; $again") == $'ERROR:  53400\nERROR:  25P02\n100000' ]]
    run -1 app "create table big as select length(string_agg(repeat('x', 1000), '')) from generate_series(1, 100000)"
    [[ $output == *53200* ]]
}

@test "a role cannot lift its limits" {
    local limit attempt
    node_with_app 'alter role app createrole connection limit 50'
    for limit in linera.max_{memory,statement_time,statements_per_second}; do
        q "alter role app set $limit = 100000; grant set on parameter $limit to app"
        for attempt in "set $limit = 0" "reset $limit" "select set_config('$limit', '0', false)" "alter role app set $limit = 0" \
            "alter role app reset $limit" "set role team; alter role app reset $limit" 'alter role app connection limit -1'; do
            run -1 app "$attempt"
            [[ $output == *42501* ]]
        done
        PGOPTIONS="-c $limit=0" run -2 app 'select 1'
        app "alter role team set $limit = 1"
    done
    app 'alter role app reset all'
    [ "$(app "set role team; reset all; select count(*) from pg_settings where name like 'linera.max%' and setting = '100000'")" = 3 ]
    run -1 q 'alter role app set linera.max_memroy = 1'
    run -1 q 'alter database postgres set linera.max_memory = 1'
}

@test "limits of connections and signals hold over all nodes" {
    local of_app="from pg_stat_activity where usename = 'app' and application_name = 'sleeper'" node
    export LINERA_CLUSTER
    three_nodes
    on 1 'create role app login connection limit 2; create role other login' 30s
    for node in 1 2 3 1 2 3; do # all at once
        PGAPPNAME=sleeper client_of $node app 'select pg_sleep(600)' >>"$BATS_TEST_TMPDIR/sleepers" 2>&1 3>&- &
    done
    four_are_refused() { [ "$(grep -c 'too many connections for role "app"' "$BATS_TEST_TMPDIR/sleepers")" = 4 ]; }
    until_true 30 four_are_refused
    until_true 30 client_of 3 answers "select count(*) $of_app and state = 'active'" 2

    for node in 1 2 3; do
        run -1 client_of $node psql -X -U other -c "select pg_terminate_backend(pid) $of_app"
        [[ $output == *'must be a member of the role whose process is being terminated'* ]]
    done
    [ "$(client_of 2 psql -X -At -U other -c "select distinct query $of_app")" = '<insufficient privilege>' ]
    on 1 'alter database defaultdb connection limit 2' 30s
    run -2 client_of 3 psql -X -U other -c 'select 1'
    [[ $output == *'too many connections for database "defaultdb"'* ]]
    on 3 'grant pg_signal_backend to other' 30s
    run -1 client_of 3 psql -X -d "dbname=defaultdb user=postgres" -c 'set role other' -c 'select pg_cancel_backend(pg_backend_pid())'
    [[ $output == *'must be a superuser to cancel superuser query'* ]]
    [ "$(on 3 "set role other; select count(*) $of_app and pg_cancel_backend(pid)" 30s)" = 2 ]
    until_true 30 client_of 2 app 'select 1'
}

@test "while a node is down, a login hears nothing of it, and CONNECTION LIMIT holds on the others" {
    local look='select count(*) from pg_stat_activity where pid = pg_backend_pid()'
    export LINERA_CLUSTER
    three_nodes
    on 1 'create role app login connection limit 1; create role other login connection limit 9' 30s
    client_of 2 app 'select pg_sleep(600)' >/dev/null 2>&1 3>&- &
    until_true 30 client_of 1 answers "select count(*) from pg_stat_activity where usename = 'app' and state = 'active'" 1
    linera-cluster kill 3
    until_true 60 client_of 1 psql -X -U other -c 'select 1'
    run -0 client_of 1 psql -X -At -U other -c 'select 1'
    [ "$output" = 1 ]
    run -0 client_of 1 psql -X -At -U other -c "$look"
    [[ $output == *'could not reach the sessions and locks of node 3'* ]]
    is_refused() { [[ $(client_of 1 app 'select 1' 2>&1) == *'FATAL:  too many connections for role "app"'* ]]; }
    until_true 30 is_refused
}

@test "a time limit that is set at another node applies to the next statement" {
    export LINERA_CLUSTER
    three_nodes
    on 1 'create role app login; grant select on t to app'
    client_of 2 run -1 app 'select 1' \
        -c "\\! psql -X postgresql://$(field_of 1 sql) -c 'alter role app set linera.max_statement_time = 100'" -c 'select pg_sleep(30) from t limit 1'
    [[ $output == *'time limit of role'* ]]
}
