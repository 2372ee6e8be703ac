#include "sql/catalog/stored/encode_groups.h"

#include <string.h>

void encode_groups(struct arena *a, const struct table_statistics *d,
                   Linera__Catalog__Statistics *m)
{
    m->n_groups = d->group_count;
    m->groups = ARENA_ARRAY(a, Linera__Catalog__GroupStatistics *, d->group_count + 1);
    for (size_t i = 0; i < d->group_count; i++) {
        m->groups[i] = ARENA_NEW(a, Linera__Catalog__GroupStatistics);
        linera__catalog__group_statistics__init(m->groups[i]);
        m->groups[i]->n_columns = d->groups[i].column_count;
        m->groups[i]->columns = d->groups[i].columns;
        m->groups[i]->dependence = d->groups[i].dependence;
    }
}

void decode_groups(struct arena *a, const Linera__Catalog__Statistics *m,
                   struct table_statistics *d)
{
    d->groups = ARENA_ARRAY(a, struct group_statistics, m->n_groups + 1);
    for (size_t i = 0; i < m->n_groups; i++) {
        const Linera__Catalog__GroupStatistics *from = m->groups[i];
        struct group_statistics                *to = &d->groups[d->group_count];

        if (from->n_columns < 2 || from->n_columns > STATISTICS_PARTS_MAX ||
            !(from->dependence >= 1))
            continue;
        to->column_count = from->n_columns;
        memcpy(to->columns, from->columns, from->n_columns * sizeof *to->columns);
        to->dependence = from->dependence;
        d->group_count++;
    }
}
