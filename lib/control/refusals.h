/* lib/control/refusals.h: statements that have crashed a node. Every node refuses them, so that a
 * client that tries again at the next host does not end the cluster node by node.
 *
 * A cluster tells them as settings "statement.ID": ID is a hash of the statement without its
 * literals, the value says what is known of it, the version is a time. docs/design/09-failures.md
 * has the reasons. Shapes of plans are such settings, too: ID is then a hash of their mark. */
#ifndef LINERA_CONTROL_REFUSALS_H
#define LINERA_CONTROL_REFUSALS_H

#include "base/arena.h"
#include "base/buf.h"
#include "env/crash.h"

/*  state     its name   what it means */
#define REFUSAL_STATES(X)                                                                          \
    X(REFUSED, "refused")       /* it crashed a node: all nodes refuse it */                       \
    X(SUSPECTED, "suspected")   /* it was the only one when a node crashed elsewhere */            \
    X(HEAVY, "heavy")           /* it held the most when a node was killed for want of memory */   \
    X(SHAPE_SEEN, "shape-seen") /* the only crash at its place so far; not listed */               \
    X(SHAPE_REFUSED, "shape-refused") /* its place has had two: all nodes refuse it to its role */ \
    X(ALLOWED, "allowed")             /* an operator has said so */

enum refusal_state {
#define X(state, name) REFUSAL_##state,
    REFUSAL_STATES(X)
#undef X
        REFUSAL_STATE_COUNT,
};

const char *refusal_state_name(enum refusal_state state);

/* Where a statement has crashed, and its shape. shape.tables 0: on any tables. */
struct refusal_mark {
    uint64_t           place;
    struct crash_shape shape;
};

enum { REFUSAL_MARK_SIZE = 64 };
void        refusal_mark_print(const struct refusal_mark *m, char out[REFUSAL_MARK_SIZE]);
/* What follows the mark in `text`; NULL: it does not begin with one. */
const char *refusal_mark_parse(const char *text, struct refusal_mark *out);

struct refusal {
    char                id[17]; /* 16 hexadecimal digits */
    enum refusal_state  state;
    uint64_t            node_id; /* that it happened to; 0: not known */
    uint64_t            wall_us; /* when */
    uint64_t            bytes;   /* HEAVY: what it held */
    const char         *text;    /* of the statement, without its literals */
    struct refusal_mark mark;    /* shape.form 0: there is none */
};

struct cluster;
struct env;
struct refusals;
struct sql_server;

struct refusals *refusals_new(struct env *env);
/* Accepts NULL. */
void             refusals_free(struct refusals *r);

/* Share them with the cluster from now on; borrowed until refusals_part(). */
void refusals_join(struct refusals *r, struct cluster *c);
void refusals_part(struct refusals *r);
/* Have `sql` refuse them; NULL: nobody. Borrowed. */
void refusals_guard(struct refusals *r, struct sql_server *sql);

/* What the record of this node's former life says: a crash, or a kill for want of memory. */
void refusals_learn(struct refusals *r, const struct crash_record *former, uint64_t node_id);

/* Those that are neither ALLOWED nor SHAPE_SEEN, the newest first; in the arena. */
void refusals_list(const struct refusals *r, struct arena *a, struct refusal **out, size_t *count);
/* Tell all nodes; `id` is found from the text. SUSPECTED for the second time is REFUSED. The second
 * mark with one place refuses the shapes of both. */
void refusals_add(struct refusals *r, const struct refusal *given);
/* UNDEFINED_OBJECT: no such statement is refused. */
status refusals_allow(struct refusals *r, const char *id) MUST_CHECK;

/* A statement as it may be written down: without its literals. Allocates nothing when `out` has
 * room for CRASH_TASK_SIZE bytes. */
void refusal_describe(slice statement, struct buf *out);

#endif
