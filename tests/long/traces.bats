#!/usr/bin/env bats
# Traces of three nodes with TLS, on their way to a collector and to Jaeger.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/named-nodes
load monitoring

TRACE=4bf92f3577b34da6a3ce929d0e0e4736
PARENT=00-$TRACE-00f067aa0ba902b7-01

as_monitor() { LINERA_API_TOKEN=$(<linera.token) linera-admin --http "https://$(address "$1" http)" --certs trusting "${@:2}"; }
metric() { curl -sf --cacert ca.crt -H "Authorization: Bearer $(<linera.token)" "https://$(address "$1" http)/metrics" | awk -v name="linera_$2" '$1 == name { print $2 }'; }
has_counted() { [ "$(metric "$1" "$2")" -ge "$3" ]; }

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    install_tools
    start_collector
    three_strict_nodes --otlp-endpoint "$(collector_url)"
    install -D -t trusting ca.crt
    as_admin a settings set trace.sample_ppm 0
    as_admin a settings set trace.slow_ms 0
}

# This version has no receiver for OTLP. JAEGER_DISABLED: it does not trace itself.
start_jaeger() {
    local grpc flag flags=()
    grpc=$(free_address) ZIPKIN=$(free_address) JAEGER=$(free_address)
    for flag in {admin.http,http-server,collector.http-server}.host-port processor.{jaeger-binary,jaeger-compact,zipkin-compact}.server-host-port; do
        flags+=("--$flag=127.0.0.1:0")
    done
    background jaeger env JAEGER_DISABLED=true jaeger-all-in-one "${flags[@]}" --log-level=warn --{collector.grpc-server,reporter.grpc}.host-port="$grpc" \
        --collector.zipkin.host-port="$ZIPKIN" --query.http-server.host-port="$JAEGER" --query.grpc-server.host-port="$(free_address)"
    eventually curl -sf -o /dev/null "http://$JAEGER/api/services"
}
jaeger_has() { curl -sf "http://$JAEGER/api/traces/$TRACE" >jaeger.json && [ "$(jq '.data[0].spans | length' jaeger.json)" = "$1" ]; }

@test "a statement over three nodes is one trace: OpenTelemetry's definitions decode it, and Jaeger shows it" {
    local low high
    as_admin a settings set range.pin_leases 0
    as_admin a range split t 1
    as_admin a range split t 50
    read -r low high < <(as_admin a range list --table t --format json | jq -r '[.ranges[-2:][].id] | @tsv')
    eventually as_admin a range lease "$low" --to 2
    eventually as_admin a range lease "$high" --to 3
    app a -c 'set linera.shipping = off' -c "update t set v = 'MARKED' where k in (10, 90) /*traceparent='$PARENT'*/"

    as_monitor c trace $TRACE --format table
    as_monitor c trace $TRACE --format json >trace.json
    jq -e '(.statements | length) == 1 and ([.spans[] | select(.name == "replication").node] | unique) == [2, 3]
        and ([.spans[].parent] - [.spans[].id]) == ["00f067aa0ba902b7"] and .spans[0].node == 1' trace.json
    eventually has_counted a trace_exported_total "$(metric a trace_kept_total)"
    # A statement of the setup may have been sampled too.
    node "$TOOLS/to-zipkin.js" otlp/*.otlp | jq --arg id $TRACE 'map(select(.traceId == $id))' >spans.json
    diff <(jq -c '.spans | map([.id, .parent, .name, "node-\(.node)", .duration_us]) | sort[]' trace.json) \
        <(jq -c 'map([.id, .parentId, .name, .tags["service.instance.id"], .duration]) | sort[]' spans.json)
    jq -e '.[0].tags["db.query.text"] == "update t set v = $1 where k in ($2, $3)" and (now - .[0].timestamp / 1e6 | fabs) < 600' spans.json

    needs jaeger-all-in-one
    start_jaeger
    eventually curl -sf -H 'Content-Type: application/json' -d @spans.json "http://$ZIPKIN/api/v2/spans"
    eventually jaeger_has "$(jq length spans.json)"
    jq -e '.data[0] | ([.spans[].tags[] | select(.key == "service.instance.id").value] | unique) == ["node-1", "node-2", "node-3"]
        and ([.spans[].references[].spanID] - [.spans[].spanID]) == ["00f067aa0ba902b7"]' jaeger.json
}

@test "a forwarded statement is traced; a collector that was away gets all traces, and no value or password" {
    echo 503 >otlp/status
    app b -c 'set linera.shipping = always' -c "set linera.traceparent = '$PARENT'" -c "update t set v = 'MARKED' where k = 1"
    as_monitor b trace $TRACE --format json | jq -e '.statements | map([.node, .gateway]) == [[1, 2]]'

    as_admin b settings set trace.per_second 1000
    as_admin b settings set trace.sample_ppm 1000000
    app b -c 'set linera.shipping = off' -f "$ROOT/tests/programs/scripts/marked.sql"
    eventually has_counted b trace_export_failures_total 1
    rm otlp/status
    soon has_counted b trace_exported_total "$(metric b trace_kept_total)"
    node "$TOOLS/to-zipkin.js" otlp/*.otlp >spans.json
    jq -e 'any(.tags | .["db.response.status_code"] == "23505" and .error == "true")' spans.json
    grep -qF 'create role marten password $' spans.json
    as_monitor c trace list --format json >traces.json
    refute grep -ai 'marked\|app-secret' otlp/*.otlp traces.json ./*.log
    jq -e 'all(.tags["db.query.text"] // "" | test("424242") | not)' spans.json

    echo 400 >otlp/status
    app b -c 'select 1'
    eventually has_counted b trace_dropped_total 1
}
