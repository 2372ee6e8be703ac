# Programs whose wall clock differs from the machine's. Needs ROOT, and keeps its files in the working directory.

# shellcheck disable=SC2034 # for the tests
YEAR=$((365 * 86400))

# shift_clock SECONDS: also for the programs that already run.
shift_clock() {
    [ -e shifted-clock.so ] || ${CC:-cc} -shared -fPIC -o shifted-clock.so "$ROOT/tests/programs/shifted-clock.c" -ldl
    printf '%-16d' "$1" 1<>clock-shift
}

# shifted COMMAND...
shifted() { CLOCK_SHIFT_FILE=$PWD/clock-shift LD_PRELOAD=$PWD/shifted-clock.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "$@"; }
