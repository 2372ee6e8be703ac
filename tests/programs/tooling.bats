#!/usr/bin/env bats
# The scripts that build and test: they must not hide a failure.
bats_require_minimum_version 1.5.0
load common

setup() { cd "$BATS_TEST_TMPDIR" && unset MAKEFLAGS MAKELEVEL; }

script() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }

@test "run-tests records times, shows only failures, and counts a crash as one" {
    script good 'echo "[       OK ] quiet"'
    script crashing 'echo last words; kill -KILL $$'
    LINERA_TEST_REPORT=report run -1 "$ROOT/scripts/run-tests" ./good ./crashing
    [[ $output == *'2 of 2'*'last words'* && $output != *good* && $output != *quiet* ]]
    [ "$(<report/counts)" = '1 1 0' ]
    [ "$(grep -cP '^\d+\t\d+\t\./' report/files.tsv)" = 2 ]
}

@test "run-tests fails a unit program that exits with 0 before its last test" {
    script test_whole 'echo "[==========] Running 1 test(s)."; echo "[       OK ] a"; echo "[==========] 1 test(s) run."'
    script test_early 'echo "[==========] Running 2 test(s)."; echo "[       OK ] a"'
    script test_silent true
    LINERA_TEST_REPORT=report run -1 "$ROOT/scripts/run-tests" ./test_whole ./test_early ./test_silent
    [ "$(<report/counts)" = '2 2 0' ]
    LINERA_TEST=unknown LINERA_TEST_REPORT=report run -1 "$ROOT/scripts/run-tests" ./test_silent
    [[ $output == *'no test has run'* ]]
}

@test "run-tests fails a bats file without tests" {
    echo '#!/usr/bin/env bats' >empty.bats
    run -1 "$ROOT/scripts/run-tests" empty.bats
    [[ $output == *'empty.bats has no test'* ]]
}

@test ".ci/run ends with one line of counts, which includes the linters and a check that broke off" {
    install -D "$ROOT/.ci/run" .ci/run
    ci() { printf 'check:;@%s\nlint:;@%s\n' "$@" >Makefile && .ci/run; }
    run -0 ci 'echo 7 passed, 0 failed, 2 skipped' true
    [[ ${lines[-1]} == '8 passed, 0 failed, 2 skipped' && $output != *'7 passed'* ]]
    run -1 ci 'echo 7 passed, 3 failed, 2 skipped; false' false
    [ "${lines[-1]}" = '7 passed, 4 failed, 2 skipped' ]
    run -1 ci false true
    [ "${lines[-1]}" = '1 passed, 1 failed, 0 skipped' ]
}

@test "an unsupported libpg_query is refused before anything is compiled" {
    echo '#define PG_VERSION_NUM 130003' >pg_query.h
    run -2 make -s -C "$ROOT" OUT="$PWD/out" CFLAGS="-I$PWD" "$PWD/out/lib/base/crc32c.o"
    [[ $output == *'libpg_query is version 13'*'docs/guides/development.md'* && ! -e out ]]
    : >pg_query.h
    run -2 make -s -C "$ROOT" OUT="$PWD/out" CFLAGS="-I$PWD" "$PWD/out/lib/base/crc32c.o"
    [[ $output == *'pg_query.h states no version'* && ! -e out ]]
}

@test "TESTS and DEBUG in the environment neither hide tests nor reach the compiler" {
    [ "$(TESTS=1 make -s -C "$ROOT" list-unit)" = "$(make -s -C "$ROOT" list-unit)" ]
    run -0 env DEBUG=1 make -n -C "$ROOT" OUT="$PWD/out" "$PWD/out/lib/base/crc32c.o"
    [[ $output == *'-D_GNU_SOURCE -g -pipe'* ]]
}

@test "a mistyped stage or compiler flag is named before anything runs" {
    run -2 "$ROOT/scripts/check" release lint plantd
    [[ $output == usage:*planted* ]]
    run -2 "$ROOT/scripts/run-tests"
    run -2 make -s -C "$ROOT" check-libraries CFLAGS=-Wbogus
    [[ $output == *'empty program does not build'* && $output != *missing* ]]
    make -s -C "$ROOT" check-libraries CFLAGS='-isystem "/no such/include"'
}

@test "without the newer parser, the build says so and continues" {
    mkdir old
    echo '#define PG_VERSION_NUM 150001' >old/pg_query.h
    run -0 env CFLAGS="-I$PWD/old" FETCH_PARSER=no "$ROOT/scripts/fetch-parser" "$PWD/parser"
    [[ $output == *'only the dialect 15'* && ! -e parser ]]
    echo '#define PG_VERSION_NUM 170004' >old/pg_query.h
    run -0 env CFLAGS="-I$PWD/old" FETCH_PARSER=no "$ROOT/scripts/fetch-parser" "$PWD/parser"
    [ -z "$output" ]
}

@test "without dpkg, deps succeeds if the libraries are present" {
    mkdir bin
    find /usr/bin/ -mindepth 1 -maxdepth 1 ! -name 'dpkg*' ! -name 'apt*' ! -name npm -exec ln -s -t bin {} +
    run -0 env PATH="$PWD/bin" "$ROOT/scripts/deps"
    rm bin/protoc-c
    run ! env PATH="$PWD/bin" "$ROOT/scripts/deps"
    [[ $output == *'protoc-c is missing'* ]]
}
