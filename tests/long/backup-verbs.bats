#!/usr/bin/env bats
# linera-admin backup and restore: schedules in real time, a node that dies, and the runbook.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/backup-verbs
load ../programs/s3

teardown() { stop_s3; end_all; }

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

@test "create outlives the node that it has asked, an interrupt and its time limit" {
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

@test "examples/nightly-backup and the commands of the runbook do what they say" {
    new_node
    make_shop
    "$ROOT/examples/nightly-backup" "$URL" key | grep $'orders\t5000'

    # runbook SECTION: its commands, with this test's places.
    runbook() {
        sed -n "/^## $1/,/^## /s/^    //p" "$ROOT/docs/runbook.md" | grep -v '^linera-node' |
            sed "s|s3://backups|$PWD/backups|g; s|/etc/linera/||g; s|2030-01-31T09:41:00Z|${2:-}|" >commands
        [ -s commands ] && bash -e commands
    }
    runbook 'Choose a schedule'
    soon has current json '.places[] | select(.url | endswith("/main")).archive' backup status
    URL=$PWD/backups/main
    runbook 'Prove a backup'
    then=$(q 'select linera_hlc()')
    shop 'delete from orders where id > 10'
    deleted=$(q 'select linera_hlc()')
    soon is_archived "$deleted"
    runbook 'Bring back one table' "$then"
    [ "$(shop 'select count(*) from orders_before')" = 5000 ]
    new_node
    runbook 'Restore a lost cluster'
    [ "$(shop 'select count(*) from orders')" = 10 ]
    [[ $(json '.schedules[0].state' backup schedule list) != paused ]]
    soon has current json '.places[0].archive' backup status
}

@test "with keys of S3 that cannot delete, rules of retention are refused at once, and a trial restore works" {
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
}

@test "a terminal shows the progress, and then the backup" {
    new_node
    make_shop
    run -0 expect -c "set stty_init {rows 24 columns 120}; set timeout 60; spawn linera-admin backup create $URL; expect eof"
    [[ $output == *'job '[0-9]*': '*Kind*full*cluster* ]]
}
