#!/usr/bin/env bats
# linera-dump reads backups without a server. Its dump of the live server is the reference.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs
load s3

teardown() {
    stop_node KILL
    end_all
    [ -z "${S3_ENDPOINT:-}" ] || stop_s3
}

# A backup has the position up to which a sequence has reserved values.
dumped() { linera-dump "$@" | sed -E '/^-- Written at /d; s/^(SELECT pg_catalog.setval.*), -?[0-9]+,/\1, N,/'; }

# same ARGUMENT...: the backup gives what the server gives.
same() {
    dumped "$@" >from-server
    PGPORT=1 dumped "$@" --backup "$URL" "${FROM[@]}" >from-backup
    [ -s from-server ]
    diff from-server from-backup
    [ -z "$(ls scratch)" ]
}

refused() { # CODE TEXT ARGUMENT...
    run --separate-stderr linera-dump "${@:3}"
    echo "${*:3}: $status $stderr"
    [ "$status" -eq "$1" ] && [[ $stderr == *"$2"* ]] && [ -z "$(ls scratch)" ]
}

@test "every kind of object, with owners and roles, is dumped from a backup as from the server" {
    new_node
    q 'create database every'
    psql -X -q -v ON_ERROR_STOP=1 -d every -f "$ROOT/tests/programs/sql/every-object.sql" >/dev/null
    q "alter role postgres password 'secret' connection limit 50 valid until '2100-01-01'; comment on role postgres is 'it''s me'"
    export PGPASSWORD=secret LINERA_USER=postgres LINERA_PASSWORD=secret
    create --key key
    FROM=(--key key)
    same sql every --roles
    same schema every --for postgresql
    refused 4 'no key was given' schema every --backup "$URL"
}

@test "constants that name operators, functions and collations are dumped under any search path, after their objects" {
    new_node
    q "create type mood as enum ('ok'); create function alike(mood, mood) returns bool return true; create collation plain from \"C\";
       create operator ~=~ (function = alike, leftarg = mood, rightarg = mood); create table t (o regoper default '~=~');
       create view a as select '~=~'::regoper o, '~=~(mood,mood)'::regoperator s, '{~=~}'::regoper[] l, 'plain'::regcollation c;
       create view a0 as select 'alike'::regproc p; alter collation plain rename to simple"
    run -1 q 'drop operator ~=~ (mood, mood)'
    create
    same sql postgres
    linera-dump sql postgres --backup "$URL" | linera-dump restore -d defaultdb
    [ "$(PGDATABASE=defaultdb q 'select * from a, a0')" = '~=~|~=~(mood,mood)|{~=~}|simple|alike' ]
    q "create view overloaded as select '551'::regoper o, '1397'::regproc p"
    [ "$(q 'table overloaded')" = 'pg_catalog.+|pg_catalog.abs' ]
}

@test "--table, --where, views and --as-of read what they need, and no other rows" {
    new_node
    make_shop
    shop "create role clerk; create table items (o int references orders); alter table items owner to clerk; insert into items values (7);
          create view seen as select * from orders where id < 3"
    q "alter database shop set timezone = 'Asia/Tokyo'"
    shop "create table times as select timestamptz '2030-01-01Z' t"
    first=$(create --database shop)
    same csv shop -t seen
    same ndjson shop -t times
    same sql shop -t orders -t public.ITEMS --where 'exists (select from items)'
    shop 'insert into items values (8)'
    create --database shop --incremental
    linera-dump backup "$URL" >list
    [ "$(cut -f 2,4 list | xargs)" = 'full shop incremental shop' ]
    [ "$(linera-dump backup "$URL" --show tables | cut -f 3 | xargs)" = 'orders empty items times' ]
    [ "$(linera-dump csv --backup "$URL" -t items --as-of "$(head -1 list | cut -f 3)" | xargs)" = 'o 7' ]
    linera-dump sql --backup "$URL" --backup-id "$first" >first.sql
    grep -qF ", from a backup of $(head -1 list | cut -f 3)" first.sql
    refused 1 'the backup has no database "nope"' csv nope --backup "$URL" -t items --backup-id "$first"
    refused 1 '--roles requires a cluster backup' sql --roles --backup "$URL"
    refused 2 'require --backup' sql --key key
    refused 1 'no backup found in' backup "$URL/none"
}

@test "a backup of one table gives no empty neighbours, and damage is named" {
    new_node
    make_shop
    create --database shop --table orders
    dumped sql shop -t orders >from-server
    dumped sql --backup "$URL" | diff from-server -
    [ "$(linera-dump sql --backup "$URL" | sed -nE 's/.*setval.*, ([0-9]+),.*/\1/p')" -ge 5000 ]
    refused 1 'has no rows of "public.empty"' csv --backup "$URL" -t empty
    file=$(largest_file)
    printf 'damage' | dd of="$file" bs=1 seek=5000 conv=notrunc status=none
    refused 1 "${file##*/}\" is damaged" csv --backup "$URL" -t orders -o out
    [ ! -e out ]
}

@test "a database whose name looks like a connection string is only a name" {
    new_node
    q 'create database "port=1"'
    psql -X -q -d "dbname='port=1'" -c 'create table t as select 5 n'
    create --database port=1
    [ "$(linera-dump csv --backup "$URL" -t t | xargs)" = 'n 5' ]
}

@test "a closed pipe and a signal leave no scratch node and no directory" {
    new_node
    make_shop
    create --database shop
    linera-dump csv --backup "$URL" -t orders 2>errors | head -1
    soon has '' ls scratch
    [ ! -s errors ]

    mkfifo pipe
    linera-dump csv --backup "$URL" -t orders >pipe 3>&- &
    pid=$!
    exec 7<pipe
    read -r _ <&7
    node=$(pgrep -P "$pid" linera-node)
    [ "$(stat -c %a scratch/*)" = 700 ]
    kill -KILL "$pid"
    soon has '' ls scratch
    has_ended() { [[ $(ps -o stat= -p "$node") != [RSD]* ]]; }
    soon has_ended # a process closes its files before it ends
}

@test "a restore point of the archive is read from S3" {
    needs_s3
    start_s3
    URL=s3://backups/a
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_CREDENTIALS"
    make_shop
    linera-admin backup archive "$URL" --interval 100ms
    soon has full kinds
    shop 'insert into empty values (1)'
    then=$(shop 'select (extract(epoch from clock_timestamp()) * 1000000)::bigint').0000
    shop 'insert into empty values (2)'
    soon is_archived "$then"
    end_node
    [ "$(linera-dump csv shop -t empty --backup "$URL" --backup-credentials "$S3_WRITER_ONLY" --as-of "$then" | xargs)" = 'k 1' ]
    s3_export
    [ "$(linera-dump backup "$URL" --show archives | wc -l)" -eq 1 ]
}
