#include "sql/exec/parallel/job.h"

#include <string.h>

#include "sql/eval/vector/loops.h"

/* ---- lifecycle ---- */

struct parallel_job *parallel_job_new(struct env *owner)
{
    struct arena        *a = arena_new(env_heap(owner), NULL);
    struct parallel_job *j = ARENA_NEW(a, struct parallel_job);

    j->arena = a;
    j->owner = owner;
    list_init(&j->delivered);
    env_cond_init(&j->changed);
    return j;
}

void parallel_job_note_return(struct parallel_job *j)
{
    struct list *link;

    env_broadcast(j->owner, &j->changed);
    while (j->has_ended && (link = list_pop_front(&j->delivered)) != NULL)
        partial_free(CONTAINER_OF(link, struct partial_result, link));
    if (j->has_ended && j->invited == 0)
        arena_free(j->arena);
}

void parallel_job_end(struct parallel_job *j)
{
    if (j == NULL)
        return;
    atomic_store_explicit(&j->ts, 0, memory_order_relaxed);
    j->has_ended = true;
    parallel_job_note_return(j);
}

/* ---- morsels ---- */

static bool is_free(const struct parallel_job *j, uint32_t morsel)
{
    return !atomic_load_explicit(&j->is_taken[morsel], memory_order_relaxed);
}

bool parallel_job_take(struct parallel_job *j, uint32_t morsel, uint32_t end)
{
    return morsel < end && is_free(j, morsel) &&
           !atomic_exchange_explicit(&j->is_taken[morsel], true, memory_order_relaxed);
}

/* The thread before the gap advances into it, and keeps its first half. */
static uint32_t middle_of_largest_gap(const struct parallel_job *j, uint32_t from, uint32_t end)
{
    uint32_t best = NO_MORSEL, best_size = 0, size = 0;

    for (uint32_t at = from; at < end; at++) {
        size = is_free(j, at) ? size + 1 : 0;
        if (size > best_size) {
            best_size = size;
            best = at + 1 - (size + 1) / 2;
        }
    }
    return best;
}

static uint32_t first_free(const struct parallel_job *j, uint32_t from, uint32_t end)
{
    while (from < end && !is_free(j, from))
        from++;
    return from < end ? from : NO_MORSEL;
}

/* Plain rows are consumed in order. But partial aggregates and top-N rows are cheapest to merge
 * from a few long partial results. */
uint32_t parallel_job_take_any(struct parallel_job *j, uint32_t from, uint32_t end)
{
    for (;;) {
        uint32_t at = !pipeline_reduces(&j->pipeline) ? first_free(j, from, end)
                                                      : middle_of_largest_gap(j, from, end);

        if (at == NO_MORSEL || parallel_job_take(j, at, end))
            return at;
    }
}

/* ---- partial results ---- */

struct partial_result *partial_new(struct parallel_job *j, struct env *env, uint32_t first)
{
    struct arena          *a = arena_new(env_heap(env), NULL);
    struct partial_result *p = ARENA_NEW(a, struct partial_result);

    *p = (struct partial_result){.job = j,
                                 .arena = a,
                                 .first = first,
                                 .end = first + 1,
                                 .worker = worker_number(env),
                                 .last = &p->batches,
                                 .counts =
                                     ARENA_ARRAY(a, struct node_counts, j->pipeline.node_count)};
    return p;
}

/* Integers and floats, by their bits. */
static void *keep_words(struct arena *a, const void *words, struct live_rows live)
{
    char *kept = arena_alloc(a, live.count * sizeof(int64_t));

    if (live.selected == NULL)
        return memcpy(kept, words, live.count * sizeof(int64_t));
    for (size_t i = 0; i < live.count; i++)
        memcpy(kept + i * sizeof(int64_t), (const char *)words + live.selected[i] * sizeof(int64_t),
               sizeof(int64_t));
    return kept;
}

static const bool *keep_nulls(struct arena *a, const bool *nulls, struct live_rows live)
{
    bool *kept = nulls != NULL ? arena_alloc(a, live.count) : NULL;

    for (size_t i = 0; nulls != NULL && i < live.count; i++)
        kept[i] = nulls[live_row(live, i)];
    return kept;
}

static void keep_slices(struct arena *a, datum *values, size_t count)
{
    size_t size = 0;
    char  *at;

    for (size_t i = 0; i < count; i++)
        size += values[i].s.size + 1;
    at = arena_alloc(a, size);
    for (size_t i = 0; i < count; i++) {
        slice s = values[i].s;

        if (i + PREFETCH_DISTANCE < count)
            PREFETCH(values[i + PREFETCH_DISTANCE].s.data);
        if (s.size > 0)
            memcpy(at, s.data, s.size);
        at[s.size] = '\0';
        values[i].s.data = at;
        at += s.size + 1;
    }
}

/* The dictionary is that of a hash table, which outlives the results. */
static void keep_codes(struct arena *a, struct vector *v, struct live_rows live)
{
    uint32_t *kept = arena_alloc(a, live.count * sizeof *kept), *next = kept;

    FOR_LIVE(live, row, *next++ = v->codes[row]);
    v->codes = kept;
    v->dictionary = memcpy(ARENA_NEW(a, struct dictionary), v->dictionary, sizeof *v->dictionary);
}

/* Other dictionaries belong to their execution, so their codes are decoded. */
static const datum *keep_datums(struct arena *a, const struct vector *v, struct live_rows live)
{
    datum *kept = arena_alloc(a, live.count * sizeof *kept);

    for (size_t i = 0; i < live.count; i++) {
        size_t row = live_row(live, i);

        kept[i] = vector_is_null(v, row)     ? (datum){.s = {0}}
                  : v->form == VECTOR_DATUMS ? v->datums[row]
                                             : vector_value(v, row, a);
    }
    if (type_by_oid(v->type)->datum_kind == DATUM_SLICE)
        keep_slices(a, kept, live.count);
    return kept;
}

static struct vector keep_vector(struct arena *a, const struct vector *v, struct live_rows live)
{
    struct vector kept = *v;

    kept.nulls = keep_nulls(a, v->nulls, live);
    kept.datums = NULL;
    if (v->form == VECTOR_INTS)
        kept.ints = keep_words(a, v->ints, live);
    else if (v->form == VECTOR_FLOATS)
        kept.floats = keep_words(a, v->floats, live);
    else if (v->form == VECTOR_CODES && (v->dictionary->id & DICTIONARY_SHARED) != 0)
        keep_codes(a, &kept, live);
    else
        kept = (struct vector){.type = v->type,
                               .form = VECTOR_DATUMS,
                               .nulls = kept.nulls,
                               .datums = keep_datums(a, v, live)};
    return kept;
}

status partial_add(struct partial_result *p, struct vector_batch *b)
{
    struct kept_batch *kept = ARENA_NEW(p->arena, struct kept_batch);

    kept->rows = (struct vector_batch){all_rows(b->live.count), b->column_count,
                                       ARENA_ARRAY(p->arena, struct vector, b->column_count)};
    for (size_t i = 0; i < b->column_count; i++) {
        TRY_RETURN(vector_load(&b->columns[i], b->live));
        kept->rows.columns[i] = keep_vector(p->arena, &b->columns[i], b->live);
    }
    *p->last = kept;
    p->last = &kept->next;
    p->row_count += b->live.count;
    return STATUS_OK;
}

void partial_finish(struct partial_result *p)
{
    p->size = arena_size(p->arena);
    atomic_fetch_add_explicit(&p->job->memory_used, p->size, memory_order_relaxed);
}

static void handle_delivery(UNUSED struct env *env, struct thread_message *l)
{
    struct partial_result *p = CONTAINER_OF(l, struct partial_result, message);

    list_push_back(&p->job->delivered, &p->link);
    parallel_job_note_return(p->job);
}

void partial_deliver(struct partial_result *p)
{
    p->message.handle = handle_delivery;
    env_send_now(p->job->owner, &p->message);
}

void partial_free(struct partial_result *p)
{
    if (p == NULL)
        return;
    atomic_fetch_sub_explicit(&p->job->memory_used, p->size, memory_order_relaxed);
    st_clear(p->failure);
    arena_free(p->arena);
}
