/* lib/sql/exec/scan/chunk_choice.h: tells the storage engine which chunks of a row group a scan
 * needs (storage/block_slice.h). It wants none if the group's bounds exclude all rows, and only
 * those of the pushed-down comparisons if no row passes these. */
#ifndef LINERA_SQL_EXEC_SCAN_CHUNK_CHOICE_H
#define LINERA_SQL_EXEC_SCAN_CHUNK_CHOICE_H

#include "sql/exec/scan/block_filter.h"

/* Borrows the request's members and the filter. */
struct chunk_chooser *chunk_choice_new(struct arena *a, struct column_request request,
                                       const struct block_filter *filter);

/* Call it when the filter may have gained a comparison. */
void chunk_choice_review(struct chunk_chooser *chooser);

#endif
