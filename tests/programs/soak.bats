#!/usr/bin/env bats
# linera-chaos soak: one short lap, and what needs no cluster. tests/long/soak.bats has more.
bats_require_minimum_version 1.5.0
load common

setup() { cd "$BATS_TEST_TMPDIR" || return; }
teardown() { [ ! -e soak/cluster/n1.command ] || linera-cluster stop --dir soak/cluster; }

lap() { # RESULT TEXT
    jq -nc --arg result "$1" --arg text "$2" '{version: 1, duration_ms: 1800000, checks: [{name: "append", result: $result, text: $text}],
        faults: [{kind: "kill", from_ms: 10, to_ms: 900, text: "kill 2"}], samples: [[1800000, 90, 1500, 9000]]}'
}

@test "a soak replays a schedule, does every chore, and stops its cluster" {
    echo '{"hold_ms":200,"rest_ms":0,"faults":[{"kind":"partition","deaf":[[2,3],[1],[1]]},{"kind":"delay","nodes":[2],"ms":5}]}' >faults
    linera-chaos soak soak --schedule faults --lap 5s --clients 2 --ranges 0 --format json >result 3>&-
    [ "$(jq -c '[.result, .complete, .laps, .faults, .kinds.partition, .kinds.restart]' result)" = '["passed",true,1,2,1,1]' ]
    [ "$(jq -r '.checks[].name' soak/journal.ndjson | xargs)" = 'recovery append bank register sums set schema backup regions keys replicas old-rows crashes' ]
    cmp faults soak/schedule.ndjson
    grep -q 'partition 1 | 2 3' soak/report.html
    [ "$(linera-cluster status --dir soak/cluster | grep -c down)" = 3 ]
    run -0 linera-chaos soak soak --schedule faults
    [[ $output == *'2 faults in 1 lap: nothing violated'* ]]
}

@test "a soak counts the laps of its journal, drops a torn one, and does not forget a violation" {
    mkdir soak
    { lap passed ''; lap violated 'G1c: <T1> & "T2"'; lap failed 'too late'; lap passed ''; printf '{"version":1,"dur'; } >soak/journal.ndjson
    run -5 linera-chaos soak soak --duration 2h --faults 4
    [ "${lines[0]}" = '2.0 h, 4 faults in 4 laps: violated in 1 lap' ]
    [ "$(jq -s length soak/journal.ndjson)" = 4 ]
    [ ! -e soak/cluster ]
    [ "$(python3 -c 'import xml.etree.ElementTree as x
tree = x.parse("soak/junit.xml")
print(len(tree.findall(".//testcase")), len(tree.findall(".//error")), tree.find(".//failure").get("message"))')" = '4 1 G1c: <T1> & "T2"' ]
    grep -q 'Lap 2, which went wrong' soak/report.html
    run -1 grep '<T1>' soak/report.html
}

@test "a soak refuses a wrong schedule, a damaged journal, and a directory that another soak has" {
    run -2 linera-chaos soak
    run -2 linera-chaos soak soak --nodes 2
    printf '{"faults":[]}\n\n{"faults":[{"kind":"rain"}]}\n' >faults
    run -1 linera-chaos soak soak --schedule faults
    [[ $output == *'faults: line 3: "kind" must be'* ]]
    mkdir soak
    run -1 flock soak/journal.ndjson linera-chaos soak soak --duration 0
    [[ $output == *'another soak'* ]]
    { lap passed ''; echo nonsense; } >soak/journal.ndjson
    run -1 linera-chaos soak soak --duration 0
    [[ $output == *'line 2 is not a lap'* ]]
}
