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

static void set_level(struct lesson *n, enum guard_level level, uint64_t now_us)
{
    n->level = level;
    n->debt = 0;
    n->until_us = level == GUARD_NONE ? 0 : now_us + LEVEL_US;
}

enum guard_level lessons_count_run(struct lessons *l, struct env *env, uint64_t shape)
{
    struct lesson *n = slot_of(l, shape);

    if (n->shape != shape)
        return GUARD_NONE;
    n->debt -= n->debt > 0;
    if (n->level != GUARD_NONE && env_mono_us(env) >= n->until_us)
        set_level(n, n->level == GUARD_TABLE ? GUARD_KEYS : GUARD_NONE, env_mono_us(env));
    return n->level;
}

void lessons_count_loss(struct lessons *l, struct env *env, const struct traced_read *read)
{
    struct lesson *n = slot_of(l, read->shape);
    uint64_t       now_us = env_mono_us(env);

    if (n->shape != read->shape)
        *n = (struct lesson){.shape = read->shape};
    if (read->level != n->level || n->level == GUARD_TABLE ||
        (n->level == GUARD_NONE && now_us < n->until_us))
        return;
    n->debt += LOSS_DEBT;
    if (n->debt < (n->level == GUARD_NONE ? KEYS_DEBT : TABLE_DEBT))
        return;
    set_level(n, n->level == GUARD_NONE ? GUARD_KEYS : GUARD_TABLE, now_us);
    l->disputed[read->table % DISPUTED_MAX] = (struct disputed){read->table, n->until_us};
}

void lessons_count_timeout(struct lessons *l, struct env *env, uint64_t shape)
{
    *slot_of(l, shape) = (struct lesson){.shape = shape, .until_us = env_mono_us(env) + PAUSE_US};
}

bool lessons_is_disputed(struct lessons *l, struct env *env, uint32_t table)
{
    struct disputed *d = &l->disputed[table % DISPUTED_MAX];

    if (d->table == table && env_mono_us(env) >= d->until_us)
        d->table = 0;
    return d->table == table;
}
