/* The patterns of ltree. Input and matching read the same text with the same functions. */
#include "sql/extension/ltree.h"

#include "sql/func/implement.h"
#include "sql/search/common.h"
#include "sql/types/reader.h"

/* ---- words: a label and its modifiers ---- */

struct word {
    slice label;
    bool  by_parts, ignores_case, is_prefix;
};

static status take_word(const struct sql_context *c, slice *text, struct word *w)
{
    *w = (struct word){0};
    TRY_RETURN(ltree_take_label(dialect_reads(c, SINCE_17_LTREE_LABELS), text, &w->label));
    while (w->label.size > 0) {
        if (read_char(text, '%'))
            w->by_parts = true;
        else if (read_char(text, '@'))
            w->ignores_case = true;
        else if (read_char(text, '*'))
            w->is_prefix = true;
        else
            break;
    }
    return STATUS_OK;
}

static void put_word(const struct word *w, struct buf *out)
{
    buf_append_slice(out, w->label);
    buf_printf(out, "%s%s%s", w->by_parts ? "%" : "", w->ignores_case ? "@" : "",
               w->is_prefix ? "*" : "");
}

static bool candidate_matches(const struct word *w, slice wanted, slice candidate)
{
    return w->is_prefix ? slice_starts_with(candidate, wanted) : slice_eq(candidate, wanted);
}

/* The next part between underscores. */
static bool take_part(slice *label, slice *out)
{
    while (read_peek(*label) == '_')
        *label = slice_from(*label, 1);
    *out = slice_make(label->data, 0);
    while (out->size < label->size && label->data[out->size] != '_')
        out->size++;
    *label = slice_from(*label, out->size);
    return out->size > 0;
}

static bool parts_match(const struct word *w, slice wanted, slice label)
{
    for (slice part; take_part(&wanted, &part);) {
        slice rest = label, other;
        bool  found = false;

        while (!found && take_part(&rest, &other))
            found = candidate_matches(w, part, other);
        if (!found)
            return false;
    }
    return true;
}

static status word_matches(struct fn_call *call, const struct word *w, slice label, bool *out)
{
    SCOPED(buf) struct buf lower = {.heap = arena_heap(call->arena)};
    slice                  wanted = w->label;

    if (w->ignores_case) {
        ts_put_lower(wanted, &lower);
        wanted.size = lower.size;
        ts_put_lower(label, &lower);
        wanted.data = lower.data;
        label = slice_from(buf_slice(&lower), wanted.size);
    }
    *out = w->by_parts ? parts_match(w, wanted, label) : candidate_matches(w, wanted, label);
    return fn_work(call, w->by_parts ? wanted.size * label.size : 1 + label.size);
}

/* ---- lquery ---- */

/* The part of an lquery between two dots. */
struct item {
    slice  words; /* with | between them; empty: a star */
    bool   is_negated, has_counts;
    size_t low, high;
};

static status take_count(slice *text, const char *which, size_t *out)
{
    unsigned number;

    if (!ts_take_number(text, LTREE_LEVELS_MAX + 1, &number))
        return STATUS_OK;
    *out = number;
    return number <= LTREE_LEVELS_MAX
               ? STATUS_OK
               : status_detail(status_new(ST_LIMIT_EXCEEDED, "lquery syntax error"),
                               "%s limit exceeds the maximum allowed (%d).", which,
                               LTREE_LEVELS_MAX);
}

/* Called after the opening brace. */
static status take_counts(slice *text, slice whole, struct item *it)
{
    if (read_peek(*text) == '}')
        return ltree_syntax_error("lquery", *text, whole);
    it->has_counts = true;
    it->low = 0;
    TRY_RETURN(take_count(text, "Low", &it->low));
    it->high = it->low;
    if (read_char(text, ',')) {
        it->high = LTREE_LEVELS_MAX;
        TRY_RETURN(take_count(text, "High", &it->high));
    }
    if (it->low > it->high)
        return status_detail(status_new(ST_SYNTAX_ERROR, "lquery syntax error"),
                             "Low limit (%zu) is greater than high limit (%zu).", it->low,
                             it->high);
    return read_char(text, '}') ? STATUS_OK : ltree_syntax_error("lquery", *text, whole);
}

/* Also consumes the following dot. */
static status take_item(struct sql_context *c, slice *text, slice whole, struct item *it)
{
    *it = (struct item){.low = 1, .high = 1};
    if (read_char(text, '*')) {
        *it = (struct item){.high = LTREE_LEVELS_MAX};
    } else {
        it->is_negated = read_char(text, '!');
        it->words = *text;
        do {
            struct word w;

            TRY_RETURN(ts_maybe_yield(c));
            TRY_RETURN(take_word(c, text, &w));
            if (w.label.size == 0)
                return ltree_syntax_error("lquery", *text, whole);
        } while (read_char(text, '|'));
        it->words.size -= text->size;
    }
    if (read_char(text, '{'))
        TRY_RETURN(take_counts(text, whole, it));
    if (text->size > 0 && (!read_char(text, '.') || text->size == 0))
        return ltree_syntax_error("lquery", *text, whole);
    return STATUS_OK;
}

static void put_counts(const struct item *it, struct buf *out)
{
    if (it->words.size > 0 ? !it->has_counts : it->low == 0 && it->high == LTREE_LEVELS_MAX)
        return;
    buf_put_u8(out, '{');
    if (it->low > 0 || it->high == 0)
        buf_printf(out, "%zu", it->low);
    if (it->high != it->low)
        buf_put_u8(out, ',');
    if (it->high != it->low && it->high != LTREE_LEVELS_MAX)
        buf_printf(out, "%zu", it->high);
    buf_put_u8(out, '}');
}

static status put_item(struct sql_context *c, const struct item *it, struct buf *out)
{
    buf_append_cstr(out, it->words.size == 0 ? "*" : it->is_negated ? "!" : "");
    for (slice rest = it->words; rest.size > 0;) {
        struct word w;

        TRY_RETURN(ts_maybe_yield(c));
        TRY_RETURN(take_word(c, &rest, &w));
        put_word(&w, out);
        buf_append_cstr(out, read_char(&rest, '|') ? "|" : "");
    }
    put_counts(it, out);
    return STATUS_OK;
}

static status print_lquery(struct sql_context *c, slice text, struct buf *out)
{
    slice  rest = text;
    size_t count = 0;

    do {
        struct item it;

        if (++count > LTREE_LEVELS_MAX)
            return status_new(ST_LIMIT_EXCEEDED,
                              "number of lquery items exceeds the maximum allowed (%d)",
                              LTREE_LEVELS_MAX);
        TRY_RETURN(take_item(c, &rest, text, &it));
        TRY_RETURN(put_item(c, &it, out));
        buf_append_cstr(out, rest.size > 0 ? "." : "");
    } while (rest.size > 0);
    return STATUS_OK;
}

static status item_matches(struct fn_call *call, const struct item *it, slice label, bool *out)
{
    *out = it->words.size == 0;
    for (slice rest = it->words; rest.size > 0 && !*out; read_char(&rest, '|')) {
        struct word w;

        TRY_RETURN(take_word(call->context, &rest, &w));
        TRY_RETURN(word_matches(call, &w, label, out));
    }
    *out = *out != it->is_negated;
    return STATUS_OK;
}

/* One dynamic programming step. `before[n]` counts how many of the path's prefixes of 0, 1 ... n -
 * 1 labels the earlier items can match. This fills `after` with the same counts including this
 * item. So for any pattern, the work is the product of the two lengths. */
static status step(struct fn_call *call, const struct item *it, slice path, const uint32_t *before,
                   uint32_t *after)
{
    size_t run = 0; /* consecutive matching labels, up to the current one */
    slice  label;

    for (size_t n = 0;; n++) {
        size_t most = MIN(run, it->high);
        bool   matches = false;

        after[n + 1] = after[n] + (most >= it->low && before[n - it->low + 1] > before[n - most]);
        if (!ltree_next(&path, &label))
            return fn_work(call, n + 1);
        /* Test the label only if the item can begin at it or close enough before it. */
        if (before[n + 1] > before[n + 1 - MIN(run + 1, it->high)])
            TRY_RETURN(item_matches(call, it, label, &matches));
        run = matches ? run + 1 : 0;
    }
}

static status lquery_matches(struct fn_call *call, slice path, slice pattern, bool *out)
{
    enum { SHORT_PATH = 32 };
    size_t   size = ltree_levels(path) + 2;
    uint32_t buffer[2 * SHORT_PATH] = {0};
    SCOPED(arena)
    struct arena *a =
        size > SHORT_PATH ? arena_new(arena_heap(call->arena), arena_account(call->arena)) : NULL;
    uint32_t *before = a != NULL ? ARENA_ARRAY(a, uint32_t, 2 * size) : buffer,
             *after = before + size;

    for (size_t n = 1; n < size; n++)
        before[n] = 1;
    for (slice rest = pattern; rest.size > 0 && before[size - 1] > 0;) {
        uint32_t   *filled = after;
        struct item it;

        TRY_RETURN(take_item(call->context, &rest, pattern, &it));
        TRY_RETURN(step(call, &it, path, before, after));
        after = before;
        before = filled;
    }
    *out = before[size - 1] > before[size - 2];
    return STATUS_OK;
}

slice lquery_fixed_path(struct arena *a, slice pattern)
{
    SCOPED(buf) struct buf path = {.heap = arena_heap(a)};
    slice                  label;

    while (path.size < LTREE_LEVELS_MAX) {
        st_clear(ltree_take_label(true, &pattern, &label));
        if (label.size == 0 || (pattern.size > 0 && !read_char(&pattern, '.')))
            break;
        buf_append_slice(&path, label);
        buf_put_u8(&path, LTREE_LABEL_END);
    }
    return arena_copy(a, buf_slice(&path));
}

/* ---- ltxtquery ---- */

struct term {
    char         operation; /* & | !, or 0 for a word */
    struct word  word;
    struct term *left, *right; /* ! has only the right one */
};

struct parser {
    struct sql_context *c;
    struct arena       *a;
    slice               rest;
};

static status bad_query(void)
{
    return status_new(ST_SYNTAX_ERROR, "syntax error in ltxtquery");
}

static status parse_chain(struct parser *p, char operation, struct term **out);

static status parse_operand(struct parser *p, struct term **out)
{
    TRY_RETURN(ts_descend(p->c));
    TRY_RETURN(arena_check(p->a));
    if (read_mark(&p->rest, '(')) {
        TRY_RETURN(parse_chain(p, '|', out));
        return read_mark(&p->rest, ')') ? STATUS_OK : bad_query();
    }
    struct term *t = *out = ARENA_NEW(p->a, struct term);

    if (read_char(&p->rest, '!')) {
        t->operation = '!';
        return parse_operand(p, &t->right);
    }
    TRY_RETURN(take_word(p->c, &p->rest, &t->word));
    return t->word.label.size > 0 ? STATUS_OK : bad_query();
}

/* Parse a chain of | or of &. & has the higher precedence. */
static status parse_chain(struct parser *p, char operation, struct term **out)
{
    *out = NULL;
    do {
        struct term *next;

        TRY_RETURN(operation == '|' ? parse_chain(p, '&', &next) : parse_operand(p, &next));
        if (*out != NULL) {
            struct term *both = ARENA_NEW(p->a, struct term);

            *both = (struct term){.operation = operation, .left = *out, .right = next};
            next = both;
        }
        *out = next;
    } while (read_mark(&p->rest, operation));
    return STATUS_OK;
}

static status parse_terms(struct sql_context *c, struct arena *a, slice text, struct term **out)
{
    struct parser p = {c, a, text};

    TRY_RETURN(parse_chain(&p, '|', out));
    return read_end(&p.rest) ? STATUS_OK : bad_query();
}

static status put_term(struct sql_context *c, const struct term *t, bool in_parentheses,
                       struct buf *out)
{
    TRY_RETURN(ts_descend(c));
    buf_append_cstr(out, in_parentheses ? "( " : "");
    if (t->operation == 0) {
        put_word(&t->word, out);
    } else if (t->operation == '!') {
        buf_put_u8(out, '!');
        TRY_RETURN(put_term(c, t->right, t->right->operation != 0, out));
    } else {
        TRY_RETURN(put_term(c, t->left, t->left->operation == '|', out));
        buf_printf(out, " %c ", t->operation);
        TRY_RETURN(put_term(c, t->right, t->right->operation == '|', out));
    }
    buf_append_cstr(out, in_parentheses ? " )" : "");
    return STATUS_OK;
}

static status term_matches(struct fn_call *call, const struct term *t, slice path, bool *out)
{
    TRY_RETURN(ts_descend(call->context));
    *out = false;
    if (t->operation == 0) {
        for (slice label; !*out && ltree_next(&path, &label);)
            TRY_RETURN(word_matches(call, &t->word, label, out));
        return STATUS_OK;
    }
    if (t->operation != '!') {
        TRY_RETURN(term_matches(call, t->left, path, out));
        if (*out == (t->operation == '|'))
            return STATUS_OK;
    }
    TRY_RETURN(term_matches(call, t->right, path, out));
    *out = *out != (t->operation == '!');
    return STATUS_OK;
}

/* ---- both ---- */

status lquery_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    UNUSED int32_t typmod, datum *out)
{
    struct buf printed SCOPED(buf);
    struct term       *root;

    buf_init_in(&printed, a);
    if (t->oid == OID_LQUERY) {
        TRY_RETURN(print_lquery(c, text, &printed));
    } else {
        TRY_RETURN(parse_terms(c, a, text, &root));
        TRY_RETURN(put_term(c, root, false, &printed));
    }
    return ts_keep(a, &printed, &out->s);
}

status lquery_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                     struct buf *out)
{
    buf_append_slice(out, v.s);
    return STATUS_OK;
}

status ltree_matches(struct fn_call *call, slice path, uint32_t type, slice pattern, bool *out)
{
    if (type == OID_LQUERY)
        return lquery_matches(call, path, pattern, out);
    SCOPED(arena) struct arena *a = arena_new(arena_heap(call->arena), arena_account(call->arena));
    struct term                *root;

    TRY_RETURN(parse_terms(call->context, a, pattern, &root));
    return term_matches(call, root, path, out);
}
