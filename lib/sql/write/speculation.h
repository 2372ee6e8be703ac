/* lib/sql/write/speculation.h: running many rows or events whose triggers wait for other nodes
 * (docs/design/28-triggers.md, "Speculation").
 *
 * A loop runs its *items* one by one, and has each measured. When their triggers cost round trips, it hands over
 * the next ones. They run in attempts (txn/speculate.h), and the loop continues behind those that have stayed. */
#ifndef LINERA_SQL_WRITE_SPECULATION_H
#define LINERA_SQL_WRITE_SPECULATION_H

#include "sql/write/write.h"

enum { SPECULATED_ITEMS_MIN = 4 }; /* fewer are not worth it */

struct speculative_work {
    /* An attempt runs the items in order, from position 0, and also behind one that has failed. */
    status (*MAY_YIELD run)(struct speculative_work *w, size_t position);
    /* Take back what the items have changed outside the transaction and the write session. May be NULL. */
    void (*undo)(struct speculative_work *w);
    bool is_in_command; /* the loop keeps its view of the tables */
};

/* Of one item that runs alone. */
struct item_cost {
    uint64_t round_trips, trigger_calls;
};
struct item_cost speculation_before_item(const struct write_session *s);
/* Takes over `st`, the item's result, and returns what the loop gets. A loop inside an item of an attempt
 * continues behind a miss, to find those of its other items too. */
status           speculation_after_item(struct write_session *s, struct item_cost before, status st)
    MUST_CHECK;

/* How many items the loop should hand over now at most; 0: the next one runs alone. */
size_t           speculation_window(struct write_session *s);
/* *done: how many of the `count` items have run. Nothing is left of the others, whose errors come when they
 * run alone. */
status MAY_YIELD speculation_run(struct write_session *s, struct speculative_work *w, size_t count,
                                 size_t *done) MUST_CHECK;
/* Behind the statement's rows, and behind its events: return the values of sequences that attempts have left.
 * `st` is borrowed. */
void MAY_YIELD   speculation_end(struct write_session *s, status st);

#endif
