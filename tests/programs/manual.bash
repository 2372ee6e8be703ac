# What the tests of the manual share. scripts/manual/README.md has the rules.

play() { "$ROOT/scripts/manual/play" "$ROOT/$1" "${@:2}" 3>&-; }

# local_cluster [OPTION...]: the programs find it by their variables.
local_cluster() { eval "$(linera-cluster start --dir "$BATS_TEST_TMPDIR/cluster" "$@" 3>&-)" && [ -n "${LINERA_HTTP:-}" ]; }
