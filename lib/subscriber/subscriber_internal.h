/* lib/subscriber/subscriber_internal.h: the state of a node's subscriber and of one running
 * subscription. */
#ifndef LINERA_SUBSCRIBER_SUBSCRIBER_INTERNAL_H
#define LINERA_SUBSCRIBER_SUBSCRIBER_INTERNAL_H

#include "base/metrics.h"
#include "sql/catalog/replication/subscription.h"
#include "sql/ddl/standby/standby.h"
#include "sql/session/commands/utility.h"
#include "subscriber/apply.h"
#include "subscriber/source.h"

struct subscriber_node {
    struct subscription_host host; /* first */
    struct sql_server       *root;
    struct allowed_sources   allowed;
    struct metrics          *metrics;
    struct metric_gauge     *differences;
};

/* statements.c */
status MAY_YIELD subscription_statement_run(const struct subscription_host *h,
                                            struct sql_session *s, const PgQuery__Node *node)
    MUST_CHECK;
struct source_options source_options_of(const struct subscriber_node *s,
                                        const struct sql_context *c, struct arena *a,
                                        const struct named_desc *n, const subscription_record *r);

/* A source that is silent for so long has failed: it is asked for replies much earlier. The time
 * doubles with each attempt that ends so. */
enum { SILENCE_US = 20 * 1000 * 1000 };
/* The first major version with row filters and column lists. */
enum { FILTERS_VERSION_MIN = 15 };

/* One attempt to run a subscription, from loading its state until an error. */
struct apply_worker {
    const struct subscriber_node *subscriber;
    struct sql_server            *server;
    struct env                   *env;
    struct arena                 *arena;
    struct job_step              *step;
    subscription_record          *record;
    uint32_t                      owner_oid;
    progress_record      *progress;     /* newer than the stored one, but has only committed work */
    struct umap           tables;       /* OID -> subscribed_table * */
    struct umap           new_pairings; /* those of them that the open transaction must store */
    /* A set: the source's tables that a migration has left out. It outlives the attempt. */
    struct umap          *left_out;
    struct source_options source_options;
    struct standby       *standby; /* with follow_schema, once the primary has sent its catalog */
    uint64_t              standby_lsn;      /* the position of that catalog */
    struct source        *stream;           /* NULL: not streaming */
    uint64_t              stored_lsn;       /* an applied_lsn that has committed */
    uint64_t              rows;             /* written, as in job_record.done */
    uint64_t              rows_copying;     /* not yet committed */
    uint64_t              single_until_lsn; /* transactions up to here are applied one by one */
    uint64_t              batch_lsn;   /* the commit LSN of the open batch's last transaction */
    size_t                batch_count; /* its transactions */
    bool                  is_copying;
    bool            has_new_tables; /* the attempt must end, so that the next one copies them */
    bool            has_heard;      /* from the source, since the last feedback */
    bool            is_healthy;     /* it has worked for a few seconds */
    uint64_t        busy_until_us;  /* after this, the last batch's lag is outdated */
    struct buf      differences;    /* as in progress_record, but newer */
    size_t          difference_count;
    status          result;
    bool            has_ended;
    struct env_cond ended;
};

/* ---- worker.c ---- */

/* The step function of the job kind. */
status MAY_YIELD worker_step(void *subscriber, struct job_step *step) MUST_CHECK;
/* Run `fn` in a transaction with the settings of a replica, and commit. It is not retried, because
 * it consumes its input. */
status MAY_YIELD worker_transact(struct apply_worker *w, background_fn *fn, void *arg) MUST_CHECK;
/* The last step of such a transaction: store `p` as the checkpoint. NO_DATA: the subscription
 * has been changed or paused, or has another worker. */
status MAY_YIELD worker_checkpoint(struct apply_worker *w, struct sql_context *c, struct arena *a,
                                   const progress_record *p) MUST_CHECK;

/* ---- gaps.c: the errors are WRONG_STATE, which pauses the subscription ---- */

/* Disregard the changes that may have been missed so far. */
void             gaps_accept(struct env *env, struct txn_system *txns, progress_record *p);
/* `p` has just taken its applied_lsn from the stream. */
void             gaps_note_position(const struct apply_worker *w, progress_record *p);
status           gaps_check_recovery(const struct apply_worker *w) MUST_CHECK;
/* Before w->stream starts at *lsn, the applied position. Raises that to the slot's position. */
status MAY_YIELD gaps_check_slot(struct apply_worker *w, uint64_t *lsn) MUST_CHECK;

/* ---- pairing.c: the errors of the checks are WRONG_STATE too ---- */

/* Pair the tables that are about to be copied from this snapshot. If it is NULL, pair those without
 * a pairing by the source's current catalog. `version` is the source's. */
status MAY_YIELD pairing_begin(struct apply_worker *w, int version, const char *snapshot)
    MUST_CHECK;
/* `t` has the name of `r`. It must be the table that has received the changes of `r` so far. */
status pairing_check_table(struct apply_worker *w, struct sql_context *sql, struct arena *a,
                           const struct stream_change *c, const struct stream_relation *r,
                           const struct table_desc *t) MUST_CHECK;
/* Before `c` is applied to the subscribed table `t`. Updates its pairing. */
status MAY_YIELD pairing_check_columns(struct apply_worker *w, struct arena *a,
                                       const struct stream_change   *c,
                                       const struct stream_relation *r, const struct table_desc *t)
    MUST_CHECK;
/* Write the updated pairings, after worker_checkpoint(). */
status MAY_YIELD pairing_store(struct apply_worker *w, struct sql_context *c, struct arena *a)
    MUST_CHECK;

/* ---- differences.c ---- */

/* A fiber that keeps w->differences up to date until it is cancelled. */
void differences_main(struct env *env, void *worker);
/* It also updates the node's metric. */
void differences_set_count(struct apply_worker *w, size_t count);

/* ---- catalog_follow.c ---- */

/* Only a migration owns the schema linera_migrate. Elsewhere, any role could have written its objects. */
static inline bool subscription_is_migration(const subscription_record *r)
{
    return r->n_publications == 1 && strcmp(r->publications[0], "linera_migrate") == 0;
}

/* Update w->left_out, at every poll. */
status MAY_YIELD catalog_watch(struct apply_worker *w, struct source *s) MUST_CHECK;
/* Repeat the changes of a migration's source that can be followed. Some enable others, so call it again
 * after *has_changed. `s` is an ordinary connection. */
status MAY_YIELD catalog_follow(struct apply_worker *w, struct source *s, bool is_streaming,
                                bool *has_changed) MUST_CHECK;

/* ---- standby.c: a subscription with follow_schema ---- */

/* Whether it must create its objects, or copy a table, before it streams. */
bool             standby_needs_copy(const struct apply_worker *w);
/* w->standby has learned the primary's catalog: pair it, or create all objects. */
status MAY_YIELD standby_start(struct apply_worker *w) MUST_CHECK;
/* A row or a message. */
status MAY_YIELD standby_apply(struct standby_batch *b, const struct stream_change *c) MUST_CHECK;
/* After the batch has changed the schema: make w->tables the tables that exist. */
status MAY_YIELD standby_update_tables(struct apply_worker *w, struct sql_context *c,
                                       struct arena *a, bool are_ready) MUST_CHECK;
/* After an error, with the job locked: have the next attempt copy standby_stale_table(). */
status MAY_YIELD standby_note_stale_table(struct apply_worker *w, struct sql_context *c,
                                          struct arena *a) MUST_CHECK;
/* Replace the table's rows. `source` is a replication connection. *rows grows as they arrive. */
status MAY_YIELD standby_copy_table(struct apply_worker *w, struct source *source,
                                    struct sql_context *c, struct arena *a, uint32_t oid,
                                    uint64_t *rows) MUST_CHECK;

/* ---- other files ---- */

/* table_copy.c: copy the tables that are not ready. */
status MAY_YIELD tables_copy(struct apply_worker *w) MUST_CHECK;
/* follow.c: connect only for the primary's catalog. */
status MAY_YIELD stream_fetch_catalog(struct apply_worker *w) MUST_CHECK;
/* follow.c: open w->stream, and apply it. It succeeds only when it has reached the stop LSN. */
status MAY_YIELD stream_follow(struct apply_worker *w) MUST_CHECK;
/* follow.c: tell the source the applied position. Only the stored one counts as flushed. */
status MAY_YIELD stream_acknowledge(struct apply_worker *w, bool wants_reply) MUST_CHECK;

#endif
