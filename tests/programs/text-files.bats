#!/usr/bin/env bats
# Files as editors save them and as people paste them: each is read as written, or refused with the cause.
bats_require_minimum_version 1.5.0
load common

setup() { cd "$BATS_TEST_TMPDIR" || return; }

BOM=$'\xef\xbb\xbf' NO_BREAK=$'\xc2\xa0' ZERO_WIDTH=$'\xe2\x80\x8b' OPEN=$'\xe2\x80\x9c' CLOSE=$'\xe2\x80\x9d'

# refuses TEXT COMMAND...
refuses() {
    run ! "${@:2}"
    echo "$output"
    [[ $output == *"$1"* ]]
}

store_of() { linera-node --config <(printf %s "$1") --print-config 2>&1 | grep -a '^store =\|^linera-node:'; }

@test "a configuration file gives the store as written, or names the cause" {
    for end in $'\n' $'\r\n' $'\r' $'\xc2\x85' $'\xe2\x80\xa8'; do
        [ "$(store_of "$BOM# caf"$'\xe9'"${end}store = /srv/data$end")" = 'store = /srv/data' ]
    done
    for value in "\"/srv/my${NO_BREAK}data\"" '"/srv/a ;b"' "'/srv/a\" #b'" '/srv/a#b;c' '/srv/données'; do
        [ "$(store_of "store = $value")" = "store = $value" ]
    done
    while IFS='|' read -r cause line; do
        said=$(store_of $'# first\r'"$line")
        echo "$line: $said"
        [[ $said == *":2: "*"$cause"* ]]
    done <<END
no-break space (U+00A0)|store =$NO_BREAK/srv/data
no-break space|store$NO_BREAK= /srv/data
no-break space|store = "/srv/data"$NO_BREAK
invisible character (U+200B)|store = /srv/data$ZERO_WIDTH
invisible character (U+FEFF)|${BOM}store = /srv/data
typographic quote|store = $OPEN/srv/data$CLOSE
not UTF-8|store = /srv/donn$(printf '\351')es
comment|store = /srv/data$(printf '\t')# here
comment|store = /srv/data ; here
comment|store = "/srv/data" # not "/tmp"
does not end with one|store = "/srv/data
single "="|store == /srv/data
END
    echo '# nothing yet' | iconv -t UTF-16 >wide.conf
    refuses UTF-16 linera-node --config wide.conf --print-config
}

@test "authentication rules are stored as they appear, or refused" {
    start_node
    set_to() { linera-admin --http "127.0.0.1:$HTTP_PORT" --user postgres settings set "$@"; }
    set_to auth.rules "$BOM# bob has left"$'\rhost all bob all reject # for good\rhost all all all trust\r'
    [ "$(q "select string_agg(auth_method, ' ' order by line_number) from pg_hba_file_rules")" = 'reject trust' ]
    refuses 'line 1: found a no-break space' set_to auth.rules "host all ann,${NO_BREAK}bob all reject"$'\nhost all all all trust'
    refuses 'line 2: found a typographic quote' set_to auth.rules $'#\n'"host all ${OPEN}bob$CLOSE all reject"$'\nhost all all all trust'
    refuses 'U+200B' set_to auth.name_map "people ann ann$ZERO_WIDTH"
    set_to auth.rules "host all \"a${NO_BREAK}b\" all reject # a${NO_BREAK}b"$'\nhost all all all trust'
}

@test "password, token and key files may have a byte-order mark, and are refused in UTF-16" {
    key=$(openssl rand -hex 32)
    printf '%s%s \r\n\r\n' "$BOM" "$key" >key
    printf '%ssecret\r\n' "$BOM" >password
    echo secret | iconv -t UTF-16LE >wide
    refuses UTF-16 linera-node --store mem: --sql 127.0.0.1:0 --http 127.0.0.1:0 --password-file wide
    start_node store --store-key key --password-file password
    export LINERA_HTTP=127.0.0.1:$HTTP_PORT
    LINERA_PASSWORD=secret linera-admin --user postgres node list
    LINERA_PASSWORD_FILE=wide refuses UTF-16 linera-admin --user postgres node list
    refuses UTF-8 linera-admin user create ann --password-file wide
    PGPASSWORD=secret PGOPTIONS='-c password_encryption=md5' q "create role ann login superuser password 'secret'"
    LINERA_PASSWORD_FILE=password linera-admin --user ann node list
    { printf %s "$BOM" && LINERA_PASSWORD=secret linera-admin --user postgres token create postgres; } >bearer
    LINERA_API_TOKEN_FILE=bearer linera-admin node list
    end_node
    start_node store --store-key <(echo "$key")
}

@test "a script loses no statement to CR line ends, and \\copy stores no byte-order mark" {
    start_node
    [ "$(printf -- '-- two\rselect 1;\rselect 2;\r' | linera-sql | xargs)" = '1 2' ]
    printf '\\set ON_ERROR_STOP on\rcreate table lost (k int);\r' >script.sql
    refuses 'CR alone' linera-sql -f script.sql
    printf '%sa\r\n%sb\r\n' "$BOM" "$BOM" >rows
    linera-sql -c 'create table t (v text)' -c '\copy t from rows' -c 'copy t from stdin' <rows
    [ "$(q "select string_agg(length(v)::text, '' order by length(v)) from t")" = 1122 ]
}
