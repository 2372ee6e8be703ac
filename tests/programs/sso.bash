# A real LDAP server (slapd) and a real OpenID Connect provider (glewlwyd) on free ports of loopback. Load it after common.
# scripts/fetch-sso-peers unpacks them. Their files are in $PEERS, and $PEERS/tls.crt verifies both, for the address 127.0.0.1.
#
#     setup_file()    { start_peers; }
#     teardown_file() { stop_peers; }
#
# Both know alice, whose password is alice-sso.

SERVERS=$ROOT/build/sso/servers
PEERS=$BATS_FILE_TMPDIR

has_peers() { [ -d "$SERVERS" ]; }

# exec_unpacked PATH ARGUMENT...
exec_unpacked() {
    local libraries=("$SERVERS"/usr/lib/*-linux-*)
    LD_LIBRARY_PATH=${libraries[0]} exec "$SERVERS/$1" "${@:2}"
}

start_peers() {
    has_peers || return 0
    cd "$PEERS" || return
    read -r LDAP_PORT LDAPS_PORT OIDC_PORT UNUSED_PORT < <(free_ports)
    export LDAP_PORT LDAPS_PORT UNUSED_PORT OIDC_URL=https://127.0.0.1:$OIDC_PORT ISSUER=https://127.0.0.1:$OIDC_PORT/api/oidc
    for name in tls other; do
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=$name" -addext subjectAltName=IP:127.0.0.1 \
            -keyout "$name.key" -out "$name.crt" 2>/dev/null
    done
    start_slapd
    start_glewlwyd "$OIDC_PORT"
}

stop_peers() {
    local file
    for file in "$PEERS"/*.pid; do [ ! -e "$file" ] || kill -KILL "$(<"$file")"; done
}

signal_peers() { kill "-$1" "$(<"$PEERS/slapd.pid")" "$(<"$PEERS/glewlwyd.pid")"; }

# ---- slapd ----

# ldap_user RDN UID PASSWORD
ldap_user() { printf 'dn: %s,dc=test\nobjectClass: account\nobjectClass: simpleSecurityObject\nuid: %s\nuserPassword: %s\n\n' "$@"; }

# Only the reader may search. Like Active Directory, the server accepts an empty password as an anonymous bind.
start_slapd() {
    mkdir directory
    cat >slapd.conf <<END
include $SERVERS/etc/ldap/schema/core.schema
include $SERVERS/etc/ldap/schema/cosine.schema
TLSCertificateFile $PEERS/tls.crt
TLSCertificateKeyFile $PEERS/tls.key
allow bind_anon_dn
database ldif
suffix dc=test
directory $PEERS/directory
access to * by dn.exact=uid=reader,dc=test read by * auth
END
    {
        printf 'dn: dc=test\nobjectClass: domain\ndc: test\n\n'
        ldap_user uid=reader reader 'reader, "hidden-word'
        ldap_user uid=alice alice alice-sso
        ldap_user uid=stranger stranger stranger-sso
        ldap_user 'uid=o\2Cdd (1)' 'o,dd (1)' odd-sso
        ldap_user uid=twin twin twin-sso
        ldap_user uid=twin,uid=alice twin twin-sso
    } | (exec_unpacked usr/sbin/slapd -T add -f slapd.conf)
    exec_unpacked usr/sbin/slapd -d none -f slapd.conf -h "ldap://127.0.0.1:$LDAP_PORT ldaps://127.0.0.1:$LDAPS_PORT ldaps://127.0.0.2:$LDAPS_PORT" &>slapd.log 3>&- &
    echo $! >slapd.pid
    until_true 30 grep -q 'slapd starting' slapd.log
}

# ---- glewlwyd ----

at_provider() { curl -sSf --cacert "$PEERS/tls.crt" -b "$PEERS/cookies" -c "$PEERS/cookies" "${@:2}" "$OIDC_URL/api/$1"; }
# configure METHOD PATH JSON
configure() { at_provider "$2" -X "$1" -H 'Content-Type: application/json' -d "$3"; }
log_in_at_provider() { configure POST auth/ '{"username": "admin", "password": "password"}'; }

# The provider's settings, with a new key in $PEERS/signing.key.
plugin_with_new_key() {
    openssl genrsa -out "$PEERS/signing.key" 2048
    jq -n --arg iss "$ISSUER" --rawfile key "$PEERS/signing.key" --arg cert "$(openssl rsa -in "$PEERS/signing.key" -pubout 2>/dev/null)" '
        {module: "oidc", name: "oidc", display_name: "oidc", parameters: {
            $iss, $key, $cert, "jwt-type": "rsa", "jwt-key-size": "256", "jwks-show": true, "allow-non-oidc": true,
            "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600, "refresh-token-rolling": false,
            "auth-type-password-enabled": true, "auth-type-code-enabled": true, "auth-type-token-enabled": false,
            "auth-type-id-token-enabled": true, "auth-type-none-enabled": false, "auth-type-client-enabled": false,
            "auth-type-refresh-enabled": false, "additional-parameters": [{"user-parameter": "email", "token-parameter": "email"}]}}'
}

start_glewlwyd() {
    python3 -c 'import sqlite3, sys; sqlite3.connect("glewlwyd.db").executescript("PRAGMA synchronous = OFF;" + sys.stdin.read())' \
        <"$SERVERS/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3"
    cat >glewlwyd.conf <<END
port=$1
bind_address="127.0.0.1"
external_url="$OIDC_URL"
api_prefix="api"
login_url="login.html"
log_mode="console"
log_level="INFO"
admin_scope="g_admin"
profile_scope="g_profile"
user_module_path="$SERVERS/usr/lib/glewlwyd/user"
client_module_path="$SERVERS/usr/lib/glewlwyd/client"
user_auth_scheme_module_path="$SERVERS/usr/lib/glewlwyd/scheme"
plugin_module_path="$SERVERS/usr/lib/glewlwyd/plugin"
use_secure_connection=true
secure_connection_key_file="$PEERS/tls.key"
secure_connection_pem_file="$PEERS/tls.crt"
database={ type="sqlite3"; path="$PEERS/glewlwyd.db"; };
END
    exec_unpacked usr/bin/glewlwyd -c glewlwyd.conf &>glewlwyd.log 3>&- &
    echo $! >glewlwyd.pid
    until_true 30 log_in_at_provider 2>/dev/null
    configure POST mod/plugin/ "$(plugin_with_new_key)"
    configure POST scope/ '{"name": "linera", "password_required": true, "password_max_age": 0, "scheme": {}}'
    configure POST user/ '{"username": "alice", "password": "alice-sso", "email": "alice@example.org", "scope": ["linera"], "enabled": true}'
}

rotate_key() {
    log_in_at_provider
    configure PUT mod/plugin/oidc "$(plugin_with_new_key)"
    at_provider mod/plugin/oidc/reset -X PUT
}

# An access token of alice. Its audience and its scope are "linera".
issue_token() { at_provider oidc/token -d 'grant_type=password&scope=linera&username=alice&password=alice-sso' | jq -er .access_token; }

base64url() { basenc --base64url -w0 | tr -d =; }

# altered TOKEN JQ_FILTER [KEY]: the token with other claims, and signed again; by default with the provider's key.
altered() {
    local signed
    signed=${1%%.*}.$(jq -Rcj "split(\".\")[1] | gsub(\"-\"; \"+\") | gsub(\"_\"; \"/\") | @base64d | fromjson | $2" <<<"$1" | base64url)
    echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign "${3:-$PEERS/signing.key}" | base64url)"
}
