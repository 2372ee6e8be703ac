/* lib/pgwire/result.h: encodes a session's results as protocol messages. */
#ifndef LINERA_PGWIRE_RESULT_H
#define LINERA_PGWIRE_RESULT_H

#include "pgwire/wire.h"
#include "sql/session/session.h"

/* Result formats that no client can request. They make the one value a FunctionCallResponse, also
 * when a replay produces it again. */
enum { FORMAT_CALL_TEXT = INT16_MIN, FORMAT_CALL_BINARY };

/* The result_sink of one connection. */
struct wire_sink {
    struct result_sink base; /* first: the session sees this */
    struct wire       *wire;
    struct arena      *scratch; /* for conversions of one batch */
    bool               copying; /* CopyInResponse was sent and its end has not been read */
    bool               broken;  /* the stream is unreadable: the connection must end */
    bool   has_answered_call;   /* with FunctionCallResponse, which no CommandComplete follows */
    size_t completed_at;        /* a mark before the newest CommandComplete */
    struct silent_sink *silent; /* created on first use */
};

void wire_sink_init(struct wire_sink *k, struct wire *w, struct arena *scratch);
void wire_sink_deinit(struct wire_sink *k);

/* RowDescription of `columns`; NoData when there are none to describe. */
void wire_put_row_description(struct wire *w, const struct result_column *columns, size_t count,
                              const int16_t *formats);

#endif
