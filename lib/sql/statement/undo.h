/* lib/sql/statement/undo.h: marks in a transaction, and going back to them.
 *
 * A mark is a savepoint of lib/txn together with the position of each part: something outside of
 * the transaction that statements change, such as settings or notifications. The owner of the
 * context lists the parts (session/undo_parts.c). The catalog's view needs no entry: a hook of the
 * transaction keeps it in step.
 *
 * Invariants:
 * 1. Marks nest. Going back to a mark, or releasing it, ends all later ones.
 * 2. Every part is taken back even if the writes cannot be, so the caller has only the transaction
 *    left to end. */
#ifndef LINERA_SQL_STATEMENT_UNDO_H
#define LINERA_SQL_STATEMENT_UNDO_H

#include "sql/context.h"
#include "txn/txn.h"

/* Why work is taken back. Each is a bit. */
enum undo_cause {
    UNDO_ROLLBACK_TO = 1 << 0, /* on request, and later statements continue from the mark */
    UNDO_ERROR = 1 << 1,       /* a block has failed; any mark serves */
    UNDO_REPEAT = 1 << 2,      /* one statement runs again */
    UNDO_SERIES = 1 << 3,      /* work done ahead for later statements, which nobody has seen */
    UNDO_END = 1 << 4,         /* the transaction ends, or begins again for a replay */
};

struct undo_part {
    unsigned causes; /* that take it back */
    /* Its position at a new mark, whose savepoint and depth exist already. NULL: always 0. */
    size_t (*mark)(struct sql_context *c);
    /* Take back what came after `position`; 0 is the beginning of the transaction. */
    void (*undo)(struct sql_context *c, size_t position);
    /* The mark ends, and what came after it stays. May be NULL. */
    void (*release)(struct sql_context *c, size_t position);
    bool precedes_writes; /* it is taken back before them; otherwise after them */
};

enum { UNDO_PARTS_MAX = 12 };

struct undo_list {
    const struct undo_part *parts; /* in the order in which they are taken back */
    size_t                  count;
    size_t                  depth; /* of the innermost mark; 0: there is none */
    size_t portal_depth;           /* no portal is deeper, so a mark above need not visit them */
};

/* A plain value: a mark that has ended needs no cleaning up. */
struct undo_mark {
    txn_savepoint_id savepoint;
    size_t depth; /* 1: the outermost. Unlike the savepoint, a replay gives it the same again */
    size_t positions[UNDO_PARTS_MAX];
};

/* Set a mark in c->txn, to go back to for `cause` or for an error. */
status undo_set_mark(struct sql_context *c, enum undo_cause cause, struct undo_mark *out)
    MUST_CHECK;
/* Take back writes, locks and the parts of `cause` since the mark, which stays. Executions that were
 * opened since, and are no part, must be closed first. */
status MAY_YIELD undo_to(struct sql_context *c, const struct undo_mark *m, enum undo_cause cause)
    MUST_CHECK;
/* End the mark, and keep what was done since. */
status undo_release(struct sql_context *c, const struct undo_mark *m) MUST_CHECK;
/* Roll the transaction back, unless it has ended or c->txn is NULL, and take back all of the parts of
 * `cause`. No mark is left. */
void   undo_all(struct sql_context *c, enum undo_cause cause);

#endif
