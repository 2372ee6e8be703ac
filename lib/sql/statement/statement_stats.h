/* lib/sql/statement/statement_stats.h: what statements cost, one entry for each kind: the statement's
 * fingerprint (parse/fingerprint.h), its database and its user. Of a node's worker; bounded in
 * number: the kind that was not run for longest makes room. */
#ifndef LINERA_SQL_STATEMENT_STATEMENT_STATS_H
#define LINERA_SQL_STATEMENT_STATEMENT_STATS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct arena;
struct heap;
struct metric_histogram;
struct statement_entry;
struct statement_stats;

struct statement_stats *statement_stats_new(struct heap *heap, size_t count_max);
/* Entries that are still held are freed by their last statement_entry_unref(). Accepts NULL. */
void                    statement_stats_free(struct statement_stats *s);

/* The entry of `text`, made when there is none; the caller holds a reference. Statements that run
 * often keep it, so that this look-up (a scan of the text) is not paid each time. */
struct statement_entry *statement_stats_get(struct statement_stats *s, const char *database,
                                            const char *user, slice text);
void                    statement_entry_unref(struct statement_entry *e); /* Accepts NULL. */

/* One run of a statement. */
struct statement_run {
    uint64_t elapsed_us, rows;
    int64_t  started_us; /* since 2000 */
    bool     failed;
    bool     plan_reused; /* its plan was made by an earlier run */
};

/* Count it. An entry that made room for others while its holder did not run counts among the
 * newest again: *e may be exchanged. A few additions: this is on the path of every statement. */
void statement_stats_note(struct statement_stats *s, struct statement_entry **e,
                          const struct statement_run *run);

enum { STATEMENT_TABLES_MAX = 4 };

/* Note a run of its plan, and tell whether to keep that plan: once the kind has cost far more than
 * printing a plan does, and again when the kept one is a minute old. `now_us` is since 2000. */
bool statement_entry_wants_plan(struct statement_entry *e, int64_t now_us, bool is_large_run);
/* Copies the text, which has no literals, and the first OIDs of the plan's tables. */
void statement_stats_keep_plan(struct statement_stats *s, struct statement_entry *e, int64_t now_us,
                               slice plan, const uint32_t *tables, size_t table_count);

/* What lists are sorted by, largest first. */
enum statement_order {
    STATEMENTS_BY_TOTAL_TIME,
    STATEMENTS_BY_MEAN_TIME,
    STATEMENTS_BY_CALLS,
    STATEMENTS_BY_LAST_SEEN
};

struct statement_info {
    uint64_t    id;                     /* a hash of fingerprint, database and user */
    const char *database, *user, *text; /* of the arena */
    uint64_t    calls, errors, rows, plans_reused;
    uint64_t    total_us, min_us, max_us, p50_us, p99_us;
    double      deviation_us;
    int64_t     last_seen_us;                 /* when the newest run began, since 2000 */
    uint64_t    rank;                         /* what the list is sorted by */
    const char *plan;                         /* NULL: none was kept, or none was asked for */
    uint32_t    tables[STATEMENT_TABLES_MAX]; /* of that plan, up to a 0 */

    /* What is needed to add up the entries of several nodes. */
    double                         squares_us;
    const struct metric_histogram *times_us; /* in a node's own list: until the caller yields */
    const uint64_t                *nodes;    /* in a sum: those whose clients have run it */
    size_t                         node_count;
};

/* A page of the list: what stands behind the (rank, id) of the page before. */
struct statement_page {
    enum statement_order order;
    bool                 has_after;
    uint64_t             after_rank, after_id;
    size_t               limit;
    uint64_t             id;         /* only this one, with its plan; 0: any, without plans */
    bool                 with_plans; /* also the entries that have a plan and no calls */
};

/* The entries of the page, *count of them; *more tells whether there are others behind. `a` must have
 * no account. */
struct statement_info *statement_stats_list(const struct statement_stats *s, struct arena *a,
                                            const struct statement_page *page, size_t *count,
                                            bool *more);
/* Whether the page or a later one has it. */
bool     statement_is_on_page(const struct statement_info *x, const struct statement_page *page);
/* Compute the quantiles and the deviation from the other fields. */
void     statement_info_derive(struct statement_info *x);
/* Set their ranks, and sort them as a list is sorted. */
void     statement_infos_sort(struct heap *heap, struct statement_info *infos, size_t count,
                              enum statement_order order);
/* Entries that made room for others since the start. */
uint64_t statement_stats_evicted(const struct statement_stats *s);

/* Remove the entries of that database, user and id; "" and 0 stand for all. */
void    statement_stats_reset(struct statement_stats *s, const char *database, const char *user,
                              uint64_t id, int64_t now_us);
/* When all entries were removed last, since 2000; 0: never. */
int64_t statement_stats_reset_us(const struct statement_stats *s);

#endif
