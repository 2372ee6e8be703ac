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

@test "without libpg_query 17 and its package, the build stops before anything is compiled" {
    for version in 150001 180000; do
        echo "#define PG_VERSION_NUM $version" >pg_query.h
        run -2 env FETCH_PARSER=no make -s -C "$ROOT" OUT="$PWD/out" PARSER="$PWD/parser" CFLAGS="-I$PWD" "$PWD/out/lib/base/crc32c.o"
        [[ $output == *'needs libpg_query 17'*PARSER_PACKAGES* && ! -e out && ! -e parser ]]
    done
}

@test "an offline build takes the newest parser from a folder, and an update replaces an older one" {
    [ -e "$ROOT/build/parser/version" ] || skip "the system has libpg_query 17"
    mkdir -p packages root/{DEBIAN,usr/lib/any,usr/share/doc/libpg-query-dev}
    cp -r "$ROOT/build/parser/include" root/usr
    cp "$ROOT/build/parser/lib/libpg_query.a" root/usr/lib/any
    touch root/usr/share/doc/libpg-query-dev/copyright
    package() {
        printf '%s\n' 'Package: libpg-query-dev' "Version: $1" 'Architecture: all' 'Maintainer: none' 'Description: test' >root/DEBIAN/control
        dpkg-deb -Znone -b root "packages/libpg-query-dev_$1_$(dpkg --print-architecture).deb"
    }
    fetch() { FETCH_PARSER=$1 PARSER_PACKAGES=packages "$ROOT/scripts/fetch-parser" parser; }
    package 17-9
    fetch no
    package 17-10
    fetch no
    [ "$(<parser/version)" = 17-9 ]
    fetch update
    [ "$(<parser/version)" = 17-10 ]
    rm packages/*
    run -0 fetch update
    [[ $output == *'keeping version 17-10'* ]]
}

@test "without dpkg, deps succeeds if the libraries are present" {
    mkdir bin
    find /usr/bin/ -mindepth 1 -maxdepth 1 ! -name 'dpkg*' ! -name 'apt*' ! -name npm -exec ln -s -t bin {} +
    run -0 env PATH="$PWD/bin" "$ROOT/scripts/deps"
    rm bin/protoc-c
    run ! env PATH="$PWD/bin" "$ROOT/scripts/deps"
    [[ $output == *'protoc-c is missing'* ]]
}
