/* Matches a document against a query. Outside of phrases this is Boolean logic. Within a phrase,
 * each node evaluates to the set of positions at which its matches end. */
#include "base/sort.h"
#include "sql/search/common.h"
#include "sql/search/tsquery.h"

/* A set of positions. */
struct ends {
    struct ts_positions listed;
    bool                is_complement; /* all positions but the listed ones */
    bool                is_unknown;    /* the document has a lexeme without positions */
    int32_t             width;         /* from the beginning of a match to its end */
};

void ts_positions_add(struct arena *a, struct ts_positions *p, int32_t position)
{
    ARENA_GROW(a, p->at, p->count, p->capacity);
    p->at[p->count++] = position;
}

static int compare_positions(const void *a, const void *b, UNUSED void *ctx)
{
    return *(const int32_t *)a - *(const int32_t *)b;
}

static void put_in_order(struct arena *a, struct ts_positions *p)
{
    size_t kept = 1;

    while (kept < p->count && p->at[kept - 1] < p->at[kept])
        kept++;
    if (kept >= p->count)
        return;
    sort_stable(arena_heap(a), p->at, p->count, sizeof *p->at, compare_positions, NULL);
    kept = 1;
    for (size_t i = 1; i < p->count; i++)
        if (p->at[i] != p->at[kept - 1])
            p->at[kept++] = p->at[i];
    p->count = kept;
}

static bool is_empty(const struct ends *e)
{
    return e->listed.count == 0 && !e->is_complement && !e->is_unknown;
}

static bool apply(enum ts_kind kind, bool left, bool right)
{
    return kind == TS_OR ? left || right : left && right;
}

/* The union or intersection of two sets, each shifted to the right first. */
static void combine(struct arena *a, const struct ts_node *n, const struct ends *left,
                    const struct ends *right, struct ends *out)
{
    const struct ts_positions *l = &left->listed, *r = &right->listed;
    int64_t                    left_shift, right_shift = 0;

    if (n->kind == TS_PHRASE) {
        left_shift = n->distance + right->width;
        out->width = (int32_t)MIN(left_shift + left->width, 1 << 29);
    } else {
        out->width = MAX(left->width, right->width);
        left_shift = out->width - left->width;
        right_shift = out->width - right->width;
    }
    out->is_complement = apply(n->kind, left->is_complement, right->is_complement);
    for (size_t i = 0, k = 0; i < l->count || k < r->count;) {
        int64_t at_left = i < l->count ? l->at[i] + left_shift : INT64_MAX;
        int64_t at_right = k < r->count ? r->at[k] + right_shift : INT64_MAX;
        int64_t at = MIN(at_left, at_right);
        bool    is_member = apply(n->kind, (at_left == at) != left->is_complement,
                                  (at_right == at) != right->is_complement);

        if (is_member != out->is_complement && at <= INT32_MAX)
            ts_positions_add(a, &out->listed, (int32_t)at);
        i += at_left == at;
        k += at_right == at;
    }
}

static status find_ends(struct ts_document *d, const struct ts_node *n, struct ends *out)
{
    struct ends left, right;

    TRY_RETURN(ts_descend(d->context));
    *out = (struct ends){0};
    if (n->kind == TS_LEXEME) {
        out->is_unknown = d->find(d, n, &out->listed) == TS_MAYBE;
        put_in_order(d->arena, &out->listed);
        return STATUS_OK;
    }
    if (n->kind == TS_NOT) {
        TRY_RETURN(find_ends(d, n->right, out));
        out->is_complement = !out->is_complement;
        return STATUS_OK;
    }
    TRY_RETURN(find_ends(d, n->left, &left));
    if (is_empty(&left) && n->kind != TS_OR)
        return STATUS_OK;
    TRY_RETURN(find_ends(d, n->right, &right));
    if (!apply(n->kind, !is_empty(&left), !is_empty(&right)))
        return STATUS_OK;
    if (is_empty(&left))
        left.width = 0;
    if (is_empty(&right))
        right.width = 0;
    out->is_unknown = left.is_unknown || right.is_unknown;
    if (!out->is_unknown)
        combine(d->arena, n, &left, &right, out);
    return STATUS_OK;
}

status ts_document_matches(struct ts_document *d, const struct ts_node *n, bool *out)
{
    struct ends ends;

    if (n->kind == TS_LEXEME) {
        *out = d->find(d, n, NULL) != TS_NO;
        return STATUS_OK;
    }
    TRY_RETURN(ts_descend(d->context));
    if (n->kind == TS_PHRASE) {
        TRY_RETURN(find_ends(d, n, &ends));
        *out = !ends.is_unknown && !is_empty(&ends);
        return STATUS_OK;
    }
    TRY_RETURN(ts_document_matches(d, n->right, out));
    if (n->kind == TS_NOT)
        *out = !*out;
    else if (*out == (n->kind == TS_AND))
        return ts_document_matches(d, n->left, out);
    return STATUS_OK;
}

/* ---- the places of matches ---- */

static void add_part(struct ts_document *d, struct ts_parts *p, struct ts_matches m)
{
    ARENA_GROW(d->arena, p->items, p->count, p->capacity);
    p->items[p->count++] = m;
}

/* (a & b) | c requires a | c and b | c. */
static status add_unions(struct ts_document *d, const struct ts_node *n, struct ts_parts left,
                         struct ts_parts right, struct ts_parts *out)
{
    struct ts_parts one = left.count == 0 ? right : left;

    for (size_t i = 0; (left.count == 0 || right.count == 0) && i < one.count; i++)
        add_part(d, out, one.items[i]);
    for (size_t i = 0; i < left.count; i++) {
        for (size_t k = 0; k < right.count; k++) {
            struct ts_matches l = left.items[i], r = right.items[k];
            struct ends       both = {0};

            combine(d->arena, n, &(struct ends){.listed = l.ends}, &(struct ends){.listed = r.ends},
                    &both);
            add_part(d, out, (struct ts_matches){both.listed, MAX(l.width, r.width)});
            TRY_RETURN(arena_check(d->arena));
            TRY_RETURN(ts_maybe_yield(d->context));
        }
    }
    return STATUS_OK;
}

status ts_document_locate(struct ts_document *d, const struct ts_node *n, struct ts_parts *out,
                          bool *found)
{
    struct ts_parts left = {0}, right = {0};
    size_t          before = out->count;
    struct ends     ends;
    bool            has_left;

    TRY_RETURN(ts_descend(d->context));
    if (n->kind == TS_LEXEME || n->kind == TS_PHRASE) {
        TRY_RETURN(find_ends(d, n, &ends));
        *found = !is_empty(&ends);
        if (*found && !ends.is_complement)
            add_part(d, out, (struct ts_matches){ends.listed, ends.width});
        return arena_check(d->arena);
    }
    if (n->kind == TS_NOT)
        return ts_document_matches(d, n, found);
    TRY_RETURN(ts_document_locate(d, n->left, n->kind == TS_AND ? out : &left, &has_left));
    TRY_RETURN(ts_document_locate(d, n->right, n->kind == TS_AND ? out : &right, found));
    *found = apply(n->kind, has_left, *found);
    if (!*found)
        out->count = before;
    return add_unions(d, n, left, right, out);
}

/* ---- a tsvector ---- */

struct vector_document {
    struct ts_document document;
    slice              vector;
};

static enum ts_answer find_in_vector(struct ts_document *d, const struct ts_node *term,
                                     struct ts_positions *out)
{
    slice  vector = CONTAINER_OF(d, struct vector_document, document)->vector;
    size_t begin, end;

    tsvector_find(vector, term->lexeme, term->is_prefix, &begin, &end);
    for (size_t i = begin; i < end; i++) {
        struct ts_entry e = tsvector_at(vector, i);

        if (e.place_count == 0)
            return out != NULL ? TS_MAYBE : TS_YES;
        for (size_t k = 0; k < e.place_count; k++) {
            uint16_t place = ts_entry_place(&e, k);

            if (!ts_term_takes_weight(term, TS_WEIGHT(place)))
                continue;
            if (out == NULL)
                return TS_YES;
            ts_positions_add(d->arena, out, TS_POSITION(place));
        }
    }
    return out != NULL && out->count > 0 ? TS_YES : TS_NO;
}

status tsquery_matches(struct sql_context *c, struct arena *a, const struct tsquery *q,
                       slice vector, bool *out)
{
    struct vector_document d = {{c, a, find_in_vector}, vector};

    *out = false;
    return q->root != NULL ? ts_document_matches(&d.document, q->root, out) : STATUS_OK;
}
