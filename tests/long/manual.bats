#!/usr/bin/env bats
# Every block of commands in the manual runs here or in tests/programs/manual.bats, or has a mark. scripts/manual/README.md has the rules.
# shellcheck disable=SC2016 # the replacements are expanded when a block runs
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/dumps
load ../programs/manual

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    unset LINERA_URL LINERA_HTTP LINERA_CLUSTER
    FAILED=() HELPERS=() INSIDE=()
}

teardown() {
    [ ! -e served ] || xargs kill <served
    [ ${#HELPERS[@]} -eq 0 ] || kill "${HELPERS[@]}"
    stop_postgres
    end_all
}

# block PAGE TEXT [SED...]: run the block of PAGE.md that contains TEXT, after these replacements and the usual ones. A failure does not end the
# test, so that one run names all blocks that are wrong: end each test with all_ran.
block() {
    local edit edits=()
    : "${LINERA_URL:?}" "${LINERA_HTTP:?}"
    for edit in "${@:3}" "s#/var/backups/linera|/var/lib/linera|/data#$BATS_TEST_TMPDIR/places#g; s#\bURL\b#$BATS_TEST_TMPDIR/places/main#" \
        "s/'(-10m|-10s|-10 min|-1h|20[0-9: -]+\+00)'/'${THEN:-}'/; s/(--as-of |as_of=)[^] ']+/\1${THEN:-}/" \
        's/(decommission|recover) [0-9 ]*[0-9]/& --yes/; :again; s/ \[(--|[A-Z])[^][]*\]//; t again' "s#examples/#$ROOT/&#" \
        's/^(HOST=. )?linera-node (.*)/\1serve \2/; T; s/ (--(sql|rpc|http) [^ ]+|\.\.\.)//g; s/127.0.0.1:7432/"$(jq -r .rpc "$FOUNDER\/addresses.json")"/'; do
        edits+=(-e "$edit")
    done
    "$ROOT/scripts/manual/blocks" script "$1" "$2" >block.in
    sed -i ':join; /\\$/{ N; s/\\\n *//; b join }' block.in
    sed -E "${edits[@]}" block.in >block.sh
    "${INSIDE[@]}" bash -e -o pipefail block.sh </dev/null >block.out 2>&1 3>&- || { FAILED+=("$1: $2") && cat block.sh && tail -n 5 block.out; }
}

all_ran() { [ ${#FAILED[@]} -eq 0 ] || { printf 'failed: %s\n' "${FAILED[@]}" && false; }; }

# For the linera-node of a block: in the background, until it is ready. It listens on free ports, or with HOST=N on the usual ones of 10.0.0.N.
serve() {
    local ready=ready-$BASHPID at=(127.0.0.1:0 127.0.0.1:0 127.0.0.1:0)
    [ -z "${HOST:-}" ] || at=("10.0.0.$HOST":{5432,7432,8432})
    mkfifo "$ready"
    linera-node "$@" --sql "${at[0]}" --rpc "${at[1]}" --http "${at[2]}" >"$ready" 2>>served.log &
    echo $! >>served
    read -r _ <"$ready" || { tail -n 3 served.log && return 1; }
    rm "$ready"
}
export -f serve

# Later blocks run in a network of their own, which has the addresses 10.0.0.1 to 10.0.0.3 and no way out.
private_network() {
    unshare -rn true || skip "needs user and network namespaces"
    mkfifo network
    PATH=$PATH:/usr/sbin unshare -rn sh -ec 'ip link set lo up; for n in 1 2 3; do ip address add 10.0.0.$n dev lo; done; echo; exec sleep inf' \
        >network 3>&- &
    HELPERS+=($!) INSIDE=(nsenter --target $! --user --net --preserve-credentials)
    read -r _ <network
    export LINERA_URL=unused LINERA_HTTP=https://10.0.0.1:8432
}

# shop [OPTION...]: a cluster with the tables and roles that the pages speak of. THEN is a time at which all of them are there.
shop() {
    mkdir places
    local_cluster "$@" -- --user postgres --chaos --backup-to "$PWD/places" --subscribe-from 127.0.0.1
    export FOUNDER=$LINERA_CLUSTER/n1 PGUSER=postgres PGHOST=127.0.0.1 PGPORT
    PGPORT=$(jq -r '.sql | split(":") | last' "$FOUNDER/addresses.json")
    linera-sql -c 'create database shop'
    LINERA_URL=${LINERA_URL%/*}/shop
    linera-sql -c "create table orders (id bigint primary key, day date); create index orders_day on orders (day);
        insert into orders values (7, now()); create table sessions (); create table people (id int); create table visits ();
        create table cards (id int, number text);
        create table imports (); create table invoices (); create table history (id int); create role alice login; create role admin login superuser"
    THEN=$(linera-sql -c "select to_json(now() at time zone 'UTC') #>> '{}' || 'Z'")
}

@test "the tutorial gives the answers that it shows" {
    play docs/guides/tutorial.md
}

@test "so do the README, the launch article and the demos of the talk" {
    play README.md
    play docs/talk/launch.md
    play docs/talk/slides.md
}

@test "so do the pages on moving in and on sizing" {
    needs_postgres
    local_cluster --nodes 1 -- --user postgres
    start_postgres
    export POSTGRES="postgresql://postgres@/postgres?host=$PG_DIR&port=5432"
    psql -X "$POSTGRES" -c 'create table t (id serial primary key)'
    play docs/guides/from-postgresql.md
    linera-sql -d trial -c 'table t'
    play docs/guides/sizing.md
}

@test "the blocks about history" {
    shop --nodes 1
    linera-sql -c 'create role app; drop table invoices'
    block history 'gc_window = ' 's/orders \(\.\.\.\)/kept (id int)/'
    block history 'PGOPTIONS'
    block history 'read_after' "s/'1896[0-9.]+'/'$(linera-sql -c 'select linera_hlc()')'/"
    block history 'linera_changes('
    block history 'TEMPLATE shop'
    block history 'GRANT CONNECT'
    linera-sql -c 'create table order_lines (id int)'
    block history 'orders, order_lines' "s/-10m/$(linera-sql -c 'select linera_hlc()')/"
    block history 'RESTORE TABLE orders TO'
    block history 'UNDROP TABLE'
    until linera-sql -c 'table orders as of system time follower_read_timestamp()'; do [ $SECONDS -lt 120 ] && sleep 0.2; done
    block history 'with_max_staleness'
    block history 'DROP TABLE imports PURGE' 's/^PURGE TABLE/CREATE TABLE imports (); DROP TABLE imports; &/'
    block history 'erasure'
    linera-cluster stop
    block history 'linera-dump sst' "s#STORE(.*)#$FOUNDER\1 || true#"
    [ "$(grep -cx 0 block.out)" -eq 2 ]
    all_ran
}

@test "the blocks about backups, dumps and files" {
    needs_postgres
    shop --nodes 1
    block backups 'restore /var/backups' '/^linera-node/d'
    block backups 'backup create URL ['
    block backups 'backup verify URL'
    block backups 'restore URL' 's/\[--database shop \[--table orders\]\]/--database shop --into shop3/'
    block backups 'backup archive URL'
    block runbook 'job pause 7' "s/ 7\b/ $(linera-admin backup status -F json | jq '.places[0].archive_job')/"
    block backups '>backup.key' 's#URL#/data/keyed#'
    THEN=$(linera-admin backup list "$PWD/places/keyed" | cut -f 3) block dumps 'linera-dump backup' 's#/main#/keyed#'
    block backups 'backup forget' "s/1f03a9c2/$(linera-admin backup list "$PWD/places/main" | awk '{ print $1; exit }')/"
    printf '[default]\naws_access_key_id = a\naws_secret_access_key = b\nendpoint_url = %s\n' "$LINERA_HTTP" >s3
    block backups '--backup-to /mnt' 's#\.\.\.#--store other#; s#/mnt#/data#; s#/etc/linera/##'

    block dumps 'shop_copy'
    linera-sql -c 'create database other'
    OTHER=${LINERA_URL%/*}/other block dumps '$OTHER'
    linera-dump schema shop >schema.sql
    block dumps '--diff'
    block import-export 'ndjson shop'
    printf '%s\n' 'Sales in January' '' 'zip;price;day' '01067;12,50;31.01.2024' '80331;7,00;01.02.2024' >sales.csv
    block import-export 'import sales.csv'
    start_postgres
    POSTGRES="postgresql://postgres@/postgres?host=$PG_DIR&port=5432" block dumps '--for postgresql' 's/--database shop/--database back/' \
        '1i linera-sql -c "create database back"'
    all_ran
}

@test "the blocks about SQL, roles, monitoring and the console" {
    shop --nodes 1
    block README '--store mem:'
    block functions 'CREATE TABLE item'
    block functions 'CREATE OPERATOR'
    block partitions 'CREATE TABLE reading'
    block plpgsql 'CREATE TABLE account'
    block triggers 'CREATE TABLE note'
    block security 'CREATE ROLE app'
    linera-sql -c 'create role lost_owner_16384; create role ann'
    block security 'REASSIGN OWNED'
    block security 'audit tail'
    block monitoring 'user create prometheus'
    block monitoring 'traceparent=' 's/^SET LOCAL.*/BEGIN; & COMMIT;/'
    block monitoring 'trace list'
    block monitoring '--otlp-endpoint' "s#http://127.0.0.1:4318#$LINERA_HTTP --store mem:#"
    block console 'linera-admin console' 's/--chaos/& --user postgres/'
    block console 'init kv' 's/10min/1s/; s/init kv/& --keys 1000/'
    block console 'api/v1/sql' "s#http://127.0.0.1:8432#--fail $LINERA_HTTP#"
    block upgrades 'upgrade finalize'
    block runbook 'linera-admin locks'
    block tuning 'range list --hot'
    block tuning 'statement top' "s/5f1c9a03be77d210/$(linera-admin statement top | awk '{ print $1; exit }')/"
    block tuning 'linera-admin waits'
    block monitoring 'ALTER ROLE ALL'
    block runbook 'debug zip'
    block security 'auth.rules' 's/--password$/--password-file - <<<secret/; s/^(linera-admin --user admin) --prompt/LINERA_PASSWORD=secret \1/'
    all_ran
}

@test "the runbook's blocks that change a cluster" {
    shop
    block tuning '/system/30'
    block tuning 'CREATE TABLE event'
    block runbook 'range check 7 12' 's/7 12/1/'
    block runbook 'split_table_kib'
    block runbook 'node drain 2' 's#/data/n2.pid#cluster/n2.pid#; s/^linera-node.*/linera-cluster restart 2/'
    linera-cluster add
    block runbook 'node decommission 3'
    linera-cluster kill 2
    block runbook '/data/n4'
    all_ran
}

@test "the runbook's blocks that found a cluster and recover it" {
    export FOUNDER=$PWD/places/n1 LINERA_URL=unused LINERA_HTTP=unused
    mkdir places
    block runbook '--store /data/n3'
    all_ran
    LINERA_HTTP=$(jq -r .http "$FOUNDER/addresses.json")
    until curl -sf "http://$LINERA_HTTP/ready?nodes=3"; do [ $SECONDS -lt 120 ] && sleep 0.2; done
    sed 1d served | xargs kill -KILL
    sed -i '2,$d' served
    # recover refuses until the nodes have been silent for 10 s.
    until [ "$(linera-admin doctor | grep -cE 'node [23] has been silent for [0-9]{2,} s')" -eq 2 ]; do [ $SECONDS -lt 120 ] && sleep 0.5; done
    block runbook 'recover --dry-run'
    all_ran
}

@test "the runbook's blocks for three hosts, and for a stolen key" {
    private_network
    echo secret >password
    local hosts='s#^linera-node --store /data (--rpc 10.0.0.(.))#HOST=\2 linera-node --store n\2 \1#'
    block runbook '--rpc 10.0.0.1' "$hosts"
    cp n1/certs/{join-token,ca.crt,client.admin.*} .
    block runbook '--rpc 10.0.0.2' "$hosts"
    PGPASSWORD=secret block runbook 'sslrootcert' 's/^linera-admin .*/until &; do [ $SECONDS -lt 120 ]; sleep 0.2; done/'
    LINERA_CERTS=$PWD block runbook 'rotate --authority' 's#/data#n1#'
    "${INSIDE[@]}" linera-admin --certs DIR cert list
    all_ran
}

@test "the runbook's block for three nodes that start together" {
    private_network
    echo secret >password
    linera-admin cert init admin --certs n1/certs
    cp n1/certs/join-token .
    block runbook '--expect 3' 's#^linera-node --store /data \.\.\.(.*)#for n in 1 2 3; do HOST=$n serve --store n$n \1 \& done; wait#'
    "${INSIDE[@]}" curl -sf --noproxy '*' --cacert n1/certs/ca.crt "$LINERA_HTTP/ready?nodes=3"
    all_ran
}

@test "the blocks for an authority that is made beforehand, by linera-admin or by openssl" {
    private_network
    block deploy 'create-ca'
    HOST=1 "${INSIDE[@]}" bash -c 'serve --store n1 --certs certs --user admin' 3>&-
    block deploy 'PGSSLMODE' 's/10.1.0.11/10.0.0.1/; s/^linera-sql .*/& -c "select 1"/; s/doctor$/& || [ $? -eq 5 ]/'
    openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=ours -keyout ca.key -out ca.crt 2>/dev/null
    block runbook 'openssl req' 's/10.0.0.1/10.0.0.2/'
    install -D -m 600 -t own ca.crt node.crt node.key
    HOST=2 "${INSIDE[@]}" bash -c 'serve --store n2 --certs own' 3>&-
    "${INSIDE[@]}" curl -sf --noproxy '*' --cacert ca.crt https://10.0.0.2:8432/health
    all_ran
}

@test "the runbook's block for the move to TLS" {
    private_network
    "${INSIDE[@]}" bash -ec 'HOST=1 serve --store n1 --insecure; HOST=2 serve --store n2 --insecure --join 10.0.0.1' 3>&-
    mv served old
    local restart='pid=$(sed -n \1p old); kill $pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done; HOST=\1 serve --store n\1 --insecure'
    block runbook 'cert init' 's#/data/##g; s/127.0.0.1/10.0.0.1/' "s#^linera-node --store n(.) \.\.\.#$restart#"
    [ ${#FAILED[@]} -eq 0 ] || cat old >>served
    "${INSIDE[@]}" curl -sf --noproxy '*' --cacert n1/certs/ca.crt https://10.0.0.2:8432/health
    all_ran
}

@test "the runbook's blocks for a key from Vault, and for a statement that has crashed a node" {
    local port
    local_cluster --nodes 1 -- --user postgres
    unset "${!VAULT_@}"
    export VAULT_TOKEN=test-token
    mkfifo key-port
    "$ROOT/tests/programs/key-server" >key-port 2>requests 3>&- &
    HELPERS+=($!)
    read -r port <key-port
    PATH=$ROOT/examples:$PATH VAULT_ADDR=http://127.0.0.1:$port block runbook 'vault-store-key' 's#/etc/linera/##g; s#/data#n1#'
    # Only a test build can be made to crash, so send what a crashing node sends.
    curl -sf --noproxy '*' --json "{\"statement\": \"select 1\", \"node\": 1, \"time_ms\": $(date +%s)000}" "$LINERA_HTTP/api/v1/refusals"
    block runbook 'statement allow' "s/5f1c9a03be77d210/$(linera-admin statement list | cut -f 1)/"
    [ -z "$(linera-admin statement list)" ]
    all_ran
}

@test "the blocks about regions" {
    shop --nodes 4 --regions eu-west-1,us-east-1,us-west-2,ap-south-1
    LINERA_URL=${LINERA_URL%/*}/defaultdb linera-sql -c 'drop database shop'
    LINERA_URL=${LINERA_URL%/*}/defaultdb block regions 'CREATE DATABASE shop' 's/\{ ADD \| DROP \}/ADD/; s/\{ \w+ \| (\w+) \}/\1/'
    block regions 'REGIONAL BY TABLE IN'
    linera-sql -c 'alter table orders add day date, add region text; create index orders_day on orders (day)'
    block regions 'CONFIGURE ZONE'
    block regions 'REGIONAL BY ROW'
    block regions 'LOCALITY GLOBAL'
    block regions 'zone check' 's/check/& --musts/'
    block regions 'node latency'
    block regions 'example.com' "s#postgresql://.*#$LINERA_URL#"
    block regions '--locality' 's/--join \.\.\./--join 127.0.0.1:7432/; s#/var/lib/linera#joined#'
    linera-cluster stop
    rm -r "$LINERA_CLUSTER"
    block regions 'inject isolate' 's/10s/1s/'
    block regions '--topology' 's/1\.\.100/1..1 --seconds 5/'
    all_ran
}

@test "make manual gives a design of 30 to 50 pages, and web pages" {
    hash cmark-gfm dot weasyprint pdfinfo || skip "the tools of make manual are not installed"
    "$ROOT/scripts/manual/build" "$PWD/manual"
    local pages
    pages=$(pdfinfo manual/design.pdf | sed -n 's/^Pages: *//p')
    [[ $pages -ge 30 && $pages -le 50 ]]
    grep -q 'href="docs/guides/tutorial.html"' manual/index.html
    # A slide that is too full would take a second page.
    [ "$(pdfinfo manual/slides.pdf | sed -n 's/^Pages: *//p')" -eq "$(grep -cE '^##? ' "$ROOT/docs/talk/slides.md")" ]
}

@test "logical replication" {
    has_two_copies() { [ "$(linera-sql -c "select count(*) from linera_catalog.subscriptions where state = 'streaming'")" = 2 ]; }
    shop --nodes 1
    linera-sql -c 'create table customers (id int primary key, name text); truncate orders'
    linera-sql -c 'create database a template shop' -c 'create database b template shop'
    block replication 'CREATE PUBLICATION'
    LINERA_URL=${LINERA_URL%/*}/a block replication 'host=n1' "s/n1,n2,n3/127.0.0.1 port=$PGPORT/"
    LINERA_URL=${LINERA_URL%/*}/b block replication 'host=pg' "s/=pg/=127.0.0.1 port=$PGPORT/; s/ sslmode=require//; s/SUBSCRIPTION shop/&2/"
    until_true 30 has_two_copies
    block changes '--create-slot  ' "s#postgresql://[^ ]+#$LINERA_URL#; s/--follow --publication orders/--publication shop/"
    all_ran
}

@test "tenants" {
    shop --nodes 1
    block tenants 'tenant create' 's/ --password//'
    block tenants 'CREATE USER'
    block tenants 'backup create' "s#/var/backups#$PWD/places#; s/^linera-admin restore/linera-admin tenant drop acme --yes; &/"
    psql -X -U acme_reports acme -c select
    all_ran
}

@test "autoscaling" {
    shop
    block autoscaling 'autoscale status' '/^eval/d' \
        's/^linera-admin autoscale run.*/until [ -d "$LINERA_CLUSTER\/n4" ]; do [ $SECONDS -lt 600 ]; & --once; sleep 2; done/'
    all_ran
}
