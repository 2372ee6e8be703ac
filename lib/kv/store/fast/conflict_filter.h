/* lib/kv/store/fast/conflict_filter.h: the conflict filter, through which the store thread shows
 * workers which keys are written or locked (kv/fast_path.h). Keys share atomic words by hash, so
 * there are false positives but no false negatives. All words are sequentially consistent.
 *
 * A write word holds the number of latches on its keys, and the newest view number at the last
 * change of one of them. Only the store thread changes write words.
 *
 * A lock word holds the number of locks and requests in the lock table, the worker that has
 * *reserved* the word for a row lock, and a change counter. */
#ifndef LINERA_KV_STORE_FAST_CONFLICT_FILTER_H
#define LINERA_KV_STORE_FAST_CONFLICT_FILTER_H

#include <stdatomic.h>

#include "kv/store/fast/recent_rows.h"
#include "kv/write_set.h"

enum { FILTER_KEYS = 1 << 16, FILTER_GROUPS = 1 << 10, FILTER_DESCRIPTORS = 1 << 10 };

typedef _Atomic uint64_t filter_word;

struct conflict_filter {
    struct {
        filter_word written, locked;
    } keys[FILTER_KEYS];
    /* By key_group(): some key of the group is written; a span of it is written. */
    filter_word        some[FILTER_GROUPS], whole[FILTER_GROUPS];
    filter_word        descriptors[FILTER_DESCRIPTORS]; /* locks above LOCK_SHARE */
    filter_word        all;                             /* a span over several groups is written */
    struct recent_rows recent;                          /* marking a key removes its row */
    char               apart[CACHE_LINE_SIZE];
    /* Owned by the store thread. */
    uint64_t           view;         /* the number of the newest view */
    uint64_t           changes;      /* of keys and spans, so far */
    bool               is_forgetful; /* FAST_BUG_OLD_VIEW */
};

/* ---- writes: on the store thread ---- */

void filter_latch(struct conflict_filter *m, const struct latch *latch);
void filter_unlatch(struct conflict_filter *m, const struct latch *latch);
/* For struct engine_listener. */
void filter_note_key(void *filter, slice key);
void filter_note_span(void *filter, slice start, slice end);

/* ---- writes: on any thread ---- */

/* Whether the keys have no latch, and have not changed since that view was created. */
bool filter_key_is_clean(const struct conflict_filter *m, slice key, uint64_t hash, uint64_t view);
bool filter_span_is_clean(const struct conflict_filter *m, struct kv_span span, uint64_t view);
/* As filter_key_is_clean(), but ignores the writes of single keys. */
bool filter_key_is_outside_spans(const struct conflict_filter *m, slice key, uint64_t view);
/* Whether a write of single keys may have latched the key. */
bool filter_key_is_latched(const struct conflict_filter *m, uint64_t hash);

/* ---- locks ---- */

/* Whether a worker may reserve the key's lock word: that of a row or an advisory lock. */
bool         filter_locks_as_row(slice key);
/* The lock word of a row or a descriptor. */
filter_word *filter_lock_word(struct conflict_filter *m, slice key, uint64_t hash);

/* On the store thread. */
void     lock_word_enter(filter_word *word);
void     lock_word_leave(filter_word *word);
/* The worker that has reserved it; 0: none. */
unsigned lock_word_worker(uint64_t value);
/* For the deferred lock of a worker that read the value `seen`. True: the worker has reserved the
 * word, and lock_word_redeem() must follow. False: it has not, and now it cannot. */
bool     lock_word_settle(filter_word *word, uint64_t seen, unsigned worker);
void     lock_word_redeem(filter_word *word, unsigned worker);

/* On a worker. */
bool lock_word_is_free(uint64_t value);
/* False: the word has changed since it was free. */
bool lock_word_reserve(filter_word *word, uint64_t seen, unsigned worker);

#endif
