#!/usr/bin/env bats
# An operator's mistakes with certificates, passwords and keys: none opens the cluster, locks the operator out, or prints a secret.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load named-nodes

serial() { openssl x509 -noout -serial -in "$1" | cut -d= -f2; }
finding() { admin a doctor --format json | jq -r --arg rule "$1" ".findings[] | select(.rule == \$rule).$2"; }
with_certs() { linera-admin --http "$(address a http)" --certs "$@"; }
node() { timeout 30 linera-node --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --store "$@" 3>&-; }

@test "doctor names a node that has certificates and --insecure, but no node of a plain cluster" {
    start a --certs a/certs
    join b a --token @a/certs/join-token --insecure
    is_found() { [ "$(finding insecure node)" = 2 ]; }
    eventually is_found
    start plain --insecure
    admin plain settings set range.replicas 1
    admin plain doctor
}

@test "cert rotate prints the replaced certificates; the runbook's steps shut out a leaked node key" {
    start a --certs a/certs
    install -D -t leaked a/certs/{ca.crt,node.crt,node.key}
    old=$(serial leaked/ca.crt)
    [ "$(admin a cert rotate --format json | jq -r '.certificates[] | select(.state == "replaced").serial')" = "$(serial leaked/node.crt)" ]
    [ -z "$(finding old-authority advice)" ]
    as_admin a cert rotate --authority
    [[ $(finding old-authority advice) == *"cert revoke $old" ]]

    fails 'Use another certificate' as_admin a cert revoke "$old" --yes
    fails 'Use another certificate' as_admin a cert revoke "$(serial a/certs/client.postgres.crt)" --yes
    linera-admin cert create-client postgres --admin --certs a/certs --out new
    with_certs new cert revoke "$old" --yes
    [ -z "$(finding old-authority advice)" ]
    [ "$(admin a join-token list | cut -f 2)" = revoked ]
    fails 'another authority' node thief --certs leaked --join "$(address a rpc)"
    fails 'another authority' node late --token @a/certs/join-token --join "$(address a rpc)"

    fails 'unknown ca' linera-sql "postgresql://postgres@$(address a sql)/defaultdb" --certs a/certs -c 'select 1'
    [[ $output != *'running there'* ]]
}

@test "a store that has run with certificates does not start without them" {
    start a --certs apart
    stop a
    fails 'has run with certificates' node a
    fails 'has run with certificates' node a --certs mistyped
    [ ! -e a/certs/ca.crt ]
    start a --certs apart
    [ "$(grep -c BEGIN apart/ca.crt)" = 1 ]
}

@test "doctor does not advise cert rotate for an authority of your own" {
    linera-admin cert create-ca --certs ours --valid 30d
    linera-admin cert create-node localhost --certs ours --out of-a
    start a --certs of-a
    [[ $(finding certificate-expires advice) == 'add a new authority'* ]]
}

@test "errors do not repeat a secret that stands in the wrong place" {
    local secret token
    secret=$(openssl rand -hex 32)
    token=linera1.$secret.$secret.1
    hides() { fails "$@" && [[ $output != *"$secret"* ]]; }
    hides 'could not read the store key' node s --store-key "$secret"
    hides 'ended with 1' node s --store-key "|TOKEN=$secret false" --key-timeout 1s
    hides 'is not a valid store key' node s --store-key "|TOKEN=$secret echo short"
    hides 'file specified by --password-file' node s --password-file "$secret"
    hides 'file specified by --token' node s --join 127.0.0.1:1 --token "@$token"
    start a
    hides 'open the password file' admin a user create u --password-file "$secret"
    hides 'must be one of' admin a user create u --password "$secret"
    LINERA_API_TOKEN_FILE=$secret hides 'file specified by LINERA_API_TOKEN_FILE' admin a status
    hides 'percent-encoded' linera-sql "postgresql://root:%zz$secret@$(address a sql)/x" -c 'select 1'
    hides 'does not support TLS' linera-admin --http "https://root:$secret@$(address a http)" status
}

@test "the password goes only to the role that --user names, and its file may be deleted" {
    has_password() { PGPASSWORD=secret sql a "select rolpassword is not null from pg_authid where rolname = 'postgres'"; }
    echo secret >password
    start a
    join b a --user admin --password-file password
    grep -q 'password-file are ignored.*user=admin superuser=postgres' b.log
    [ "$(has_password)" = f ]
    stop b
    start b --password-file password
    [ "$(has_password)" = t ]
    stop b
    rm password
    start b --user admin --password-file password
    grep -q 'user is ignored' b.log
    run -1 grep ignored a.log
}

@test "cert create-client names the certificate that it overwrites, and warns of a downgrade" {
    linera-admin cert init boss --certs made
    old=$(serial made/client.boss.crt)
    run -0 linera-admin cert create-client boss --certs made
    [[ $output == *"replaced certificate $old"*"use --admin"* ]]
    run -0 linera-admin cert create-client boss --certs made
    [[ $output == *'replaced certificate'* && $output != *warning* ]]
}

@test "an administrator's certificate sets rules that reject all, and takes them back" {
    start a --certs a/certs
    as_admin a settings set auth.rules 'host all all all reject'
    run -4 admin a status
    with_certs a/certs settings reset auth.rules
    fails 'a number up to 1000' as_admin a audit tail -n 10000
}

@test "when the backup location refuses, its keys are in no error, log, store, page or debug zip" {
    start a # it is no S3 server
    printf '%s\n' "endpoint_url = http://$(address a http)" 'aws_access_key_id = marked-id' 'aws_secret_access_key = marked-secret' \
        'aws_session_token = marked-token' >credentials
    start b --log-level debug --backup-to s3://bucket/linera --backup-credentials credentials
    fails 'the server responded with 404' admin b backup list s3://bucket/linera
    echo "$output" >said
    fails 'cannot have a user' admin b backup create s3://marked-id:marked-secret@bucket/linera
    echo "$output" >>said
    fails 'the server responded with 404' admin b restore s3://bucket/linera
    echo "$output" >>said
    admin b debug zip debug.zip
    python3 -m zipfile -e debug.zip unpacked
    run -1 files_with marked- said b b.log unpacked
}
