#!/usr/bin/env bats
# scripts/lint-layers notices what is planted in a copy of lib/.
bats_require_minimum_version 1.5.0
load common

setup() {
    COPY=$BATS_TEST_TMPDIR/tree
    mkdir "$COPY"
    cp -r "$ROOT/lib" "$COPY/"
}

plant() { echo "#include \"$2\"" >>"$COPY/lib/$1"; }

@test "lint-layers accepts includes that go downwards, or into a subfolder of the same room" {
    plant sql/exec/exec.c sql/types/type.h
    plant sql/exec/exec.c base/buf.h
    plant sql/func/function.c sql/func/text/text.h
    run -0 "$ROOT/scripts/lint-layers" "$COPY"
    [ -z "$output" ]
}

@test "lint-layers refuses an include that goes upwards, between layers and inside lib/sql" {
    plant base/buf.c env/env.h
    plant sql/func/text/text.h sql/exec/exec.h
    plant sql/context.c sql/types/type.h
    run -1 "$ROOT/scripts/lint-layers" "$COPY"
    [[ $output == *"lib/base/buf.c includes env/env.h, but lib/env stands above lib/base"* ]]
    [[ $output == *"lib/sql/func/text/text.h includes sql/exec/exec.h, but lib/sql/exec stands above lib/sql/func"* ]]
    [[ $output == *"lib/sql/context.c includes sql/types/type.h, but lib/sql/types stands above lib/sql"* ]]
}

@test "lint-layers finds a call that goes upwards without an include" {
    echo 'void high(void); void low(void) { high(); }' >"$COPY/lib/sql/types/low.c"
    echo 'void high(void) {}' >"$COPY/lib/sql/exec/high.c"
    for name in types/low exec/high; do
        mkdir -p "$COPY/build/test/lib/sql/${name%/*}"
        cc -c -o "$COPY/build/test/lib/sql/$name.o" "$COPY/lib/sql/$name.c"
    done
    run -1 "$ROOT/scripts/lint-layers" "$COPY"
    [[ $output == *"lib/sql/types/low.c uses high of lib/sql/exec/high.c, but lib/sql/exec stands above lib/sql/types"* ]]
}

@test "lint-layers refuses a folder that has no place in the order" {
    mkdir "$COPY/lib/sql/attic"
    touch "$COPY/lib/sql/attic/box.c"
    run -1 "$ROOT/scripts/lint-layers" "$COPY"
    [[ $output == *"lib/sql/README.md: the order lacks attic"* ]]
}
