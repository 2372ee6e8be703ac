#!/usr/bin/env bats
# Sessions of one worker share plans, but only if the statement means the same in both.

load common

# One worker, so that all sessions use the same cache.
setup() { LINERA_WORKERS=1 start_node; }
play() { /usr/bin/python3 "$BATS_TEST_DIRNAME/shared_plan_cases.py" "$1" "$HTTP_PORT"; }

@test "a pool plans a statement once, and once more after a schema change" { play reuse; }
@test "the custom plans of one session serve the others" { play custom_plans; }
@test "a shared plan gives no session the privileges or the rows of another" { play roles; }
@test "a shared plan respects database, search path and temporary tables" { play names; }
@test "sessions with different settings read literals and print values differently" { play settings; }
@test "a statement does not get an earlier statement's value of 'now'" { play clock; }
@test "a shared plan shows no uncommitted schema change, and misses no committed one" { play schema_changes; }
@test "cached BEGIN, COMMIT and ROLLBACK keep their options and their errors" { play block_commands; }
