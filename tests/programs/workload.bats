#!/usr/bin/env bats
# The doctor's findings about the workload, the history of statements, and the log of failed statements.
# shellcheck disable=SC2016 # $1 is a parameter of SQL
bats_require_minimum_version 1.5.0
load common
load cluster
load dialogue

setup() {
    export LINERA_CLUSTER LINERA_HTTP
    cd "$BATS_TEST_TMPDIR" || return
}

one_node() {
    start_node "$@"
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}
json() { linera-admin "${@:2}" --format json | jq -rc "$1"; }
found() { json ".workload[] | select(.rule == \"$1\") | ${2:-.what}" doctor; }
is_found() { [ -n "$(found "$1")" ]; }
has_no_sessions() { [ "$(json .total session list)" = 0 ]; }
as() { psql -X -q -At "postgresql://$1@127.0.0.1:$SQL_PORT/postgres?application_name=shop" "${@:2}"; }
# repeat COUNT STATEMENT: %g stands for the number of the run.
repeat() { seq -f "$2;" "$1" | as postgres >/dev/null 2>&1; }
id_of() { json ".statements[] | select(.statement | contains(\"$1\")) | .id" statement top -n 1000; }
# hold ROLE COUNT: idle connections that last until the test ends.
hold() {
    local fd
    for _ in $(seq "$2"); do
        exec {fd}<>"/dev/tcp/127.0.0.1/$SQL_PORT"
        printf "\\0\\0\\0\\$(printf %o $((55 + ${#1})))\\0\\3\\0\\0user\\0%s\\0database\\0postgres\\0application_name\\0shop\\0\\0" "$1" >&"$fd"
        read -r -t 60 -d Z -u "$fd"
    done
}

@test "a statement shows the plan that runs and the former one; the doctor names the change, and the index that the planner then uses" {
    one_node mem: --workers 2
    q 'create table "T" as select i a, i b, md5(i::text) c, i % 2 d from generate_series(1, 50000) i; create index t_b on "T" (b)'
    q analyze
    repeat 110 'select a from "T" where b = %g'
    q 'drop index t_b'
    repeat 20 'select a from "T" where b = %g'
    id=$(id_of 'where b')
    [[ $(json .statement.plan statement show "$id") == 'Seq Scan'* ]]
    [ "$(json '[.statement.plans[] | .plan[:8], .calls]' statement show "$id")" = '["Seq Scan",20,"Index Sc",110]' ]
    [ "$(json '.statement | ([.plans[] | .calls * .mean_us] | add) <= .total_us + 1' statement show "$id")" = true ]
    [[ $(linera-admin statement show "$id" -F table) == *'Former plan'*'using t_b'*'Current plan'*'Seq Scan'* ]]
    [[ $(found plan-regressed) == *'new plan (Seq Scan on '*'former plan (Index Scan using t_b on '*'where b = $1' ]]
    [ "$(found plan-regressed .statement)" = "$id" ]

    repeat 12 "select a from \"T\" where d = 1 and upper(c) = 'x%g'"
    repeat 12 'select sum(a) + %g from "T" where d = 1'
    found full-scans .advice | sed 's/.*run: //' | sort >advice
    [ "$(cat advice)" = $'CREATE INDEX ON public."T" (b)\nCREATE INDEX ON public."T" (upper(c))' ]
    sed 's/$/;/' advice | as postgres
    [[ $(q 'explain select a from "T" where b = 7') == 'Index Scan'* ]]
    [[ $(q "explain select a from \"T\" where d = 1 and upper(c) = 'x'") == 'Index Scan'* ]]
    repeat 5 'select a from "T" where b = %g'
    linera-admin doctor --strict

    [ "$(json '.statements[0] | [.calls, ([.samples[].calls] | add)]' statement history --statement "$id")" = '[135,135]' ]
    [ "$(json '[.steps, (.statements | length)]' statement history --window 24h -n 2)" = '[48,2]' ]
    [ "$(linera-admin statement history --statement "$id" | awk -F '\t' '{ sum += $3 } END { print sum }')" -eq 135 ]
}

@test "failed statements are logged rarely and without values; a burst changes the exit code only with --strict" {
    one_node mem: --log-level info --log-format json
    q 'create table t (k int primary key)'
    repeat 30 "select 'secret%g'::text::int"
    repeat 3 "select 'a' secret 'b%g'"
    echo 'select nothing from t where k = 1234567' >script
    refute pgbench -n -M extended -t 1 -f script "postgresql://postgres@127.0.0.1:$SQL_PORT/postgres" 2>/dev/null
    refute as postgres -c 'set log_min_error_statement = panic' -c 'select 1 / 0' 2>/dev/null
    jq -r 'select(.message == "statement failed") | "\(.sqlstate) \(.statement)"' node.err | uniq >logged
    [ "$(cat logged)" = "$(printf '%s\n' '22P02 select $1::text::int' '42601 (unparsed statement)' '42703 select nothing from t where k = $1')" ]
    [ "$(grep -c 'statement failed' node.err)" -lt 15 ]
    refute grep 'secret\|1234567' node.err
    [ "$(json '[.statement.sqlstates[] | .sqlstate, .errors]' statement show "$(id_of ::int)")" = '["22P02",30]' ]

    [[ $(found error-burst) == 'role postgres got 30 errors 22P02'*'select $1::text::int' ]]
    [ "$(json .findings doctor)" = '[]' ]
    run -0 --separate-stderr linera-admin doctor
    # shellcheck disable=SC2154
    [[ -z $output && $stderr == *'[error-burst]'* ]]
    run -0 linera-admin doctor -F table
    [[ $output == *'[error-burst]'* && $output != *'nothing is wrong'* ]]
    run -5 --separate-stderr linera-admin doctor --strict
    [[ $output == *error-burst* ]]
    run -5 linera-admin doctor --strict -F json
}

@test "superusers have three connections beyond the limit, and the doctor names who fills the node" {
    one_node mem: --connections 2
    q 'create role app login'
    until_true 20 has_no_sessions
    hold app 2
    run -2 as app -c 'select 1'
    [[ $output == *'too many clients'* ]]
    [[ $(found connections-full) == 'node 1 has 2 connections'*'role app (application shop) has 2 of them' ]]
    hold postgres 3
    [ "$(json .total session list)" = 5 ]
    run -2 as postgres -c 'select 1'
    [[ $output == *'too many clients'* ]]
}

@test "a role's name is one word in the command that the doctor suggests" {
    one_node mem: --connections 2
    q 'create role "a b; $(c)" login'
    until_true 20 has_no_sessions
    hold 'a b; $(c)' 2
    [[ $(json '.workload[].advice' doctor) == *"session list --of 'a b; \$(c)',"* ]]
}

@test "the doctor names sequences near their end or their column's, and its advice works" {
    one_node
    q "create table spent (id serial); select setval('spent_id_seq', 2147483647);
       create sequence wide; create table narrow (id smallint default nextval('wide')); select setval('wide', 30000);
       create table own (id int generated always as identity (start 2000000000));
       create sequence down as int increment -1; select setval('down', -2000000000);
       create sequence round maxvalue 10 cycle; select setval('round', 10);
       create table parent (id bigserial primary key); select setval('parent_id_seq', 2000000000);
       create table detail (id bigint primary key references parent); create table other (parent int references parent);
       create table leaf (k int, detail int references detail) partition by hash (k);
       create table leaf0 partition of leaf for values with (modulus 1, remainder 0);
       create table half (id serial); select setval('half_id_seq', 1000000000)"
    [ "$(found sequence-near-end | sort)" = "$(
        printf 'sequence postgres.public.%s\n' 'down has used 93% of its values: it ends at -2147483648' \
            'own_id_seq has used 93% of its values: column id of postgres.public.own ends at 2147483647' \
            'parent_id_seq has used 93% of its values: column parent of postgres.public.other ends at 2147483647' \
            'spent_id_seq has run out of values: column id of postgres.public.spent ends at 2147483647' \
            'wide has used 91% of its values: column id of postgres.public.narrow ends at 32767'
    )" ]
    found sequence-near-end .advice | sed 's/.*run: //' | as postgres -v ON_ERROR_STOP=1
    q 'insert into spent default values'
    linera-admin doctor --strict
}

@test "on three nodes, the doctor and backup status name a vanished backup; the doctor names a client that does not retry" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    three_nodes
    LINERA_HTTP=http://$(field_of 2 http)
    connect a 1
    connect b 3
    say a 'begin; select count(*) from t' 100
    say b 'delete from t where k = 1'
    say a 'delete from t where k = 1' 40001
    say a rollback

    linera-admin backup create "$LINERA_CLUSTER/backups/b"
    refute is_found backup-vanished
    rm -r "$LINERA_CLUSTER/backups/b/data"
    until_true 20 is_found backup-vanished
    rm -r "$LINERA_CLUSTER/backups/b"
    until_true 20 is_found backup-vanished
    [ "$(json '.places[0] | [.problem, .vanished != null]' backup status)" = '[null,true]' ]
    linera-admin backup create "$LINERA_CLUSTER/backups/b"
    refute is_found backup-vanished
    rm -r "$LINERA_CLUSTER/backups/b"
    ln -s b "$LINERA_CLUSTER/backups/b"
    [[ $(json '.notes[] | select(.rule == "not-checked") | .what' doctor) == *'/backups/b was not checked'* ]]

    until_true 20 is_found no-retry
    [[ $(found no-retry) == *'delete from t where k = $1' ]]
    on 1 "$(found no-retry .advice | sed 's/.*reconnect: //')"
    [ "$(on 1 'show transaction_isolation')" = 'read committed' ]
}

@test "the doctor tells a leak of connections from a pool" {
    one_node
    q 'create role pool login; create role leak login'
    hold pool 100
    hold leak 10
    leaks() { hold leak 2 && sleep 0.5 && is_found connection-leak; }
    until_true 60 leaks
    [[ $(found connection-leak) == 'role leak (application shop) seems to leak connections: it has '*' to node 1,'* ]]
    refute grep -q pool <<<"$(found connection-leak)"
}

@test "under an ICU default collation, the doctor advises only indexes that the planner then uses" {
    one_node mem:
    q "create database words template template0 locale_provider icu icu_locale 'en-US'"
    words() { psql -X -q -At "postgresql://postgres@127.0.0.1:$SQL_PORT/words" "$@"; }
    words -c 'create table t as select md5(i::text) a, md5(i::text) b, md5(i::text) c from generate_series(1, 20000) i' -c analyze
    conditions=("a between 'abc' and 'abd'" "lower(b) = 'abc'" "c like 'abc%'" "b ~>=~ 'abc' and b ~<~ 'abd'")
    for _ in $(seq 14); do printf 'select count(*) from t where %s;\n' "${conditions[@]}"; done | words >/dev/null
    found full-scans .advice | sed -n 's/.*run: //p' | sort >advice
    [ "$(cat advice)" = "$(printf 'CREATE INDEX ON public.t (%s)\n' a 'lower(b)' {b,c}' text_pattern_ops' | sort)" ]
    sed 's/$/;/' advice | words
    for condition in "${conditions[@]}"; do [[ $(words -c "explain select * from t where $condition") == *'Index Cond'* ]]; done
}

@test "the doctor advises indexes for partitions, join keys and row security, and the planner uses them" {
    one_node mem:
    q "create table p (k int, dropped int, v int) partition by list (k); alter table p drop dropped;
       create table p0 partition of p for values in (0); create table p1 partition of p for values in (1);
       insert into p select i % 2, i from generate_series(1, 6000) i;
       create table customer (id int primary key, name int unique); insert into customer select i, i from generate_series(1, 1000) i;
       create table sale (id int primary key, customer int references customer, total int, clerk int);
       insert into sale select i, 1 + i % 1000, i, i from generate_series(1, 5000) i;
       create table mail (owner int, id int, subject text); insert into mail select i % 2, i, i from generate_series(1, 12000) i;
       create role app login; grant select on all tables in schema public to app;
       alter table mail enable row level security; create policy own on mail using (owner = (select min(id) from customer))"
    q analyze
    helped=('select * from p where k = 1 and v = 7'
        'select total from customer c join sale s on s.customer = c.id where c.name = 7'
        'select total from customer c left join sale s on s.total = c.id where c.name = 7'
        'select total from sale where clerk in (select name from customer where id < 3)'
        'select * from mail where id = 7' "select id from mail where lower(subject) = 'x'")
    others=('select count(*) from p where k = 0' 'select count(*) from customer c join sale s on s.total = c.name')
    for _ in $(seq 12); do printf '%s;\n' "${helped[@]}" "${others[@]}"; done | as app >/dev/null
    found full-scans .advice | sed 's/.*run: //' | sort >advice
    [ "$(cat advice)" = "$(printf 'CREATE INDEX ON public.%s\n' 'mail (id)' 'mail (lower(subject))' 'p (v)' sale\ \({clerk,customer,total}\))" ]
    [[ $(found full-scans) != *count* ]]
    sed 's/$/;/' advice | as postgres
    for query in "${helped[@]}"; do [[ $(as app -c "explain $query") != *'Seq Scan'* ]]; done
    refute is_found full-scans
}

@test "the doctor notes a machine that must have the majority of a range's voters" {
    LINERA_CLUSTER=$BATS_TEST_TMPDIR/cluster
    eval "$(linera-cluster start --nodes 3 --dir "$LINERA_CLUSTER" -- --machine a 3>&-)"
    is_noted() { [[ $(json '.notes[] | select(.rule == "few-machines") | .what' doctor) == "$1" ]]; }
    is_noted "the 3 nodes run on 1 machine, so one machine has the majority of a range's 3 voters"
    linera-cluster add -- --machine b 3>&-
    linera-cluster add -- --machine c 3>&-
    until_true 20 is_noted ''
    linera-admin settings set range.replicas 5
    until_true 20 is_noted "the 5 nodes run on 3 machines, so one machine has the majority of a range's 5 voters"
}
