/* lib/base/account.h: hierarchical memory accounting: operator, statement, session, node. Similar
 * to CockroachDB's memory monitors.
 *
 * A charge propagates up the hierarchy and never fails; a later check reports that a limit is
 * exceeded. Code that needs a large allocation checks first. An account and its users belong to one
 * worker.
 *
 * The node's account is the *pool* that all sessions, its *members*, share. When the pool runs
 * short, the statement that holds the most memory fails, and the requester continues if that is
 * another one. The last part of the pool is a reserve for sessions that hold little. So reading or
 * writing a row still works while other sessions fill the rest. */
#ifndef LINERA_BASE_ACCOUNT_H
#define LINERA_BASE_ACCOUNT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/list.h"
#include "base/status.h"

enum {
    MEM_CHUNK_SIZE = 1 << 20,    /* bytes of a value processed between two yields */
    MEM_MEMBER_SMALL = 1 << 20,  /* a member up to this size may use the reserve */
    MEM_RESERVE_MAX = 128 << 20, /* the reserve is an eighth of the pool, up to this size */
};

struct mem_account {
    struct mem_account *parent; /* NULL at the root */
    const char         *name;   /* "query", "session", "node": named in the error */
    const char         *holder; /* the role whose limit it is; NULL: it is the node's */
    size_t              used;
    size_t              peak;
    size_t              limit; /* bytes; 0 for none */
    /* A required allocation was refused, so results computed since are invalid. Every check fails
     * until the statement ends. */
    bool                failed;

    /* For a pool: its members, and the callback that makes one of them abort its statement. */
    struct list members;
    void (*on_chosen)(struct mem_account *member);
    /* Frees cached memory until `full`, which is the pool or a descendant, uses at most `used_max`
     * bytes. Any check may call it. It must not yield. NULL: nothing is cached. */
    void (*reclaim)(struct mem_account *pool, const struct mem_account *full, size_t used_max);
    /* Yields if the time slice is used up. NULL: there are no other fibers. */
    void (*yield)(struct mem_account *pool);
    /* For a member. */
    struct list link;
    bool        is_member, busy; /* busy: a statement is running, and can be aborted */
    /* In test builds: each request for more memory counts it down, and the last one is refused. */
    size_t      requests_left;
};

void   mem_account_init(struct mem_account *a, struct mem_account *parent, const char *name,
                        size_t limit);
void   mem_account_charge(struct mem_account *a, size_t size);
void   mem_account_release(struct mem_account *a, size_t size);
/* Returns OUT_OF_MEMORY (53200), naming the account, if it or an ancestor is over its limit or has
 * failed. A NULL account has no limit. */
status mem_account_check(struct mem_account *a) MUST_CHECK;
/* The same for `more` bytes that are about to be charged. */
status mem_account_check_more(struct mem_account *a, size_t more) MUST_CHECK;
/* Mark the account as failed, so the next check returns an error. For code that cannot return
 * one. */
void   mem_account_fail(struct mem_account *a);

/* Yield if the time slice is used up. Call this after about each megabyte of work on a large
 * value. */
void               mem_account_yield(struct mem_account *a);
/* The same for iteration `i` of a loop over the bytes or elements of a value. */
static inline void mem_account_step(struct mem_account *a, size_t i)
{
    if (UNLIKELY(i % 8192 == 8191))
        mem_account_yield(a);
}

/* A memcpy() that yields periodically, for values that may have hundreds of megabytes. */
void mem_account_copy(struct mem_account *a, void *to, const void *from, size_t size);

/* A session joins its parent pool, and must leave before its account is destroyed. */
void mem_member_join(struct mem_account *member);
void mem_member_leave(struct mem_account *member);
/* Call these around each statement. Only a busy member can be chosen to fail. */
void mem_member_begin(struct mem_account *member);
void mem_member_end(struct mem_account *member);

#endif
