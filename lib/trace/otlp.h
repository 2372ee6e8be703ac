/* lib/trace/otlp.h: encodes traces in OpenTelemetry's protocol (OTLP), as binary protobuf. */
#ifndef LINERA_TRACE_OTLP_H
#define LINERA_TRACE_OTLP_H

#include "trace/record.h"

/* Append an ExportTraceServiceRequest with the spans of `r`; each node is a resource. Concatenating
 * several of them yields one valid request. */
void otlp_put_trace(struct buf *out, const trace_record *r);

/* PROTOCOL_VIOLATION: the ExportTraceServiceResponse rejects spans. A malformed one passes. */
status otlp_check_response(slice response) MUST_CHECK;

#endif
