/* lib/sql/write/foreign_key_internal.h: what the foreign key files and the event queue share. The
 * *child* is the referencing row or table, and the *parent* is the referenced one. All functions
 * that return a status MAY_YIELD. */
#ifndef LINERA_SQL_WRITE_FOREIGN_KEY_INTERNAL_H
#define LINERA_SQL_WRITE_FOREIGN_KEY_INTERNAL_H

#include "sql/write/key_match.h"
#include "sql/write/write_internal.h"

struct found_rows {
    size_t count, capacity;
    slice *keys;
};

/* Prefetching takes two passes: the keys, and then the locks of rows found through a secondary
 * index. */
enum fk_pass { FK_PASS_KEYS, FK_PASS_ROWS };

static inline enum fk_action fk_action_of(const struct fk_event *e)
{
    if (e->skips_action)
        return FK_NO_ACTION;
    return e->deletes ? e->constraint->on_delete : e->constraint->on_update;
}

static inline bool fk_changes_children(const struct fk_event *e)
{
    return fk_action_of(e) != FK_NO_ACTION && fk_action_of(e) != FK_RESTRICT;
}

/* ---- foreign_key_children.c ---- */

/* Whether the child row references these values of the parent. */
status fk_row_points(const struct key_match *m, const struct constraint_desc *k,
                     const struct table_row *row, const datum *values, struct arena *scratch,
                     bool *points) MUST_CHECK;
/* Find the keys of rows that may reference the event's old values. Without `all`, the search stops
 * at the first. Rows that actions of this round have modified are always added. */
status fk_find_children(struct write_session *s, struct write_target *child, struct fk_event *e,
                        bool all, struct found_rows *out) MUST_CHECK;
/* Record that an action has changed the row's primary key, or its values in the columns of `k`. */
status fk_note_revised(struct write_target *child, const struct constraint_desc *k,
                       const struct table_row *row, struct arena *scratch) MUST_CHECK;
/* Announce the search's remote reads for prefetching (txn/batch.h). */
status fk_expect_children(struct write_session *s, struct write_target *child, struct fk_event *e,
                          enum fk_pass pass) MUST_CHECK;
/* Announce the locks on the children that an action will change. */
void   fk_expect_rows(struct write_target *child, const struct fk_event *e, const slice *keys,
                      size_t count);

/* ---- foreign_key.c ---- */

/* How the columns of the key compare; the array lasts as long as the session. */
status fk_matches(struct write_session *s, const struct table_desc *child,
                  const struct table_desc *parent, const struct constraint_desc *k,
                  const struct key_match **out) MUST_CHECK;
bool   fk_key_changed(const struct table_layout *l, const struct table_row *old,
                      const struct table_row *row, const int16_t *columns, size_t count);
status fk_child_violation(struct write_session *s, const struct fk_event *e,
                          const struct table_layout *child, const struct table_desc *parent)
    MUST_CHECK;
status           fk_parent_violation(struct write_session *s, const struct fk_event *e) MUST_CHECK;
status           fk_check_unchecked(struct write_session *s) MUST_CHECK;
/* Queue a copy of `e` where the queue ended when its events_tail was `place` and its spool_count
 * was `spool_position`. Insert several events from the last to the first. */
struct fk_event *fk_event_insert(const struct fk_event *e, struct fk_event **place,
                                 uint64_t spool_position);

/* ---- foreign_key_parents.c ---- */

/* Find the parent row with this key, and lock it FOR KEY SHARE until the transaction ends. */
status fk_find_parent(struct write_target *parent, const struct constraint_desc *k,
                      const datum *values, bool *found) MUST_CHECK;
status fk_look_for_parent(struct write_session *s, const struct fk_event *e,
                          const struct table_desc **parent_desc, bool *found) MUST_CHECK;
status fk_run_child(struct write_session *s, const struct fk_event *e) MUST_CHECK;
status fk_expect_parent(struct write_session *s, const struct fk_event *e, enum fk_pass pass)
    MUST_CHECK;

/* ---- foreign_key_actions.c ---- */

/* The lock that the event takes on the rows that reference its parent. */
enum lock_strength fk_child_strength(const struct write_target *child, const struct fk_event *e);
status             fk_run_parent(struct write_session *s, struct fk_event *e) MUST_CHECK;
status fk_expect_action(struct write_session *s, struct fk_event *e, enum fk_pass pass) MUST_CHECK;
/* An estimate of the number of tables that the event searches. */
size_t fk_count_searched(const struct fk_event *e);

/* ---- events.c ---- */

/* Record whether a locked row has vanished. If another transaction has deleted it or put a
 * different row under its key, it may have moved. SERIALIZABLE advances its snapshot instead of
 * reporting a changed row. */
void   round_note_lock(struct write_session *s, const struct txn_row *lock, bool matches);
/* Call it before a check fails: makes the writes of this round's actions visible to reads. False:
 * they already were. */
bool   round_reveal_actions(struct write_session *s);
/* Make all writes so far visible to reads. Under READ COMMITTED that includes transactions that
 * have committed while this statement waited. */
void   round_renew_view(struct write_session *s);
/* A row that has vanished may still exist under another primary key, which only a new search finds.
 * If a row has vanished, renew the view and return true. */
bool   round_reveal_vanished(struct write_session *s);
/* Limit the number of repeated searches. Each normally needs another commit to the same key. But a
 * corrupt row, which does not match its index entry, seems to vanish every time. */
status round_count_search(const struct fk_event *e, int *searches) MUST_CHECK;

/* Fetch those large values of a row that are in these columns, into t->scratch. */
status MAY_YIELD fk_fetch_key(const struct write_target *t, const int16_t *columns, size_t count,
                              const struct table_row *row) MUST_CHECK;

#endif
