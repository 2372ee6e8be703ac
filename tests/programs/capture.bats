#!/usr/bin/env bats
# What backups and the archive read, write and pin. tests/long/capture.bats has what takes longer.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs
load capture

@test "an incremental backup reads in proportion to the changes" {
    new_node "$PWD/store"
    make_big 200000
    await_statistics big 200000 # or its scan is counted
    cost() { # blocks, entries that were passed over, bytes written, and begun seconds
        local blocks entries bytes began=$SECONDS
        blocks=$(blocks_read) entries=$(entries_passed) bytes=$(metric linera_backup_bytes_total)
        create "$@" >/dev/null
        echo $(($(blocks_read) - blocks)) $(($(entries_passed) - entries)) $(($(metric linera_backup_bytes_total) - bytes)) $((SECONDS - began + 1))
    }
    read -ra full <<<"$(cost)"
    read -ra none <<<"$(cost --incremental)"
    q "update big set body = body || 'x' where id in (select generate_series(1, 200000, 4000))"
    read -ra few <<<"$(cost --incremental)"
    echo "full: ${full[*]}; no change: ${none[*]}; 50 changes: ${few[*]}"
    [ "${full[0]}" -gt 1000 ]
    [ "${none[0]}" -lt $((full[0] / 10)) ]
    [ "${few[0]}" -lt $((none[0] + 50 * 4 + few[3] * 15)) ] # an idle node reads about 12 blocks a second
    [ "${few[1]}" -lt 10000 ]
    [ "${few[2]}" -lt $((none[2] + 50 * 300)) ]
}

@test "an idle archive reads next to nothing of thousands of tables" {
    new_node "$PWD/store"
    for i in $(seq 2000); do echo "create table t$i (k int primary key); insert into t$i select generate_series(1, 10);"; done | psql -Xq1 -f -
    linera-admin backup archive "$URL" --interval 100ms
    catch_up
    soon has_segments $(($(segments) + 2))
    first=$(segments) blocks=$(blocks_read) entries=$(entries_passed)
    soon has_segments $((first + 10))
    blocks=$(($(blocks_read) - blocks)) entries=$(($(entries_passed) - entries)) count=$(($(segments) - first))
    echo "$count segments: $blocks blocks, $entries entries"
    [ $((blocks / count)) -lt 50 ]
    [ $((entries / count)) -lt 200 ]
    [ "$(stat -c %s "$(segment_files | tail -1)")" -lt 500 ]
}

@test "a backup keeps to its rate, and a job that has ended has no pin" {
    new_node
    make_big 80000
    create
    [ "$(pins)" = 0 ]
    q "update big set body = body || 'x'"
    linera-admin settings set backup.rate_mib 1
    began=$SECONDS
    job=$(json .job.id backup create "$URL" --incremental --detach)
    [ "$(pins)" = 2 ]
    wrote() { [ "$(json .job.rows_done job show "$job")" -gt 0 ]; }
    soon wrote
    linera-admin job cancel "$job"
    soon has cancelled state_of "$job"
    [ "$(json .job.rows_done job show "$job")" -le $(((SECONDS - began + 2) << 20)) ]
    [ "$(pins) $(kinds)" = '0 full' ]

    job=$(json .job.id backup archive "$URL" --interval 100ms)
    [ "$(pins)" = 1 ]
    linera-admin job cancel "$job"
    soon has cancelled state_of "$job"
    [ "$(pins)" = 0 ]
}
