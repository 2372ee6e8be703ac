/* lib/control/sql_answer.h: converts a session's results to JSON, for SQL over HTTP.
 *
 * The session writes PostgreSQL's messages, as it does for a connection. So it can retract results
 * and retry a transaction transparently. Only output that is final is converted to JSON. */
#ifndef LINERA_CONTROL_SQL_ANSWER_H
#define LINERA_CONTROL_SQL_ANSWER_H

#include "control/call.h"
#include "sql/session/session.h"

struct sql_answer;

/* Adds "results" and "notices" to c->answer. Each result keeps at most `rows_max` rows, and fewer
 * if the answer is full. With SIZE_MAX, a statement whose rows do not fit fails instead. The answer
 * is in the call's arena, but sql_answer_end() must follow. */
struct sql_answer  *sql_answer_new(struct call *c, size_t rows_max);
struct result_sink *sql_answer_sink(struct sql_answer *x);
/* Set the memory account for the row that is being written; NULL: none. */
void                sql_answer_charge_to(struct sql_answer *x, struct mem_account *account);
/* Convert the results with a recoder that outlives them; NULL: none. */
void                sql_answer_recode(struct sql_answer *x, const struct recoder *r);
/* Complete the answer, after the session has been closed. */
void                sql_answer_end(struct sql_answer *x);

#endif
