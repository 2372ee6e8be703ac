# Checks that the stores of ef58dbba share. They need ROOT and shifted-clock.bash, and run in the unpacked archive.

THIRD=$ROOT/tests/compat/ef58dbba
# shellcheck disable=SC2034 # the stores remember this prefix of their backups
PLACES=/proc/self/cwd/backups

# History, schedules and archives depend on the date, so the nodes run SECONDS after the store was made.
set_age() { shift_clock $(($(<made) + $1 - EPOCHSECONDS)); }

ask() { psql -X -q -At -v ON_ERROR_STOP=1 -d "$1" -c "$2"; }
prints() { psql -X -f - <"$THIRD/$2" 2>&1 | diff -u "$THIRD/$1" -; }

# check_present KIND: read everything, then write.
check_present() {
    psql -X -q -v ON_ERROR_STOP=1 -d coded -f "$THIRD/icu.sql" >/dev/null
    [ "$1" != clean ] || psql -X -q -v ON_ERROR_STOP=1 -d modern -f "$THIRD/../1f179565/icu.sql" >/dev/null
    linera-admin range check
    if [ "$1" = clean ]; then
        prints first.out ../check.sql
        prints second.out ../1f179565/check.sql
    fi
    prints check.out check.sql
    linera-admin range check
}

check_names() { [ "$(ask coded 'select distinct acl::text, f, o from shapes')" = 'guest=r/author|lib.folded(integer)|===(text,text)' ]; }

# What check.sql and past.sql have written.
check_written() {
    [ "$(ask coded 'select count(*) from item')" = 102 ]
    [ "$(ask past 'select count(*) from dropped')" = 3 ]
    check_names
}
