/* Aggregates over frames. A frame that only grows adds its new rows to one state. A frame that also
 * loses rows is a queue made of two stacks (Tangwongsan, Hirzel and Schneider, "Low-Latency
 * Sliding-Window Aggregation in Worst-Case Constant Time", 2017, section 3):
 *
 *     start ............ middle ............ end
 *     front: for each row    back: one state
 *     the state up to middle
 *
 * The result is the front's state at `start` combined with the back. When `start` passes `middle`,
 * all rows become the front. That costs each row a constant number of steps, and needs no inverse
 * function. To stay within work_mem the front keeps a state for each block of rows, and states for
 * single rows only in the block where `start` is. */
#include <string.h>

#include "base/assert.h"
#include "sql/exec/window/window_internal.h"

enum {
    BLOCK_ROWS = 256,
    /* Frames up to this size are aggregated from scratch. For floats, that matches PostgreSQL to
     * the last digit. */
    SMALL_FRAME = 4,
    SMALL_FLOAT_FRAME = 64,
};

/* States of the spans from `first`, `first + step` ... to the middle. */
struct suffixes {
    struct arena *arena;
    char         *states;
    int64_t       first, count;
};

struct slider {
    int64_t         middle, end;
    struct arena   *back_arena;
    void           *back;
    struct suffixes blocks, rows;
};

struct window_aggregate {
    struct window_rows     *rows;
    const struct aggregate *how;
    struct fn_call          call;
    struct eval           **args, *filter;
    datum                  *values;
    bool                   *nulls;
    size_t                  state_size;
    int64_t                 small_frame; /* INT64_MAX: states cannot be combined */
    bool                    is_volatile;
    struct slider           sliders[2]; /* before and after the excluded rows */
    struct arena           *scratch;    /* of one row's arguments */
    struct arena           *result_arena;
    struct span_of_rows     result_span; /* empty: there is no result to reuse */
    datum                   result;
    bool                    result_null;
};

static struct arena *own_arena(const struct window_aggregate *g)
{
    return arena_new(arena_heap(g->rows->op->arena), &g->rows->op->x->account);
}

static status compile_arguments(struct window_aggregate *g, const struct expr *call)
{
    struct execution *x = g->rows->op->x;
    size_t            count = call->window.arg_count;
    uint32_t         *types = ARENA_ARRAY(x->arena, uint32_t, count);

    g->args = ARENA_ARRAY(x->arena, struct eval *, count);
    g->values = ARENA_ARRAY(x->arena, datum, count);
    g->nulls = ARENA_ARRAY(x->arena, bool, count);
    g->call = (struct fn_call){.context = x->c,
                               .fn = call->window.fn,
                               .call_arena = x->arena,
                               .arg_count = count,
                               .arg_types = types,
                               .result_type = call->type,
                               .collation = expr_call_collation(call)};
    for (size_t i = 0; i < count; i++) {
        types[i] = call->window.args[i]->type;
        TRY_RETURN(eval_compile(&x->eval, call->window.args[i], &g->args[i]));
        g->is_volatile |= expr_calls_volatile(call->window.args[i]);
    }
    if (call->hides_effects)
        eval_note_hidden_effects(&x->eval);
    if (call->window.filter == NULL)
        return STATUS_OK;
    g->is_volatile |= expr_calls_volatile(call->window.filter);
    return eval_compile(&x->eval, call->window.filter, &g->filter);
}

status window_aggregate_new(struct window_rows *w, const struct expr *call,
                            struct window_aggregate **out)
{
    struct window_aggregate *g = ARENA_NEW(w->op->x->arena, struct window_aggregate);

    g->rows = w;
    g->how = call->window.fn->aggregate;
    g->state_size = (g->how->state_size + 15) / 16 * 16;
    TRY_RETURN(compile_arguments(g, call));
    g->small_frame = !g->how->is_compact || g->is_volatile                  ? INT64_MAX
                     : call->type == OID_FLOAT4 || call->type == OID_FLOAT8 ? SMALL_FLOAT_FRAME
                                                                            : SMALL_FRAME;
    g->scratch = own_arena(g);
    g->result_arena = own_arena(g);
    for (size_t i = 0; i < ARRAY_LEN(g->sliders); i++) {
        g->sliders[i].back_arena = own_arena(g);
        g->sliders[i].blocks.arena = own_arena(g);
        g->sliders[i].rows.arena = own_arena(g);
    }
    *out = g;
    return STATUS_OK;
}

void window_aggregate_free(struct window_aggregate *g)
{
    if (g == NULL)
        return;
    arena_free(g->scratch);
    arena_free(g->result_arena);
    for (size_t i = 0; i < ARRAY_LEN(g->sliders); i++) {
        arena_free(g->sliders[i].back_arena);
        arena_free(g->sliders[i].blocks.arena);
        arena_free(g->sliders[i].rows.arena);
    }
}

/* ---- states ---- */

static status add_row(struct window_aggregate *g, struct arena *a, void *state, int64_t position)
{
    struct kept_row kept;
    struct eval_row row;
    bool            counts = true;

    TRY_RETURN(row_store_get(g->rows->store, position, &kept));
    row = (struct eval_row){.values = kept.values, .nulls = kept.nulls};
    arena_reset(g->scratch);
    if (g->filter != NULL)
        TRY_RETURN(eval_condition(g->filter, &row, g->scratch, &counts));
    for (size_t i = 0; counts && i < g->call.arg_count; i++) {
        TRY_RETURN(eval_one(g->args[i], &row, g->scratch, &g->values[i], &g->nulls[i]));
        counts = !g->nulls[i] || !g->call.fn->strict;
    }
    g->call.arena = a;
    return counts ? g->how->update(&g->call, state, g->values, g->nulls) : STATUS_OK;
}

static status add_rows(struct window_aggregate *g, struct arena *a, void *state,
                       struct span_of_rows span)
{
    for (int64_t at = span.start; at < span.end; at++) {
        TRY_RETURN(add_row(g, a, state, at));
        if (at % 16 == 0)
            TRY_RETURN(sql_maybe_yield(g->call.context));
    }
    return STATUS_OK;
}

static status add_state(struct window_aggregate *g, struct arena *a, void *state, const void *other)
{
    g->call.arena = a;
    return other != NULL ? g->how->combine(&g->call, state, other) : STATUS_OK;
}

/* ---- the two stacks ---- */

/* NULL past the last. */
static void *suffix_at(const struct window_aggregate *g, const struct suffixes *s, int64_t at)
{
    return at < s->count ? s->states + (size_t)at * g->state_size : NULL;
}

/* Build a state for every `step` rows of the span. Each covers these rows, the later ones, and
 * `rest`. */
static status build_suffixes(struct window_aggregate *g, struct suffixes *s,
                             struct span_of_rows span, int64_t step, const void *rest)
{
    size_t size;

    s->first = span.start;
    s->count = (span.end - span.start + step - 1) / step;
    size = (size_t)s->count * g->state_size;
    arena_reset(s->arena);
    TRY_RETURN(arena_try_alloc(s->arena, size + 1, (void **)&s->states));
    memset(s->states, 0, size);
    for (int64_t i = s->count - 1; i >= 0; i--) {
        int64_t from = span.start + i * step;
        void   *state = suffix_at(g, s, i);

        TRY_RETURN(
            add_rows(g, s->arena, state, (struct span_of_rows){from, MIN(from + step, span.end)}));
        TRY_RETURN(add_state(g, s->arena, state, rest));
        rest = state;
    }
    return STATUS_OK;
}

/* The state of the rows from `start` to the middle; NULL: there are none. */
static status front_state(struct window_aggregate *g, struct slider *s, int64_t start, void **out)
{
    *out = NULL;
    if (start >= s->middle)
        return STATUS_OK;
    if (start >= s->rows.first + s->rows.count) {
        int64_t block = (start - s->blocks.first + BLOCK_ROWS) / BLOCK_ROWS; /* the next one */
        int64_t end = MIN(s->blocks.first + block * BLOCK_ROWS, s->middle);

        TRY_RETURN(build_suffixes(g, &s->rows, (struct span_of_rows){start, end}, 1,
                                  suffix_at(g, &s->blocks, block)));
    }
    *out = suffix_at(g, &s->rows, start - s->rows.first);
    return STATUS_OK;
}

static void empty_back(const struct window_aggregate *g, struct slider *s, int64_t at)
{
    arena_reset(s->back_arena);
    s->back = arena_zalloc(s->back_arena, 1, g->state_size);
    s->middle = s->end = at;
}

/* Move the slider to a span that is not empty. */
static status slide(struct window_aggregate *g, struct slider *s, struct span_of_rows span)
{
    if (span.start > s->middle) {
        bool restarts = span.start >= s->end || span.end - span.start <= g->small_frame;

        empty_back(g, s, restarts ? span.start : span.end);
        s->rows.first = s->rows.count = 0;
        if (!restarts) /* the first block needs no state: its rows get their own */
            TRY_RETURN(build_suffixes(
                g, &s->blocks,
                (struct span_of_rows){MIN(span.start + BLOCK_ROWS, span.end), span.end}, BLOCK_ROWS,
                NULL));
    }
    ASSERT(span.end >= s->end);
    TRY_RETURN(add_rows(g, s->back_arena, s->back, (struct span_of_rows){s->end, span.end}));
    s->end = span.end;
    return STATUS_OK;
}

void window_aggregate_rewind(struct window_aggregate *g)
{
    for (size_t i = 0; i < ARRAY_LEN(g->sliders); i++)
        empty_back(g, &g->sliders[i], -1);
    g->result_span = (struct span_of_rows){0};
}

/* ---- results ---- */

static int64_t span_size(struct span_of_rows span)
{
    return span.end - span.start;
}

/* Add a part of the frame to the result's state. */
static status add_part(struct window_aggregate *g, struct slider *s, struct span_of_rows span,
                       void *state)
{
    void *front;

    if (span_size(span) <= g->small_frame)
        return add_rows(g, g->result_arena, state, span);
    TRY_RETURN(slide(g, s, span));
    TRY_RETURN(front_state(g, s, span.start, &front));
    TRY_RETURN(add_state(g, g->result_arena, state, front));
    return add_state(g, g->result_arena, state, s->back);
}

static status frame_state(struct window_aggregate *g, const struct frame *f, void **out)
{
    struct slider *s = &g->sliders[0];
    bool           excludes = f->call->window.def->exclusion != EXCLUDE_NOTHING;
    void          *front = NULL;

    if (!excludes && span_size(f->parts[0]) > 0) {
        TRY_RETURN(slide(g, s, f->parts[0]));
        TRY_RETURN(front_state(g, s, f->parts[0].start, &front));
        *out = s->back;
        if (front == NULL)
            return STATUS_OK;
    }
    *out = arena_zalloc(g->result_arena, 1, g->state_size);
    if (front != NULL) {
        TRY_RETURN(add_state(g, g->result_arena, *out, front));
        return add_state(g, g->result_arena, *out, s->back);
    }
    TRY_RETURN(add_part(g, s, f->parts[0], *out));
    TRY_RETURN(add_rows(g, g->result_arena, *out, f->parts[1]));
    return add_part(g, &g->sliders[1], f->parts[2], *out);
}

status window_aggregate_value(struct window_aggregate *g, const struct frame *f, datum *out,
                              bool *null)
{
    struct span_of_rows span = f->parts[0];
    void               *state;

    if (span_size(g->result_span) == 0 || span.start != g->result_span.start ||
        span.end != g->result_span.end) {
        arena_reset(g->result_arena);
        TRY_RETURN(frame_state(g, f, &state));
        g->call.arena = g->result_arena;
        g->result_null = false;
        TRY_RETURN(g->how->finish(&g->call, state, &g->result, &g->result_null));
        if (f->call->window.def->exclusion == EXCLUDE_NOTHING)
            g->result_span = span;
    }
    *out = g->result;
    *null = g->result_null;
    return STATUS_OK;
}

int64_t window_aggregate_oldest(const struct window_aggregate *g, const struct frame *f)
{
    const struct window_def *def = f->call->window.def;
    bool                     only_grows =
        def->edges[FRAME_START] == FRAME_UNBOUNDED && def->exclusion == EXCLUDE_NOTHING;

    return only_grows ? MAX(g->sliders[0].end, f->parts[0].start) : f->parts[0].start;
}
