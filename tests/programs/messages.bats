#!/usr/bin/env bats
# Errors, warnings and advice that a person or a script has to act on.
bats_require_minimum_version 1.5.0
load common

setup() { cd "$BATS_TEST_TMPDIR" || return; }

one_node() {
    start_node
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
}

@test "--error-format json prints each error and notice as one object" {
    one_node
    cat >script.sql <<'SQL'
create table t (k int primary key); insert into t values (1);
insert into t values (1);
select nothing from t;
drop table if exists missing;
\copy t from program 'echo x'
\unknown
select 7;
SQL
    run -1 --separate-stderr linera-sql --error-format json --on-error continue -f script.sql
    [ "$output" = 7 ]
    [ "$(jq -r '"\(.file):\(.line) \(.severity) \(.sqlstate)"' <<<"$stderr" | paste -sd ,)" = \
        'script.sql:2 ERROR 23505,script.sql:3 ERROR 42703,script.sql:4 NOTICE 00000,script.sql:5 ERROR 22P02,script.sql:6 ERROR null' ]
    [ "$(jq -sc '[.[0].detail, .[0].constraint, .[1].position, .[1].hint]' <<<"$stderr")" = '["Key (k)=(1) already exists.","t_pkey",8,null]' ]
    run -1 linera-sql --error-format json -c "select U&'\\007f\\0085'::int"
    [[ $output == *'\u007f\u0085'* ]]
    run -1 linera-sql --error-format json -c '\encoding LATIN1' -c 'select chr(228)::int'
    [[ $output == *'\ufffd'* ]]
    run -1 linera-sql -F json -c 'select 1 / 0'
    [ "$output" = 'ERROR:  division by zero' ]
    run linera-sql --error-format json -c 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(30)'
    jq -se 'any(.sqlstate == "08007")' <<<"$output"
    run -3 linera-sql --error-format json -h "$PWD" -c 'select 1'
    [[ $(jq -r .sqlstate <<<"$output") == 08* ]]
}

@test "application_name keeps only printable ASCII, however it is set" {
    one_node
    [ "$(q "set application_name = E'a\nb\x1bé'; select application_name from pg_stat_activity where pid = pg_backend_pid()")" = 'a?b???' ]
    [ "$(PGAPPNAME=$'a\tb' q 'show application_name')" = 'a?b' ]
    [ "$(q "select set_config('application_name', E'a\x7f', true)")" = 'a?' ]
}

@test "events name objects that have no schema without one" {
    one_node
    q "create subscription feed connection 'host=$PWD' publication p with (connect = false, slot_name = none); drop subscription feed"
    q 'create publication news; alter publication news rename to gossip; create extension citext; create table t (k int)'
    linera-admin events >said
    for event in {CREATE,DROP}' SUBSCRIPTION feed' 'CREATE PUBLICATION news' 'ALTER PUBLICATION news, gossip' 'CREATE TABLE public.t'; do
        grep -F "$event by" said
    done
    grep -E 'CREATE EXTENSION (.*, )?citext(,| by)' said
}

@test "a finding has its command in a member of its own, whatever names it contains" {
    one_node
    q $'create table "a; b\nc" (id int primary key, v int); insert into "a; b\nc" select i, i from generate_series(1, 6000) i; analyze'
    for _ in {1..15}; do echo $'select id from "a; b\nc" where v = 5;'; done | linera-sql >/dev/null
    advised() { linera-admin doctor -F json | jq -e '.workload[] | select(.rule == "full-scans")' >finding; }
    until_true 30 advised
    [ "$(jq -r .command finding)" = $'CREATE INDEX ON public."a; b\nc" (v)' ]
    jq -e '.advice == "in database postgres, run: " + .command' finding
    q "$(jq -r .command finding)"
}

@test "a rule that ends access without a role warns, and linera-admin then tries the user's name" {
    one_node
    run -0 --separate-stderr linera-admin settings set auth.rules $'host all all 127.0.0.0/8 trust\nhost all all ::1/128 trust\nhost all all 10.0.0.0/8 trust'
    [ -z "$stderr" ]
    rules=$'host all billing 10.1.0.0/16 scram-sha-256\nhost all all 127.0.0.0/8 trust\nhost all all ::1/128 trust\nhost all all 10.0.0.0/8 trust'
    run -0 --separate-stderr linera-admin settings set auth.rules "$rules"
    [[ $stderr == *warning*'from 10.1.0.1 '* ]]
    run -0 --separate-stderr linera-admin settings set auth.rules $'host all billing 127.0.0.0/8 scram-sha-256\nhost all all 127.0.0.0/8 trust'
    [[ $stderr == *warning*/metrics*'from 127.0.0.1 '*pg_monitor*'token create'* ]]
    [ "$(curl -so /dev/null -w '%{http_code}' "$LINERA_HTTP/metrics")" = 401 ]
    if [ "$(id -un)" != postgres ]; then
        run -4 linera-admin node list
        [[ $output == *'needs a certificate, a password or a token'* ]]
        q "create role \"$(id -un)\" login superuser"
    fi
    linera-admin user create prometheus
    linera-admin user grant prometheus pg_monitor
    curl -sfo /dev/null -H "Authorization: Bearer $(linera-admin token create prometheus)" "$LINERA_HTTP/metrics"
    run -0 --separate-stderr linera-admin settings reset auth.rules
    [ -z "$stderr" ]
}
