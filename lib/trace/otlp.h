/* lib/trace/otlp.h: traces in OpenTelemetry's protocol, as binary protobuf. */
#ifndef LINERA_TRACE_OTLP_H
#define LINERA_TRACE_OTLP_H

#include "trace/record.h"

/* Append an ExportTraceServiceRequest with the spans of `r`; each node is a resource. Several of
 * them, one behind the other, are one request. */
void otlp_put_trace(struct buf *out, const trace_record *r);

/* The number of spans that an ExportTraceServiceResponse rejects, and the collector's reason, which
 * points into `response`. 0 also if the response is malformed. */
uint64_t otlp_rejected_spans(slice response, slice *reason);

#endif
