# Runs a program of tests/diff/, each of which takes other seeds by hand.

agrees() { # PROGRAM ARGUMENT...
    LINERA_BIN=${LINERA_BIN:-bin} run "$ROOT/tests/diff/$1" "${@:2}" 3>&-
    echo "$output"
    [[ $output != "PostgreSQL 15 is missing"* ]] || needs_postgres
    [ "$status" -eq 0 ]
}
