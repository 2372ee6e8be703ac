#!/usr/bin/env bats
# The doctor's general sources: errors, waits and budgets. tests/sim/test_outliers.c has the outliers.
# shellcheck disable=SC2016 # $1 is a parameter of SQL
bats_require_minimum_version 1.5.0
load common

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    start_node store
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}

json() { linera-admin "${@:2}" --format json | jq -rc "$1"; }
found() { json ".workload[] | select(.rule == \"$1\") | ${2:-.what}" doctor; }
# says RULE PATTERN
says() { grep -qE "$2" <<<"$(found "$1" | tee /dev/stderr)"; }
soon_says() { until_true 60 says "$@"; }
url() { echo "postgresql://$1@127.0.0.1:$SQL_PORT/${2:-postgres}?application_name=shop"; }
as() { psql -X -q -At "$(url "$1")" "${@:2}"; }
tenant() { psql -X -q -At "$(url "$1" "$1")" "${@:2}"; }
# repeat ROLE COUNT STATEMENT: %g stands for the number of the run.
repeat() { seq -f "$3;" "$2" | as "$1" >/dev/null 2>&1; }
# keep_running CLIENTS STATEMENT: until the node stops.
keep_running() { pgbench -n -c "$1" -T 600 -f - "$(url postgres)" <<<"$2" >/dev/null 2>&1 3>&- & }
follow() { eval "$(found "$1" .command | sed "$2")"; }

@test "a tenant's quota is named when it is near and when it refuses, and the remedy works" {
    linera-admin tenant create acme --max-disk 1MiB
    tenant acme -c 'create table t (a text)'
    grow() { ! tenant acme -c 'insert into t select md5(random()::text) from generate_series(1, 5000)' 2>/dev/null; }
    until_true 60 grow
    says limit-reached '^the disk quota of tenant acme \(.* of 1 MiB used\) has refused 1 statement of role acme \(application shop\)'
    linera-admin settings set range.replicas 1
    [ "$(json '[.findings[].rule, .workload[].rule]' doctor)" = '["limit-reached"]' ]
    [ "$(q "select budget, object from linera_catalog.errors")" = 'linera.max_disk|acme' ]
    linera-admin doctor
    follow limit-reached s/SIZE/100MiB/
    until_true 20 refute grow

    linera-admin tenant create near --max-disk 2MiB
    tenant near -c 'create table t as select md5(i::text) from generate_series(1, 25000) i'
    nears() { tenant near -c 'insert into t select md5(i::text) from generate_series(1, 1000) i' && says limit-near '^the disk quota of tenant near '; }
    until_true 60 nears
    [ "$(json '.budgets[] | select(.budget == "linera.max_disk" and .holder == "near") | .percent < 100' budgets)" = true ]
}

@test "refused logins, exceeded limits and ended sessions are reported with their causes" {
    q "create role \"a b\" login connection limit 0; create role locked; create role idle login; create role slow login;
       alter role idle set idle_in_transaction_session_timeout = 1; alter role slow set linera.max_statement_time = 200"
    for _ in {1..5}; do
        refute as a%20b -c select
        refute as locked -c select
        refute as idle -c begin -c '\! sleep 0.3' -c select
    done 2>/dev/null
    repeat slow 3 'select pg_sleep(60 + %g)'
    says login-refused '^5 logins were refused .* all of role locked to database postgres: .*not permitted to log in'
    says limit-reached '^the connection limit of role a b has refused 5 logins'
    [[ $(found limit-reached .command) == *'ALTER ROLE "a b" CONNECTION LIMIT n'* ]]
    says limit-reached '^the statement time limit of role slow has refused 3 statements .*select pg_sleep'
    soon_says sessions-ended '^5 sessions of role idle .* 25P03 .*idle-in-transaction timeout'
}

@test "a cause names the constraint or the table, but no value; a role sees only its own" {
    q "create role app login; create role other login; create table t (k int primary key); insert into t values (1234567); grant all on t to app;
       create function f(v text) returns int language plpgsql as 'begin raise using message = v, errcode = 23505; end';
       create function g() returns int language plpgsql as 'begin execute ''select from t where k = secret'' || 1; end'"
    repeat app 10 'insert into t values (1234567) /* %g */'
    for statement in "select 'secret%g'::text::regclass" "select 'secret%g'::text::int" "select f('secret%g')" "select 'a' secret 'b%g'" \
        "select current_setting('secret\" %g')" "set work_mem = 'secret%g'" 'select %g from gone' 'select g(), %g' "select current_setting('e\" secret %g')" \
        "select 'secret%g'::text::regoper" 'select chr(12345670 + %g)' 'select currval(1234567%g::oid::regclass)' 'select t.lost, %g from t' \
        'select k = %g::text from t' "create type e as enum ('secret%g', 'secret1')" \
        "select query_to_xml('select secret%g', true, true, '')" "select ts_stat('table secret%g')" "select pg_get_expr('secret%g', 't'::regclass)" \
        "select 'secret%g(int)'::regprocedure" "do 'begin execute ''create view v as select secret'' || %g; end'"; do
        repeat app 1 "$statement"
    done
    /usr/bin/python3 -c 'import psycopg, sys
with psycopg.connect(sys.argv[1]).cursor().copy("copy t from stdin"): int("secret")' "$(url app)" 2>/dev/null || true
    says error-burst '^role app got 11 errors 23505 \(10 of them: duplicate key value violates unique constraint "t_pkey"\)'
    { linera-admin errors -F json; q 'table linera_catalog.errors'; } >seen
    grep -q 'relation "gone" does not exist' seen
    grep -q 'column t.lost does not exist' seen
    grep -q 'operator does not exist: integer = text' seen
    grep -q 'COPY from stdin failed' seen
    grep -q 'in PL/pgSQL function f(text) line 1' seen
    grep -q 'invalid input syntax for type integer: "..."' seen
    refute grep 'secret\|1234567' seen
    [ "$(as app -c 'select sum(total) from linera_catalog.errors')" = 31 ]
    [ "$(as other -c 'select count(*) from linera_catalog.errors')" = 0 ]
}

@test "errors of other nodes keep their names; a wait for a lost range has no key, and is no CPU time" {
    export LINERA_CLUSTER=$PWD/cluster
    eval "$(linera-cluster start 3>&-)"
    linera-sql -c "create table t (k text primary key); insert into t values ('secret')"
    for node in 1 2 3; do
        psql -X -c "insert into t values ('secret')" "postgresql://$(jq -r ".nodes[$node - 1].sql" cluster/cluster.json)/defaultdb?user=postgres" || true
    done
    [ "$(json '[.errors[].cause] | unique[]' errors)" = 'duplicate key value violates unique constraint "t_pkey"' ]
    coproc CLIENT { psql -X -q -At "postgresql://$(jq -r '.nodes[0].sql' cluster/cluster.json)/defaultdb?user=postgres" 2>&1 3>&-; }
    echo "select k from t where k = 'secret';" >&"${CLIENT[1]}" && read -r _ <&"${CLIENT[0]}"
    linera-cluster kill 2
    linera-cluster kill 3
    echo "insert into t values ('secret2');" >&"${CLIENT[1]}" && read -r _ <&"${CLIENT[0]}"
    linera-cluster restart 2 3>&-
    linera-cluster restart 3 3>&-
    json '.errors[].cause' errors | tee /dev/stderr | refute grep -i 'secret\|736563726574'
    [ "$(json '[.waits[] | select(.class == "cpu") | .time_us] | add // 0 | . < 3000000' waits)" = true ]
    json '.waits[].culprit' waits | grep 'no reachable leaseholder\|the catalog'
}

@test "a statement that polls is not reported as computing" {
    q 'create database busy'
    psql -X "$(url postgres busy)" -c 'select pg_sleep(600)' >/dev/null 2>&1 3>&- &
    await_answer "select count(*) from pg_stat_activity where datname = 'busy'" 1
    refute q 'drop database busy'
    [ "$(json '[.waits[] | select(.statement == "drop database busy")][0].class' waits)" = sleep ]
}

@test "a burst is counted over all applications" {
    q 'create table t (k int primary key); insert into t values (1)'
    for n in $(seq 25); do echo "set application_name = 'web-$n'; insert into t values (1); insert into t values (1);"; done | as postgres 2>/dev/null
    says error-burst '^role postgres got 50 errors 23505 \(duplicate.*; the statement: insert into t'
}

@test "findings quote the changes since their statement first ran" {
    q 'create table t (k int primary key); insert into t values (1)'
    q 'create database other'
    repeat postgres 30 "select * from t as of system time '$(q 'select now()')' where k = 1 /* %g */"
    q 'alter table t add v int'
    psql -X -q "$(url postgres other)" -c 'create table elsewhere ()'
    linera-admin settings set range.replicas 1
    repeat postgres 30 "select * from t as of system time '2020-01-01' where k = 1 /* %g */"
    says error-burst '22023 \(the cluster has no history yet at that time.*; recent changes: the setting range.replicas is 1 \(.* ago\), ALTER TABLE public.t by postgres \([^)]*\); the statement: select'
}

# bats test_tags=release
@test "a statement that no longer finds rows is noted with the change" {
    q 'create role app login; create table t (k int primary key); insert into t values (1); grant select on t to app'
    repeat app 20000 'select * from t where k = 1 /* %g */'
    q 'alter table t enable row level security'
    is_noted() {
        repeat app 20 'select * from t where k = 1 /* %g */' && sleep 2
        json '.notes[] | select(.rule == "no-rows") | .what' doctor | grep 'no longer finds rows; recent changes: ALTER TABLE public.t.*; the statement: select'
    }
    until_true 150 is_noted
}

@test "the doctor names only the session that blocks the slow statement" {
    local guilty
    for lock in 11 12; do
        { echo "select pg_advisory_lock($lock) as holder$lock;" && until has_exited "$NODE_PID"; do sleep 0.5; done; } 3>&- | as postgres >/dev/null 2>&1 3>&- &
    done
    await_answer "select count(*) from pg_locks where locktype = 'advisory' and granted" 2
    guilty=$(q "select pid from pg_locks where locktype = 'advisory' and objid = 12")
    keep_running 1 'select pg_advisory_lock(11) as standby'
    await_answer 'select count(*) from pg_locks where not granted' 1
    keep_running 3 'select pg_advisory_xact_lock(12) as worker'
    notes() { json '.notes[].what' doctor | grep "$1"; }
    until_true 60 notes "which session $guilty .*as worker"
    refute says slow-statements .
    q "select pg_terminate_backend($guilty)"
    await_answer "select count(*) from pg_stat_activity where pid = $guilty" 0
    refute notes 'holder11.*as worker'
}

@test "the doctor names the trigger, the lock and the client that statements wait for" {
    q "create role other login; create table t (k int); create table locked (k int);
       create function spin() returns trigger language plpgsql as
           'begin while clock_timestamp() < statement_timestamp() + interval ''0.2 s'' loop end loop; return new; end';
       create trigger heavy before insert on t for each row execute function spin()"
    keep_running 4 'insert into t values (1)'
    as postgres -c 'begin; lock locked; select pg_sleep(600)' >/dev/null 2>&1 3>&- &
    await_answer "select count(*) from pg_stat_activity where query like 'select pg_sleep%'" 1
    keep_running 4 'select from locked'
    as postgres -c "copy (select generate_series(1, 100000000)) to stdout" 2>/dev/null 3>&- | { until has_exited "$NODE_PID"; do sleep 0.5; done; } 3>&- &
    soon_says slow-statements 'running trigger heavy of postgres.public.t; it is of role postgres \(application shop\) .*insert into t values \(\$1\)'
    soon_says slow-statements 'waiting for locks: table postgres.public.locked, which session [0-9]+ .* holds; its last statement: select pg_sleep'
    soon_says slow-statements 'waiting for a client that reads slowly'
    # The class also has the other statements' short waits for latches and retries, which a sample may catch.
    json .waits waits --class lock | tee /dev/stderr |
        jq -e 'all(.class == "lock") and max_by(.time_us).culprit == "table postgres.public.locked"'
    q 'create extension pg_stat_statements'
    [ "$(q "select distinct query from linera_catalog.waits join pg_stat_statements using (queryid) where wait_class = 'trigger'")" = 'insert into t values ($1)' ]
    [ "$(as other -c "select count(*) from linera_catalog.waits where role_name is distinct from 'other'")" = 0 ]
    [ "$(json '[.statements[].statement]' statement top --search 'INTO T' --application shop --of postgres --in postgres)" = '["insert into t values ($1)"]' ]
}

@test "the doctor names a client that does not roll back, and one that has no pool" {
    { echo 'begin; select 1 / 0;' && seq -f 'select %g;' 20; } | as postgres 2>/dev/null
    says error-burst '^role postgres got 20 errors 25P02'
    [[ $(found error-burst .advice) == *'send ROLLBACK'* ]]
    pgbench -n -C -c 2 -T 600 -f - "$(url postgres)" <<<'select' >/dev/null 2>&1 3>&- &
    soon_says connection-churn '^role postgres \(application shop\) opens [0-9]+ connections a second to database postgres'
}

@test "the doctor names a statement that scans a table because of a cast, and a deleted SSTable" {
    q 'create table t (k int primary key, v text); insert into t select i, repeat(md5(i::text), 10) from generate_series(1, 200000) i'
    keep_running 4 "select * from t where k::text = '7'"
    is_named() { json '(.workload + .notes)[] | .what + .advice' doctor | grep 'computing.*, with a Seq Scan on t;.*a cast or a function'; }
    until_true 90 is_named
    refute says file-missing .
    rm "$(find store -name '*.sst' | head -n 1)"
    says file-missing '^a file of the store of node 1 has been deleted'
}

@test "the scans of a foreign key's checks are counted, and the advised index ends them" {
    q 'create table parent (id int primary key); create table child (id int primary key, parent int references parent on delete cascade);
       insert into parent select generate_series(1, 500); insert into child select i, i % 500 + 1 from generate_series(1, 10000) i'
    q analyze
    scans() { q "select seq_scan from pg_stat_user_tables where relname = 'child'"; }
    before=$(scans)
    repeat postgres 20 'delete from parent where id = %g'
    [ "$(scans)" -eq $((before + 20)) ]
    [ "$(found full-scans .command)" = 'CREATE INDEX ON public.child (parent)' ]
    q "$(found full-scans .command)"
    before=$(scans)
    repeat postgres 20 'delete from parent where id = 100 + %g'
    [ "$(scans)" -eq "$before" ]
}

@test "passwords and tokens are reported weeks before they expire" {
    q "create role soon login password 'x' valid until '$(date -d '10 days' +%F)'; create role late login password 'x' valid until '$(date -d '60 days' +%F)'"
    linera-admin token create late --valid 1h >/dev/null
    linera-admin token create late >/dev/null
    [ "$(found credential-expires | sed 's/ expires in .*//')" = $'an API token of role late\nthe password of role soon' ]
    [ "$(json '[.budgets[] | select(.holder == "late") | .budget]' budgets)" = '["token","password","token"]' ]
}

@test "scrapes run the doctor, and export its findings" {
    has_metric() { curl -sf "$LINERA_HTTP/metrics" | grep -qx "linera_findings{rule=\"credential-expires\",severity=\"warning\"} $1"; }
    linera-admin settings set doctor.interval_ms 100
    has_metric 0
    q "create role soon login password 'x' valid until '$(date -d '10 days' +%F)'"
    until_true 20 has_metric 1
    q 'drop role soon'
    until_true 20 has_metric 0
}
