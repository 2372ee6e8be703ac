#!/usr/bin/env bats
# linera-sql shows and edits objects as psql 15 does on the same node.
bats_require_minimum_version 1.5.0
load common

setup() {
    needs_psql_15
    start_node
    cd "$BATS_TEST_TMPDIR" || return
    export PGAPPNAME=same
    PGOPTIONS=--client-min-messages=warning psql -X -q -v ON_ERROR_STOP=1 -f "$BATS_TEST_DIRNAME/sql/every-object.sql" -f "$BATS_TEST_DIRNAME/scripts/objects.sql" >/dev/null
}

# alike COMMAND...: both programs print the same output and errors, apart from sizes and the prefixes of messages.
alike() {
    local command
    for command; do printf '%s\n' "\\echo == ${command//\"/}" "\\$command"; done >script
    tidy() { sed -E 's/^(psql:)?script:[0-9]+: (error: )?//; s/[0-9]+ (bytes|kB|MB) */SIZE /g'; }
    diff -u <(psql -X -f script 2>&1 | tidy) <(linera-sql -F table --on-error continue -f script 2>&1 | tidy | tee printed)
    refute grep ERROR printed
}

@test "relations of every kind are described" {
    alike 'd public.*' 'd+ public.*' 'd+ shop.*' 'd "Odd Name".*' 'd+ pg_am' 'd nothing'
}

@test "objects of every kind are listed, with and without +" {
    local command commands=()
    for command in d dt di dm ds dv dE dtv 'dtS pg_a*' da dA 'dAc gin' 'dAf btree int*' 'dAo btree bool_ops' 'dAp hash text_ops' db dc 'dC mood' \
        'dC pair' 'dconfig work*' dconfig dD des det deu dew df dfa dfn dfp dft dfw dfap 'dF mine' 'dFd *words' dFp dFt dg dl dL dn 'do' 'dO' dP dPt dPi \
        dPn dPtn 'dP sale_2' dRs dT du dx dy l lo_list; do
        commands+=("$command" "$(sed -E 's/^[a-zA-Z_]+/&+/' <<<"$command")")
    done
    alike "${commands[@]}" dd ddp dp z drds 'drds nobody' 'drds clerk postgres' dRp dX duS dnS dLS 'list post*' 'dF+ nothing' 'dx+ nothing' 'dt nothing'
}

@test "patterns have wildcards, regular expressions, databases and argument types" {
    alike 'dt sale_?' 'dt (bare|heir)' 'dt "(bare|heir)"' 'dt sale_[0-9]' 'dt *.ORDER*' 'dt postgres.shop.*' 'dconfig pg_trgm.*' \
        'df twice int' 'df twice text int8[]' 'df twice * -' 'do <+> mood' 'do <+> mood mood' 'do || bytea bytea' \
        'dT int' 'dT mood[]' 'dT pg_catalog.bool' 'd owner;'
    [[ $(linera-sql -c '\dt other.shop.*' 2>&1) == 'cross-database references are not implemented: other.shop.*'* ]]
    [[ $(linera-sql -c '\dn other.nothing' 2>&1) == 'cross-database references are not implemented: other.nothing' ]]
    [[ $(linera-sql -c '\dt a.b.c.d' 2>&1) == 'improper qualified name (too many dotted names): a.b.c.d'* ]]
    [[ $(linera-sql -c '\du a.b' 2>&1) == 'improper qualified name (too many dotted names): a.b' ]]
}

@test "definitions of functions and views are shown" {
    alike 'sf touch' 'sf+ touch' 'sf+ twice(int)' 'sf twice(text, bigint[])' 'sf tidy' 'sv guarded' 'sv+ shop.totals' 'sv "Odd Name"."View"' 'sv owner' \
        'sv counted' sf sv
    run -1 linera-sql -c '\sf twice'
    [[ $output == *'more than one function named "twice"'* ]]
}

@test "definitions are edited, and an unchanged one is discarded" {
    # shellcheck disable=SC2016 # the editor's arguments
    printf '%s\n' '#!/bin/bash' 'echo "$1" >first' 'sed -i "$EDIT" "${@: -1}"' >editor
    chmod +x editor
    export LINERA_EDITOR=./editor
    EDIT='s/select 1/select 7/' linera-sql <<<$'\\ef rank_of(mood) 1\n\\g'
    [ "$(q "select rank_of('sad')")" = 7 ]
    [ "$(<first)" = +4 ]
    # shellcheck disable=SC2016 # the last line
    EDIT='s/id > 0/id > 5/; $s/$/;/' linera-sql <<<'\ev guarded'
    [[ $(linera-sql -c '\sv guarded') == *"security_barrier='true'"*'id > 5'*'WITH LOCAL CHECK OPTION' ]]
    [ "$(EDIT='' linera-sql <<<$'\\ef\nselect 2;')" = $'No changes\n2' ]
    [ "$(EDIT='s/3/4/' linera-sql <<<$'select 3\n\\e 1\n\\g')" = 4 ]
    [ "$(<first)" = +1 ]
}

@test "the formats for scripts have psql's rows and columns" {
    printf '\\%s\n' 'dt+ shop.customer' 'df+ twice int' 'dT+ mood' 'du' 'dx+' 'd+ owner' >script
    diff -u <(psql -X -A -f script | grep -vE '^(List of|Objects in|Table ")') <(linera-sql -A -f script)
    [ "$(linera-sql -c '\dT+ mood' | cut -f 8)" = 'how one feels' ]
    [ "$(linera-sql -lAt | grep '|' | cut -d '|' -f 1 | xargs)" = 'defaultdb postgres template1' ]
}

@test "a pattern that is a name finds only that name, and one that finds nothing does not fail a list" {
    # shellcheck disable=SC2016 # a name
    local name names=('a$b' 'a+b' 'c++' 'a(b' 'a)b' 'a(1)' 'a[b' 'a[1]' 'a|b' 'a{2}' '^a' 'x.y')
    q "$(printf 'create table "%s" ();' "${names[@]}" a aa aab a1)"
    [ "$(printf '\\dt public.%s\n' "${names[@]}" | linera-sql | cut -f 2)" = "$(printf '%s\n' "${names[@]}")" ]
    [ "$(linera-sql -F table -c '\dt a+*' | grep -c ' table ')" = 1 ]
    [ "$(linera-sql -c '\dn other.shop' | cut -f 1)" = shop ]
    for name in 'no++' 'no(' 'no[' a.b.c.d; do
        [ "$(linera-sql -1 -c "\\dt $name" -c 'select 1' 2>/dev/null)" = 1 ]
        run -1 linera-sql -c "\\d $name"
        [[ $output == *'Did not find any relation'* ]]
    done
}
