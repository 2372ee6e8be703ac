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
    FAILED=()
}

teardown() {
    [ ! -e served ] || xargs kill <served
    stop_postgres
    end_all
}

# block PAGE TEXT [SED...]: run the block of docs/PAGE.md that contains TEXT, after these replacements and the usual ones. A failure does not end the
# test, so that one run names all blocks that are wrong: end each test with all_ran.
block() {
    local edit edits=()
    : "${LINERA_URL:?}" "${LINERA_HTTP:?}"
    for edit in "${@:3}" "s#/var/backups/linera|/var/lib/linera|/data#$BATS_TEST_TMPDIR/places#g; s#\bURL\b#$BATS_TEST_TMPDIR/places/main#" \
        "s/'(-10m|-10s|-10 min|-1h|20[0-9: -]+\+00)'/'${THEN:-}'/; s/(--as-of |as_of=)[^] ']+/\1${THEN:-}/" \
        's/(decommission|recover) [0-9 ]*[0-9]/& --yes/; :again; s/ \[(--|[A-Z])[^][]*\]//; t again' "s#examples/#$ROOT/&#" \
        's/^linera-node (.*)/serve \1/; T; s/ (--(sql|rpc|http) [^ ]+|\.\.\.)//g; s/127.0.0.1:7432/"$(jq -r .rpc "$FOUNDER\/addresses.json")"/'; do
        edits+=(-e "$edit")
    done
    "$ROOT/scripts/manual/blocks" script "$1" "$2" >block.in
    sed -E "${edits[@]}" block.in >block.sh
    bash -e -o pipefail block.sh </dev/null >block.out 2>&1 3>&- || { FAILED+=("$1: $2") && cat block.sh && tail -n 5 block.out; }
}

all_ran() { [ ${#FAILED[@]} -eq 0 ] || { printf 'failed: %s\n' "${FAILED[@]}" && false; }; }

# For the linera-node of a block: in the background, on free ports, until it is ready.
serve() {
    mkfifo ready
    linera-node "$@" --sql 127.0.0.1:0 --rpc 127.0.0.1:0 --http 127.0.0.1:0 >ready 2>>served.log &
    echo $! >>served
    read -r _ <ready && rm ready
}
export -f serve

# shop [OPTION...]: a cluster with the tables and roles that the pages speak of. THEN is a time at which all of them are there.
shop() {
    mkdir places
    local_cluster "$@" -- --user postgres --chaos --backup-to "$PWD/places"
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

@test "every block of the manual is run, or is marked" {
    "$ROOT/scripts/manual/blocks" count "$ROOT"/tests/{long,programs}/manual.bats
}

@test "the tutorial gives the answers that it shows" {
    play docs/tutorial.md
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
    play docs/from-postgresql.md
    linera-sql -d trial -c 'table t'
    play docs/sizing.md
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
    block runbook 'RESTORE TABLE orders'
    block runbook 'UNDROP TABLE'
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
    block backups 'openssl rand' 's#URL#/data/keyed#'
    THEN=$(linera-admin backup list "$PWD/places/keyed" | cut -f 3) block dumps 'linera-dump backup' 's#/main#/keyed#'
    block backups 'backup forget' "s/1f03a9c2/$(linera-admin backup list "$PWD/places/main" | awk '{ print $1; exit }')/"
    block backups 'schedule create'
    printf '[default]\naws_access_key_id = a\naws_secret_access_key = b\nendpoint_url = %s\n' "$LINERA_HTTP" >s3
    block backups '--backup-credentials' 's#\.\.\.#--store other#; s#/mnt#/data#; s#/etc/linera/##'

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
    block functions 'CREATE TABLE item'
    block functions 'CREATE OPERATOR'
    block partitions 'CREATE TABLE reading'
    block plpgsql 'CREATE TABLE account'
    block triggers 'CREATE TABLE note'
    block security 'CREATE ROLE app'
    block security 'audit tail'
    block security 'user create prometheus' 's/prometheus/watcher/g'
    block monitoring 'user create prometheus'
    block monitoring 'traceparent=' 's/^SET LOCAL.*/BEGIN; & COMMIT;/'
    block monitoring 'trace list'
    block console 'linera-admin console' 's/--chaos/& --user postgres/'
    block console 'init kv' 's/10min/1s/; s/init kv/& --keys 1000/'
    block console 'api/v1/sql' "s#http://127.0.0.1:8432#--fail $LINERA_HTTP#"
    block deploy 'create-ca'
    block runbook 'pg_roles'
    block runbook 'upgrade finalize'
    block runbook 'linera-admin locks'
    block runbook 'range list --hot'
    block runbook 'statement top' "s/5f1c9a03be77d210/$(linera-admin statement top | awk '{ print $1; exit }')/"
    block runbook 'ALTER ROLE ALL'
    block runbook 'debug zip'
    block security 'auth.rules' 's/--password$/--password-file - <<<secret/'
    all_ran
}

@test "the runbook's blocks that change a cluster" {
    shop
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
    grep -q 'href="docs/tutorial.html"' manual/index.html
}
