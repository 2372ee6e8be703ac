#include "txn/authors.h"

#include "base/heap_sparse.h"
#include "kv/lock/advisory_key.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "txn/txn_internal.h"

enum {
    RECORDS_MAX = 4096,
    KEYS_MAX = 12, /* in a record; further writes are found by their table and timestamp */
    TEXT_SIZE_MAX = 1023,
    TEXTS_SIZE = 512 << 10,
};

/* A statement that has written, or one wait of a statement. */
struct record {
    uint64_t txn_id;
    uint64_t earlier;   /* the number of the transaction's previous record of writes; 0: none */
    hlc_ts   commit_ts; /* 0: not committed */
    uint64_t tables;    /* a bit for each storage id, modulo 64 */
    uint64_t text_at;   /* counts all bytes since the start, like `texts_end` */
    uint32_t process_id, role;
    uint16_t text_size;
    uint8_t  key_count;
    bool     is_wait, has_more_keys;
    uint32_t keys[KEYS_MAX];
};

/* Records are numbered from 1. */
struct authors {
    uint64_t      last, texts_end;
    struct record records[RECORDS_MAX];
    char          texts[TEXTS_SIZE];
};

static uint32_t hash_of(slice key)
{
    return (uint32_t)key_hash(evidence_key(key));
}

static uint64_t table_bit(slice key)
{
    uint64_t storage_id = 0;

    if (key.size > 0 && key.data[0] == KEY_SPACE_TABLE) {
        key = slice_from(key, 1);
        (void)key_take_ordered_u64(&key, &storage_id);
    }
    return UINT64_C(1) << storage_id % 64;
}

/* NULL: the record or its text has been overwritten, or `number` is 0. */
static struct record *record_at(struct authors *all, uint64_t number)
{
    struct record *r;

    if (number == 0 || all->last - number >= RECORDS_MAX)
        return NULL;
    r = &all->records[number % RECORDS_MAX];
    return all->texts_end - r->text_at <= TEXTS_SIZE ? r : NULL;
}

/* ---- recording ---- */

void txn_set_author(struct txn *t, txn_author_fn *fn, void *ctx)
{
    t->author = fn;
    t->author_ctx = ctx;
}

static struct record *add_record(const struct txn *t)
{
    struct txn_system *s = t->system;
    struct txn_author  by = t->author(t->author_ctx);
    size_t             size = MIN(by.text.size, (size_t)TEXT_SIZE_MAX);
    struct authors    *all;
    struct record     *r;

    if (s->authors == NULL)
        s->authors = heap_must_alloc_sparse(env_heap(s->env), 1, sizeof *s->authors);
    all = s->authors;
    if (all->texts_end % TEXTS_SIZE + size > TEXTS_SIZE) /* a text never wraps around */
        all->texts_end += TEXTS_SIZE - all->texts_end % TEXTS_SIZE;
    r = &all->records[++all->last % RECORDS_MAX];
    *r = (struct record){.txn_id = t->id,
                         .text_at = all->texts_end,
                         .process_id = by.process_id,
                         .role = by.role,
                         .text_size = (uint16_t)size};
    if (size > 0)
        memcpy(&all->texts[r->text_at % TEXTS_SIZE], by.text.data, size);
    all->texts_end += size;
    return r;
}

void authors_note_write(struct txn *t, slice key)
{
    struct record *r;

    if (t->author == NULL)
        return;
    r = t->record_step == t->steps ? record_at(t->system->authors, t->record) : NULL;
    if (r == NULL) {
        r = add_record(t);
        r->earlier = t->record;
        t->record = t->system->authors->last;
        t->record_step = t->steps;
    }
    r->tables |= table_bit(key);
    if (r->key_count < KEYS_MAX)
        r->keys[r->key_count++] = hash_of(key);
    else
        r->has_more_keys = true;
}

void authors_note_wait(const struct txn *t, slice key)
{
    struct record *r;

    if (t->author == NULL)
        return;
    r = add_record(t);
    r->is_wait = true;
    r->keys[r->key_count++] = hash_of(key);
}

void authors_note_commit(const struct txn *t)
{
    struct authors *all = t->system->authors;

    for (struct record *r = record_at(all, t->record); r != NULL; r = record_at(all, r->earlier))
        r->commit_ts = t->commit_ts;
}

/* ---- searching ---- */

#define DOUBT_COMMITTING (UINT64_MAX - 1)
#define NO_MATCH         UINT64_MAX

struct search {
    const struct txn_system *system;
    const struct evidence   *evidence;
    uint32_t                 hash;
    uint64_t                 table;
    bool                     is_group; /* the evidence has no exact key */
};

static bool has_key(const struct record *r, uint32_t hash)
{
    for (size_t i = 0; i < r->key_count; i++)
        if (r->keys[i] == hash)
            return true;
    return false;
}

static bool is_committing(const struct txn_system *s, uint64_t txn_id)
{
    LIST_FOR_EACH (it, &s->active) {
        const struct txn *t = CONTAINER_OF(it, struct txn, link);

        if (t->id == txn_id)
            return t->state == TXN_COMMITTING;
    }
    return false;
}

/* The loser may have seen the latch of a parallel commit, whose final timestamp is higher. It may
 * also ask before the winner has learned its outcome. */
static uint64_t doubt_of_write(const struct search *q, const struct record *r)
{
    hlc_ts ts = q->evidence->ts;

    if (r->is_wait || (r->tables & q->table) == 0 || (r->commit_ts != 0 && r->commit_ts < ts))
        return NO_MATCH;
    if (!has_key(r, q->hash))
        return r->commit_ts == ts && (r->has_more_keys || q->is_group) ? 1 : NO_MATCH;
    if (r->commit_ts != 0)
        return 2 * (r->commit_ts - ts);
    return is_committing(q->system, r->txn_id) ? DOUBT_COMMITTING : NO_MATCH;
}

static uint64_t doubt_of_wait(const struct search *q, const struct record *r)
{
    return r->is_wait && r->txn_id == q->evidence->waiter && has_key(r, q->hash) ? 0 : NO_MATCH;
}

/* The newest record comes first, so of several statements that wrote the key, the last one wins. */
static void search_records(const struct search *q, struct txn_suspect *best)
{
    struct authors      *all = q->system->authors;
    const struct record *r;

    for (uint64_t n = all->last; best->doubt > 0 && (r = record_at(all, n)) != NULL; n--) {
        uint64_t doubt = q->evidence->ts != 0 ? doubt_of_write(q, r) : doubt_of_wait(q, r);

        if (doubt < best->doubt)
            *best = (struct txn_suspect){
                {r->process_id, r->role,
                 slice_make(&all->texts[r->text_at % TEXTS_SIZE], r->text_size)},
                doubt};
    }
}

/* A wait without a record has not ended. An advisory lock has an owner of its own, so only its
 * process identifies the transaction. */
static void search_waiters(const struct search *q, struct txn_suspect *best)
{
    const struct evidence *e = q->evidence;
    bool                   is_advisory = advisory_key_take(e->key, NULL);

    LIST_FOR_EACH (it, &q->system->active) {
        const struct txn *t = CONTAINER_OF(it, struct txn, link);

        if (t->author != NULL &&
            (is_advisory ? t->kv.owner.process_id == e->waiter_process : t->id == e->waiter))
            *best = (struct txn_suspect){t->author(t->author_ctx), 0};
    }
}

bool txn_find_author(const struct txn_system *s, const struct evidence *e, struct txn_suspect *out)
{
    struct search q = {s, e, hash_of(e->key), table_bit(e->key),
                       .is_group = key_group(e->key).size == e->key.size};

    out->doubt = NO_MATCH;
    if (s->authors != NULL)
        search_records(&q, out);
    if (out->doubt == NO_MATCH && e->ts == 0)
        search_waiters(&q, out);
    return out->doubt != NO_MATCH;
}

/* ---- conflicts that the caller finds ---- */

void authors_note_newer(struct txn *t, const struct kv_lock *l)
{
    if (t->newer == NULL)
        t->newer = ARENA_NEW(t->arena, struct key_change);
    key_change_set(t->newer, l->key, l->newest.ts);
}

status txn_locked_row_conflict(const struct txn *t, bool deleted)
{
    status st = txn_concurrent_update(deleted);

    return t->newer != NULL ? with_evidence_of_write(st, key_change_key(t->newer), t->newer->ts)
                            : st;
}
