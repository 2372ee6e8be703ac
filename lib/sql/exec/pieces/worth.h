/* lib/sql/exec/pieces/worth.h: where linera.distribution = auto expects pieces to gain. The figures
 * behind the rules come from tests/bench/distribution. */
#ifndef LINERA_SQL_EXEC_PIECES_WORTH_H
#define LINERA_SQL_EXEC_PIECES_WORTH_H

#include "sql/exec/pieces/fragment.h"

struct kv;

enum { PIECE_MEMORY = 16 << 20 };

/* From the plan alone. `op` is the top of the fragment. */
bool fragment_is_worth_it(const struct op *op, const struct fragment_source *f);
/* What linera.distribution = forced asks instead: a piece cannot spill. */
bool has_memory_for_a_piece(const struct op *op);
/* For each partition of a family scan, after so many others. */
bool partition_is_worth_it(const struct plan_node *family, const struct plan_node *scan,
                           size_t count_before);
/* For so many ranges, of which the gateway would read `own_count` itself. */
bool placement_is_worth_it(size_t range_count, size_t own_count);
/* Whether its pieces may look rows up and probe buckets. */
bool probes_are_worth_it(const struct fragment_source *f, size_t range_count, const struct kv *kv);

#endif
