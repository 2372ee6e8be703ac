# What the tests of restores share. $BACKUPS is a directory that the nodes may use.

BACKUPS=$BATS_TEST_TMPDIR/backups

admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
in_db() { PGDATABASE=$1 q "set client_min_messages = warning; $2"; }

# new_node [FLAG...]: a new cluster takes the place of the old one, whose store is deleted.
new_node() {
    end_node
    rm -rf "$BATS_TEST_TMPDIR/store"
    mkdir -p "$BACKUPS"
    start_node "$BATS_TEST_TMPDIR/store" --backup-to "$BACKUPS" "$@"
}

# A backup has the stored position of a sequence, which is a reserve ahead.
comparable() { sed -E '/^\\(un)?restrict /d; /^-- Dumped (from|by) /d; s/^(SELECT pg_catalog.setval\([^,]*),.*/\1/'; }
dump() { pg_dump "$@" | comparable; }

# refused TEXT ARGUMENT...: the restore does not start.
refused() {
    local jobs
    jobs=$(q 'select count(*) from linera_catalog.jobs')
    run admin restore "${@:2}"
    echo "$output"
    [ "$status" -ne 0 ] && [[ $output == *"$1"* ]] && [ "$(q "select count(*) from linera_catalog.jobs where kind <> 'analyze'")" -le "$jobs" ]
}
