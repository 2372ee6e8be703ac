#!/usr/bin/env bats
# Schema changes that run as jobs, as clients and operators meet them.
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() { export LINERA_CLUSTER; }

admin() { linera-admin "$@" --http "http://$(field_of 1 http)"; }
# A field of the newest schema change.
job() { admin job list --format json | jq -r "[.jobs[] | select(.kind == \"schema change\")] | max_by(.id).$1"; }
job_is() { [[ "$(job "$1")" == "$2"* ]]; }
sql() { on "$1" "$2" 300s; }
is_true() { [ "$(sql "$1" "$2")" = t ]; }

large_table() {
    three_nodes
    sql 1 "create table big (id int primary key, k int, u int, pad text);
        insert into big select i, i % 100 + 1, i, (select string_agg(md5((i * j)::text), '') from generate_series(1, 8) j)
        from generate_series(1, 8000) i"
}

# Session a has written $1 and stays open; session b at node 2 has sent $2, whose job waits for a.
stalled() {
    connect a 3
    connect b 2
    say a "begin; $1"
    send b "$2"
    until_true 60 job_is phase 'waiting for writers'
}

@test "an index waits for an old writer, keeps no other waiting, and has the rows of both" {
    large_table
    stalled 'update big set k = 777 where id = 1' 'create index by_k on big (k)'
    sql 1 'update big set k = 777 where id = 2; delete from big where id = 3; insert into big values (0, 777)'
    [ "$(sql 3 'select index_relid::regclass, phase from pg_stat_progress_create_index')" = 'by_k|waiting for writers before build' ]
    [ "$(sql 1 "select indisvalid from pg_index where indexrelid = 'by_k'::regclass")" = f ]
    say a commit
    expect b ''
    sql 3 'explain select id from big where k = 777' | grep by_k
    [ "$(sql 3 'select id from big where k = 777 order by id' | paste -sd ' ')" = '0 1 2' ]
    job_is state succeeded
    admin range check --table big
}

@test "a unique index finds two equal rows that lie in different chunks" {
    large_table
    sql 1 'update big set pad = (select pad from big where id = 1) where id = 8000'
    run -1 sql 2 'create unique index by_pad on big (pad)'
    [[ $output == *'could not create unique index "by_pad"'* ]]
    sql 1 'delete from big where id = 8000'
    sql 2 'create unique index by_pad on big (pad)'
    admin range check --table big
}

@test "a paused job stays, and another node finishes it when its own is killed" {
    large_table
    stalled 'delete from big where id = 1' 'create unique index by_u on big (u)'
    admin job pause "$(job id)"
    say a commit
    job_is state paused
    [[ "$(admin doctor)" == *job-paused*"job resume $(job id)"* ]]
    linera-chaos inject kill 2
    until_true 60 admin job resume "$(job id)"
    until_true 120 job_is state succeeded
    [[ "$(job node)" != 2 && "$(job rows_done)" == 7999 ]]
    say a 'insert into big values (0, 1, 8000)' 23505
    run -1 admin job cancel "$(job id)"
    [[ $output == *'its state is "succeeded"'* ]]
    run -1 admin job show 999
}

@test "a cancelled job leaves nothing, and other schema changes wait for it" {
    large_table
    stalled 'delete from big where id = 1' 'create index by_k on big (k)'
    connect c 1
    say c "set lock_timeout = '50ms'; alter table big add z int" 55P03
    say c 'create table alike (like big including indexes)' 55P03
    admin job cancel "$(job id)"
    expect b 57014
    say b "set statement_timeout = '500ms'; alter table big alter u set not null" 57014
    say a 'commit; insert into big values (0)'
    say c "reset lock_timeout; alter table big add z int; select to_regclass('by_k') is null" t
}

@test "rows of old writers count for constraints, and a failure leaves the table as it was" {
    large_table
    local change
    for change in '23502 alter k set not null' '23514 add check (k is not null)' '23505 add unique (u)' '22003 alter id type smallint'; do
        stalled 'insert into big values (99999, null, 1)' "alter table big ${change#* }"
        say a commit
        expect b "${change%% *}"
        sql 1 'delete from big where id = 99999'
    done
    stalled 'delete from t where k = 100' 'alter table big add foreign key (k) references t'
    say a commit
    expect b 23503
    [ "$(sql 1 "select conname from pg_constraint where conrelid = 'big'::regclass")" = big_pkey ]
    sql 1 'drop table t'
}

@test "a key gets a wider type while its rows change" {
    large_table
    sql 1 'alter table big add unique (u)'
    connect reader 1
    say reader 'begin; select count(*) from big' 8000
    stalled 'update big set id = -1 where id = 1' 'alter table big alter id type bigint'
    say a commit
    until_true 120 job_is rows_done 8000
    say a 'update big set u = 0 where id = 2; update big set u = 2, id = -3 where id = 3; delete from big where id = 4'
    say reader commit
    expect b ''
    [ "$(sql 3 'select id, pg_typeof(id) from big where u < 5 order by u' | paste -sd ' ')" = '2|bigint -1|bigint -3|bigint' ]
    admin range check --table big
}

@test "a schema change within a transaction is no job, and rolls back" {
    large_table
    run -1 sql 1 'create index by_k on big (k); select 1 / 0'
    [ "$(sql 2 "select to_regclass('by_k') is null")" = t ]
    job_is id null
}

@test "what a job would compute with other settings is no job" {
    large_table
    connect a 2
    say a "alter table big add d bytea default 'ab'; set bytea_output = escape; alter table big alter d type text; select min(d) from big" ab
    job_is id null
}

@test "a job casts to text as its statement would, whatever is stored for the owner" {
    large_table
    sql 1 'alter table big add f float8 default 0.1234567890123456; alter role current_user set extra_float_digits = -3'
    connect a 2
    say a 'set extra_float_digits = 3'
    say a 'alter table big alter f type text'
    sql 1 'alter role current_user reset extra_float_digits'
    job_is state succeeded
    [ "$(sql 1 'select min(f) from big')" = 0.1234567890123456 ]
}

@test "an unfinished foreign key is not shown, and only a writer that needs its action waits" {
    large_table
    sql 1 'insert into t select 1000'
    stalled 'delete from big where id = 1' 'alter table big add foreign key (k) references t on delete cascade'
    connect c 1
    say c "select count(*) from pg_constraint where contype = 'f'" 0
    say c 'insert into big values (0, 5); delete from t where k = 1000'
    say c "set lock_timeout = '50ms'"
    say c 'delete from t where k = 7' 55P03
    say c 'reset lock_timeout'
    send c 'delete from t where k = 7'
    say a commit
    expect b ''
    expect c ''
    say c 'select count(*) from big where k = 7' 0
    say c "select count(*) from pg_constraint where contype = 'f'" 1
}

@test "a foreign key whose job fails has deleted no row" {
    large_table
    stalled 'insert into big values (0, -1)' 'alter table big add foreign key (k) references t on delete cascade'
    connect c 1
    say c begin
    send c 'delete from t where k = 7'
    say a commit
    expect b 23503
    expect c ''
    say c 'commit; select count(*) from big where k = 7' 80
}

@test "a foreign key is validated from another node while writers keep changing the rows" {
    large_table
    admin range split big 2000
    admin range split big 6000
    admin range scatter big
    printf '\\set id random(1, 8000)\nupdate big set u = u + 1 where id = :id\n' >"$BATS_TEST_TMPDIR/script"
    local node writers=() result=0
    for node in 1 2 3; do
        pgbench -n -T 600 -R 200 -f "$BATS_TEST_TMPDIR/script" "postgresql://postgres@$(field_of "$node" sql)/defaultdb" >/dev/null 3>&- &
        writers+=($!)
    done
    until_true 60 is_true 1 'select count(*) > 20 from big where u <> id'
    for node in 1 2 3; do on "$node" 'alter table big add foreign key (k) references t' 60s || result=$?; done
    kill "${writers[@]}"
    [ "$result" -eq 0 ]
}
