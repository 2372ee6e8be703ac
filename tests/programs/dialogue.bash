# Sessions that stay open while a test does other things, for bats files that have a cluster (cluster.bash).

# connect NAME NODE: a session that stays open; $NAME has the descriptors of its input and output.
connect() {
    local address to from path
    path=$(mktemp -d -p "$BATS_TEST_TMPDIR")/$1
    address=$(field_of "$2" sql)
    mkfifo "$path.in" "$path.out"
    psql -X -q -At -v VERBOSITY=sqlstate "postgresql://postgres@$address/defaultdb" <"$path.in" >"$path.out" 2>&1 3>&- &
    SESSIONS+=($!)
    exec {to}>"$path.in" {from}<"$path.out"
    printf -v "$1" %s "$to $from"
}

send() { printf '%s;\n\\echo done\n' "$2" >&"${!1% *}"; }

# expect NAME TEXT: the last line of the answer, or the first error's code.
expect() {
    local line last='' error=''
    while read -r -t 60 -u "${!1#* }" line && [ "$line" != 'done' ]; do
        last=$line
        [[ -n $error || $line != *ERROR:* ]] || error=${line##* }
    done
    [[ $line == 'done' && ${error:-$last} == "$2" ]] || { echo "$1 got '${error:-$last}', expected '$2'" >&2; return 1; }
}

say() { send "$1" "$2" && expect "$1" "${3:-}"; }
