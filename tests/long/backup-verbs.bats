#!/usr/bin/env bats
# linera-admin backup and restore: schedules in real time, a node that dies, and the manual's examples.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/dumps
load ../programs/backup-verbs # its fails() replaces that of dumps
load ../programs/s3

teardown() { stop_s3; stop_postgres; end_all; }

# example PAGE TEXT [TIME]: run the block of PAGE.md that contains TEXT, with this test's files.
example() {
    "$ROOT/scripts/manual/blocks" script "$1" "$2" |
        sed "s|/etc/linera/s3|${S3_WRITER_ONLY:-}|; s|/etc/linera/||g; s|2030-01-31T09:41:00Z|${3:-}|" >commands
    [ -s commands ] && bash -eo pipefail commands
}

@test "a schedule backs up, keeps what it should, reports a failure, and comes back paused" {
    new_node store
    make_shop
    linera-admin backup schedule create often "$URL" --every 1s --keep-last 2
    fails 1 'already exists' backup schedule create often "$URL-2" --every 1d
    fails 1 'same URL and scope' backup schedule create other "$URL/" --every 1d
    soon has full kinds
    first=$(json .backup.id backup show "$URL")
    soon refute linera-admin backup show "$URL" "$first"

    linera-admin backup schedule pause often
    soon has null json '.schedules[0].job' backup schedule list
    mv "$URL" moved && touch "$URL"
    linera-admin backup schedule resume often
    soon has failing json '.schedules[0].state' backup schedule list
    [[ $(rules) == *schedule-failing* && $(linera-admin events) == *'schedule "often"'* ]]
    linera-admin backup schedule pause often
    rm "$URL" && mv moved "$URL"
    linera-admin backup schedule resume often
    soon has null json '.schedules[0].problem' backup schedule list
    linera-admin backup schedule remove often
    [ -z "$(linera-admin backup schedule list)" ]

    linera-admin backup schedule create nightly "$URL-2" --every 1d --at 02:30 --keep-daily 7
    [[ $(json '.schedules[0] | .next + " " + .keep' backup schedule list) == *'T02:30:00.000000Z daily 7' ]]
    linera-admin backup archive "$URL-3"
    linera-admin backup create "$URL-4"
    new_node
    linera-admin restore "$URL-4"
    [ "$(json '.schedules[] | .name + " " + .state' backup schedule list)" = 'nightly paused' ]
    [ "$(rules)" = 'schedule-paused archive-paused' ]
}

@test "create survives the loss of the node that it called, an interrupt and its time limit" {
    three_nodes
    URL=$LINERA_CLUSTER/backups/a
    LINERA_HTTP=$(cluster_file | jq -r '[.nodes[].http] | join(",")')
    export LINERA_HTTP
    on 1 "create table big as select i, repeat('x', 1000) || i from generate_series(1, 3000) i" 60s
    linera-admin settings set backup.rate_mib 1
    fails 6 '' backup create "$URL" --timeout 500ms
    linera-admin backup create "$URL" 2>interrupted 3>&- &
    local first=$! code=0
    soon grep -q 'SigCgt:.*4...$' "/proc/$first/status"
    kill -TERM "$first"
    wait "$first" || code=$?
    [[ $code == 130 && $(<interrupted) == *'the job continues'* ]]

    linera-admin backup create "$URL-2" >created 3>&- &
    local second=$!
    soon grep -q 'SigCgt:.*4...$' "/proc/$second/status"
    linera-cluster kill 1 --dir "$LINERA_CLUSTER"
    linera-admin settings set backup.rate_mib 0
    wait "$second"
    [ "$(cut -f 2,4 created)" = $'full\tcluster' ]
}

@test "a schedule retains history for its next incremental backup until it is removed" {
    holds() { q "select count(*) from linera_catalog.gc_holds where holder like '%schedule hourly'"; }
    new_node store
    linera-admin backup schedule create hourly "$URL" --every 1h --full-every 1d
    soon has 1 holds
    linera-admin backup schedule remove hourly
    soon has 0 holds
}

@test "examples/nightly-backup tests each backup, and removes nothing after a failed restore test" {
    new_node
    make_shop
    "$ROOT/examples/nightly-backup" "$URL-plain" | grep $'orders\t5000'
    create --key key
    create --key key
    "$ROOT/examples/nightly-backup" "$URL" key | grep $'orders\t5000'
    [[ $(kinds) == 'full incremental' || $(kinds) == full ]] # the latter on Sundays
    create --key key
    before=$(json '.backups | length' backup list "$URL")
    TMPDIR=$PWD/missing run ! "$ROOT/examples/nightly-backup" "$URL" key
    [ "$(json '.backups | length' backup list "$URL")" = $((before + 1)) ]
}

@test "a restore test uses the cluster's backup, even if a table's backup is newer" {
    new_node
    make_shop
    create
    table=$(create --database shop --table orders)
    [ "$(json '[.recorded, .tables[].table] | join(" ")' backup verify "$URL" "$table" --restore)" = 'false public.orders' ]
    [ "$(json '[.recorded, .tables[].table] | join(" ")' backup verify "$URL" --restore)" = 'true public.empty public.orders' ]
}

@test "the doctor names a failed restore until it is repeated, at whatever time" {
    new_node
    make_shop
    shop "insert into orders (note) select md5(i::text) from generate_series(5001, 30000) i" # the start of a restore reads only the catalog
    sound=$(create)
    create
    file=$(find "$URL" -type f -printf '%s %p\n' | grep -v "$sound" | sort -n | tail -1 | cut -d ' ' -f 2)
    printf 'damage' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none
    fails 1 ' failed: ' restore "$URL" --database shop --into copy
    [ "$(rules)" = job-failed ]
    linera-admin restore "$URL" --backup "$sound" --database shop --into copy
    [ -z "$(rules)" ]
}

@test "the runbook moves a database from and to PostgreSQL" {
    TMPDIR=$BATS_TMPDIR start_postgres
    new_node
    in_postgres q 'create database new'
    in_postgres load_bikes
    in_postgres q 'alter database bikes rename to old'
    POSTGRES="postgresql:///old?host=$PG_DIR&port=5432" example runbook 'shop.sql'
    POSTGRES="postgresql:///new?host=$PG_DIR&port=5432" example runbook '--for postgresql'
    diff <(in_postgres dump old | sort) <(in_postgres dump new | sort)
}

@test "the manual's commands for backups do what they say" {
    start_s3
    needs_s3
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_CREDENTIALS"
    make_shop
    example backups 'schedule create'
    soon has current json '.places[] | select(.url | endswith("/main")).archive' backup status
    example backups 'backup verify s3:'
    then=$(q 'select linera_hlc()')
    shop 'delete from orders where id > 10'
    deleted=$(q 'select linera_hlc()')
    soon is_archived "$deleted"
    example backups 'orders_before' "$then"
    [ "$(shop 'select count(*) from orders_before')" = 5000 ]
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_CREDENTIALS"
    example runbook 'backup list s3:'
    example runbook 'schedule resume'
    [ "$(shop 'select count(*) from orders')" = 10 ]
    [[ $(json '.schedules[0].state' backup schedule list) != paused ]]
    soon has current json '.places[0].archive' backup status
}

@test "with keys of S3 that cannot delete, retention is refused at once and all else works; its own keys remove backups" {
    start_s3
    needs_s3
    URL=s3://backups/a
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_WRITER_ONLY"
    make_shop
    fails 1 'retention' backup schedule create s "$URL" --every 1d --keep-last 1
    create --key key
    create --key key
    fails 0 'would forget 1 backup' backup forget "$URL" --keep-last 1 --dry-run
    fails 1 'retention' backup forget "$URL" --keep-last 1
    fails 0 $'orders\t5000' backup verify "$URL" --restore --key key --backup-credentials "$S3_WRITER_ONLY"
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_CREDENTIALS"
    fails 0 'forgot 1 backup, and freed' backup forget "$URL" --keep-last 1 --prune
    old=$(create)
    linera-admin backup schedule create s "$URL" --every 1d --keep-last 1
    soon refute linera-admin backup show "$URL" "$old"
}

@test "a terminal shows the progress, and then the backup" {
    new_node
    make_shop
    run -0 expect -c "set stty_init {rows 24 columns 120}; set timeout 60; spawn linera-admin backup create $URL; expect eof"
    [[ $output == *'job '[0-9]*': '*Kind*full*cluster* ]]
}

@test "nothing chooses between two clusters implicitly" {
    new_node
    make_shop
    old=$(create)
    new_node
    new=$(create)
    new_node
    fails 1 'several clusters' restore "$URL"
    fails 1 "backup $new" restore "$URL"
    fails 1 "backup $old" backup verify "$URL" --restore
    run ! linera-dump sql --backup "$URL"
    echo "$output" | grep "backup $old"
    fails 0 $'orders\t5000' backup verify "$URL" "$old" --restore
    linera-admin restore "$URL" --backup "$old"
    create
    linera-admin restore "$URL" --database shop --into shop2
}

@test "a database comes back with the settings of roles that exist, and a missing owner is not called dropped" {
    new_node
    make_shop
    shop "create role bob; create role ann; alter table empty owner to ann; alter role ann in database shop set work_mem = '2MB';
          alter role bob in database shop set work_mem = '3MB'; alter role bob in database postgres set work_mem = '5MB';
          alter role bob set work_mem = '7MB'"
    create --database shop
    new_node
    q 'create role bob'
    fails 0 'the owner of table "empty" does not exist here' restore "$URL" --database shop --into shop2
    [ "$(q "select datname || ' ' || setrole::regrole::text || ' ' || setconfig::text
            from pg_db_role_setting left join pg_database d on d.oid = setdatabase")" = 'shop2 bob {work_mem=3MB}' ]
    [ "$(q 'select count(*) from pg_db_role_setting')" = 1 ]
}

@test "tables of one name in two schemas share a URL" {
    new_node
    q 'create database shop'
    shop 'create schema x; create table p as select 1 k; create table x.p as select 2 k'
    create --database shop --table public.p
    create --database shop --table x.p
    shop 'drop table p, x.p'
    fails 1 'with its schema' restore "$URL" --database shop --table p
    fails 1 'table x.p of database shop' restore "$URL"
    linera-admin restore "$URL" --database shop --table public.p
    linera-admin restore "$URL" --database shop --table x.p
    [ "$(shop 'select a.k * 10 + b.k from public.p a, x.p b')" = 12 ]
}

@test "verify --restore tests the later of two archives of one cluster" {
    new_node
    make_shop
    for rows in 20 10; do
        job=$(json .job.id backup archive "$URL" --interval 100ms)
        soon has current json '.places[0].archive' backup status
        shop "delete from orders where id > $rows"
        soon is_archived "$(q 'select linera_hlc()')"
        linera-admin job cancel "$job"
        soon has cancelled json .job.state job show "$job"
        mv "$URL" "run$rows" # so that the next archive cannot continue this one
    done
    cp -r run20 "$URL" && cp -r run10/. "$URL"
    [ "$(json '.archives | length' backup list "$URL")" = 2 ]
    fails 0 $'orders\t10' backup verify "$URL" --restore
}
