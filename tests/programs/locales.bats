#!/usr/bin/env bats
# The locales of the C library, in CREATE DATABASE and in settings. icu-default.bats has the databases that name an ICU locale.
load common

# The answer, or the SQLSTATE.
answer() { psql -XAtq -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }
behaviour() { PGDATABASE=$1 answer "select string_agg(w, '' order by w), upper('ié') from unnest('{z,B,ä,a}'::text[]) w"; }

@test "a new database has the order and the letters of its locale, or is refused" {
    start_node
    local options expected got n=0
    while IFS='>' read -r options expected; do
        n=$((n + 1))
        got=$(answer "create database d$n template template0 $options")
        [ -n "$got" ] || got=$(behaviour "d$n")
        [ "$got" = "$expected" ] || { echo "$options: $got, expected $expected"; false; }
    done <<'CASES'
>Bazä|IÉ
locale 'C'>Bazä|Ié
locale 'POSIX'>Bazä|Ié
locale 'C.utf8'>Bazä|IÉ
locale 'de_DE.UTF-8'>aäBz|IÉ
locale 'sv_SE.utf8'>aBzä|IÉ
locale 'tr_TR.UTF-8'>aäBz|İÉ
locale 'sr_RS@latin'>aäBz|IÉ
lc_collate 'en_US.UTF-8'>aäBz|IÉ
lc_collate 'C' lc_ctype 'en_US.UTF-8'>Bazä|IÉ
locale_provider builtin builtin_locale 'C' locale 'en_US.UTF-8'>Bazä|Ié
locale_provider icu icu_locale 'sv' locale 'C'>aBzä|IÉ
lc_collate 'en_US.UTF-8' lc_ctype 'C'>0A000
lc_collate 'C' lc_ctype 'tr_TR.UTF-8'>0A000
encoding 'SQL_ASCII' locale 'en_US.UTF-8'>0A000
locale 'C' exact_locale false>0A000
locale 'no_such_locale'>42809
lc_ctype 'xx_US.UTF-8'>42809
locale 'en_ZZ'>42809
locale 'de_DE@nonsense'>42809
locale_provider builtin locale 'en_US.UTF-8'>42809
locale 'de_DE.ISO-8859-1'>22023
locale_provider nonsense>42P17
icu_locale 'en'>42P17
CASES
}

@test "a copy and a dump of a database keep its order" {
    start_node
    local name
    q "create database german locale 'de_DE.UTF-8'"
    q 'create database plain'
    for name in german plain; do
        PGDATABASE=$name q 'create table t (w text unique)'
        q "create database copied_$name template $name"
        q "create database named_$name template $name lc_collate 'C.UTF-8' lc_ctype 'C.UTF-8'"
        [ "$(answer "create database other template $name locale 'sv_SE.UTF-8'")" = 22023 ]
        pg_dump --create "$name" | sed "s/$name/dumped_$name/g" | psql -Xq -v ON_ERROR_STOP=1 >/dev/null
        for copy in copied named dumped; do [ "$(behaviour "${copy}_$name")" = "$(behaviour "$name")" ]; done
    done
    q "create database icu locale_provider icu icu_locale 'de-DE'"
    local digits="select '１２' ~ '^\\d+\$', '\"１\"'::jsonb @@ '\$ like_regex \"[[:digit:]]\"', 'ä' ~ '\\w'"
    for name in {,copied_,named_,dumped_}german; do [ "$(PGDATABASE=$name answer "$digits")" = 'f|f|t' ]; done
    [ "$(PGDATABASE=icu answer "$digits")" = 't|t|t' ]
    [ "$(PGDATABASE=german answer "select initcap('o''neil x_y'), upper('äß'), lower('ΟΔΟΣ'), 'İ' ilike 'i'")" = "O'Neil X_Y|Äß|οδοσ|t" ]
    q "create database same template german locale 'de_DE.utf8'"
}

@test "citext compares as lower() does under a locale of the C library, or is refused" {
    start_node
    q "create database german locale 'de_DE.UTF-8'"
    q "create database turkish locale 'tr_TR.UTF-8'"
    [ "$(PGDATABASE=turkish answer 'create extension citext')" = 0A000 ]
    export PGDATABASE=german
    q 'create extension citext'
    [ "$(answer "select count(*) from unnest('{ΟΔΟΣ,οδοσ,οδος,İ,i,I,ı,ß,ẞ,ss}'::text[]) a, unnest('{οδοσ,οδος,i,İ,SS,ß}'::text[]) b
        where (a::citext = b::citext, a::citext < b::citext, a::citext like b::citext) <> (lower(a) = lower(b), lower(a) < lower(b), lower(a) like lower(b))")" = 0 ]
}

@test "a locale in a setting has its effect, or is refused" {
    start_node
    local name
    for name in lc_monetary lc_numeric lc_time; do
        [ -z "$(answer "set $name = 'C'; set $name = 'POSIX'; set $name = 'C.UTF-8'; set $name = 'en_US.UTF-8'; set $name = ''")" ]
        [ "$(answer "set $name = 'de_DE.UTF-8'")" = 0A000 ]
        [ "$(answer "select set_config('$name', 'nonsense', true)")" = 0A000 ]
        [ "$(answer "alter database postgres set $name = 'de_DE.UTF-8'")" = 0A000 ]
        [ "$(answer "create function f() returns int language sql set $name = 'de_DE.UTF-8' return 1")" = 0A000 ]
        [[ $(PGOPTIONS="-c $name=de_DE.UTF-8" answer 'select 1') == *'is not supported'* ]]
    done
    [ "$(answer "set lc_monetary = 'en_GB.UTF-8'")" = 0A000 ]
    [ "$(answer "select to_char(1234.5, 'FML9G999D00')")" = ' 1,234.50' ]
    # shellcheck disable=SC2016
    [ "$(answer "set lc_monetary = 'en_US.UTF-8'; select to_char(1234.5, 'FML9G999D00'), (-12.5)::money")" = '$1,234.50|-$12.50' ]
}
