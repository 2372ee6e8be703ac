/* lib/sql/statement/statement_stats.h: execution statistics, like pg_stat_statements. There is one
 * entry per statement fingerprint (parse/fingerprint.h), database and user. Each worker has its own
 * table, which is bounded and evicts the least recently run entry. */
#ifndef LINERA_SQL_STATEMENT_STATEMENT_STATS_H
#define LINERA_SQL_STATEMENT_STATEMENT_STATS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "sql/statement/statement_history.h"

struct arena;
struct heap;
struct metric_histogram;
struct statement_entry;
struct statement_stats;

struct statement_stats *statement_stats_new(struct heap *heap, size_t count_max);
/* Entries that are still referenced are freed by their last statement_entry_unref(). Accepts
 * NULL. */
void                    statement_stats_free(struct statement_stats *s);

/* Find or create the entry of `text`, and return a reference. Frequent statements keep the
 * reference, because the lookup scans the text. `group` is the resource group or 0; it separates
 * tenants that have used the same names. */
struct statement_entry *statement_stats_get(struct statement_stats *s, const char *database,
                                            const char *user, uint32_t group, slice text);
void                    statement_entry_unref(struct statement_entry *e); /* Accepts NULL. */

/* One run of a statement. */
struct statement_run {
    uint64_t    elapsed_us, rows;
    uint64_t    remote_calls; /* requests to other nodes */
    int64_t     started_us;   /* since 2000 */
    bool        failed;
    bool        plan_reused; /* an earlier run created its plan */
    const char *application; /* may be NULL */
};

/* Record a run. If the entry has been evicted, it is added again, so *e may change. This is on the
 * path of every statement, and costs a few additions. */
void statement_stats_note(struct statement_stats *s, struct statement_entry **e,
                          const struct statement_run *run);

enum { STATEMENT_TABLES_MAX = 4, STATEMENT_APPLICATIONS_MAX = 4 };

/* ---- plans and errors ----
 *
 * The node that runs a statement records these, even if another node counts its calls. Times are
 * since 2000. */

/* Record a run of a plan; *e may change as above. Returns whether the plan's text is wanted: once
 * the statement has cost far more than printing a plan does, and again when the text is a minute
 * old or the catalog has changed. */
bool statement_stats_note_plan(struct statement_stats *s, struct statement_entry **e,
                               const struct plan_run *run, bool is_large_run);

struct plan_description {
    uint64_t                identity;
    slice                   text;   /* without literals */
    const uint32_t         *tables; /* the first few are kept */
    size_t                  table_count;
    struct statement_advice advice;
};

/* Copies everything. */
void statement_stats_keep_plan(struct statement_stats *s, struct statement_entry *e,
                               const struct plan_description *plan);

/* Record an error, and return whether to log it: once in ten seconds for each entry and SQLSTATE,
 * and ten times a second in all. *held_back: the errors like it since the last one was logged. */
bool        statement_stats_note_error(struct statement_stats *s, struct statement_entry *e,
                                       const char *sqlstate, int64_t now_us, uint64_t *held_back);
uint64_t    statement_entry_id(const struct statement_entry *e);
/* The fingerprint of that entry, valid until a yield; NULL: it was evicted. Takes linear time. */
const char *statement_stats_text(const struct statement_stats *s, uint64_t id);

/* ---- whether clients retry ----
 *
 * A transaction is known by its *opening*, a nonzero hash of its first query and that query's
 * values. It counts as retried if one with the same opening begins on the node within five seconds.
 * `node` is the root server's table, which any worker may pass, and which must outlive `s`. */

void statement_stats_note_opening(struct statement_stats *node, uint64_t opening);
/* The entry's statement has ended that transaction with a serialization failure. If there are many,
 * only a sample of them is watched. */
void statement_stats_await_retry(struct statement_stats *s, struct statement_stats *node,
                                 struct statement_entry *e, uint64_t opening, int64_t now_us);
/* Count the watched transactions whose time is over. Call it before listing histories. */
void statement_stats_count_retries(struct statement_stats *s, int64_t now_us);

/* ---- lists ---- */

/* The sort key of a list. The order is descending. */
enum statement_order {
    STATEMENTS_BY_TOTAL_TIME,
    STATEMENTS_BY_MEAN_TIME,
    STATEMENTS_BY_CALLS,
    STATEMENTS_BY_LAST_SEEN
};

struct statement_info {
    uint64_t    id;                     /* a hash of fingerprint, database and user */
    const char *database, *user, *text; /* in the arena */
    uint32_t    group;
    uint64_t    calls, errors, rows, plans_reused, remote_calls;
    uint64_t    total_us, min_us, max_us, p50_us, p99_us;
    double      deviation_us;
    int64_t     last_seen_us;                             /* start of the latest run, since 2000 */
    uint64_t    rank;                                     /* the value of the sort key */
    const char *plan;                                     /* NULL: not saved, or not requested */
    uint32_t    tables[STATEMENT_TABLES_MAX];             /* of that plan; ends at a 0 */
    const char *applications[STATEMENT_APPLICATIONS_MAX]; /* some that ran it; ends at a NULL */

    struct statement_past past; /* empty unless it was requested */

    /* Needed to merge the entries of several nodes. */
    double                         squares_us;
    const struct metric_histogram *times_us; /* in a node's own list: valid until a yield */
    const uint64_t                *nodes;    /* after a merge: the nodes whose clients ran it */
    size_t                         node_count;
};

/* A page of the list: the entries after the last (rank, id) of the previous page. */
struct statement_page {
    enum statement_order order;
    bool                 has_after;
    uint64_t             after_rank, after_id;
    size_t               limit;
    const uint64_t      *ids;        /* only these, with the texts of their plans */
    size_t               id_count;   /* 0: any, without those texts */
    bool                 with_plans; /* also the entries that have a plan or errors, and no calls */
    struct history_query history;
    int64_t              now_us; /* for the history */
};

/* Returns the *count entries of the page; *more reports whether others follow. `a` must have no
 * account. */
struct statement_info *statement_stats_list(const struct statement_stats *s, struct arena *a,
                                            const struct statement_page *page, size_t *count,
                                            bool *more);
/* Whether the entry belongs to this page or a later one. */
bool     statement_is_on_page(const struct statement_info *x, const struct statement_page *page);
/* Compute the quantiles and the deviation from the other fields. */
void     statement_info_derive(struct statement_info *x);
/* Set their ranks, and sort them in list order. */
void     statement_infos_sort(struct heap *heap, struct statement_info *infos, size_t count,
                              enum statement_order order);
/* The number of entries evicted since startup. */
uint64_t statement_stats_evicted(const struct statement_stats *s);

/* Remove the entries of that database, user and id; "" and 0 stand for all. */
void    statement_stats_reset(struct statement_stats *s, const char *database, const char *user,
                              uint64_t id, int64_t now_us);
/* When all entries were removed last, since 2000; 0: never. */
int64_t statement_stats_reset_us(const struct statement_stats *s);

#endif
