/* lib/sql/write/foreign_key_internal.h: between the events of foreign keys and their search for
 * the rows that point at a parent. */
#ifndef LINERA_SQL_WRITE_FOREIGN_KEY_INTERNAL_H
#define LINERA_SQL_WRITE_FOREIGN_KEY_INTERNAL_H

#include "sql/write/key_match.h"
#include "sql/write/write_internal.h"

struct found_rows {
    size_t count, capacity;
    slice *keys;
};

/* The locks of rows that are found through a secondary index follow in a second pass. */
enum fk_pass { FK_PASS_KEYS, FK_PASS_ROWS };

static inline enum fk_action fk_action_of(const struct fk_event *e)
{
    return e->deletes ? e->constraint->on_delete : e->constraint->on_update;
}

static inline bool fk_changes_children(const struct fk_event *e)
{
    return fk_action_of(e) != FK_NO_ACTION && fk_action_of(e) != FK_RESTRICT;
}

/* How the columns of the key compare; the array lasts as long as the session. */
status MAY_YIELD fk_matches(struct write_session *s, const struct table_desc *child,
                            const struct table_desc *parent, const struct constraint_desc *k,
                            const struct key_match **out) MUST_CHECK;
/* Whether the child's row points at these values of the parent. */
status           fk_row_points(const struct key_match *m, const struct constraint_desc *k,
                               const struct table_row *row, const datum *values, struct arena *scratch,
                               bool *points) MUST_CHECK;
/* The keys of rows that may point at the event's old values. Without `all` the search stops at the
 * first. Rows that actions of this round have revised are always added. */
status MAY_YIELD fk_find_children(struct write_session *s, struct write_target *child,
                                  struct fk_event *e, bool all, struct found_rows *out) MUST_CHECK;
/* An action has given the row another key, or other values in the columns of `k`. */
status MAY_YIELD fk_note_revised(struct write_target *child, const struct constraint_desc *k,
                                 const struct table_row *row, struct arena *scratch) MUST_CHECK;
/* Add what the search will ask of other nodes to the transaction's list (ahead.h). */
status MAY_YIELD fk_expect_children(struct write_session *s, struct write_target *child,
                                    struct fk_event *e, enum fk_pass pass) MUST_CHECK;
/* Add the locks of children that an action will change. */
void fk_expect_rows(struct write_target *child, const struct fk_event *e, const slice *keys,
                    size_t count);

/* How the event locks the rows that point at its parent. */
enum lock_strength fk_child_strength(const struct write_target *child, const struct fk_event *e);

#endif
