#!/usr/bin/env bats
# Single sign-on on real nodes, against slapd, glewlwyd and libpq 18: each guard with the input that it must refuse.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes
load sso

setup_file() { start_peers; }
teardown_file() { stop_peers; }

setup() {
    has_peers || skip 'slapd and glewlwyd are missing: run "make deps"'
    cd "$BATS_TEST_TMPDIR" || return
    signal_peers CONT
    BY_DN='ldapprefix=uid= ldapsuffix=",dc=test"'
    LDAP="ldap ldapserver=127.0.0.1 ldapport=$LDAP_PORT"
    READER='ldapbinddn="uid=reader,dc=test" ldapbindpasswd="reader, ""hidden-word"'
    OAUTH="oauth issuer=$ISSUER audience=linera scope=\"openid linera\" userclaim=email map=staff cafile=$PEERS/tls.crt"
    strict_node --workers 1
    as_admin a settings set auth.name_map 'staff /^(.*)@example\.org$ \1'
}

rules() { as_admin a settings set auth.rules "$(printf '%s\n' 'hostssl all postgres all cert' "$@")"; }
method() { rules "host all all all $*"; }
conninfo() { echo "postgresql://$(address a sql)/defaultdb?sslmode=verify-full&sslrootcert=trusting/ca.crt"; }
# enter ROLE PASSWORD: prints the role that it has become.
enter() { PGUSER=$1 PGPASSWORD=$2 PGCONNECT_TIMEOUT=60 psql -X -qAtw "$(conninfo)" -c 'select current_user'; }
# refused REASON ROLE PASSWORD: the client learns no reason, and the audit log has it.
refused() {
    fails "authentication failed for user \"$2\"" enter "${@:2}"
    last_reason_has "$1"
}
unavailable() {
    fails 'is unavailable' enter "${@:2}"
    last_reason_has "$1"
}
audit_logins() { as_admin a settings set audit.classes login,control; }
last_reason_has() { cat a/audit/node-1/* | jq -rs 'map(select(.class == "login"))[-1].reason' | tee /dev/stderr | grep -qF "$1"; }

http() { curl -sS --cacert trusting/ca.crt "${@:2}" "https://$(address a http)/api/v1/$1"; }
code() { http "$@" -o /dev/null -w '%{http_code}'; }
caller() { http console/session "$@" | jq -r '.role + " " + .proof'; }
open_session() { http console/session -X POST -u "$1" | jq -er ".session.${2:-token}"; }
# query DATABASE CURL_ARGUMENT...: prints the status of SQL over HTTP.
query() { code sql -H 'Content-Type: application/json' -d "{\"sql\": \"select 1\", \"database\": \"$1\"}" "${@:2}"; }

@test "LDAP decides by a bind with the user's DN; an empty password and the role's own password are refused" {
    audit_logins
    root_sql 'create user "o,dd (1)"'
    method "$LDAP $BY_DN"
    [ "$(enter alice alice-sso)" = alice ]
    [ "$(enter 'o,dd (1)' odd-sso)" = 'o,dd (1)' ]
    refused 'Invalid credentials' alice alice-secret
    refused 'the role does not exist' stranger stranger-sso
    # libpq never sends an empty password.
    run -0 python3 -c 'import socket, struct, sys
s = socket.create_connection(sys.argv[1].split(":"))
start = b"\0\3\0\0user\0alice\0\0"
s.sendall(struct.pack("!I", len(start) + 4) + start + b"p\0\0\0\5\0")
print(s.makefile("rb").read())' "$(address a sql)"
    [[ $output == *'LDAP authentication failed'* ]]
    last_reason_has 'the password is empty'
    [ "$(code console/session -u alice:)" = 401 ]
    root_sql "alter user alice valid until '2001-01-01'"
    refused 'VALID UNTIL' alice alice-sso
}

@test "an LDAP search must find one entry, whatever the name contains; its password is shown nowhere" {
    audit_logins
    root_sql 'create user "o,dd (1)"; create user "al*"; create user twin'
    method "$LDAP ldapbasedn=dc=test $READER" >shown
    enter alice alice-sso
    enter 'o,dd (1)' odd-sso
    refused 'found no entry' 'al*' alice-sso
    refused 'found several entries' twin twin-sso
    method "ldap ldapurl=ldap://127.0.0.1:$LDAP_PORT/dc=test??one?(&(objectClass=account)(uid=\$username)) $READER # $READER"
    enter twin twin-sso
    { as_admin a settings && root_sql 'table pg_hba_file_rules' && as_admin a debug zip report.zip && unzip -p report.zip; } >>shown
    fails 'is the mask' as_admin a settings set auth.rules "$(as_admin a settings get auth.rules --format json | jq -r .setting.value)"
    fails 'option 5 of the provider is unknown' method "$LDAP ldapbasedn=dc=test ldapbindpasswd=a hidden-word"
    echo "$output" >>shown
    grep -qaF 'ldapbindpasswd=********' shown
    run -1 files_with -e hidden-word -e -sso shown a.log a/audit
}

@test "passwords reach an LDAP server only on loopback or over TLS with a verified certificate" {
    audit_logins
    local ldaps="ldap ldapscheme=ldaps ldapport=$LDAPS_PORT $BY_DN"
    for server in "$LDAP ldaptls=1 $BY_DN" "$ldaps ldapserver=127.0.0.1"; do
        method "$server cafile=$PEERS/tls.crt"
        enter alice alice-sso
        method "$server cafile=$PEERS/other.crt"
        unavailable 'could not start TLS' alice alice-sso
    done
    stop a
    LDAPTLS_CACERT=$PEERS/tls.crt LDAPTLS_REQCERT=never start a --certs a/certs # as in ldap.conf
    method "$ldaps ldapserver=127.0.0.1"
    enter alice alice-sso
    method "$ldaps ldapserver=127.0.0.2"
    unavailable 'could not start TLS' alice alice-sso
    fails 'would reach the LDAP server unencrypted' method "ldap ldapserver=ldap.invalid $BY_DN"
}

@test "a client on another host is not asked for a password or a token without TLS" {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    rules "host all alice all $LDAP $BY_DN" "host all bob all $OAUTH"
    stop a
    # shellcheck disable=SC2016 # the inner shell expands them
    run -0 unshare -rn bash -c 'ip link set lo up && ip address add 192.0.2.1 dev lo || exit
        coproc linera-node --store a --certs a/certs --sql 192.0.2.1:0 --http 127.0.0.1:0 --rpc "$0" --user postgres 2>>a.log
        read -rt 60 ready <&"${COPROC[0]}"
        for user in alice bob; do psql -Xw "postgresql://$user@$(jq -r .sql <<<"$ready")/defaultdb?sslmode=disable" -c ""; done
        kill $! && wait $!' "$(address a rpc)" 3>&-
    [[ $output == *'method ldap needs an encrypted connection'*'method oauth needs an encrypted connection'* ]]
}

@test "a token of the provider works as a password; expired, foreign, unsigned and forged ones are refused" {
    local token
    audit_logins
    token=$(issue_token)
    root_sql 'create user bob; create user carol'
    method "$OAUTH exchange=password"
    [ "$(enter alice "$token")" = alice ]
    grep -rq 'SQL login by oauth over TLS as alice@example.org' a/audit
    enter bob "$(altered "$token" '.email = "bob@example.org"')"
    refused 'may not log in as this role' bob "$token"
    refused 'has expired' alice "$(altered "$token" '.exp = .iat - 1')"
    refused 'another issuer' alice "$(altered "$token" '.iss += "x"')"
    refused 'another audience' alice "$(altered "$token" '.aud = "payroll"')"
    refused 'lacks a scope' bob "$(altered "$token" '.email = "bob@example.org" | .scope = "mail"')"
    refused 'no RSA or ECDSA signature' alice "$(printf '{"alg":"none"}' | base64url).$(cut -d. -f2 <<<"$token")."
    refused 'not a JWT' alice alice-secret
    openssl genrsa -out forger.key 2048
    refused 'wrong signature' carol "$(altered "$token" '.email = "carol@example.org"' forger.key)"
    method "${OAUTH/tls.crt/other.crt} exchange=password"
    unavailable 'certificate' alice "$token"
    run -1 files_with -F -e "${token##*.}" a a.log
}

@test "a key that the provider has rotated out stops working: when a new key appears, and when the cache is too old" {
    local old new
    audit_logins
    method "$OAUTH exchange=password"
    old=$(issue_token)
    enter alice "$old"
    rotate_key
    new=$(issue_token)
    enter alice "$new"
    refused 'not signed with a current key' alice "$old"
    rotate_key
    method "$OAUTH exchange=password keyage=1"
    eventually fails 'authentication failed' enter alice "$new"
    last_reason_has 'not signed with a current key'
}

@test "libpq 18 discovers the issuer, and logs in by OAUTHBEARER with a token from PQsetAuthDataHook" {
    local libpq=$ROOT/build/sso/libpq discovery=$ISSUER/.well-known/openid-configuration token
    [ -e "$libpq/include/libpq-fe.h" ] || skip 'libpq 18 is missing: run "make deps" with micromamba'
    ${CC:-cc} -o oauth-client "$BATS_TEST_DIRNAME/oauth-client.c" "-I$libpq/include" "-L$libpq/lib" "-Wl,-rpath,$libpq/lib" -lpq
    bearer() { ./oauth-client "$(conninfo)&user=alice&require_auth=oauth&oauth_client_id=test&oauth_issuer=$1" "$2"; }
    token=$(issue_token)
    method "$OAUTH"
    [ "$(bearer "$ISSUER" "$token")" = "$discovery openid linera"$'\n'alice ]
    [ "$(bearer "$discovery" "$token")" = "$discovery -"$'\n'alice ] # without the round trip
    refute grep -q 'login refused' a.log
    fails 'OAuth bearer authentication failed for user "alice"' bearer "$ISSUER" "$(altered "$token" '.exp = .iat - 1')"
    eventually grep -q 'login refused.*has expired' a.log
}

@test "the control plane takes LDAP passwords and tokens, and neither passes a rule with another provider" {
    local token session soon
    token=$(issue_token)
    root_sql 'grant pg_monitor to alice'
    session=$(open_session alice:alice-secret)
    rules 'host postgres all all scram-sha-256' "host all all all $LDAP $BY_DN"
    [ "$(code console/session --oauth2-bearer "$session") $(code console/session -u alice:alice-secret)" = '401 401' ]
    LINERA_PASSWORD=alice-sso linera-admin --http "$(address a http)" --certs trusting --user alice status
    session=$(open_session alice:alice-sso)
    [ "$(query defaultdb --oauth2-bearer "$session") $(query postgres -u alice:alice-sso)" = '200 403' ]

    rules "host postgres all all ${OAUTH/audience=linera/audience=payroll}" "host all all all $OAUTH"
    [ "$(code console/session --oauth2-bearer "$session")" = 401 ]
    [ "$(caller --oauth2-bearer "$token")" = 'alice oauth' ]
    LINERA_API_TOKEN_FILE=<(altered "$token" '.padding = "x" * 2000') linera-admin --http "$(address a http)" --certs trusting status
    [ "$(query defaultdb --oauth2-bearer "$token") $(query postgres --oauth2-bearer "$token")" = '200 403' ]
    [ "$(code console/session --oauth2-bearer "$(altered "$token" '.exp = .iat - 1')")" = 401 ]
    [ "$(http console/session --oauth2-bearer "${token%.*}.AAAA")" = "$(http console/session --oauth2-bearer a.b.c)" ]
    [ "$(code console/session -X POST --oauth2-bearer "$token")" = 403 ]
    soon=$((EPOCHSECONDS + 600))
    (($(date -d "$(open_session "alice:$(altered "$token" ".exp = $soon")" expires)" +%s) <= soon))

    rules "host postgres all all $LDAP $BY_DN" 'host all all all scram-sha-256'
    [ "$(query defaultdb -u alice:alice-secret) $(query postgres -u alice:alice-secret)" = '200 403' ]
}

@test "rules that leave superusers only a provider need --force" {
    root_sql 'alter user alice superuser'
    LINERA_PASSWORD=alice-secret fails 'no superuser could log in' \
        linera-admin --http "$(address a http)" --certs trusting --user alice settings set auth.rules "host all all all $LDAP $BY_DN"
}

@test "the methods wait for the upgrade to be finalized" {
    zstd -dqc "$ROOT/tests/compat/febc419-clean.tar.zst" | tar -xf -
    mv store old
    start old
    for method in "$LDAP $BY_DN" "$OAUTH"; do
        fails 'cannot use the methods ldap and oauth' admin old settings set auth.rules "host all all all $method" --force
    done
    admin old upgrade finalize
    admin old settings set auth.rules "host all all all $OAUTH" --force
}

# start_logins TOKEN: more logins than the node has threads for LDAP, and one with a token. Their process ids are in LOGINS.
start_logins() {
    LOGINS=()
    for i in {1..10}; do
        enter alice alice-sso &>"login.$i" 3>&- &
        LOGINS+=($!)
    done
    enter bob "$1" &>login.0 3>&- &
    LOGINS+=($!)
}
has_waiting_connections() { (($(ss -Hltn "src 127.0.0.1:$1" | awk '{ print $2 }') >= $2)); }

# The logins succeed only if the statement ends before they time out. A slow machine may need several attempts.
writes_while_logins_wait() {
    local pid failed=0
    signal_peers STOP
    start_logins "$1"
    until_true 30 has_waiting_connections "$LDAP_PORT" 8 && until_true 30 has_waiting_connections "${OIDC_URL##*:}" 1 &&
        root_sql 'insert into t values (1)' || failed=1
    signal_peers CONT
    for pid in "${LOGINS[@]}"; do wait "$pid" || failed=1; done
    return "$failed"
}

@test "a provider that hangs or is missing lets nobody in, and delays no statement" {
    local token pid
    token=$(altered "$(issue_token)" '.email = "bob@example.org"')
    root_sql 'create user bob; create table t (k int)'
    rules "host all alice all $LDAP $BY_DN" "host all bob all $OAUTH exchange=password keyage=1"
    eventually writes_while_logins_wait "$token"

    audit_logins
    rules "host all alice all ldap ldapurl=ldaps://127.0.0.1:$LDAPS_PORT $BY_DN cafile=$PEERS/tls.crt" \
        "host all bob all ${OAUTH/tls.crt/.\/tls.crt} exchange=password" # another cafile has its own cache
    signal_peers STOP
    start_logins "$token"
    [ "$(code console/session --oauth2-bearer "$token")" = 503 ]
    for pid in "${LOGINS[@]}"; do refute wait "$pid"; done
    [ "$(grep -l 'is unavailable' login.* | wc -l)" = 11 ]
    signal_peers CONT

    rules "host all alice all ${LDAP/$LDAP_PORT/$UNUSED_PORT} $BY_DN" "host all bob all ${OAUTH/$ISSUER/https://127.0.0.1:$UNUSED_PORT} exchange=password"
    unavailable 'could not connect' alice alice-sso
    unavailable 'could not fetch the discovery document' bob "$(altered "$token" ".iss = \"https://127.0.0.1:$UNUSED_PORT\"")"
    method "ldap ldapserver=\"127.0.0.1:$UNUSED_PORT 127.0.0.1:$LDAP_PORT\" $BY_DN"
    enter alice alice-sso
}
