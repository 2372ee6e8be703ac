/* lib/sql/plan/cost/bulk.h: cost corrections for large inputs. For sql/plan only.
 *
 * The weights in planner_internal.h are right for a few rows, where everything runs row by row.
 * Large scans and hash joins are vectorized, so one lookup then costs as much as scanning hundreds
 * of rows. Therefore work that stays row by row pays a surcharge from its thousandth row on. Small
 * plans pay none. */
#ifndef LINERA_SQL_PLAN_COST_BULK_H
#define LINERA_SQL_PLAN_COST_BULK_H

#include "sql/plan/planner_internal.h"

#define BULK_FROM     1000.0
#define BULK_LOOKUP   250.0 /* a point read */
#define BULK_WIDE_ROW 50.0  /* a scanned row that is too wide for column blocks */
#define BULK_ENTRY    20.0  /* an entry of an index that has no column blocks */
#define BULK_LOOP     15.0  /* a left row of a loop over materialized rows */
#define BULK_PAIR     2.0   /* a pair that such a loop compares */
#define BULK_MERGE    6.0   /* a row of either side of a merge join */
#define BULK_BUILD    2.0   /* a row of a hash join's table */
#define BULK_SPILL    10.0  /* a row that a hash join spills and reads back */
#define BULK_DROPPED  0.5   /* saved per row that a join filter drops */

/* Whether it locks or writes rows. A scan instead of lookups would then conflict with all writers
 * of its table. */
bool   level_locks_rows(const struct level *lv);
/* How many of `count` steps pay a surcharge. */
double in_bulk(const struct level *lv, double count);
/* The surcharge for reading so many entries of the scan's index, if it reads them one by one. */
double entries_surcharge(const struct level *lv, const struct plan_scan *s, double entries);
/* Add the surcharge to a scan with these numbers of seeks, row fetches and index entries. */
void   charge_scan(const struct level *lv, struct plan_node *scan, double seeks, double fetches,
                   double entries);
/* The cost of running a scan once for each of `runs` rows. With `wants_one` each run ends at its
 * first row. */
double cost_of_runs(const struct level *lv, const struct plan_node *scan, double runs,
                    bool wants_one);
/* The cost of one run of a plan among many runs. */
double cost_when_repeated(const struct plan_node *n);
bool   hash_table_spills(const struct level *lv, double rows);
/* The surcharge of a hash join. `probed`: the rows of the other side that no filter drops. */
double hash_surcharge(const struct level *lv, double built, double probed);
/* The cost of the correlated subqueries in the relation's own conditions, for a scan that reads
 * `rows` rows and has this filter, which may be NULL. */
double cost_of_subqueries(struct level *lv, const struct rel *r, struct expr *filter, double rows);

#endif
