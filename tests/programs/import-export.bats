#!/usr/bin/env bats
# linera-dump import, csv and ndjson against a node. The forms of files are in tests/unit/tabular.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

setup() {
    start_node
    cd "$BATS_TEST_TMPDIR" || return 1
    export TMPDIR=$BATS_TEST_TMPDIR PGTZ=UTC
    unset LINERA_URL
}

dump() { run --separate-stderr linera-dump "$@"; }
tables() { q "select string_agg(relname, ' ' order by 1) from pg_class where relnamespace = 'public'::regnamespace and relkind = 'r'"; }

@test "import makes the table of a spreadsheet's file, shows its types, and appends the second time" {
    printf 'Umsatz;;;\r\n\r\nNr;Straße;Preis;Tag\r\n007;"Am ""Hof""";1.234,50;31.01.2024\r\n8;;2;01.02.2024\r\n' |
        iconv -f utf-8 -t windows-1252 | gzip >Sales.CSV.gz
    dump import Sales.CSV.gz
    [[ $status -eq 1 && $stderr == *'line 3: byte 0xdf is not valid UTF-8; use --encoding'* ]]
    dump import --dry-run Sales.CSV.gz --encoding windows-1252
    [ "$output" = $'CREATE TABLE "sales" (\n    "Nr" text,\n    "Straße" text,\n    "Preis" numeric,\n    "Tag" date\n);' ]
    [ -z "$(tables)" ]
    dump import Sales.CSV.gz --encoding windows-1252
    [ "$status" -eq 0 ]
    [ -z "$output" ]
    [[ $stderr == *'windows-1252, from gzip'*'line 1 is skipped as a title'*'"Preis" numeric'*'imported 2 rows into "sales"' ]]
    [ "$(q 'table sales')" = $'007|Am "Hof"|1234.50|2024-01-31\n8||2|2024-02-01' ]
    linera-dump import - --table sales --encoding windows-1252 <Sales.CSV.gz
    [ "$(q 'select count(*) from sales')" = 4 ]
}

@test "names from files and options are names, never SQL" {
    printf '%s\n' '"a"" int); drop table x; --",select' '1,2' >"it's; a.b.csv"
    linera-dump import "it's; a.b.csv"
    dump csv --table "it's; a.b"
    [ "$output" = $'"a"" int); drop table x; --","select"\n1,2' ]
    q 'create schema "S"'
    linera-dump import "it's; a.b.csv" --table '"S".T' --type 'SELECT=numeric(4,1)'
    [ "$(q 'table "S".t')" = '1|2.0' ]
    dump import "it's; a.b.csv" --table u --type 'select=int); create table y (a int'
    [ "$status" -eq 1 ]
    q 'create table "../up" (a int)'
    q 'create table bare (); insert into "../up" values (1)'
    dump csv --output out
    [[ $stderr == *'"bare" is skipped: it has no columns'* ]]
    linera-dump import out/%2E%2E%2Fup.csv
    [ "$(q 'select count(*) from "../up"')" = 2 ]
    [ "$(LC_ALL=C ls -A out)" = $'%2E%2E%2Fup.csv\nS.t.csv\nit\'s; a%2Eb.csv' ]
}

@test "dates and times within arrays and ranges lose no zone and no time" {
    q 'create domain day as date; create type hours as range (subtype = time)'
    q 'create table t (a timestamp(0)[], r tsrange, d day[], c time[], m datemultirange, n tsrange[], h hours, z timestamptz[])'
    local pair
    for pair in 'a {2024-01-01 10:00+05}' 'a [0:1]={NULL,"2024-01-01 10:00+05"}' 'r [2024-01-01,"2024-01-02 10:00+05")' \
        'd {{2024-01-01},{2024-01-01 10:00}}' 'c {10:00+02}' 'c {2024-01-01 10:00}' 'm {[2024-01-01,2024-01-02),[2024-02-01 10:00,)}' \
        'n {"[\"2024-01-01 10:00+05\",)"}' 'h (,10:00+02]'; do
        dump import - --table t --separator none --header <<<"${pair/ /$'\n'}"
        [[ $status -eq 1 && $stderr == *'would discard'* ]] || { echo "$pair: $status $stderr"; return 1; }
    done
    dump import - --table t <<<'{"a": ["2024-01-01T10:00+05:00"]}'
    [[ $status -eq 1 && $stderr == *'would discard'* ]]
    dump import - --table t <<<'{"a": ["2024-01-01 10:00 EST"]}'
    [[ $status -eq 1 && $stderr == *'is not in a recognized date format'* ]]
    dump import - --table t <<<'{"a": ["2024-01-01 10:00:00.7", null]}'
    [[ $status -eq 1 && $stderr == *'use --round'* ]]
    linera-dump import - --table t --round <<<'{"a": ["2024-01-01 10:00:00.7", null]}'

    q "insert into t values ('[0:1]={infinity,0044-03-15 10:00 BC}', 'empty', '{}', '{24:00,NULL}', '{[2024-01-01,)}',
        array[tsrange('2024-01-01 10:00', null)], '[10:00,11:00)', '{2024-01-01 10:00+05}')"
    q 'create table u (like t)'
    linera-dump csv --table t | linera-dump import - --table u
    [ "$(q 'select * from u order by a')" = "$(q 'select * from t order by a')" ]
}

@test "import is all or nothing, and names the line of the file" {
    q 'create table t (id int primary key, note varchar(5))'
    printf 'ID,Note\n1,"a\nb"\n\n2,ok\n1,again\n' >t.csv
    dump import t.csv
    [ "$status" -eq 1 ]
    [[ $stderr == 'linera-dump: nothing imported from "t.csv": line 6: duplicate key'*'(id)=(1)'*'--rejects'* ]]
    [ "${#stderr_lines[@]}" -eq 1 ]
    { echo id; seq 300000; } | gzip -1 | head -c -9 >cut.gz
    for table in t new; do
        dump import cut.gz --table $table
        [[ $status -eq 1 && $stderr == *'gzip stream is truncated' ]]
    done
    [ "$(tables) $(q 'select count(*) from t')" = 't 0' ]
}

@test "--rejects sets aside exactly the bad rows, with line and reason" {
    q 'create table p (id int primary key); insert into p values (1)'
    q 'create table t (id int primary key, p int references p deferrable initially deferred, n int2 check (n >= 0), u uuid)'
    { echo id,p,n,u; seq 1 3000 | sed 's/$/,1,1,/; 7s/.*/6,1,1,/; 8s/,1,1,/,2,1,/; 900s/,1,$/,x,/; 901s/$/,/; 2000s/,1,$/,-1,/; 3000s/$/"n,o"/'; } >t.csv
    dump import t.csv --rejects bad.csv
    [[ $status -eq 0 && $stderr == *'imported 2994 rows into "public"."t"; 6 set aside in "bad.csv"' ]]
    [ "$(q 'select count(*), sum(id) from t')" = "2994|$((3000 * 3001 / 2 - 7 - 8 - 900 - 901 - 2000 - 3000))" ]
    linera-dump import bad.csv
    run q 'select line, left(reason, 24), "row" from bad'
    [ "$output" = '8|duplicate key value viol|6,1,1,
9|insert or update on tabl|8,2,1,
901|column "n": "x" is not a|900,1,x,
902|the row has 5 cells, exp|901,1,1,,
2001|new row for relation "t"|2000,1,-1,
3001|column "u": invalid inpu|3000,1,1,"n,o"' ]
    head -3 t.csv >again.csv
    dump import again.csv --table t --rejects again.csv
    [[ $status -eq 1 && $(wc -l <again.csv) -eq 3 ]]
    dump import again.csv --table t --rejects -
    [[ $status -eq 1 && $stderr == *'all rows were rejected'* && ${#lines[@]} -eq 3 ]]
    printf 'id,n\n5000,1\n5001,x\n' >full.csv
    dump import full.csv --table t --rejects /dev/full
    [[ $status -eq 1 && $(q 'select count(*) from t') -eq 2994 ]]
}

@test "a pipe whose last row changes a type is loaded again, or refused if it could not be kept" {
    rows() { echo n,pad; seq -f "%g,$(printf 'x%.0s' {1..250})" 30000; echo "$1"; }
    rows 0.5,y | linera-dump import - --table t
    [ "$(q 'select count(*), sum(n), pg_typeof(sum(n)) from t')" = '30001|450015000.5|numeric' ]
    rows 5,y | TMPDIR=none linera-dump import - --table fits
    TMPDIR=none dump import - --table lost < <(rows 0.5,y)
    [[ $status -eq 1 && $stderr == *'must be read again'*TMPDIR ]]
    [ "$(q "select to_regclass('lost')")" = '' ]
}

@test "what csv and ndjson write imports again unchanged" {
    psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
create type mood as enum ('ok', 'NA');
create type pair as (a int, b text);
create domain price as numeric(8, 3);
create table t (i int8, n numeric, p price, f float8, r real, m money, b bool, " Text," text, c char(3), y bytea, d date, ts timestamp, tz timestamptz,
    tm timetz, iv interval, u uuid, j json, jb jsonb, ai int[], at text[], aj jsonb[], ab box[], az timestamptz[], e mood, co pair, dr daterange,
    v tsvector, bits varbit, ip inet, g int8 generated always as (i / 2) stored);
insert into t values
    (-9223372036854775808, 1.234, 1.234, 0.1::float8 + 0.2, 1e-40, -1234.5, true, E'=1+1,"\\\r\n\t\x01ä', 'a', '\x005c', '2024-02-01', '2024-02-01 10:00:00.5',
     '1850-01-01 00:00+00', '10:00+05:30', '-1 mon 2 days -03:00', gen_random_uuid(), '{"a": 1,  "a": "\u00e4"}', 'null', '{{1,NULL},{3,4}}',
     array['', 'NULL', null, '"\{,}'], array['[1]', 'null', null]::jsonb[], array[box '(1,1),(0,0)', box '(2,2),(0,0)'], array[now()], 'NA', (1, ' x '),
     '[2024-01-02,)', '', '', '::1/64'),
    (0, 'NaN', 0, '-Infinity', 'NaN', 0, false, '', '', '', '0044-03-15 BC', 'infinity', '12345-01-01 00:00+00', null, '0', null, '"NA"', '1.50', '[0:1]={1,2}',
     '{}', '{}', null, null, 'ok', (null, null), 'empty', 'a:1 ''b c''', '01', null),
    (1, 1e40, -1, '-0', 3.4e38, 1, null, 'NULL', null, null, '-infinity', '0001-02-29 01:02:03 BC', '2024-06-01 12:00+00', null, null, null, 'null', '"x"',
     null, null, null, null, null, null, null, null, null, null, null);
insert into t default values;
create table one (a text);
insert into one values (null), (''), (' '), ('a'), ('\.'), ('x;y'), (null);
create table nothing (a int);
SQL
    q "alter database postgres set datestyle = 'SQL, DMY'; alter database postgres set extra_float_digits = -3"
    rows() { PGOPTIONS='-c extra_float_digits=3' q "select x::text from $1 x order by 1"; }
    for table in t one nothing; do
        q "create table copy (like $table including all)"
        for way in csv 'csv --raw' 'csv --escape-formulas' ndjson; do
            read -r verb option <<<"$way"
            PGTZ=Europe/Amsterdam linera-dump "$verb" --table $table ${option:+"$option"} | linera-dump import - --table copy ${option:+"$option"}
            diff <(rows $table) <(rows copy)
            q 'delete from copy'
        done
        q 'drop table copy'
    done
    [ "$(linera-dump ndjson --table t --where 'i = 1 -- one' | jq -c '[.i, .tz, .jb, .b]')" = '[1,"2024-06-01T12:00:00+00:00","x",null]' ]
    [ "$(linera-dump ndjson --table t --where 'i < 0' | jq -c '[.ai, .b]')" = '[[[1,null],[3,4]],true]' ]
}

@test "csv guards texts and names, and leaves numbers" {
    q "create table t (\"@n\" int, s text); insert into t values (-1, '=A1'), (2, ' +x'), (3, '''-x'), (4, 'a=b')"
    dump csv --table t
    [ "$output" = "\"'@n\",\"s\"
-1,\"'=A1\"
2,\"' +x\"
3,\"''-x\"
4,a=b" ]
}

@test "--escape-formulas quotes texts that look like values, and linera-sql has it too" {
    q "create table t (s1 text); insert into t values ('0042'), ('3/4'), ('TRUE'), ('s1'), (''); create table copy (like t)"
    linera-dump csv -t t --escape-formulas >t.csv
    refute grep -v '^"' t.csv
    linera-dump import t.csv -t copy --escape-formulas
    [ -z "$(q 'table t except table copy')" ]
    linera-dump csv -t t | grep -x 0042
    query="select '=A1' as \"@a\", -1 as n, '0042' as s"
    [ "$(linera-sql -F csv --raw -c "$query")" = $'@a,n,s\n=A1,-1,0042' ]
    [ "$(linera-sql -F csv --escape-formulas -c "$query")" = $'"\'@a",n,s\n"\'=A1",-1,"0042"' ]
    [ "$(linera-sql --escape-formulas -c "$query")" = $'\'=A1\t-1\t0042' ]
}

@test "a row that a trigger refuses is a bad row, and rows that it skips are counted" {
    q "create table t (n int); create function judge() returns trigger language plpgsql as \$\$ begin
           if new.n = 2 then raise 'two'; end if;
           if new.n = 3 then raise 'three' using errcode = 'U0003'; end if;
           assert new.n <> 4;
           if new.n = 5 and tg_when = 'AFTER' then raise insufficient_privilege; end if;
           if new.n = 6 then return null; end if;
           return new; end \$\$;
       create trigger early before insert on t for each row execute function judge();
       create trigger late after insert on t for each row execute function judge()"
    { echo n; seq 7; } >t.csv
    dump import t.csv
    [[ $status -eq 1 && $stderr == *'line 3: two'* ]]
    dump import t.csv --rejects bad.csv
    [[ $status -eq 0 && $stderr == *'a trigger skipped or redirected: 1'* ]]
    [ "$(cut -d, -f1 bad.csv | xargs)" = 'line 3 4 5 6' ]
    [ "$(q 'table t order by 1' | xargs)" = '1 7' ]
}

@test "all tables come from one snapshot, current or historical, with any number of jobs" {
    q "create table a as select i, repeat('x', 100) from generate_series(1, 5000) i; create table b as select 1 as i; create table c as select 1 as i"
    q 'analyze'
    before=$(q 'select linera_hlc()')
    for jobs in 1 2; do
        # The export stands at the lock, with its snapshot, while the tables change.
        mkfifo "go$jobs"
        { echo 'select pg_advisory_lock(1);'; read -r <"go$jobs"; } | psql -Xq >/dev/null 3>&- &
        await_answer "select count(*) from pg_locks where locktype = 'advisory'" 1
        linera-dump csv --output "now$jobs" --jobs $jobs --where "i = 1 and pg_advisory_xact_lock_shared(1)::text = ''" 3>&- &
        exporter=$!
        await_answer "select count(*) from pg_locks where locktype = 'advisory' and not granted" $jobs
        q 'insert into b values (1); insert into c values (1)'
        echo >"go$jobs"
        wait $exporter
        [ "$(cat "now$jobs"/[bc].csv | grep -c '^1$')" -eq $((2 * jobs)) ]
    done
    q 'drop table c'
    dump ndjson postgres --output past --jobs 3 --as-of "$before"
    [ "$stderr" = 'linera-dump: exported 5002 rows of 3 tables to "past"' ]
    [ "$(cat past/[bc].ndjson)" = $'{"i":1}\n{"i":1}' ]
}

@test "an export that begins concurrently with TRUNCATE sees all of that transaction" {
    q 'create table a as select 1 as i; create table b as select 1 as i'
    mkfifo go
    { echo 'begin; truncate b; insert into b values (2); update a set i = 2;'; read -r <go; echo 'commit;'; } | psql -Xq 3>&- &
    await_answer "select count(*) > 0 from pg_locks where relation = 'b'::regclass and mode = 'AccessExclusiveLock'" t
    linera-dump csv --no-header --output out 3>&- &
    exporter=$!
    await_answer 'select count(*) > 0 from pg_locks where not granted' t
    echo >go
    wait $exporter
    [ "$(cat out/a.csv out/b.csv)" = $'2\n2' ]
}

@test "an export that fails leaves no file, and says why" {
    q 'create table a as select 1 as i; create table b as select 0 as i'
    dump csv --output out --jobs 2 --where '1 / i > 0'
    [[ $status -eq 1 && $stderr == 'linera-dump: could not export "public"."b": division by zero' ]]
    [ -z "$(ls -A out)" ]
    dump csv --table a --where 'true)) TO STDOUT; DROP TABLE b; COPY (SELECT (1'
    [[ $status -eq 1 && $(q 'select count(*) from b') -eq 1 ]]
    dump csv --table a --as-of 'next week'
    [[ $status -eq 1 && $stderr == *--as-of* ]]
    dump csv --table none
    [[ $status -eq 1 && $stderr == *'"none" does not exist' ]]
    run -1 bash -c 'linera-dump csv --table a >/dev/full'
    q 'create role guest login'
    PGUSER=guest dump ndjson --table a
    [ "$status" -eq 4 ]
    PGUSER=guest dump import - --table a <<<$'i\n1'
    [ "$status" -eq 4 ]
    end_node
    dump csv --table a
    [ "$status" -eq 3 ]
}

@test "wrong usage of import, csv and ndjson is one line, exit 2" {
    for words in import 'import -' 'import a -t x -t y' 'import a --where x' 'import a --header --no-header' 'import a --separator ab' \
        'import a --encoding none' 'import a --skip x' 'import a --type x' 'import a --format html' 'import a --verify' csv 'csv -t a -t b' \
        'csv -t a -o a.csv' 'csv -t a --jobs 0' 'csv x -d y -t a' 'ndjson -t a --escape-formulas' 'sst a --table t'; do
        read -ra arguments <<<"$words"
        dump "${arguments[@]}"
        [[ $status -eq 2 && ${#stderr_lines[@]} -eq 1 ]] || { echo "$words: $status $stderr"; return 1; }
    done
}
