#!/usr/bin/env bats
# linera-sql shows and edits objects as psql 15 does on the same node. In the formats for scripts, it keeps the output of 1.0-alpha.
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

# The headers that 1.0-alpha prints, after the commands that print them. Never change a line.
released_headers() {
    cat <<'END'
d,dt,dv,dm,ds,dtv:Schema|Name|Type|Owner
d+,dt+,dv+,dm+,ds+:Schema|Name|Type|Owner|Persistence|Size|Description
di,dti:Schema|Name|Type|Owner|Table
di+:Schema|Name|Type|Owner|Table|Persistence|Size|Description
d owner,d guarded,d counted,d pair,d owner_pkey,d sale_pkey,d shop.ticket:Column|Type|Collation|Nullable|Default
d+ owner,d+ guarded,d+ counted,d+ pair,d+ owner_pkey,d+ sale_pkey,d+ shop.ticket:Column|Type|Collation|Nullable|Default
ddp,ddp+:Owner|Schema|Type|Access privileges
dD:Schema|Name|Type|Collation|Nullable|Default|Check
dD+:Schema|Name|Type|Collation|Nullable|Default|Check|Access privileges|Description
df twice:Schema|Name|Result data type|Argument data types|Type
df+ twice:Schema|Name|Result data type|Argument data types|Type|Description
dF mine,dF+ mine:Schema|Name|Description
dn:Name|Owner
dn+:Name|Owner|Access privileges|Description
dO:Schema|Name|Collate|Ctype|ICU Locale|Provider|Deterministic?
dO+:Schema|Name|Collate|Ctype|ICU Locale|Provider|Deterministic?|Description
dp,dp+,z:Schema|Name|Type|Access privileges|Column privileges|Policies
drds:Role|Database|Settings
dT:Schema|Name
dT+:Schema|Name|Access privileges|Description
du,dg:Role name|Attributes|Member of
du+,dg+:Role name|Attributes|Member of|Description
dx,dx+:Name|Version|Schema|Description
dX,dX+:Schema|Name|Definition|Ndistinct|Dependencies|MCV
l:Name|Owner|Encoding|Collate|Ctype
l+:Name|Owner|Encoding|Collate|Ctype|Access privileges|Description
END
}

# first_lines OPTION...: the first line that each command of the script prints.
first_lines() { linera-sql "$@" -f script 2>/dev/null | sed -n '/^==$/{n;p}'; }

# begin_with FILE: each line of the input begins with the fields in the same line of FILE.
begin_with() {
    awk 'NR == FNR { want[++n] = $0; next }
         index($0 "|", want[++i] "|") != 1 { print want[i] " became " $0; bad = 1 }
         END { exit bad || i != n }' "$1" -
}

@test "in the formats for scripts, the released columns come first" {
    q 'alter default privileges in schema shop grant select on tables to clerk; alter role clerk connection limit -1' # one line per value
    released_headers | awk -F : '{ n = split($1, c, ","); for (i = 1; i <= n; i++) { print "\\echo ==\n\\" c[i] >"script"; print $2 >"headers" } }'
    first_lines -F tsv | tr '\t' '|' | begin_with headers
    first_lines -F csv | tr , '|' | begin_with headers
    first_lines -A | begin_with headers
    first_lines -F markdown | sed 's/^| //; s/ | /|/g; s/ |$//' | begin_with headers
    first_lines -F json | jq -r '.rows[0] | keys_unsorted | join("|")' | begin_with headers
    first_lines -F ndjson | jq -r 'keys_unsorted | join("|")' | begin_with headers
    # Without headers, the values are in the same places.
    values() { sed -E 's/ *[|] */|/g; s/^ +| +$//g; s/[0-9]+ (bytes|kB|MB)/SIZE/'; }
    linera-sql -A -f script 2>/dev/null | sed -n '/^==$/{n;n;p}' | values >rows
    first_lines -At | values | diff rows -
    first_lines -F table -t | values | diff rows -
}

@test "scripts get the released rows and footers, and no further lines" {
    diff - <(linera-sql -At -c '\d+ owner' -c '\d+ owner_pkey' -c '\d shop.ticket' -c '\d+ counted' -c '\d+ sale_2a' | cut -d '|' -f 1,2,4,5) <<'END'
id|integer|not null|
name|text||
m|mood||
p|positive||
Indexes:
    "owner_pkey" PRIMARY KEY, btree (id)
Referenced by:
    TABLE "sale" CONSTRAINT "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
    TABLE "sale_1" CONSTRAINT "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
    TABLE "sale_2" CONSTRAINT "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
    TABLE "sale_2a" CONSTRAINT "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
    TABLE "sale_rest" CONSTRAINT "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
id|integer||
Definition:
    CREATE UNIQUE INDEX owner_pkey ON public.owner USING btree (id)
last_value|bigint|not null|
log_cnt|bigint|not null|
is_called|boolean|not null|
m|mood||
count|bigint||
id|integer|not null|
day|integer|not null|
owner|integer||
Partition of: sale_2 FOR VALUES WITH (modulus 1, remainder 0)
Indexes:
    "sale_2a_pkey" PRIMARY KEY, btree (id, day)
    "sale_2a_owner_idx" btree (owner)
Check constraints:
    "sale_id_check" CHECK (id > 0)
Foreign-key constraints:
    "sale_owner_fkey" FOREIGN KEY (owner) REFERENCES owner(id)
END
    [ "$(linera-sql -lAt | cut -d '|' -f 1 | xargs)" = 'defaultdb postgres template1' ]
    q "comment on type mood is E'two\nlines'"
    [ "$(linera-sql -At -c '\df+ touch' -c '\dT+ positive' -c '\dT mood' | wc -l)" = 3 ]
    [ "$(linera-sql -A -c '\du clerk' | tail -1)" = '(1 row)' ]
    q 'create domain shop.hidden as int'
    [ "$(linera-sql -c '\dT hidden' | cut -f 1,2)" = $'shop\tshop.hidden' ]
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

@test "in tsv, the columns of released lists keep their positions" {
    [ "$(linera-sql -c '\dt+ shop.customer' | cut -f 5,7)" = $'permanent\tpeople who buy' ]
    [ "$(linera-sql -c '\df+ twice int' | cut -f 6-)" = doubles ]
    [ "$(linera-sql -c '\dT+ mood' | cut -f 4)" = 'how one feels' ]
    [ "$(linera-sql -c '\l+ postgres' | cut -f 7)" = 'default administrative connection database' ]
}
