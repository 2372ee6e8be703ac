/* Terms of texts:
 *
 *     tsvector   each lexeme, closed by a zero byte
 *     trigram    the three code points of each, as varints */
#include <math.h>

#include "sql/table/terms.h"
#include "sql/extension/trigram.h"
#include "sql/search/tsquery.h"

enum { CODE_POINT_BITS = 21, EXACT_DEPTH_MAX = 64 };

/* ---- tsvector ---- */

static slice lexeme_term(const struct term_maker *m, slice lexeme)
{
    buf_reset(m->text);
    buf_append_slice(m->text, lexeme);
    buf_put_u8(m->text, 0);
    return buf_slice(m->text);
}

status tsvector_terms(const struct term_maker *m, datum value)
{
    for (size_t i = 0, count = tsvector_count(value.s); i < count; i++)
        terms_add(m, lexeme_term(m, tsvector_at(value.s, i).lexeme));
    return STATUS_OK;
}

static bool needs_all(enum ts_kind kind)
{
    return kind == TS_AND || kind == TS_PHRASE;
}

/* Add the operands of a chain of equal operators. A negation requires no term. */
static status add_operands(const struct term_maker *m, const struct ts_node *n, bool of_all,
                           struct term_query *group)
{
    struct term_query *own = NULL;

    TRY_RETURN(sql_check_stack(m->c));
    if (n->kind == TS_LEXEME) {
        own = n->is_prefix ? query_span(m, n->lexeme, n->lexeme)
                           : query_term(m, lexeme_term(m, n->lexeme));
    } else if (n->kind != TS_NOT && needs_all(n->kind) == of_all) {
        TRY_RETURN(add_operands(m, n->left, of_all, group));
        return add_operands(m, n->right, of_all, group);
    } else if (n->kind != TS_NOT) {
        own = query_group(m);
        TRY_RETURN(add_operands(m, n, !of_all, own));
        own = of_all ? query_any_of(own) : query_all_of(own);
    }
    query_add(m, group, own);
    return STATUS_OK;
}

status tsvector_query(const struct term_maker *m, const struct term_operand *o,
                      struct term_query **out)
{
    struct term_query *group = query_group(m);
    struct tsquery     q;

    TRY_RETURN(tsquery_open(m->arena, o->value.s, &q));
    if (q.root != NULL)
        TRY_RETURN(add_operands(m, q.root, false, group));
    *out = query_any_of(group);
    return STATUS_OK;
}

/* Terms have neither positions nor weights. */
static bool is_exact(const struct ts_node *n, unsigned depth)
{
    if (n->kind == TS_LEXEME)
        return n->weights == 0;
    return (n->kind == TS_AND || n->kind == TS_OR) && depth < EXACT_DEPTH_MAX &&
           is_exact(n->left, depth + 1) && is_exact(n->right, depth + 1);
}

status tsvector_query_is_exact(struct arena *a, const struct term_operand *o, bool *out)
{
    struct tsquery q;

    TRY_RETURN(tsquery_open(a, o->value.s, &q));
    *out = q.root != NULL && is_exact(q.root, 0);
    return STATUS_OK;
}

/* ---- trigrams ---- */

static slice trigram_term(const struct term_maker *m, uint64_t trigram)
{
    buf_reset(m->text);
    for (int i = 2; i >= 0; i--)
        buf_put_varint(m->text, trigram >> i * CODE_POINT_BITS & (BIT(CODE_POINT_BITS) - 1));
    return buf_slice(m->text);
}

struct term_query *query_trigram(const struct term_maker *m, uint64_t trigram)
{
    return query_term(m, trigram_term(m, trigram));
}

status trigram_terms(const struct term_maker *m, datum value)
{
    struct trigrams all = {0};

    TRY_RETURN(trigrams_of_text(m->c, m->arena, value.s, &all));
    for (size_t i = 0; i < all.count; i++)
        terms_add(m, trigram_term(m, all.at[i]));
    return STATUS_OK;
}

status trigram_query(const struct term_maker *m, const struct term_operand *o,
                     struct term_query **out)
{
    struct term_query *group = query_group(m);
    struct trigrams    all = {0};
    double             share = 1;

    if (operand_is(o, "~") || operand_is(o, "~*"))
        return regex_query(m, o->value.s, out);
    if (o->name[0] == '~')
        TRY_RETURN(trigrams_of_pattern(m->c, m->arena, o->value.s, &all));
    else
        TRY_RETURN(trigrams_of_text(m->c, m->arena, o->value.s, &all));
    if (o->name[0] == '%')
        TRY_RETURN(trigram_threshold(m->c, m->arena,
                                     operand_is(o, "%")    ? SIMILARITY_OF_TEXTS
                                     : operand_is(o, "%>") ? SIMILARITY_TO_EXTENT
                                                           : SIMILARITY_TO_WHOLE_WORDS,
                                     &share));
    for (size_t i = 0; i < all.count; i++)
        query_add(m, group, query_trigram(m, all.at[i]));
    /* Similarities are rounded to single precision. */
    *out = query_some_of(group, (size_t)fmax(0, ceil(share * (double)all.count - 0.001)));
    return STATUS_OK;
}
