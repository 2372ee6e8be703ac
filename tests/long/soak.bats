#!/usr/bin/env bats
# linera-chaos soak for ten minutes, and stopped in both ways.
bats_require_minimum_version 1.5.0
load ../programs/common

setup() { cd "$BATS_TEST_TMPDIR" || return; }
teardown() { [ ! -e soak/cluster/n1.command ] || linera-cluster stop --dir soak/cluster; }

# Start a soak, and give it the signal when its first fault has begun. Returns its exit code.
signal_at_first_fault() { # SIGNAL
    local pid
    : >progress
    linera-chaos soak soak --lap 10s --progress 2>>progress 3>&- &
    pid=$!
    until grep -q ' s  ' progress; do kill -0 "$pid" && sleep 0.1 || return 1; done
    kill "-$1" "$pid"
    wait "$pid"
}

@test "a soak that is killed resumes, one that is stopped counts its lap, and lost rows are a violation" {
    run -137 signal_at_first_fault KILL
    [ ! -s soak/journal.ndjson ]
    run -130 signal_at_first_fault TERM
    [ "$(jq -s length soak/journal.ndjson)" = 1 ]
    echo 150 >soak/cluster/kept
    echo 'linera-node: crashed: on purpose' >>soak/cluster/n2.log
    run -5 linera-chaos soak soak --lap 1s 3>&-
    [[ $output == *'lap 2: old-rows violated'* ]]
    [[ $output == *'lap 2: crashes failed'*'on purpose'* ]]
    [ -s soak/lap-2/append.ndjson ]
}

@test "ten minutes of all workloads, faults and chores violate nothing" {
    linera-chaos soak soak --duration 10min --lap 1min --faults 50 3>&-
}
