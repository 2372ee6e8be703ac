#!/usr/bin/env bats
# ctid and xmin, where they are not as in PostgreSQL, and between sessions. The rest is in tests/diff/sql/ctid.sql.
load common

# The answer, or the SQLSTATE.
answer() { psql -XAtq -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }

@test "a ctid names one row of one table, and finds it without a scan" {
    start_node
    q "create table t (id int primary key) partition by hash (id); create table other (id int primary key);
       create table t0 partition of t for values with (modulus 2, remainder 0); create table t1 partition of t for values with (modulus 2, remainder 1);
       insert into t select generate_series(1, 1000); insert into other table t"
    [ "$(answer 'select count(distinct ctid) from (select ctid from t union all select ctid from other) u')" = 2000 ]
    local at batch='delete from other where ctid in (select ctid from other limit 5 for update skip locked)'
    at=$(answer 'select ctid from t where id = 7')
    [ "$(answer "select id from t where ctid = '$at' union all select id from other where ctid = '$at'")" = 7 ]
    [[ $(answer "explain $batch") == *'Tid Scan on other'* ]]
    [ "$(answer "select count(*) from other where ctid = format('(%s,x00ff)', 'other'::regclass::oid)::tid")" = 0 ]
    for text in '(1,x)' '(1,x0)' '(1,xzz)' '(,x00)' '()'; do [ "$(answer "select '$text'::tid")" = 22P02 ]; done
    for query in "select from other where ctid between '(0,0)' and '(9,0)'" 'select from other where xmin::text::bigint >= 5' \
        'copy (select ctid from other) to stdout binary' 'select ctid from pg_class' "alter table other add check (ctid <> '(0,1)')" \
        'insert into other values (1) on conflict (id) do update set id = 1 where excluded.ctid is null'; do
        [[ $(answer "$query" | tr -d '\0') == *0A000* ]]
    done
    q 'create role ann login; create table keyed (secret int primary key, open int); grant select (open) on keyed to ann'
    for column in ctid xmin; do [ "$(PGUSER=ann answer "select $column from keyed")" = 42501 ]; done
    q 'grant all on other to ann; alter table other enable row level security; create policy low on other using (id < 5)'
    at=$(answer 'select ctid from other where id = 7')
    [ -z "$(PGUSER=ann answer "select id from other where ctid = '$at'; delete from other where ctid = '$at' returning id")" ]
}

@test "sessions share a queue by ctid, and only one wins by xmin" {
    start_node
    q 'create table queue as select generate_series(1, 200) as n; create table done (n int);
       create table account (id int primary key, owner int); insert into account values (1, 0)'
    local version pids=() session pid
    version=$(answer 'select xmin from account')
    for session in 1 2 3 4; do
        {
            echo "set default_transaction_isolation = 'read committed'; begin;
                with won as (update account set owner = $session where id = 1 and xmin = '$version' returning 0) insert into done table won;
                select pg_sleep(0.1); commit;"
            for _ in {1..40}; do
                echo 'with taken as (delete from queue where ctid in (select ctid from queue limit 5 for update skip locked) returning n)
                    insert into done table taken;'
            done
        } | psql -Xq -v ON_ERROR_STOP=1 >/dev/null &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid"; done
    [ "$(answer 'select count(*), count(distinct n), (select count(*) from queue) from done')" = '201|201|0' ]
}
