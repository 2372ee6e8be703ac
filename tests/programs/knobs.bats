#!/usr/bin/env bats
# Randomized internal constants change no answer. tests/long/knobs.bats has more seeds and programs.
load common

setup() { [ -n "${LINERA_BIN:-}" ] || skip "the release build has no knobs"; }

@test "queries and triggers get the answers of PostgreSQL 15 with tiny thresholds, on one node and on two" {
    needs_postgres
    run "$ROOT/tests/diff/knobs" 1 2 'scripts rewinds foreign-key-order trigger-batches cursors grouping-sets' \
        "queries --seed SEED00 --rounds $(short_or_full 1 3)" 3>&-
    echo "$output"
    [ "$status" -eq 0 ]
    for knob in CACHE_FULL_CHANCE SPILL_CHANCE WRITE_BUFFER_SIZE MEMTABLE_SIZE VECTOR_ROWS_MIN; do grep -E "^$knob +[1-9]" <<<"$output"; done
}

@test "a knob can be set by name, within its range" {
    LINERA_KNOBS=PLAN_BATCH_ROWS=3,SPILL_CHANCE=0 LINERA_KNOB_LOG=$BATS_TEST_TMPDIR/hits start_node
    [ "$(q 'select sum(i) from generate_series(1, 100) i')" = 5050 ]
    grep -x 'PLAN_BATCH_ROWS 3 1' "$BATS_TEST_TMPDIR/hits"
    for wrong in LINERA_KNOBS=PLAN_BATCH_ROWS=5000 LINERA_KNOBS=UNKNOWN=1 LINERA_KNOB_SEED=x; do
        run env "$wrong" linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0
        [ "$status" -eq 2 ]
        [[ $output == *"${wrong%%=*} must be"* ]]
    done
}
