/* lib/sql/statement/statement_history.h: the bounded history of one statistics entry
 * (statement_stats.h): its runs over time, its errors by SQLSTATE, and its plans. Times are
 * microseconds since 2000. Nothing here yields. */
#ifndef LINERA_SQL_STATEMENT_STATEMENT_HISTORY_H
#define LINERA_SQL_STATEMENT_STATEMENT_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct arena;
struct heap;

/* Two resolutions are kept: the fine one for an hour, the coarse one for a day. A step starts at a
 * multiple of its length, so the steps of all nodes line up. */
enum {
    STATEMENT_FINE_US = 60 * 1000 * 1000,
    STATEMENT_FINE_STEPS = 60,
    STATEMENT_COARSE_US = 30 * STATEMENT_FINE_US,
    STATEMENT_COARSE_STEPS = 48,
    STATEMENT_ERRORS_MAX = 6, /* SQLSTATEs; the least recently seen one is replaced */
    STATEMENT_PLANS_MAX = 4,  /* likewise */
    STATEMENT_RETRIES_US = 10 * STATEMENT_FINE_US,
};

/* The runs that ended in one step. */
struct statement_sample {
    int64_t  start_us;
    uint64_t calls, errors, rows, total_us, max_us;
};

struct statement_error {
    char     sqlstate[6];
    uint64_t count;
    uint64_t recent; /* of those, in the current fine step and the one before it */
    int64_t  last_seen_us;
};

/* An index that would replace a full scan (plan/index_advice.h). */
struct statement_advice {
    const char *create_index; /* NULL: there is no advice */
    uint32_t    table_oid;
    uint32_t    next_key_id; /* of the table then; it grows with each new index */
    uint64_t    table_rows;
};

struct statement_plan {
    uint64_t    identity; /* plan_identity_of() */
    const char *text;     /* without literals; NULL: not saved, or not requested */
    int64_t     first_seen_us, last_seen_us;
    bool        has_returned; /* after another plan had replaced it; it was first seen then */
    bool        is_variant;   /* it alternates with another plan, each for its parameter values */
    uint64_t    runs;
    uint64_t    total_us, min_us; /* of those runs, without their commits */

    struct statement_advice advice;
};

/* What clients did after a serialization failure of the statement. The counts start again after
 * STATEMENT_RETRIES_US without one. */
struct statement_retries {
    uint64_t retried, abandoned;
};

/* A copy of a history, or the sum of several. */
struct statement_past {
    struct statement_sample *samples; /* unordered; a sum may have several for one step */
    struct statement_error  *errors;  /* most frequent first, in a sum */
    struct statement_plan   *plans;   /* most recently run first */
    size_t                   sample_count, error_count, plan_count;
    struct statement_retries retries;
};

struct history_query {
    int64_t  since_us;  /* of the samples, at the start of a step; 0: no history is wanted */
    uint64_t step_us;   /* STATEMENT_FINE_US or STATEMENT_COARSE_US */
    bool     is_summed; /* one sample for all steps */
};

/* Adds the counts, and leaves sum->start_us alone. */
void statement_sample_add(struct statement_sample *sum, const struct statement_sample *x);
struct statement_sample statement_past_total(const struct statement_past *p);

static inline double statement_plan_mean_us(const struct statement_plan *p)
{
    return p->runs > 0 ? (double)p->total_us / (double)p->runs : 0;
}

/* ---- recording, for statement_stats.c ---- */

struct sample_list {
    struct statement_sample *items; /* oldest first */
    size_t                   count, capacity;
};

struct kept_error {
    struct statement_error shown;
    uint64_t               in_last_step; /* the one of shown.last_seen_us */
    int64_t                logged_us;
    uint64_t               held_back; /* failures since then */
};

struct kept_plan {
    struct statement_plan shown; /* owns its strings; identity 0: unused */
    uint64_t              catalog_version;
    int64_t               printed_us, due_us; /* of its text */
};

/* Starts as zeroes. */
struct statement_history {
    struct statement_sample  open; /* the latest fine step, which is in neither list */
    struct kept_plan         plans[STATEMENT_PLANS_MAX]; /* most recently run first */
    struct sample_list       fine, coarse;
    struct kept_error        errors[STATEMENT_ERRORS_MAX];
    struct statement_retries retries;
    int64_t                  retries_us; /* when they last changed */
};

void statement_history_deinit(struct statement_history *h);
/* Close the open step, and open that of `now_us`. */
void statement_history_advance(struct statement_history *h, struct heap *heap, int64_t now_us);

struct kept_error *statement_history_note_error(struct statement_history *h, const char *sqlstate,
                                                int64_t now_us);
void statement_history_note_retry(struct statement_history *h, bool was_retried, int64_t now_us);

/* One run of a plan. */
struct plan_run {
    uint64_t identity, catalog_version;
    int64_t  started_us;
    bool     may_alternate; /* other runs may have other plans, although nothing has changed */
    uint64_t elapsed_us;
};

/* Make the run's plan the first of h->plans. */
void statement_history_switch_plan(struct statement_history *h, const struct plan_run *run);
/* Copies the strings. Does nothing if that plan has been evicted. */
void statement_history_describe_plan(struct statement_history *h, struct heap *heap,
                                     uint64_t identity, const char *text,
                                     const struct statement_advice *advice);

/* In `a`. */
struct statement_past statement_history_copy(const struct statement_history *h, struct arena *a,
                                             const struct history_query *q, int64_t now_us,
                                             bool with_plan_texts);

#endif
