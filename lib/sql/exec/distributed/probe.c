#include "sql/exec/distributed/probe.h"

/* ---- encoding of answers ---- */

void found_put(struct buf *out, struct packed_rows matches, slice rest)
{
    buf_put_varint(out, 1 + 2 * matches.count + (rest.size > 0));
    if (matches.count > 0)
        buf_put_sized(out, matches.bytes);
    if (rest.size > 0)
        buf_put_sized(out, rest);
}

void found_put_moved(struct buf *out)
{
    buf_put_varint(out, 0);
}

bool found_take(slice *in, struct probe *p)
{
    uint64_t head;

    if (!take_varint(in, &head))
        return false;
    p->is_answered = head > 0;
    if (!p->is_answered)
        return true;
    p->matches = (struct packed_rows){.count = (head - 1) / 2};
    p->rest = SLICE_EMPTY;
    return p->matches.count <= FOUND_ROWS_MAX &&
           (p->matches.count == 0 || take_sized(in, &p->matches.bytes)) &&
           (head % 2 == 1 || take_sized(in, &p->rest));
}

/* ---- fetching the rows of index entries ---- */

struct probe probe_of_row(const struct fragment_table *t, slice row_key, struct arena *a)
{
    slice prefix = t->layout->indexes[0].prefix;
    char *key = arena_alloc(a, prefix.size + row_key.size);

    memcpy(key, prefix.data, prefix.size);
    memcpy(key + prefix.size, row_key.data, row_key.size);
    return (struct probe){.key = slice_make(key, prefix.size + row_key.size)};
}

/* The unanswered probes that follow it go along. */
static status answer_first(struct prober *p, const struct probe_target *t, struct probe *list,
                           size_t count, struct arena *a)
{
    size_t end = 0;

    while (end < count && !list[end].is_answered)
        end++;
    return end > 0 ? p->ask(p, t, list, end, a) : STATUS_OK;
}

status probes_fetch_rows(struct prober *p, const struct fragment_table *t, struct probe *list,
                         size_t count, struct arena *a)
{
    const struct probe_target rows = {.table = t, .by_row_key = true};

    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(answer_first(p, &rows, list + i, count - i, a));
        if (list[i].matches.count != 1)
            return status_new(ST_INDEX_CORRUPT,
                              "index \"%s\" of relation \"%s\" has an entry for a missing row",
                              t->index->desc->name, t->layout->desc->name);
    }
    return STATUS_OK;
}

/* *out gets one probe for each match of the leading answered probes. */
static status list_rows(const struct fragment_table *t, const struct probe *list, size_t count,
                        struct arena *a, struct probe **out, size_t *row_count)
{
    size_t capacity = 0;

    for (size_t i = 0; i < count && list[i].is_answered && *row_count < FOUND_ROWS_MAX; i++) {
        slice keys = list[i].matches.bytes, key;

        for (uint64_t k = 0; k < list[i].matches.count; k++) {
            if (!take_sized(&keys, &key))
                return status_new(ST_PROTOCOL_VIOLATION, "truncated rows from another node");
            ARENA_GROW(a, *out, *row_count, capacity);
            (*out)[(*row_count)++] = probe_of_row(t, key, a);
        }
    }
    return STATUS_OK;
}

static bool are_answered(const struct probe *list, size_t count)
{
    while (count > 0 && list[count - 1].is_answered)
        count--;
    return count == 0;
}

static status join_rows(const struct probe *rows, size_t count, struct arena *a, slice *out)
{
    size_t size = 0;
    char  *at;

    for (size_t i = 0; i < count; i++)
        size += rows[i].matches.bytes.size;
    TRY_RETURN(arena_try_alloc(a, size + 1, (void **)&at));
    *out = slice_make(at, size);
    for (size_t i = 0; i < count; at += rows[i++].matches.bytes.size)
        memcpy(at, rows[i].matches.bytes.data, rows[i].matches.bytes.size);
    return STATUS_OK;
}

/* Only the first probe must be complete. So wide rows are fetched a few at a time. */
static status replace_keys_by_rows(struct prober *p, const struct fragment_table *t,
                                   struct probe *list, size_t count, struct arena *a)
{
    struct probe *rows = NULL;
    size_t        row_count = 0, at = 0, i = 0;

    TRY_RETURN(list_rows(t, list, count, a, &rows, &row_count));
    if (row_count > 0)
        TRY_RETURN(
            p->ask(p, &(struct probe_target){.table = t, .by_row_key = true}, rows, row_count, a));
    for (; i < count && list[i].is_answered; i++) {
        size_t n = (size_t)list[i].matches.count;

        if (n == 0)
            continue;
        if (at + n > row_count || (i > 0 && !are_answered(rows + at, n)))
            break;
        TRY_RETURN(probes_fetch_rows(p, t, rows + at, n, a));
        TRY_RETURN(join_rows(rows + at, n, a, &list[i].matches.bytes));
        at += n;
    }
    for (; i < count; i++)
        list[i].is_answered = false;
    return STATUS_OK;
}

status probes_find(struct prober *p, const struct probe_target *t, struct probe *list, size_t count,
                   struct arena *a)
{
    TRY_RETURN(p->ask(p, t, list, count, a));
    if (t->table != NULL && t->table->reads_row)
        TRY_RETURN(replace_keys_by_rows(p, t->table, list, count, a));
    ASSERT(list[0].is_answered);
    return STATUS_OK;
}

/* ---- fetching large values ---- */

static status probe_values(struct large_source *source, struct large_read *reads, size_t count,
                           struct arena *a)
{
    const struct probed_source *s = CONTAINER_OF(source, struct probed_source, source);
    const struct probe_target   target = {.table = s->table, .by_row_key = true, .is_raw = true};
    struct probe               *list = ARENA_ARRAY(a, struct probe, count);

    for (size_t i = 0; i < count; i++)
        list[i].key = reads[i].key;
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(answer_first(s->prober, &target, list + i, count - i, a));
        reads[i].value = list[i].matches.bytes;
    }
    return STATUS_OK;
}

struct probed_source large_source_of_prober(struct prober *p, const struct fragment_table *t)
{
    return (struct probed_source){{probe_values}, p, t};
}

/* ---- probe keys ---- */

static bool is_text(uint32_t type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

const struct type *key_type_of_join(uint32_t left, uint32_t right)
{
    const struct type *t = type_by_oid(left);

    if (is_integer_type(left) && is_integer_type(right))
        return type_by_oid(OID_INT8);
    if (left != right && !(is_text(left) && is_text(right)))
        return NULL;
    return t != NULL && t->key_encode != NULL ? t : NULL;
}

status key_maker_open(struct execution *x, const struct key_recipe *recipe, struct key_maker *out)
{
    *out =
        (struct key_maker){.recipe = *recipe,
                           .values = ARENA_ARRAY(x->arena, struct eval *, recipe->count),
                           .columns = ARENA_ARRAY(x->arena, const struct column *, recipe->count)};
    for (size_t i = 0; i < recipe->count; i++)
        TRY_RETURN(eval_compile(&x->eval, recipe->values[i], &out->values[i]));
    return STATUS_OK;
}

status key_maker_compute(struct key_maker *m, const struct batch *b, struct arena *a)
{
    for (size_t i = 0; i < m->recipe.count; i++)
        TRY_RETURN(eval_batch(m->values[i], b->columns, b->selected, batch_live_count(b), a,
                              &m->columns[i]));
    return STATUS_OK;
}

bool key_maker_make(const struct key_maker *m, size_t row, struct buf *out)
{
    buf_set(out, m->recipe.prefix);
    for (size_t i = 0; i < m->recipe.count; i++) {
        if (m->columns[i]->nulls[row])
            return false;
        table_encode_part(&m->recipe.parts[i], !m->recipe.has_markers, m->columns[i]->values[row],
                          false, out, NULL);
    }
    return true;
}
