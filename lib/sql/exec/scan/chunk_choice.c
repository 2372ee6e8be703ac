#include "sql/exec/scan/chunk_choice.h"

struct chunk_choice {
    struct chunk_chooser       base;
    struct column_request      request;
    const struct block_filter *filter;
    struct block_column       *columns; /* in the group that is being opened */
};

static bool drops_all(const struct chunk_choice *c, const struct column_block *group)
{
    struct row_mask    mask;
    enum block_outcome outcome = block_filter_apply(c->filter, c->columns, group->count, &mask);

    return outcome == BLOCK_DROP_ALL || outcome == BLOCK_JOINED_AWAY;
}

static bool lacks_chunk(const struct block_column *column)
{
    return column->origin == ORIGIN_FIELD && is_row_group(column->block);
}

/* Lists the missing chunks, or only those that the filter compares. Returns whether it has left
 * any out. */
static bool list_chunks(const struct chunk_choice *c, bool only_compared, struct field_list *out)
{
    size_t missing = 0;

    for (size_t i = 0; i < c->request.count; i++) {
        const struct block_column *column = &c->columns[i];

        if (!lacks_chunk(column))
            continue;
        missing++;
        if (!only_compared || (column->has_bounds && block_filter_limits(c->filter, i)))
            out->positions[out->count++] = (uint16_t)(column->field - column->block->fields);
    }
    return missing > out->count;
}

static bool needs_rows(const struct chunk_choice *c)
{
    for (size_t i = 0; i < c->request.count; i++) {
        if (lacks_chunk(&c->columns[i]) && c->columns[i].field->encoding == COLUMN_UNCOPIED)
            return true;
    }
    return false;
}

static enum group_choice choose(struct chunk_chooser *base, const struct column_block *group,
                                const struct chosen_chunks *probed, struct field_list *wanted)
{
    struct chunk_choice *c = CONTAINER_OF(base, struct chunk_choice, base);

    if (probed != NULL)
        block_columns_attach(&c->request, probed, c->columns);
    else if (c->request.count > ROW_GROUP_FIELDS_MAX || !block_columns_match(&c->request, group) ||
             !block_columns_find(&c->request, group, c->columns))
        return GROUP_BY_ROWS;
    if (drops_all(c, group))
        return GROUP_SKIP;
    if (probed == NULL && list_chunks(c, true, wanted) && wanted->count > 0)
        return GROUP_PROBE;
    wanted->count = 0;
    if (needs_rows(c))
        return GROUP_BY_ROWS;
    (void)list_chunks(c, false, wanted);
    return GROUP_READ;
}

/* Whether row groups would spare the scan any column or row. */
static bool is_selective(const struct chunk_choice *c)
{
    const struct table_layout *l = c->request.layout;
    size_t                     unused = 0;

    for (size_t i = 0; i < l->column_count; i++)
        unused += !l->desc->columns[i].dropped;
    for (size_t i = 0; i < c->request.count; i++) {
        if (block_filter_limits(c->filter, i))
            return true;
        unused -= c->request.columns[i] > 0 && unused > 0;
    }
    return unused > 0;
}

void chunk_choice_review(struct chunk_chooser *chooser)
{
    if (!chooser->is_selective)
        chooser->is_selective = is_selective(CONTAINER_OF(chooser, struct chunk_choice, base));
}

struct chunk_chooser *chunk_choice_new(struct arena *a, struct column_request request,
                                       const struct block_filter *filter)
{
    struct chunk_choice *c = ARENA_NEW(a, struct chunk_choice);

    c->request = request;
    c->filter = filter;
    c->columns = ARENA_ARRAY(a, struct block_column, request.count);
    c->base = (struct chunk_chooser){.choose = choose,
                                     .is_selective = is_selective(c),
                                     .has_many_columns = request.index == request.layout->indexes &&
                                                         request.layout->column_count >
                                                             COLUMN_BLOCK_FIELDS_MAX / 2};
    return &c->base;
}
