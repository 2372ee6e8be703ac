#include "storage/lsm/open_group.h"

static status load_chunks(struct lsm_table *t, struct open_group *g,
                          const struct field_list *wanted)
{
    for (size_t i = 0; i < wanted->count; i++) {
        size_t         field = wanted->positions[i];
        struct cached *chunk;

        if (g->chunks.of_field[field] != NULL)
            continue;
        TRY_RETURN(lsm_table_column_chunk(t, g->header, field, &chunk));
        g->pinned[g->pinned_count++] = chunk;
        g->chunks.of_field[field] = block_columns(chunk->block);
        g->chunks.size += chunk->block->raw_size;
    }
    return STATUS_OK;
}

static status load_chosen(struct lsm_table *t, struct open_group *g, struct chunk_chooser *c)
{
    const struct chosen_chunks *probed = NULL;
    struct field_list           wanted;
    enum group_choice           choice;

    do {
        wanted.count = 0;
        choice = c->choose(c, g->header, probed, &wanted);
        TRY_RETURN(load_chunks(t, g, &wanted));
        probed = &g->chunks;
    } while (choice == GROUP_PROBE);
    g->gives_slices = choice != GROUP_BY_ROWS;
    g->chunks.is_skipped = choice == GROUP_SKIP;
    return STATUS_OK;
}

status open_group_new(struct lsm_table *t, struct cached *header, struct chunk_chooser *c,
                      struct open_group **out)
{
    size_t             fields = block_columns(header->block)->field_count;
    struct open_group *g =
        heap_must_alloc(lsm_table_heap(t), 1, sizeof *g + (2 * fields + 1) * sizeof(void *));
    status st;

    g->header = block_columns(header->block);
    g->refs = 1;
    g->pinned[g->pinned_count++] = cache_pin(header);
    g->chunks.of_field = (void *)(g->pinned + 1 + fields);
    st = load_chosen(t, g, c);
    if (!st_ok(st) && status_code(st) != ST_CORRUPT) {
        open_group_release(g);
        return st;
    }
    st_clear(st);
    *out = g;
    return STATUS_OK;
}

struct open_group *open_group_ref(struct open_group *g)
{
    g->refs++;
    return g;
}

void open_group_release(void *group)
{
    struct open_group *g = group;

    if (g == NULL || --g->refs > 0)
        return;
    while (g->pinned_count > 0)
        cache_release(g->pinned[--g->pinned_count]);
    heap_free(g);
}
