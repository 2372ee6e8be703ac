/* lib/sql/exec/parallel/morsels.h: where the keys of a scan are cut. */
#ifndef LINERA_SQL_EXEC_PARALLEL_MORSELS_H
#define LINERA_SQL_EXEC_PARALLEL_MORSELS_H

#include "kv/write_set.h"
#include "sql/exec/op.h"

/* In how many leading parts of the scan's key the rows of each group of the aggregate agree; 0: in none
 * that helps. The scan lies on the path of its left inputs. */
size_t parts_that_groups_share(const struct op *aggregate, const struct op *scan);

struct morsel_request {
    struct op *scan;      /* as scan_spans() needs it */
    size_t     count;     /* at most, if its spans are fewer */
    size_t     key_parts; /* keys that agree in so many parts stay together */
};

struct morsels {
    struct kv_span *spans; /* in the order of the scan; none is empty */
    size_t          count; /* 0: the scan cannot be cut */
    bool            are_led_here;
};

/* *out is in `a`. The scan can still give its rows. */
status MAY_YIELD morsels_cut(const struct morsel_request *r, struct arena *a, struct morsels *out)
    MUST_CHECK;

#endif
