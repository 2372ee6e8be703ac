# What the tests of the writing side of backups share. Load it after backup-verbs.

now() { q 'select linera_hlc()'; }
# metric NAME...: their sum.
metric() {
    curl -s "$LINERA_HTTP/metrics" | awk -v names=" $* " 'index(names, " " $1 " ") { sum += $2 } END { printf "%d\n", sum }'
}
blocks_read() { metric linera_storage_cache_hits_total linera_storage_cache_misses_total; }
entries_passed() { metric linera_storage_entries_passed_total; }
pins() { q "select count(*) from linera_catalog.gc_holds where kind = 'pin'"; }
state_of() { json .job.state job show "$1"; }
catch_up() { soon is_archived "$(now)"; }
segment_files() { find "$URL/archive" -name '~*' -prune -o -type f -print | sort; } # ~* are temporary files
segments() { segment_files | wc -l; }
has_segments() { [ "$(segments)" -ge "$1" ]; }

# make_big ROWS: about 250 bytes each, which do not compress well.
make_big() {
    q "create table big (id int primary key, body text);
       insert into big select i, encode(sha512(i::text::bytea) || sha384(i::text::bytea), 'hex') from generate_series(1, $1) i"
}

# restores TIME OPTION...: all tables of the database shop come back as they were at that time.
restores() {
    local copy=copy$((++COPIES)) list table digest
    list="select string_agg(relname, ' ' order by relname) from pg_class"
    linera-admin restore "$URL" --database shop --into "$copy" "${@:2}" >/dev/null
    local where="where relkind = 'r' and relnamespace = 'public'::regnamespace" tables
    tables=$(shop "$list as of system time '$1' $where")
    [ "$(PGDATABASE=$copy q "$list $where")" = "$tables" ]
    for table in $tables; do
        digest="select count(*), md5(string_agg(t::text, ',' order by t::text)) from $table t"
        echo "$table at $1"
        [ "$(PGDATABASE=$copy q "$digest")" = "$(shop "$digest as of system time '$1'")" ]
    done
}
