/* The text search functions that run a query of their own: ts_stat() and ts_rewrite(). */
#include "base/hmap.h"
#include "sql/func/implement.h"
#include "sql/search/common.h"
#include "sql/search/functions_query.h"
#include "sql/statement/inner_query.h"

enum { OID_TSVECTOR = 3614, OID_TSQUERY = 3615 };

/* ---- ts_rewrite() ---- */

struct rewriting {
    struct fn_call *call;
    slice           query;
};

static status apply_rules(void *arg, const struct batch *b)
{
    struct rewriting *r = arg;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t row = batch_live_row(b, i);

        if (!b->columns[0].nulls[row] && !b->columns[1].nulls[row])
            TRY_RETURN(tsquery_rewrite(r->call, r->query, b->columns[0].values[row].s,
                                       b->columns[1].values[row].s, &r->query));
    }
    return STATUS_OK;
}

FN(tsquery_rewrite_query)
{
    struct rewriting   r = {call, args[0].s};
    struct inner_query q = {.text = args[1].s,
                            .type = OID_TSQUERY,
                            .column_count = 2,
                            .fault = "ts_rewrite query must return two tsquery columns",
                            .sink = apply_rules,
                            .sink_arg = &r};

    TRY_RETURN(inner_query_run(call->context, &q));
    out->s = r.query;
    return STATUS_OK;
}

/* ---- ts_stat() ---- */

struct tally {
    slice         lexeme;
    int64_t       documents, occurrences;
    struct tally *next;
};

struct census {
    struct fn_call *call;
    unsigned        weights; /* the weights to count; 0: all */
    struct hmap     by_lexeme;
    struct tally   *first;
};

static void count_entry(struct census *s, const struct ts_entry *e)
{
    size_t        occurrences = s->weights == 0 && e->place_count == 0;
    struct tally *t;

    for (size_t k = 0; k < e->place_count; k++)
        occurrences += s->weights == 0 || (s->weights & BIT(TS_WEIGHT(ts_entry_place(e, k))));
    if (occurrences == 0)
        return;
    t = hmap_get(&s->by_lexeme, e->lexeme);
    if (t == NULL) {
        t = ARENA_NEW(s->call->call_arena, struct tally);
        t->lexeme = arena_copy(s->call->call_arena, e->lexeme);
        t->next = s->first;
        s->first = t;
        hmap_put(&s->by_lexeme, t->lexeme, t);
    }
    t->documents = MIN(t->documents + 1, INT32_MAX);
    t->occurrences = MIN(t->occurrences + (int64_t)occurrences, INT32_MAX);
}

static status count_vectors(void *arg, const struct batch *b)
{
    struct census *s = arg;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t row = batch_live_row(b, i);
        slice  vector = b->columns[0].nulls[row] ? SLICE_EMPTY : b->columns[0].values[row].s;

        for (size_t k = 0; k < tsvector_count(vector); k++) {
            struct ts_entry e = tsvector_at(vector, k);

            count_entry(s, &e);
            TRY_RETURN(fn_work(s->call, 8));
        }
    }
    return arena_check(s->call->call_arena);
}

FN_SET(ts_stat)
{
    struct census *s = *cursor;

    if (s == NULL) {
        struct inner_query q = {.text = args[0].s,
                                .type = OID_TSVECTOR,
                                .column_count = 1,
                                .fault = "ts_stat query must return one tsvector column",
                                .sink = count_vectors};
        status             st;

        q.sink_arg = *cursor = s = ARENA_NEW(call->call_arena, struct census);
        s->call = call;
        for (size_t i = 0; call->arg_count == 2 && i < args[1].s.size; i++)
            if (ts_weight_of(args[1].s.data[i]) >= 0)
                s->weights |= BIT(ts_weight_of(args[1].s.data[i]));
        hmap_init(&s->by_lexeme, arena_heap(call->arena));
        st = inner_query_run(call->context, &q);
        hmap_deinit(&s->by_lexeme);
        TRY_RETURN(st);
    }
    if (s->first == NULL)
        return STATUS_NO_DATA;
    out[0].s = s->first->lexeme;
    out[1].i = s->first->documents;
    out[2].i = s->first->occurrences;
    s->first = s->first->next;
    return STATUS_OK;
}
