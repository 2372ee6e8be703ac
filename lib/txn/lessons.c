#include "txn/lessons.h"

#include "env/env.h"

enum {
    LOSS_DEBT = 200,                /* runs that pay for a loss: debt grows above 0.5 % of losses */
    KEYS_DEBT = 2 * LOSS_DEBT + 1,  /* three losses in a short time */
    TABLE_DEBT = 5 * LOSS_DEBT + 1, /* six, in spite of guards */
    LEVEL_US = 60 * 1000 * 1000,    /* then the next lower level is tried */
    PAUSE_US = 10 * 1000 * 1000,
};

static struct lesson *slot_of(struct lessons *l, uint64_t shape)
{
    return &l->of_reads[shape % LESSONS_MAX];
}

/* The writers of the table must give way for as long as the read is guarded. */
static void note_dispute(struct lessons *l, const struct lesson *n)
{
    struct disputed *d = &l->disputed[n->table % DISPUTED_MAX];

    if (d->table != n->table)
        *d = (struct disputed){.table = n->table};
    d->keys_until_us = n->until_us;
    if (n->level == GUARD_TABLE)
        d->table_until_us = n->until_us;
}

static void set_level(struct lessons *l, struct lesson *n, enum guard_level level, uint64_t now_us)
{
    n->level = level;
    n->debt = 0;
    n->until_us = level == GUARD_NONE ? 0 : now_us + LEVEL_US;
    if (level != GUARD_NONE)
        note_dispute(l, n);
}

enum guard_level lessons_count_run(struct lessons *l, struct env *env, uint64_t shape)
{
    struct lesson *n = slot_of(l, shape);

    if (n->shape != shape)
        return GUARD_NONE;
    n->debt -= n->debt > 0;
    if (n->level != GUARD_NONE && env_mono_us(env) >= n->until_us)
        set_level(l, n, n->level == GUARD_TABLE ? GUARD_KEYS : GUARD_NONE, env_mono_us(env));
    return n->level;
}

void lessons_count_loss(struct lessons *l, struct env *env, const struct traced_read *read)
{
    struct lesson *n = slot_of(l, read->shape);
    uint64_t       now_us = env_mono_us(env);

    if (n->shape != read->shape)
        *n = (struct lesson){.shape = read->shape, .table = read->table};
    if (read->level != n->level || n->level == GUARD_TABLE ||
        (n->level == GUARD_NONE && now_us < n->until_us))
        return;
    n->debt += LOSS_DEBT;
    if (n->debt < (n->level == GUARD_NONE ? KEYS_DEBT : TABLE_DEBT))
        return;
    set_level(l, n, n->level == GUARD_NONE ? GUARD_KEYS : GUARD_TABLE, now_us);
}

void lessons_count_timeout(struct lessons *l, struct env *env, uint64_t shape)
{
    struct lesson *n = slot_of(l, shape);

    if (n->shape == shape)
        *n = (struct lesson){
            .shape = shape, .table = n->table, .until_us = env_mono_us(env) + PAUSE_US};
}

enum guard_level lessons_table_level(struct lessons *l, struct env *env, uint32_t table)
{
    struct disputed *d = &l->disputed[table % DISPUTED_MAX];
    uint64_t         now_us;

    if (d->table != table)
        return GUARD_NONE;
    now_us = env_mono_us(env);
    if (now_us < d->keys_until_us)
        return now_us < d->table_until_us ? GUARD_TABLE : GUARD_KEYS;
    d->table = 0;
    return GUARD_NONE;
}
