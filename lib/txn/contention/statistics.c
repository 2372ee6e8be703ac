#include "txn/contention/statistics.h"

#include "base/codec.h"
#include "env/env.h"

enum {
    LOSS_DEBT = 100,             /* runs that offset one conflict: debt grows above 1 % conflicts */
    CREDIT_MAX = 10 * LOSS_DEBT, /* so that rare conflicts, clustered by chance, add no guard */
    KEYS_DEBT = 2 * LOSS_DEBT + 1,  /* three conflicts in a short time */
    TABLE_DEBT = 5 * LOSS_DEBT + 1, /* six, in spite of guards */
    PERIOD_US = 60 * 1000 * 1000,
    PAUSE_US = 10 * 1000 * 1000,
    TRIAL_COST = 4096, /* then the next lower level is tried; eightfold after each failed trial */
    TABLE_WAIT_COST = 16,
    TRIALS_MAX = 5,
    TIMEOUTS_MAX = 3, /* in a period in which no wait has succeeded */
};

/* Writers yield to a shape for this long after a decision. A shape in use renews it halfway. */
#define YIELD_US (UINT64_C(3600) * 1000 * 1000)

/* ---- the tables ---- */

static struct contention_entry *way_of(struct contention *l, uint64_t shape, size_t way)
{
    return &l->of_reads[(shape + way) % CONTENTION_ENTRIES_MAX];
}

static struct contention_entry *find(struct contention *l, uint64_t shape)
{
    for (size_t way = 0; way < CONTENTION_WAYS; way++)
        if (way_of(l, shape, way)->shape == shape)
            return way_of(l, shape, way);
    return NULL;
}

/* Whether a shape without conflicts may take the slot. */
static bool is_vacant(const struct contention_entry *n)
{
    return n->level == GUARD_NONE && n->debt <= 0 && !n->is_on_trial;
}

static uint64_t worth_of(const struct contention_entry *n)
{
    if (is_vacant(n))
        return n->shape == 0 ? 0 : 1 + (uint64_t)-n->debt;
    return n->level == GUARD_NONE ? 2 * CREDIT_MAX : MAX(n->decided_us, (uint64_t)3 * CREDIT_MAX);
}

static struct contention_entry *least_worth(struct contention *l, uint64_t shape)
{
    struct contention_entry *least = way_of(l, shape, 0);

    for (size_t way = 1; way < CONTENTION_WAYS; way++)
        if (worth_of(way_of(l, shape, way)) < worth_of(least))
            least = way_of(l, shape, way);
    return least;
}

static struct contention_entry *find_or_add(struct contention *l, uint64_t shape, uint32_t table)
{
    struct contention_entry *n = find(l, shape);

    if (n == NULL) {
        n = least_worth(l, shape);
        *n = (struct contention_entry){.shape = shape};
    }
    n->table = table;
    return n;
}

/* The table's slot, or else the one that expires first. */
static struct disputed *dispute_of(struct contention *l, uint32_t table)
{
    struct disputed *first = &l->disputed[table % DISPUTED_MAX];

    for (size_t way = 0; way < CONTENTION_WAYS; way++) {
        struct disputed *d = &l->disputed[(table + way) % DISPUTED_MAX];

        if (d->table == table)
            return d;
        if (d->keys_until_us < first->keys_until_us)
            first = d;
    }
    return first;
}

/* Recompute how long the writers of the table must yield. */
static void note_dispute(struct contention *l, uint32_t table)
{
    struct disputed *d = dispute_of(l, table);

    *d = (struct disputed){.table = table};
    for (const struct contention_entry *n = l->of_reads; n < l->of_reads + CONTENTION_ENTRIES_MAX;
         n++) {
        if (n->table == table && n->level != GUARD_NONE)
            d->keys_until_us = MAX(d->keys_until_us, n->yield_until_us);
        if (n->table == table && n->level == GUARD_TABLE)
            d->table_until_us = MAX(d->table_until_us, n->yield_until_us);
    }
}

enum guard_level contention_table_level(struct contention *l, struct env *env, uint32_t table)
{
    struct disputed *d = dispute_of(l, table);
    uint64_t         now_us;

    if (d->table != table)
        return GUARD_NONE;
    now_us = env_mono_us(env);
    if (now_us < d->keys_until_us)
        return now_us < d->table_until_us ? GUARD_TABLE : GUARD_KEYS;
    *d = (struct disputed){0};
    return GUARD_NONE;
}

/* ---- updates ---- */

/* A lost conflict or a decision: five varints, in this order.  */
struct item {
    uint64_t shape, table;
    uint64_t kind;  /* a loss: the level of the read. A decision: DECISION + its `trials` */
    uint64_t level; /* of the shape at the sender, afterwards */
    uint64_t
        number; /* a loss: the sender's runs since its previous one. A decision: `decided_us` */
};

enum { DECISION = 8 };

static void put_item(struct buf *update, const struct item *item)
{
    buf_put_varint(update, item->shape);
    buf_put_varint(update, item->table);
    buf_put_varint(update, item->kind);
    buf_put_varint(update, item->level);
    buf_put_varint(update, item->number);
}

static bool take_item(slice *update, struct item *out)
{
    return take_varint(update, &out->shape) && take_varint(update, &out->table) &&
           take_varint(update, &out->kind) && take_varint(update, &out->level) &&
           take_varint(update, &out->number) && out->shape != 0 && out->level <= GUARD_TABLE &&
           out->kind <= DECISION + TRIALS_MAX;
}

static void put_decision(struct buf *update, const struct contention_entry *n)
{
    put_item(update,
             &(struct item){n->shape, n->table, DECISION + n->trials, n->level, n->decided_us});
}

void contention_put_levels(const struct contention *l, struct buf *update)
{
    for (size_t i = 0; i < CONTENTION_ENTRIES_MAX; i++)
        if (l->of_reads[i].level != GUARD_NONE)
            put_decision(update, &l->of_reads[i]);
}

void contention_copy_decisions(slice update, struct buf *out)
{
    struct item item;

    while (take_item(&update, &item))
        if (item.kind >= DECISION)
            put_item(out, &item);
}

/* ---- levels ---- */

static void begin_period(struct contention_entry *n, struct env *env)
{
    n->period.until_us = env_deadline(env, PERIOD_US);
    n->period.runs = n->period.waits = n->period.timeouts = 0;
}

static void set_level(struct contention *l, struct env *env, struct contention_entry *n,
                      enum guard_level level)
{
    if (level != n->level) {
        n->is_on_trial = level < n->level;
        n->level = level;
        n->debt = 0;
        n->cost = 0;
        begin_period(n, env);
    }
    n->yield_until_us = env_deadline(env, YIELD_US);
    note_dispute(l, n->table);
}

static void decide(struct contention *l, struct env *env, struct contention_entry *n,
                   enum guard_level level, struct buf *update)
{
    if (level < n->level && n->trials < TRIALS_MAX)
        n->trials++;
    n->decided_us = MAX(n->decided_us + 1, env_wall_us(env));
    set_level(l, env, n, level);
    put_decision(update, n);
}

/* A guard that is seldom waited for prevents few conflicts, so its runs are wasted. Waits show that
 * key guards are needed. But they do not show whether key guards could replace the table's. */
static void add_cost(struct contention_entry *n)
{
    if ((uint64_t)n->period.waits * LOSS_DEBT < n->period.runs)
        n->cost += n->period.runs;
    else if (n->level == GUARD_TABLE)
        n->cost += (uint64_t)n->period.waits * TABLE_WAIT_COST;
    else if (n->period.waits > 0)
        n->cost = 0;
}

/* Waits that only ever time out suggest a client that waits for its own other connection. */
static void review(struct contention *l, struct env *env, struct contention_entry *n,
                   struct buf *update)
{
    add_cost(n);
    if (n->period.timeouts >= TIMEOUTS_MAX && n->period.waits == 0)
        decide(l, env, n, GUARD_NONE, update);
    else if (n->cost >= (uint64_t)TRIAL_COST << 3 * n->trials)
        decide(l, env, n, n->level == GUARD_TABLE ? GUARD_KEYS : GUARD_NONE, update);
    else if (env_wall_us(env) >= n->decided_us + YIELD_US / 2)
        decide(l, env, n, n->level, update);
    begin_period(n, env);
}

static void pay(struct contention_entry *n, uint64_t runs)
{
    n->debt -= (int32_t)MIN((uint64_t)(n->debt + CREDIT_MAX), runs);
    if (n->is_on_trial && n->debt == -CREDIT_MAX) {
        n->is_on_trial = false;
        n->trials = 0;
    }
}

/* Runs earn credit from the start, not only after a conflict. */
enum guard_level contention_count_run(struct contention *l, struct env *env, uint64_t shape,
                                      struct buf *update)
{
    struct contention_entry *n = find(l, shape);
    uint64_t                 now_us;

    if (n == NULL) {
        n = least_worth(l, shape);
        if (!is_vacant(n))
            return GUARD_NONE;
        *n = (struct contention_entry){.shape = shape};
    }
    pay(n, 1);
    n->runs++;
    if (n->level == GUARD_NONE)
        return GUARD_NONE;
    now_us = env_mono_us(env);
    if (now_us >= n->period.until_us)
        review(l, env, n, update);
    if (now_us < n->paused_until_us)
        return GUARD_NONE;
    n->period.runs++;
    return n->level;
}

/* A read that ran at another level says nothing about this one. Returns whether the loss counts. */
static bool add_debt(struct contention_entry *n, uint64_t level_of_read, uint64_t runs)
{
    if (level_of_read != n->level || n->level == GUARD_TABLE)
        return false;
    pay(n, runs);
    n->debt = MIN(n->debt + LOSS_DEBT, (int32_t)TABLE_DEBT);
    return true;
}

void contention_count_loss(struct contention *l, struct env *env, const struct traced_read *read,
                           struct buf *update)
{
    struct contention_entry *n = find_or_add(l, read->shape, read->table);

    if (add_debt(n, read->level, 0) && /* its runs are already counted */
        n->debt >= (n->level == GUARD_NONE ? KEYS_DEBT : TABLE_DEBT))
        decide(l, env, n, n->level == GUARD_NONE ? GUARD_KEYS : GUARD_TABLE, update);
    put_item(update, &(struct item){n->shape, n->table, read->level, n->level, n->runs});
    n->runs = 0;
}

void contention_count_wait(struct contention *l, uint64_t shape)
{
    struct contention_entry *n = find(l, shape);

    if (n != NULL)
        n->period.waits++;
}

void contention_count_timeout(struct contention *l, struct env *env, uint64_t shape)
{
    struct contention_entry *n = find(l, shape);

    if (n == NULL || env_mono_us(env) < n->paused_until_us)
        return;
    n->paused_until_us = env_deadline(env, PAUSE_US);
    n->period.timeouts++;
}

/* A loss reports a higher level if its decision was missed here, or if the sender is too old to
 * make decisions. The next review turns that level into one. */
static void merge_item(struct contention *l, struct env *env, const struct item *item)
{
    struct contention_entry *n = find_or_add(l, item->shape, (uint32_t)item->table);

    if (item->kind >= DECISION && item->number > n->decided_us) {
        n->decided_us = item->number;
        n->trials = (uint8_t)(item->kind - DECISION);
        set_level(l, env, n, (enum guard_level)item->level);
    } else if (item->kind < DECISION && item->level > n->level) {
        n->decided_us = 0;
        set_level(l, env, n, (enum guard_level)item->level);
    } else if (item->kind < DECISION) {
        (void)add_debt(n, item->kind, item->number);
    }
}

void contention_merge(struct contention *l, struct env *env, slice update)
{
    struct item item;

    while (take_item(&update, &item))
        merge_item(l, env, &item);
}
