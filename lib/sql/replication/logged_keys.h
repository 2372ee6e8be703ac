/* lib/sql/replication/logged_keys.h: the row keys that a statement log writes, each with its state
 * before its first record. The commit's version of such a key is already in the log. Only the
 * change from its old value to that state is not: the *early change*. Also the keys that an inline log
 * lists, with the positions of their early changes. Private to this folder. */
#ifndef LINERA_SQL_REPLICATION_LOGGED_KEYS_H
#define LINERA_SQL_REPLICATION_LOGGED_KEYS_H

#include "hlc/hlc.h"
#include "sql/context.h"

struct logged_key {
    uint32_t table_oid;
    slice    key;
    slice    value;        /* empty: it had none */
    bool     is_unchanged; /* it had its old value, which `value` does not repeat */
    hlc_ts   ts;           /* of the commit */
    bool     is_listed;    /* this entry has only a position, and no state */
    uint64_t position;     /* set by logged_keys_peek(): of the early change; 0: it is not listed */
};

struct logged_keys;

/* It spills like a sort, and ends with `a`. `c` is borrowed. */
struct logged_keys *logged_keys_new(struct sql_context *c, struct arena *a);
/* Of the states of one key in one commit, that with the lowest position in the log counts. It is copied. */
status MAY_YIELD    logged_keys_add(struct logged_keys *s, uint64_t position,
                                    const struct logged_key *k) MUST_CHECK;
/* The next one in the order of table, key and descending timestamp, or NULL. The listed entries of a key come first. It is valid until logged_keys_take(). Nothing
 * may be added afterwards. */
status MAY_YIELD logged_keys_peek(struct logged_keys *s, const struct logged_key **out) MUST_CHECK;
void             logged_keys_take(struct logged_keys *s);

#endif
