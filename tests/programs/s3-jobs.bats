#!/usr/bin/env bats
# Backups and restores against s3-mock: lists of many pages, refusals, and the quirks of compatible servers.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs
load s3

teardown() {
    local failed=0
    end_all || failed=1
    stop_s3
    return "$failed"
}

start_with_s3() {
    S3_SERVER=mock start_s3
    URL=s3://backups/Some_prefix-1.0/a
    new_node mem: --backup-to s3://backups --backup-credentials "$S3_CREDENTIALS"
}

shows_stall() { linera-admin job list --format json | grep -q "stalled: .*$1"; }

# outlasts STATUS-CODE METHOD PASSED VERB...: after PASSED requests of that method the server refuses, until the job has stalled.
outlasts() {
    s3_fault "$1" 0 "$2" "$3"
    linera-admin "${@:4}" 3>&- &
    local command=$!
    soon shows_stall "${1#*-}"
    s3_fault none
    wait "$command"
}

REFUSALS=(400-ExpiredToken 403-AccessDenied 400-KMS.DisabledException 403-RequestTimeTooSkewed)

@test "a repository whose lists have several pages is listed, verified, restored and pruned" {
    start_with_s3
    make_shop
    for _ in {1..9}; do create --incremental; done
    [ "$(json '.backups | length' backup list "$URL")" = 9 ]
    grep -q '^GET 200 .*continuation-token=a%2Bb%20' "$S3_LOG"
    linera-admin backup verify "$URL"
    linera-admin restore "$URL" --database shop --into copy
    [ "$(PGDATABASE=copy q 'select count(*) from orders')" = 5000 ]
    create
    fails 0 'forgot 9 backups' backup forget "$URL" --keep-last 1 --prune
}

@test "a running backup waits while the server refuses; a new one fails at once" {
    start_with_s3
    make_shop
    for refusal in "${REFUSALS[@]}"; do outlasts "$refusal" PUT 1 backup create "$URL"; done
    linera-admin backup verify "$URL"
    s3_fault 400-KMS.DisabledException
    fails 1 'kms:GenerateDataKey' backup create "$URL"
}

@test "a running restore waits while the server refuses" {
    start_with_s3
    q "create table t as select i, repeat(md5(i::text), 20) as note from generate_series(1, 20000) i"
    create
    : >"$S3_LOG"
    linera-admin restore "$URL" --database postgres --into first
    requests=$(wc -l <"$S3_LOG")
    for i in "${!REFUSALS[@]}"; do
        outlasts "${REFUSALS[i]}" GET $((requests - 1)) restore "$URL" --database postgres --into "copy$i"
        [ "$(PGDATABASE=copy$i q 'select count(*) from t')" = 20000 ]
    done
}

@test "addressing_style puts the bucket into the host name" {
    start_with_s3
    # libcurl resolves all names below localhost itself, to loopback.
    sed -i 's|127.0.0.1\(.*\)|localhost\1\naddressing_style = virtual|' "$S3_CREDENTIALS"
    create
    linera-admin backup verify "$URL"
    refute grep ' /backups/' "$S3_LOG"
}

@test "a server whose lists are not sorted is refused with that reason" {
    start_with_s3
    curl -sf --noproxy '*' -X POST "http://127.0.0.1:$S3_PORT/_unordered"
    fails 1 'does not list objects in order' backup create "$URL"
}
