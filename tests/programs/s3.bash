# An S3 server on a free port of loopback, behind s3-proxy. Load it after common.
#
#     setup_file()    { start_s3; }
#     setup()         { needs_s3; }
#     teardown_file() { stop_s3; }
#
# start_s3 works within a test too. It makes the bucket "backups", and exports:
#
#     S3_CREDENTIALS  a file for --backup-credentials: [default] may put, get and list; [retention] may also delete
#     S3_WRITER_ONLY  the same without [retention]
#     S3_ENDPOINT     the proxy, which both files name
#     S3_LOG          the proxy's line for each request
#
# The server is MinIO. It is s3-mock if MinIO is missing, or with S3_SERVER=mock.
# MINIO_BIN names the directory of minio and mc. Otherwise they are in PATH, or where scripts/deps puts them.

find_minio() {
    local on_path dir
    on_path=$(command -v minio) || true
    for dir in "${MINIO_BIN:-}" "${on_path%/*}" "$ROOT/build/minio/bin"; do
        [[ -x $dir/minio && -x $dir/mc ]] && MINIO_BIN=$dir && return
    done
    return 1
}

# Ends the fault of the test before.
needs_s3() {
    [ -z "${S3_ENDPOINT:-}" ] || { s3_fault none && : >"$S3_LOG"; }
}

# s3_mc ARGUMENT...: MinIO's client as the administrator, around the proxy. The bucket is s3/backups.
s3_mc() {
    MINIO_UPDATE=off MC_HOST_s3=http://admin:admin-secret@127.0.0.1:$S3_PORT "$MINIO_BIN/mc" --config-dir "$S3_DIR/mc" --quiet "$@"
}

# s3_write KEY, s3_read KEY: an object from standard input or to standard output, around the proxy.
s3_write() { if [ "$S3_KIND" = minio ]; then s3_mc pipe "s3/backups/$1" >/dev/null; else mock_object "$1" -X PUT --data-binary @-; fi; }
s3_read() { if [ "$S3_KIND" = minio ]; then s3_mc cat "s3/backups/$1"; else mock_object "$1"; fi; }
mock_object() { curl -sf --noproxy '*' "${@:2}" "http://127.0.0.1:$S3_PORT/_object/$(jq -Rr @uri <<<"$1")"; }

# s3_fault KIND [COUNT [METHOD [PASSED]]]: see s3-proxy.
s3_fault() { curl -sf --noproxy '*' -X POST "$S3_ENDPOINT/_fault/$1/${2:-0}/${3:-}/${4:-0}"; }

# The writer's keys as AWS_* variables, for programs that read backups themselves.
s3_export() {
    unset AWS_SESSION_TOKEN AWS_ENDPOINT_URL_S3 AWS_CA_BUNDLE
    export AWS_ACCESS_KEY_ID=writer AWS_SECRET_ACCESS_KEY=writer-secret AWS_REGION=us-east-1 AWS_ENDPOINT_URL=$S3_ENDPOINT
}

start_minio() {
    local pid end=$((SECONDS + 60))
    while [ "$SECONDS" -lt "$end" ]; do # another process may take the port first
        read -r S3_PORT _ < <(free_ports)
        MINIO_UPDATE=off MINIO_BROWSER=off MINIO_CI_CD=on MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=admin-secret \
            "$MINIO_BIN/minio" server --certs-dir "$S3_DIR/certs" --address "127.0.0.1:$S3_PORT" "$S3_DIR/data" >"$S3_DIR/minio.log" 2>&1 3>&- &
        pid=$!
        echo "$pid" >"$S3_DIR/pids"
        while kill -0 "$pid" 2>/dev/null && [ "$SECONDS" -lt "$end" ]; do
            grep -q '^API:' "$S3_DIR/minio.log" && return
            sleep 0.05
        done
    done
    cat "$S3_DIR/minio.log" >&2
    return 1
}

add_s3_user() { # NAME ACTIONS
    printf '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": [%s], "Resource": ["%s", "%s"]}]}' \
        "$2" 'arn:aws:s3:::backups' 'arn:aws:s3:::backups/*' >"$S3_DIR/$1.json"
    s3_mc admin policy create s3 "$1" "$S3_DIR/$1.json" && s3_mc admin user add s3 "$1" "$1-secret" &&
        s3_mc admin policy attach s3 "$1" --user "$1"
} >/dev/null

# start_s3_script VARIABLE SCRIPT [ARGUMENT...]: sets the variable to the port that the script prints.
start_s3_script() {
    local fifo
    fifo=$(mktemp -d -p "$S3_DIR")/port
    mkfifo "$fifo"
    "$ROOT/tests/programs/$2" "${@:3}" >"$fifo" 2>>"$S3_DIR/$2.err" 3>&- &
    echo $! >>"$S3_DIR/pids"
    read -r -t 20 "${1?}" <"$fifo"
}

# start_s3_proxy [CERTIFICATE KEY]: one more proxy; sets S3_PROXY_PORT.
# shellcheck disable=SC2120 # tests pass the arguments
start_s3_proxy() { start_s3_script S3_PROXY_PORT s3-proxy "$S3_PORT" "$S3_LOG" "$@"; }

start_s3() {
    local rights='"s3:PutObject", "s3:GetObject", "s3:ListBucket"'
    S3_DIR=$(mktemp -d "$BATS_FILE_TMPDIR/s3.XXXXXX")
    S3_LOG=$S3_DIR/requests S3_CREDENTIALS=$S3_DIR/credentials S3_WRITER_ONLY=$S3_DIR/writer-only
    if [ "${S3_SERVER:-}" != mock ] && find_minio; then
        S3_KIND=minio
        start_minio
        s3_mc mb s3/backups >/dev/null
        add_s3_user writer "$rights"
        add_s3_user retention "$rights"', "s3:DeleteObject"'
    else
        S3_KIND=mock
        start_s3_script S3_PORT s3-mock
    fi
    start_s3_proxy
    S3_ENDPOINT=http://127.0.0.1:$S3_PROXY_PORT
    printf '[default]\nendpoint_url = %s\naws_access_key_id = writer\naws_secret_access_key = writer-secret\n' "$S3_ENDPOINT" >"$S3_WRITER_ONLY"
    printf '[retention]\naws_access_key_id = retention\naws_secret_access_key = retention-secret\n' | cat "$S3_WRITER_ONLY" - >"$S3_CREDENTIALS"
    export MINIO_BIN S3_KIND S3_DIR S3_PORT S3_LOG S3_ENDPOINT S3_CREDENTIALS S3_WRITER_ONLY
}

stop_s3() {
    local pid
    [ -e "${S3_DIR:-}/pids" ] || return 0
    while read -r pid; do
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done <"$S3_DIR/pids"
    rm "$S3_DIR/pids"
    S3_ENDPOINT=
}
