/* lib/base/account.h: who pays for memory: an operator, its statement, the session, the node.
 *
 * Charges go up the chain and never fail: a check that follows them does, and what needs much at
 * once asks for room before. Accounts belong to one worker, and so do their users.
 *
 * The node's account is the pool that all sessions share. When it runs short, the statement that
 * holds the most is the one that fails: whoever asks goes on if somebody else holds more. The last
 * bytes of the pool are a reserve for sessions that hold little, so that reading or writing a row
 * works while others fill the rest. */
#ifndef LINERA_BASE_ACCOUNT_H
#define LINERA_BASE_ACCOUNT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/list.h"
#include "base/status.h"

enum {
    MEM_PIECE = 1 << 20,         /* of a value, between two pauses */
    MEM_MEMBER_SMALL = 1 << 20,  /* what a member may hold to be served from the reserve */
    MEM_RESERVE_MAX = 128 << 20, /* the reserve is an eighth of the pool, and no more than this */
};

struct mem_account {
    struct mem_account *parent; /* NULL at the top */
    const char         *name;   /* "query", "session", "node": named in the error */
    size_t              used;
    size_t              peak;
    size_t              limit; /* bytes; 0 for none */
    /* Something that was needed could not be had: what was made without it is void, and each check
     * fails until the statement has ended. */
    bool                failed;

    /* Of a pool: its members, and how one of them is told to end its statement. */
    struct list members;
    void (*on_chosen)(struct mem_account *member);
    /* Frees what is only kept to save work, until `full`, the pool or an account below it, uses
     * `used_max` bytes. Any check may call it. It must not yield. NULL: nothing is kept. */
    void (*give_back)(struct mem_account *pool, const struct mem_account *full, size_t used_max);
    /* Lets others run if it is time; NULL: nobody else is there. */
    void (*pause)(struct mem_account *pool);
    /* Of a member. */
    struct list link;
    bool        is_member, busy; /* busy: a statement runs, which can fail */
};

void   mem_account_init(struct mem_account *a, struct mem_account *parent, const char *name,
                        size_t limit);
void   mem_account_charge(struct mem_account *a, size_t size);
void   mem_account_release(struct mem_account *a, size_t size);
/* OUT_OF_MEMORY (53200), naming the account, when it or one above it is past its limit, or has
 * failed. NULL: nobody pays, and there is room. */
status mem_account_check(struct mem_account *a) MUST_CHECK;
/* The same for `more` bytes that are about to be charged. */
status mem_account_room(struct mem_account *a, size_t more) MUST_CHECK;
/* For code that cannot return an error: the next check will. */
void   mem_account_fail(struct mem_account *a);

/* Between pieces of work on a value, each about a megabyte: lets others run if it is time. */
void               mem_account_pause(struct mem_account *a);
/* The same in turn `i` of a loop over the bytes or elements of a value. */
static inline void mem_account_step(struct mem_account *a, size_t i)
{
    if (UNLIKELY(i % 8192 == 8191))
        mem_account_pause(a);
}

/* memcpy() for values, which may be of hundreds of megabytes, with pauses. */
void mem_account_copy(struct mem_account *a, void *to, const void *from, size_t size);

/* A session joins the pool above it, and leaves before its account ends. */
void mem_member_join(struct mem_account *member);
void mem_member_leave(struct mem_account *member);
/* Around each statement: only a busy member can be chosen to fail. */
void mem_member_begin(struct mem_account *member);
void mem_member_end(struct mem_account *member);

#endif
