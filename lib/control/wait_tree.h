/* lib/control/wait_tree.h: who waits for whom, as trees whose roots wait for nobody. A waiter stands
 * below the first of its blockers. */
#ifndef LINERA_CONTROL_WAIT_TREE_H
#define LINERA_CONTROL_WAIT_TREE_H

#include "control/tables.h"
#include "sql/session/all_nodes.h"

/* A session, or a transaction without one. */
struct waiter {
    uint32_t                   process_id; /* 0: it has no session */
    const struct session_info *session;    /* NULL: none, or its node has not answered */
    const struct lock_waiting *wait;       /* NULL: it only blocks others */
    size_t                     depth;
    size_t                     below; /* so many entries follow that wait for it, directly or not */
};

/* In preorder, and the tree with the longest wait first. In `a`; borrows from `all`. */
struct waiter *wait_tree(struct arena *a, const struct activity *all, size_t *count);

bool        lock_is_advisory(const struct lock_fact *l);
/* "a row of db.public.t", "table db.public.t", "an advisory lock": never the value of a key. */
const char *lock_object(const struct tables *t, struct arena *a, const struct lock_fact *l);

#endif
