/* lib/sql/exec/batch_copy.h: copies of batches that outlive their execution. */
#ifndef LINERA_SQL_EXEC_BATCH_COPY_H
#define LINERA_SQL_EXEC_BATCH_COPY_H

#include "sql/datum.h"

/* The live rows and their values, in `a`. */
struct batch batch_copy(struct arena *a, const struct batch *b);
/* About how many bytes that takes. */
size_t       batch_copy_size(const struct batch *b);

#endif
