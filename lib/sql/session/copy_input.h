/* lib/sql/session/copy_input.h: keeps the client's data of a COPY FROM STDIN, so that the statement
 * can run again. In a cluster, a stall of two seconds can cost it its locks. */
#ifndef LINERA_SQL_SESSION_COPY_INPUT_H
#define LINERA_SQL_SESSION_COPY_INPUT_H

#include "sql/session/session.h"
#include "sql/statement/sink.h"

struct copy_input;

/* For a COPY that is a whole transaction. NULL: its data should not be kept. */
struct copy_input *copy_input_new(struct sql_session *s);
/* Accepts NULL. */
void               copy_input_free(struct copy_input *in);

/* Has only the two functions for incoming data. Each attempt gets the kept data, and then the rest
 * of the client's. */
struct result_sink *copy_input_sink(struct copy_input *in);
/* Whether all data so far is kept. If the client was asked for data, *mark is set to the position
 * of the output after that request. */
bool MAY_YIELD      copy_input_may_repeat(struct copy_input *in, size_t *mark);

#endif
