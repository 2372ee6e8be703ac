/* lib/sql/write/write_internal.h: the state of a write session and its event queue; for this folder
 * only. An *event* is a check, a foreign key action or an AFTER trigger that runs when the
 * statement ends. */
#ifndef LINERA_SQL_WRITE_WRITE_INTERNAL_H
#define LINERA_SQL_WRITE_WRITE_INTERNAL_H

#include "base/hmap.h"
#include "sql/catalog/trigger.h"
#include "sql/write/members.h"
#include "sql/write/trigger_batch.h"

enum { CASCADE_DEPTH_MAX = 256 };

/* The kinds of events. */
enum fk_event_kind {
    FK_CHILD,    /* check that a referencing row's parent exists */
    FK_PARENT,   /* a referenced row was deleted, or its key changed */
    FK_CONFLICT, /* a row may conflict with another under a deferrable key or exclusion constraint */
    FK_TRIGGER,  /* an AFTER trigger fires */
};

struct trigger_event {
    const struct trigger_desc *trigger;
    unsigned                   event;
    slice                      old_row, new_row; /* packed; empty: there is none */
    struct trigger_group      *group;
    uint64_t                   end; /* statement trigger: which of its group's ends */
    /* If the count is not 0, the event stands for these entries of the session's spool, each with a
     * trigger and rows. */
    uint64_t                   spooled_first, spooled_count;
    const struct table_row    *stored; /* OLD of a BEFORE trigger on a table; else NULL */
};

struct fk_event {
    struct fk_event              *next;
    enum fk_event_kind            kind;
    const struct table_desc      *child;
    const struct constraint_desc *constraint;
    struct write_target          *target;     /* the table that changed */
    datum                        *old_values; /* of the constraint's columns; PARENT */
    bool                          deletes;
    bool                          skips_action; /* see sql_context.skips_fk_actions */
    bool                          is_due;       /* it was deferred, and must run now */
    bool                  is_cleared; /* FK_CONFLICT: a batched check has found no conflict */
    datum                *new_values; /* NULL when the row is deleted */
    bool                 *new_nulls;
    slice                 row_key; /* FK_CHILD, FK_CONFLICT: to check that the row still exists */
    int                   depth;
    struct scanned_rows  *children; /* PARENT: found by a scan for several events; else NULL */
    struct fk_event      *whole;    /* PARENT: the original, if this is a partition's copy */
    struct trigger_event *trigger;  /* TRIGGER; its `constraint` has only OID, name and timing */
};

/* A partitioned table above a partition, which foreign keys reference. */
struct write_ancestor {
    const struct table_desc *desc;
    const int16_t           *columns;            /* maps its columns to the partition's */
    struct table_row         rows[2];            /* buffers for an old and a new row */
    bool                     contains_statement; /* it is the named table, or an ancestor of it */
    struct write_ancestor   *next;               /* further up */
};

struct write_target {
    bool                    *used_columns; /* write_used_columns(); computed on demand */
    struct write_session    *session;
    const struct write_plan *plan;
    struct table            *table;
    struct eval_context      eval;
    struct eval            **checks, **generated;
    bool                     has_fks, has_exclusions;
    bool                     was_logged; /* statement_log_wants_rows(), when it was opened */
    struct write_target     *next;
    struct arena            *scratch;
    struct trigger_set      *triggers;        /* NULL: none is enabled */
    struct arena            *trigger_scratch; /* NULL: the table has no triggers */
    /* conflicts.c: changes whose check is pending. */
    struct exclusion_case   *cases;
    size_t                   case_count, case_capacity, change_count;
    struct arena            *case_arena; /* NULL before the first */
    /* The rows that actions of foreign keys have changed, and that their last search has read. */
    struct action_counts {
        uint64_t updated, deleted;
    } acted, acted_before; /* acted_before: at the start of a speculation */
    uint64_t                 rows_searched;
    /* members.c */
    struct write_inherit    *inherit; /* NULL: it can have no members */
    struct write_target     *named;   /* whose member it is; else NULL */
    struct write_member     *member;  /* likewise */
    struct write_ancestor   *ancestors;
    struct partition_bounds *bounds;    /* NULL until a row is checked */
    bool                     is_moving; /* the current change is one half of a move */
};

static inline const struct table_desc *target_desc(const struct write_target *t)
{
    return t->plan->layout->desc;
}

/* The state of trigger_batch.c while a statement writes its rows, or a round of events runs. */
struct batching {
    struct trigger_batch batch;
    unsigned             takes;       /* TRIGGER_BEFORE or TRIGGER_AFTER */
    struct write_target *named;       /* BEFORE: the target of the statement */
    struct query        *query;       /* likewise */
    size_t               first_alone; /* triggers left to fire before batching starts */
    size_t               calls;       /* batched calls since one was refused */
    size_t               misses;      /* consecutive batches with too few calls */
};

/* What speculation.c has learned from items that ran normally, and from earlier speculations. */
struct speculating {
    uint64_t trigger_calls;
    size_t   items, last_costly; /* those that have called triggers; the last with round trips */
    bool     is_due;
    size_t   pause;    /* items left to run without speculation */
    size_t   window;   /* 0 before the first speculation */
    unsigned failures; /* consecutive */
};

struct write_session {
    struct sql_context   *c;
    struct arena         *a;
    struct write_target  *targets; /* all, also those that cascades opened */
    struct fk_event      *events, **events_tail;
    struct fk_event      *round;       /* taken from `events`: the running one and the rest */
    size_t                event_count; /* ever queued */
    /* CHILD events of a large statement, whose parents at other nodes are looked up in one
     * batch. */
    struct fk_event      *unchecked, **unchecked_tail;
    size_t                unchecked_count;
    struct arena         *unchecked_arena; /* NULL before the first */
    struct key_matches   *matches;         /* of the foreign keys used so far */
    int                   depth;           /* of the running cascade */
    struct trigger_group *groups;          /* the newest first */
    bool                  has_fired; /* a trigger may have written what reads do not see yet */

    /* The events of row triggers (trigger_queue.c). */
    struct arena        *packed;    /* the current change's rows; NULL: no table has triggers */
    size_t               kept_size; /* of the events that are in memory */
    struct cursor_rows  *spool;     /* the others; NULL: there are none */
    uint64_t             spool_count;
    struct fk_event     *spooling;    /* stands for the last of them */
    struct trigger_rows *series_rows; /* buffer for a series of firings; NULL until needed */
    struct batching      batching;
    struct speculating   speculating;

    /* How the tables differ from what the events of a round see (events.c). */
    uint64_t    view;           /* incremented whenever search results become stale */
    struct umap revised;        /* rows that actions have changed, by a hash of a foreign key */
    struct umap scanned;        /* by the key of a partition: the search that has scanned it last */
    bool        has_acted;      /* an action has written what reads do not see yet */
    bool        has_vanished;   /* the running event has missed a row that the view shows */
    bool        has_moved_rows; /* to other partitions, where reads do not see them yet */
    bool        moves_own_row;  /* the running action changes a row of this transaction */

    struct txn_scan_time scan_time; /* SNAPSHOT: of the prefetched searches for children, or zero */
    struct parent_cache *parents;   /* NULL: none is kept */
};

/* ---- foreign_key_cache.c: the parents that the statement has found and locked ---- */

/* `values` are those of the child's columns, in the order of the constraint. */
bool fk_parent_is_known(const struct write_target *child, const struct constraint_desc *k,
                        const datum *values);
void fk_remember_parent(const struct write_target *child, const struct constraint_desc *k,
                        const datum *values);
/* Free the cache, and remember no further parents. */
void fk_forget_parents(struct write_session *s);

/* The target for a table that a cascade reaches. */
status write_target_for(struct write_session *s, const struct table_desc *t,
                        struct write_target **out) MUST_CHECK;

/* As write_target_open(), for a member of `named`. */
status write_target_open_below(struct write_session *s, const struct write_plan *p,
                               struct write_target *named, struct write_target **out) MUST_CHECK;

/* The part of fk_note() for the foreign keys that reference tables above a partition. */
status MAY_YIELD fk_note_above(struct write_target *t, const struct table_row *old,
                               const struct table_row *row) MUST_CHECK;
/* Queue the foreign key events for a change. `old` is NULL for an insert, and `row` for a
 * delete. */
status fk_note(struct write_target *t, const struct table_row *old, const struct table_row *row)
    MUST_CHECK;
/* Announce the requests of the list's first events for prefetching (txn/batch.h). *rest is the
 * event after them. */
status MAY_YIELD fk_expect(struct write_session *s, struct fk_event *events, struct fk_event **rest)
    MUST_CHECK;
/* Run or defer a list of events, in order. `count` is their approximate number. */
status MAY_YIELD fk_run_all(struct write_session *s, struct fk_event *events, size_t count)
    MUST_CHECK;
/* Queue an event for the end of the statement. */
struct fk_event *fk_event_new(struct write_target *t, enum fk_event_kind kind);
/* Whether the event is deferred to the end of the transaction. */
bool             fk_may_wait(const struct fk_event *e);
/* Whether the constraint is currently deferred to the commit. */
bool   constraint_is_deferred(const struct sql_context *c, const struct constraint_desc *k);
/* Defer an event to the end of the transaction. */
status deferred_add(struct deferred_checks *d, const struct fk_event *e) MUST_CHECK;

/* ---- trigger.c ---- */

status MAY_YIELD trigger_plan_new(struct sql_context *c, struct arena *a,
                                  const struct table_desc *t, const struct trigger_plan **out)
    MUST_CHECK;
status           trigger_set_open(struct write_target *t) MUST_CHECK;
/* In place of fk_note() where triggers are enabled: both kinds of events, in their order. */
status MAY_YIELD trigger_note(struct write_target *t, const struct table_row *old,
                              const struct table_row *row) MUST_CHECK;
/* Fire an AFTER trigger. */
status MAY_YIELD trigger_fire(struct write_target *t, const struct trigger_event *e) MUST_CHECK;
/* The same for a series of consecutive events like `e`, as far as the batch accepts them. */
status MAY_YIELD trigger_fire_series(struct write_target *t, const struct trigger_event *e,
                                     struct trigger_series *series) MUST_CHECK;

/* Save the state of the session's trigger groups in `a`, and restore it. `newest` is the saved
 * s->groups. */
struct trigger_group *trigger_groups_save(const struct write_session *s, struct arena *a);
void                  trigger_groups_restore(struct write_session *s, struct trigger_group *newest,
                                             const struct trigger_group *saved);

/* ---- trigger_batch.c ---- */

/* Run the pending inserts. Takes ownership of `later`, as batch_end() does. */
status MAY_YIELD batch_run_inserts(struct write_session *s, status later) MUST_CHECK;
/* Whether the statement's first triggers still fire one by one, before batching starts. */
bool             batch_is_untried(const struct write_session *s);
/* As triggers_begin_batch() and triggers_end_batch(), for `count` events. */
void             batch_begin_events(struct write_session *s, size_t count);
status MAY_YIELD batch_end(struct write_session *s, status st) MUST_CHECK;
/* Whether batch_call() is worth trying. An INSTEAD OF trigger counts as TRIGGER_BEFORE. */
bool batch_takes(const struct write_session *s, const struct trigger_desc *g, unsigned timing);
/* As call_batched of struct routine_calls. */
status MAY_YIELD batch_call(struct write_session *s, const struct trigger_call *call,
                            struct trigger_series *series, struct arena *a, slice *result)
    MUST_CHECK;
/* Before an event that is not a trigger: run the pending inserts, if the event could notice
 * them. */
status MAY_YIELD batch_before_check(struct write_session *s, const struct fk_event *e) MUST_CHECK;

/* ---- trigger_queue.c ---- */

/* The event's rows are copied. `timing` lives as long as the session. */
status MAY_YIELD trigger_queue(struct write_target *t, const struct constraint_desc *timing,
                               const struct trigger_event *e) MUST_CHECK;
/* Fire *e, and perhaps with it further events before `end`. *e becomes the last that has run. */
status MAY_YIELD trigger_run(struct fk_event **e, const struct fk_event *end) MUST_CHECK;

/* Add a member's rows, given as rows of `t`, to the transition tables of `t`. Either may be
 * NULL. */
status MAY_YIELD trigger_capture(struct write_target *t, unsigned event,
                                 const struct table_row *old, const struct table_row *row)
    MUST_CHECK;

/* ---- members.c ---- */

/* For a target in a hierarchy. */
status MAY_YIELD inherit_open(struct write_target *t) MUST_CHECK;
void             inherit_close(struct write_target *t);
/* Of a partitioned target, over its own rows. */
status MAY_YIELD inherit_key(struct write_target *named, struct partition_key **out) MUST_CHECK;
/* Pass triggers_note_assigned() on to the members. */
void             inherit_note_assigned(struct write_target *named, int16_t column);
/* with_failing_row(). A member's row is shown as one of the named table, whose privileges count. */
status write_failing_row(status st, const struct write_target *t, const struct table_row *row,
                         const uint8_t *given) MUST_CHECK;
/* After each change of a member's row. */
status MAY_YIELD inherit_capture(struct write_target *t, const struct table_row *old,
                                 const struct table_row *row) MUST_CHECK;

/* ---- conflicts.c ---- */

/* After each change of a row, as fk_note(). */
status MAY_YIELD conflicts_note(struct write_target *t, const struct table_row *old,
                                const struct table_row *row) MUST_CHECK;
/* Run the pending checks. */
status MAY_YIELD conflicts_check_pending(struct write_target *t) MUST_CHECK;
/* Check the target's events in [first, end) as a batch, so that few remain for
 * conflicts_decide(). */
status MAY_YIELD conflicts_check_events(struct write_target *t, struct fk_event *first,
                                        const struct fk_event *end) MUST_CHECK;
status MAY_YIELD conflicts_decide(const struct fk_event *e) MUST_CHECK;

#endif
