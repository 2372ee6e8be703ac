#!/usr/bin/env bats
# Who may open a SQL session, on real nodes: each guard with the input that it must refuse.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

# enter ROLE PASSWORD [PARAMETERS]: prints the role that it has become.
enter() {
    PGPASSWORD=$2 psql -X -qAtw "postgresql://$1@$(address a sql)/defaultdb?sslmode=verify-full&sslrootcert=trusting/ca.crt&${3:-}" -c 'select current_user'
}
with() { echo "sslcert=$1.crt&sslkey=$1.key"; }
rules() { as_admin a settings set auth.rules "$(printf '%s\n' 'hostssl all postgres all cert' "$@")"; }
scram() { "$BATS_TEST_DIRNAME/scram-client" "$(address a sql)" trusting/ca.crt "$1"; }

@test "a password lets in over TLS only; a wrong, missing or expired one and a missing role get the same words" {
    strict_node --log-level debug
    root_sql "create user nopass; create user late password 'late-secret' valid until '2001-01-01'; create role idle password 'idle-secret'"
    [ "$(enter alice alice-secret channel_binding=require)" = alice ]
    enter alice alice-secret ssl_max_protocol_version=TLSv1.2
    fails 'protocol version' openssl s_client -tls1_1 -cipher DEFAULT@SECLEVEL=0 -starttls postgres -connect "$(address a sql)" </dev/null
    fails 'no pg_hba.conf entry' enter alice alice-secret sslmode=disable
    for role in alice nopass late nobody; do fails "password authentication failed for user \"$role\"" enter $role late-secret; done
    fails 'not permitted to log in' enter idle idle-secret
    root_sql "alter user alice password 'new-secret'"
    fails 'authentication failed' enter alice alice-secret
    enter alice new-secret
    grep -q 'login refused' a.log
    run -1 files_with -e -secret a a.log
}

@test "a recorded exchange, a hidden or foreign channel binding, and plain text behind the request for TLS are refused" {
    strict_node
    scram replay
    scram binding
    scram injection
}

@test "a missing role looks like a real one in messages, iterations, salt and time" {
    strict_node
    scram unknown_roles
    root_sql "alter user alice password 'SCRAM-SHA-256\$9000:$(head -c 24 /dev/zero | base64)\$$(printf '%032d' 1 | base64):$(printf '%032d' 2 | base64)'"
    scram unknown_roles
}

@test "failed attempts slow down their own address and role, and nobody else, whichever workers take them" {
    strict_node --workers 4
    scram throttle
}

@test "a certificate opens its own role, or those of the map; one of another authority or of a node opens none" {
    strict_node
    root_sql 'create user bob'
    for name in alice bob@example.org; do linera-admin cert create-client $name --certs a/certs --out ours; done
    linera-admin cert init alice --certs other
    [ "$(enter alice '' "$(with ours/client.alice)")" = alice ]
    fails 'no password supplied' enter bob '' "$(with ours/client.alice)"
    fails 'unknown ca' enter alice alice-secret "$(with other/client.alice)"
    as_admin a settings set auth.name_map 'staff /^(.*)@example\.org$ \1'
    rules 'hostssl all all all cert map=staff'
    [ "$(enter bob '' "$(with ours/client.bob@example.org)")" = bob ]
    fails 'certificate authentication failed' enter alice '' "$(with ours/client.bob@example.org)"
    fails 'certificate authentication failed' enter alice '' "$(with ours/client.alice)"
    fails 'requires a valid client certificate' enter alice alice-secret
    fails 'requires a valid client certificate' enter alice '' "$(with a/certs/node)"
}

@test "the first rule that matches decides, by database, role, group and address; a text with a wrong line changes nothing" {
    strict_node
    root_sql "create role staff; create user bob in role staff; set password_encryption = md5; create user old password 'old-secret'"
    rules 'host postgres all all reject' 'host all +staff 127.0.0.1/32 trust' 'host all old all md5' 'host all alice 10.0.0.0/8 trust' \
        'hostssl all alice all password'
    [ "$(enter bob '')" = bob ]
    fails 'rejects connection' enter bob '' dbname=postgres
    enter old old-secret
    fails 'authentication failed' enter old wrong
    enter alice alice-secret
    fails 'authentication failed' enter alice wrong
    root_sql 'revoke staff from bob'
    fails 'no pg_hba.conf entry' enter bob ''
    fails 'line 3: the authentication method "radius" is not supported' rules 'host all all all trust' 'host all all all radius'
    [ "$(root_sql 'select count(*) from pg_hba_file_rules')" = 6 ]
}

# node_with_key ALGORITHM...: node a, with an authority of the operator's and such keys.
node_with_key() {
    rm -rf a own && mkdir -p own trusting
    openssl req -x509 -newkey "$@" -noenc -subj /CN=ours -keyout ca.key -out own/ca.crt 2>/dev/null
    openssl req -x509 -CA own/ca.crt -CAkey ca.key -newkey "$@" -noenc -subj /OU=linera-node/CN=db -addext basicConstraints=CA:FALSE \
        -addext subjectAltName=IP:127.0.0.1 -keyout own/node.key -out own/node.crt 2>/dev/null
    cp own/ca.crt trusting
    start a --certs own --password-file <(echo first-secret)
    LINERA_PASSWORD=first-secret linera-admin --http "$(address a http)" --certs trusting --user postgres settings set auth.rules "$STRICT_RULES"
}

@test "channel binding works with RSA and ECDSA; with Ed25519 a client that requires it is refused" {
    node_with_key rsa:2048
    for mode in disable prefer require; do enter postgres first-secret channel_binding=$mode; done
    stop a
    node_with_key ec -pkeyopt ec_paramgen_curve:P-384 -sha384
    for mode in disable prefer require; do enter postgres first-secret channel_binding=$mode; done
    stop a
    node_with_key ed25519
    for mode in disable prefer; do enter postgres first-secret channel_binding=$mode; done
    fails 'channel binding is required' enter postgres first-secret channel_binding=require
}

@test "passwords load from pg_dumpall, and in the form that another server has stored" {
    start b
    # The example of RFC 7677, whose password is "pencil".
    sql b "create user rfc password 'SCRAM-SHA-256\$4096:W22ZaJ0SNY7soEsUEjb6gQ==\$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU='"
    sql b "create user bob password 'Ⅸ ü-secret' valid until '2100-01-01'"
    pg_dumpall --roles-only -d "postgresql://postgres@$(address b sql)" >roles.sql
    strict_node
    root_sql '\i roles.sql'
    enter rfc pencil
    enter bob 'Ⅸ ü-secret'
    enter bob 'IX ü-secret' # the same after SASLprep
}
