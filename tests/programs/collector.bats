#!/usr/bin/env bats
# What a node does with the responses of an OpenTelemetry collector.
load common

metric_is() { curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | grep -x "linera_trace_$1_total $2"; }

# export_to RESPONSE...: send one trace to a collector that gives these responses, each as STATUS,RETRY_AFTER,BODY_IN_HEX.
export_to() {
    cd "$BATS_TEST_TMPDIR" || return
    timeout 60 python3 -u - "$@" >collector.out 3>&- <<'END' &
import http.server, sys, time

class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        print(time.monotonic())
        status, pause, body = response.split(",")
        self.wfile.write(f"HTTP/1.0 {status} -\r\nRetry-After: {pause}\r\n\r\n".encode() + bytes.fromhex(body))

with http.server.HTTPServer(("127.0.0.1", 0), Collector) as server:
    print(server.server_port)
    for response in sys.argv[1:]:
        server.handle_request()
END
    until_true 30 test -s collector.out
    start_node mem: --otlp-endpoint "http://127.0.0.1:$(<collector.out)"
    q "select 1 /*traceparent='00-0123456789abcdef0123456789abcdef-0123456789abcdef-01'*/"
}

@test "the node waits as long as Retry-After says, and a mere warning counts as success" {
    export_to 503,2, '200,0,0a04 1202 6869'
    until_true 30 metric_is exported 1
    awk 'NR == 2 { first = $1 } END { exit $1 - first < 2 }' collector.out
}

@test "rejected spans count as dropped, and the log has the reason" {
    export_to '200,0,7d00000000 0a08 1204 66756c6c 0803' # an unknown field, then "full" and 3
    until_true 30 metric_is dropped 1
    metric_is exported 0
    until_true 30 grep 'rejected 3 spans: full' node.err
}
