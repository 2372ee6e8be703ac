#!/usr/bin/env bats
# Who may call the control plane, on real nodes: each guard with the input that it must refuse.
bats_require_minimum_version 1.5.0
load common
load cluster
load named-nodes

# remote ARGUMENT...: linera-admin without a certificate of its own. as_user ROLE ARGUMENT...: with the password ROLE-secret.
remote() { linera-admin --http "$(address a http)" --certs trusting "$@"; }
as_user() { LINERA_PASSWORD=$1-secret remote --user "$@"; }
get() { curl -sS --cacert trusting/ca.crt "${@:2}" "https://$(address a http)$1"; }
sql_as() { PGPASSWORD=$1-secret psql -X -qAtw "postgresql://$1@$(address a sql)/defaultdb" -c "$2"; }

@test "every route refuses every caller that is too weak for it" {
    strict_node --chaos --password-file <(echo first-secret)
    as_admin a user create watcher
    as_admin a user grant watcher pg_monitor
    as_admin a token create watcher >monitor.token
    for name in alice nobody; do linera-admin cert create-client $name --certs a/certs --out ours; done
    "$BATS_TEST_DIRNAME/call-every-route" "$(address a http)"
}

@test "programs show a certificate, a password or a token, and exit 4 when they are refused" {
    strict_node --chaos --password-file <(echo postgres-secret)
    as_user postgres status
    LINERA_USER=postgres LINERA_PASSWORD_FILE=<(echo postgres-secret) remote top
    LINERA_CERTS=a/certs LINERA_HTTP=$(address a http) linera-sql "postgresql://postgres@$(address a sql)/defaultdb" -c '\nodes'
    LINERA_CERTS=a/certs linera-chaos heal --cluster "https://$(address a http)"
    expect -c "spawn linera-admin --http $(address a http) --certs trusting -U postgres -W status
        expect Password; send postgres-secret\\r; expect eof; exit [lindex [wait] 3]"
    run -4 remote status
    [[ $output == *'needs a certificate, a password or a token'* ]]
    run -4 admin a status
    run -4 as_user alice status
    [[ $output == *'must be a superuser or a member of pg_monitor'* ]]
    run -4 as_user nobody user list
    local unknown=${output/nobody/}
    LINERA_PASSWORD=wrong run -4 remote -U alice user list
    [ "${output/alice/}" = "$unknown" ]
    [[ "$(get /metrics -i)" == *' 401 '*'WWW-Authenticate: Basic'* ]]
    run -1 files_with -e -secret a a.log
}

@test "a certificate of another authority, an expired and a revoked one are refused; so is a node that the client does not trust" {
    strict_node
    linera-admin cert init postgres --certs other
    run -4 linera-admin --http "$(address a http)" --certs other status
    cp a/certs/ca.crt other
    run -4 linera-admin --http "$(address a http)" --certs other status
    [[ $output == *'unknown ca'* ]]
    linera-admin cert create-client postgres --admin --valid 1s --certs a/certs --out short
    linera-admin cert create-client postgres --admin --certs a/certs --out stolen
    linera-admin --http "$(address a http)" --certs stolen status
    as_admin a cert revoke "$(openssl x509 -noout -serial -in stolen/client.postgres.crt | cut -d= -f2)" --yes
    run -4 linera-admin --http "$(address a http)" --certs stolen status
    eventually fails expired linera-admin --http "$(address a http)" --certs short status
}

@test "a token works until it is revoked, expires or loses its role" {
    strict_node
    as_admin a token create alice --note 'for a test' --format json >made
    as_admin a token create alice --valid 1s >short
    as_admin a token create alice >orphan
    export LINERA_API_TOKEN_FILE=revoked
    jq -r .token.token made >revoked
    remote user list
    [[ "$(LINERA_API_TOKEN_FILE='' as_admin a token list)" == *'for a test'* ]]
    LINERA_API_TOKEN_FILE='' as_admin a token revoke "$(jq -r .token.id made)"
    run -4 remote user list
    LINERA_API_TOKEN_FILE=short eventually fails 'unknown, revoked or expired' remote user list
    LINERA_API_TOKEN_FILE=orphan remote user list
    root_sql 'drop user alice; create user alice'
    LINERA_API_TOKEN_FILE=orphan run -4 remote user list
    run -1 files_with -F -f orphan a a.log
}

@test "a foreign Host is refused, also with an Origin that agrees; the setting adds names" {
    start a
    code() { curl -s -o /dev/null -w '%{http_code}' "$@" "http://$(address a http)/api/v1/settings/range.replicas"; }
    [ "$(code -X DELETE -H 'Host: other.example' -H 'Origin: http://other.example')" = 403 ]
    for host in other.example 127.0.0.1.other.example localhost.other.example:80 '[other.example]'; do [ "$(code -H "Host: $host")" = 403 ]; done
    for host in localhost:1 LOCALHOST. '[::1]:8432' "$(uname -n)"; do [ "$(code -H "Host: $host")" = 200 ]; done
    [ "$(code -X DELETE -H 'Origin: null')" = 403 ]
    admin a settings set http.host_names db.example,other.example
    [ "$(code -H 'Host: other.example:443')" = 200 ]
}

@test "a page of another site gets only the open routes, and so does a plain page at the node's own address" {
    start a --certs a/certs
    local site own
    own=$(address a http)
    code() { curl -s --cacert a/certs/ca.crt -o /dev/null -w '%{http_code}' "$@"; }
    [ "$(code -X DELETE -H "Origin: http://$own" "https://$own/api/v1/settings/range.replicas")" = 403 ]
    [ "$(code -X DELETE -H "Origin: https://$own" "https://$own/api/v1/settings/range.replicas")" = 200 ]
    [ "$(code -X DELETE -H "Origin: https://$own" "http://$own/api/v1/settings/range.replicas")" = 200 ]
    for site in cross-site same-site; do
        [ "$(code -H "Sec-Fetch-Site: $site" "http://$own/api/v1/nodes")" = 403 ]
        [ "$(code -H "Sec-Fetch-Site: $site" -H 'Sec-Fetch-User: ?1' "http://$own/api/v1/nodes")" = 200 ]
        [ "$(code -H "Sec-Fetch-Site: $site" "http://$own/")" = 200 ]
    done
    for site in same-origin none; do [ "$(code -H "Sec-Fetch-Site: $site" "http://$own/api/v1/nodes")" = 200 ]; done
}

@test "rules that would lock every superuser out need --force; they hold on loopback without certificates, and after a restart" {
    start a
    for rule in 'host all all all reject' 'host all all all scram-sha-256' 'hostssl all all all trust' 'host defaultdb all all trust'; do
        fails 'no superuser could log in' admin a settings set auth.rules "$rule"
    done
    echo postgres-secret | admin a user alter postgres --password-file -
    LINERA_PASSWORD=postgres-secret admin a -U postgres settings set auth.rules 'host all all all scram-sha-256'
    kill -KILL "$(<a.pid)"
    wait "$(<a.pid)" || start a
    run -4 admin a status
    PGPASSWORD=wrong fails 'authentication failed' sql a 'select 1'
    LINERA_PASSWORD=postgres-secret admin a -U postgres settings set auth.rules 'host all all all reject' --force
    LINERA_PASSWORD=postgres-secret run -4 admin a -U postgres status
    stop a
    start a --insecure
    admin a settings reset auth.rules
}

@test "user and role run as the caller, and take any name as a name" {
    strict_node
    local name="x\"; drop role alice; --'"
    root_sql 'create table t (v int); insert into t values (7)'
    echo bob-secret | as_admin a user create bob createrole --password-file - --connection-limit 3 --valid-until 2100-01-01
    as_user bob role create "$name"
    as_admin a role grant "$name" select insert --table t
    fails 'permission denied' sql_as alice 'table t'
    as_user bob user grant alice "$name"
    [ "$(sql_as alice 'table t')" = 7 ]
    [ "$(as_user alice user list --format json | jq -r '.roles[] | select(.name == "alice") | .member_of[]')" = "$name" ]
    run -4 as_user alice user create eve
    run -4 as_user alice user alter alice superuser
    run -4 as_user bob user create eve superuser
    run -4 as_user bob user grant bob postgres
    run -4 as_user alice user grant bob select --table t
    echo eve-secret >eve
    run -4 as_user alice user alter bob --password-file eve
    fails 'no privilege "select on t to alice; --"' as_admin a user grant bob 'select on t to alice; --' --table t
    fails 'depend' as_admin a role drop "$name"
    as_admin a role revoke "$name" all --all-tables
    fails 'permission denied' sql_as alice 'table t'
    as_admin a role drop "$name"
    as_admin a role grant public select --table t
    [ "$(sql_as alice 'table t')" = 7 ]
    as_admin a user alter bob --no-password
    run -4 as_user bob user list
}

@test "a monitor sees no row, literal or rule on any page" {
    strict_node
    root_sql "create user watcher password 'watcher-secret' in role pg_monitor"
    root_sql "create table t (k text primary key, v text); insert into t values ('hidden-1', 'hidden'), ('hidden-2', 'hidden')"
    fails 'is duplicated' root_sql "create unique index concurrently on t (v) where k > 'hidden'"
    fails hidden root_sql "select 'hidden'::int"
    root_sql "comment on table t is 'hidden'; set search_path = 'hidden'"
    as_admin a range split t hidden-2
    as_admin a settings set auth.rules "$STRICT_RULES # hidden"
    root_sql "select 'hidden', pg_sleep(60)" 2>/dev/null 3>&- &
    pages() {
        linera-admin operations --format json | jq -r '.operations[] | select(.privilege == "monitor" or .privilege == "role" and .method == "GET") | .path' |
            sed 's/{setting}/auth.rules/; s/{range}/2/; s/{[a-z]*}/1/; s/stream$/&?duration=0/; $a/api/v1/ranges?limit=1' |
            sed "s|^|https://$(address a http)|" | xargs curl -sS --cacert trusting/ca.crt "$@"
    }
    local admin=(--cert a/certs/client.postgres.crt --key a/certs/client.postgres.key) hex
    hex=$(printf hidden | od -An -tx1 | tr -d ' ')
    eventually eval 'get /api/v1/sessions "${admin[@]}" | grep -q "hidden.*pg_sleep"'
    [[ "$(pages "${admin[@]}")" == *"$hex"* ]]
    pages -u watcher:watcher-secret >seen
    grep -q pg_sleep seen
    run -1 grep -e hidden -e "$hex" -e -secret seen
    [ "$(get '/api/v1/ranges?key=/table/1' -u watcher:watcher-secret | jq .status)" = 403 ]
    [ "$(get "/api/v1/ranges?cursor=$(get '/api/v1/ranges?limit=1' -u watcher:watcher-secret | jq -r .next_cursor)" -u watcher:watcher-secret | jq '.ranges[0].id')" = 2 ]
    root_sql "select pg_cancel_backend(pid) from pg_stat_activity where pid <> pg_backend_pid()"
}

@test "a crashing node tells the others with its certificate; without a quorum an administrator's certificate suffices" {
    needs_crash_handler
    PATH=${LINERA_BIN:-$ROOT/build/test/bin}:$PATH # only test builds have linera_crash()
    three_with_tls --chaos
    sql a "create user watcher password 'watcher-secret' in role pg_monitor"
    as_admin a settings set auth.rules "$STRICT_RULES"
    install -D -t trusting a/certs/ca.crt
    LINERA_PASSWORD=watcher-secret linera-admin --http "$(address c http)" --certs trusting -U watcher node list
    run -2 sql c "select linera_crash('segv')" 'sslcert=a/certs/client.postgres.crt&sslkey=a/certs/client.postgres.key'
    wait "$(<c.pid)" || rm c.pid
    [[ "$(as_admin a statement list)" == *refused*linera_crash* ]]
    kill -KILL "$(<b.pid)" && rm b.pid
    eventually eval '[[ "$(as_admin a doctor)" == *quorum-lost* ]]'
    run -0 as_admin a recover 2 3 --dry-run
    [[ $output == *'without nodes 2, 3'* ]]
    get /health
}

@test "whatever bytes arrive, the answer is a problem document; a connection takes several requests, and chunks" {
    start a
    send() { python3 -c '
import socket, sys
s = socket.create_connection(sys.argv[1].split(":"), 30)
s.sendall(sys.argv[2].encode().decode("unicode_escape").encode("latin-1"))
s.shutdown(socket.SHUT_WR)
sys.stdout.buffer.write(s.makefile("rb").read())' "$(address a http)" "$1"; }
    local put='PUT /api/v1/settings/range.replicas HTTP/1.1\r\nHost: localhost\r\n'
    for request in 'hello\r\n' 'GET /health HTTP/2\r\n\r\n' 'GET /%zz HTTP/1.1\r\n\r\n' "${put}Content-Length: x\r\n\r\n" "${put}Content-Length: 3\r\n\r\n\"\xff\""; do
        [ "$(send "$request" | tail -n 1 | jq .status)" = 400 ]
    done
    run -0 send "${put}Transfer-Encoding: chunked\r\n\r\n9\r\n{\"value\":\r\n4\r\n\"5\"}\r\n0\r\n\r\nGET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
    [[ $output == *'"value":"5"'*'"status":"ok"'* ]]
    run -3 linera-admin --http "https://$(address a http)" status
    [[ $output == *'does not support TLS'* ]]
}
