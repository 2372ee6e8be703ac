# What bats files share whose nodes have names: the store of node a is ./a, its log ./a.log. Needs common.bash and cluster.bash.

setup() { cd "$BATS_TEST_TMPDIR" || return; }

teardown() {
    local file failed=0
    touch load.stop
    for file in *.pid; do [ ! -e "$file" ] || stop "${file%.pid}" || failed=1; done
    tail -n 15 ./*.log load.errors 2>/dev/null || true
    return "$failed"
}

eventually() { until_true 30 "$@"; }
address() { [[ $(<"$1/addresses.json") =~ \"$2\":\"?([^\",\}]*) ]] && echo "${BASH_REMATCH[1]}"; }

# launch NAME FLAG...: a node that has run before keeps its port for other nodes.
launch() {
    local name=$1 rpc=127.0.0.1:0
    shift
    [ ! -e "$name/addresses.json" ] || rpc=$(address "$name" rpc)
    : >"$name.ready"
    linera-node --store "$PWD/$name" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc "$rpc" --user postgres "$@" >"$name.ready" 2>>"$name.log" 3>&- &
    echo $! >"$name.pid"
}
start() { launch "$@"; eventually test -s "$1.ready"; }
join() { start "$1" --join "$(address "$2" rpc)" "${@:3}"; }

stop() {
    local pid
    pid=$(<"$1.pid")
    rm "$1.pid"
    kill "$pid"
    wait "$pid"
}

fails() {
    run "${@:2}"
    echo "$output"
    [[ $status != 0 && $output == *"$1"* ]]
}

admin() { linera-admin --http "http://$(address "$1" http)" "${@:2}"; }
sql() { psql -X -qAt "postgresql://postgres@$(address "$1" sql)/defaultdb?${3:-}" -c "$2"; }
has_three_copies() { admin a range list --format json | jq -e '[.ranges[].replicas | map(.type)] | unique == [["voter", "voter", "voter"]]' >/dev/null; }

# three_with_tls [FLAG...]
three_with_tls() {
    start a --certs a/certs "$@"
    join b a --token @a/certs/join-token "$@"
    join c a --token @a/certs/join-token "$@"
    eventually has_three_copies
    eventually test -e b/certs/ca.key -a -e c/certs/ca.key
    sql a 'create table t (k serial primary key)'
}

# Rules under which loopback is like any other address.
STRICT_RULES='hostssl all all all cert-or-scram'

# as_admin NAME ARGUMENT...: linera-admin with the administrator's certificate of node a.
as_admin() { linera-admin --http "https://$(address "$1" http)" --certs a/certs "${@:2}"; }

# root_sql TEXT: SQL on node a, with the same certificate.
root_sql() { sql a "$1" 'sslmode=verify-full&sslrootcert=a/certs/ca.crt&sslcert=a/certs/client.postgres.crt&sslkey=a/certs/client.postgres.key'; }

# Node a with TLS and these rules, and the user alice. ./trusting has only the authority's certificate.
strict_node() {
    start a --certs a/certs "$@"
    root_sql "create user alice password 'alice-secret'"
    as_admin a settings set auth.rules "$STRICT_RULES"
    install -D -t trusting a/certs/ca.crt
}
