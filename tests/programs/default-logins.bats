#!/usr/bin/env bats
# The default rules on loopback, for SQL and the control plane, and what a restore does to logins.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

# enter NODE ROLE [PASSWORD [SQL]]
enter() { PGPASSWORD=${3:-} psql -X -qAtw "postgresql://$2@$(address "$1" sql)/defaultdb" -c "${4:-select current_user}"; }
# code NODE PATH [CURL-OPTION...]
code() { curl -so /dev/null -w '%{http_code}' "${@:3}" "http://$(address "$1" http)$2"; }
is_closed() { [ "$(code "$1" /api/v1/settings)" = 401 ]; }
as() { LINERA_USER=$1 LINERA_PASSWORD=$2 "${@:3}"; }

@test "a role with a password must give it, and the others stay trusted while no superuser has one" {
    start a
    sql a "create user ann password 'right'; create user bob; set password_encryption = md5; create user old password 'right'"
    for role in ann old; do
        fails 'no password supplied' enter a $role
        fails 'password authentication failed' enter a $role wrong
        [ "$(enter a $role right)" = $role ]
        [ "$(code a /api/v1/users -u $role:) $(code a /api/v1/users -u $role:wrong) $(code a /api/v1/console/session -u $role:right)" = '401 401 200' ]
    done
    [ "$(enter a bob)" = bob ]
    sql a 'alter role old rename to renamed'
    fails 'password authentication failed' enter a renamed right
    fails 'does not exist' enter a typo
    admin a settings
}

@test "the first password of a superuser closes all superusers, and leaves metrics and health checks open" {
    start a --user admin --password-file <(echo right)
    enter a admin right 'create user bob; create role chiefs superuser; create user deputy in role chiefs'
    for role in postgres deputy; do
        fails 'has no password' enter a $role wrong
        [ "$(code a /api/v1/console/session -u $role:)" = 401 ]
    done
    for role in admin typo; do fails 'password authentication failed' enter a $role wrong; done
    [ "$(enter a bob)" = bob ]
    is_closed a
    fails 'needs a certificate, a password or a token' admin a token create postgres
    [ "$(code a /metrics) $(code a /health) $(code a /ready)" = '200 200 200' ]
    token=$(as admin right admin a token create postgres -F json | jq -r '.. | strings | select(startswith("linera_"))')
    LINERA_API_TOKEN=$token admin a settings

    enter a admin right 'alter role admin password null'
    [ "$(enter a postgres)" = postgres ]
    admin a settings
}

@test "a role that can take over other roles needs credentials when superusers do" {
    start a
    sql a "create role chiefs superuser nologin; create role deputies in role chiefs; create user manager createrole; create user clerk in role manager"
    [ "$(enter a manager)" = manager ]
    sql a "alter role chiefs password 'right'"
    for role in manager clerk; do
        fails 'cannot log in with CREATEROLE' enter a $role '' "grant deputies to $role"
        [ "$(code a /api/v1/console/session -u $role:)" = 401 ]
    done
    fails 'restart one node with --insecure' enter a postgres
}

@test "explicit rules that trust stay in force, and a reset closes them" {
    start a --password-file <(echo right)
    as postgres right admin a settings set auth.rules "$(as postgres right admin a settings get auth.rules -F json | jq -r '.setting.value | gsub("-or-password"; "")')"
    [ "$(enter a postgres wrong)" = postgres ]
    admin a settings reset auth.rules
    fails 'password authentication failed' enter a postgres wrong
    is_closed a
}

@test "a node that listens beyond loopback trusts no superuser" {
    start a --rpc 0.0.0.0:0 --advertise 127.0.0.1
    fails 'listens beyond loopback' enter a postgres
    is_closed a
    [ "$(code a /metrics)" = 200 ]
    root_sql 'create user bob'
    [ "$(enter a bob)" = bob ]
    as_admin a settings
}

@test "the other nodes learn of a superuser's password, and stay closed without a quorum" {
    start a
    join b a
    join c a
    eventually has_three_copies
    sql a "alter role postgres password 'right'"
    fails 'password authentication failed' enter c postgres wrong
    eventually is_closed c
    for name in c b a; do stop $name; done
    launch c --http "$(address c http)"
    eventually curl -so /dev/null "http://$(address c http)/health"
    [ "$(code c /api/v1/nodes) $(code c /metrics)" = '503 200' ]
    kill -KILL "$(<c.pid)" && rm c.pid
}

@test "a restore brings the rules and the passwords together with the data" {
    mkdir backups
    start a --backup-to "$PWD/backups"
    sql a "create user bob; create table t as select 'secret' s; grant select on t to bob; alter role postgres password 'right'"
    as postgres right admin a backup create "$PWD/backups/passwords"
    as postgres right admin a settings set auth.rules 'host all all all scram-sha-256'
    as postgres right admin a backup create "$PWD/backups/rules"

    start b --backup-to "$PWD/backups"
    admin b restore "$PWD/backups/passwords"
    fails 'password authentication failed' enter b postgres wrong
    is_closed b
    [ "$(enter b postgres right 'table t')" = secret ]

    start c --backup-to "$PWD/backups"
    run -0 admin c restore "$PWD/backups/rules" -F json
    [[ $output != *warning:* && $output != *linera_restore_* ]]
    fails 'password authentication failed' enter c bob wrong
    [ "$(code c /metrics)" = 401 ]
}

@test "the token of a restore reads only its job" {
    mkdir backups
    start a --backup-to "$PWD/backups" --password-file <(echo right)
    as postgres right admin a backup create "$PWD/backups/all"
    start b --backup-to "$PWD/backups"
    job=$(curl -s --json "{\"url\": \"$PWD/backups/all\"}" "http://$(address b http)/api/v1/restores" | jq .job)
    path=/api/v1/jobs/$(jq .id <<<"$job") token=$(jq -r .token <<<"$job")
    eventually is_closed b
    [ "$(code b "$path" --oauth2-bearer "$token") $(code b "$path" --oauth2-bearer "${token}0")" = '200 401' ]
    [ "$(code b /api/v1/jobs --oauth2-bearer "$token") $(code b "$path/cancel" -X POST --oauth2-bearer "$token")" = '401 401' ]
}
