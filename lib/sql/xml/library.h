/* lib/sql/xml/library.h: calls of libxml2. For lib/sql/xml only.
 *
 * A task allocates from a budget. When that is spent, or the statement is cancelled, the allocator leaves the
 * task by a long jump, because the library does not survive a failed allocation everywhere. So a task holds
 * nothing but memory of libxml2, which it need not free, and it may be run again from its start. */
#ifndef LINERA_SQL_XML_LIBRARY_H
#define LINERA_SQL_XML_LIBRARY_H

#include <libxml/parser.h>

#include "sql/xml/internal.h"

struct xml_run;

/* It may run on another thread: it reads `arg`, and makes no status. */
typedef void xml_task_fn(struct xml_run *run, const void *arg);

struct xml_task {
    xml_task_fn *fn;
    const void  *arg;
    size_t       input_size; /* of all its texts */
    bool         is_linear;  /* its work grows only with that size */
};

/* *out is what the task has put, in `a`: read it with xml_next_item(). The task's own error, OUT_OF_MEMORY,
 * CANCELLED, or LIMIT_EXCEEDED if it needs far more memory than its input. `c` may be NULL. */
status MAY_YIELD xml_run(struct sql_context *c, struct arena *a, const struct xml_task *task,
                         slice *out) MUST_CHECK;
/* False behind the last. An item that is null has no data. */
bool             xml_next_item(slice *items, slice *out);

/* ---- inside a task ---- */

/* Add an item to the result; NULL is null. */
void           xml_put_item(struct xml_run *run, const xmlChar *text);
/* End the task with an error, whose detail is the library's last message. Both texts are constants. */
_Noreturn void xml_fail(struct xml_run *run, const char *sqlstate, const char *message);
/* A copy with a zero byte behind it. */
xmlChar       *xml_copy(slice text);
/* NULL: it is not well-formed. With `is_strict` its namespaces must be sound too. */
xmlDoc        *xml_read(slice text, int options, bool is_strict);

#endif
