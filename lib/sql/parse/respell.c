#include "sql/parse/respell.h"

#include "base/buf.h"
#include "base/sort.h"
#include "sql/parse/parse.h"
#include "sql/parse/scan.h"
#include "sql/types/text/keywords.h"

/* A text in which some parts are replaced. */
struct edit {
    slice       text;
    const char *kept; /* the text before this is already in `out` */
    struct buf  out;
};

static void edit_init(struct edit *e, struct arena *a, slice text)
{
    *e = (struct edit){.text = text, .kept = text.data};
    buf_init_in(&e->out, a);
}

static void edit_replace(struct edit *e, const char *at, size_t size, const char *with)
{
    buf_append(&e->out, e->kept, (size_t)(at - e->kept));
    buf_append_slice(&e->out, slice_cstr(with));
    e->kept = at + size;
}

static status edit_finish(struct edit *e, struct arena *a, slice *out)
{
    *out = e->text;
    if (e->out.size == 0)
        return arena_check(a);
    edit_replace(e, e->text.data + e->text.size, 0, "");
    TRY_RETURN(arena_check(a));
    return arena_try_copy(a, buf_slice(&e->out), out);
}

static void edit_deinit(struct edit *e)
{
    buf_deinit(&e->out);
}

/* ---- strings ---- */

/* Returns the replacement for the *size bytes before the token's quote, or NULL to leave the token
 * unchanged. */
static const char *escape_prefix(const struct token *t, size_t *size)
{
    if (t->kind != TOKEN_STRING_SPECIAL || memchr(t->start, '\\', t->size) == NULL)
        return NULL;
    *size = t->start[0] != '\'';
    if (t->start[0] == 'n' || t->start[0] == 'N')
        return "NCHAR E";
    return t->start[0] == '\'' ? " E" : NULL;
}

static int characters_in(const char *from, const char *to)
{
    return parse_position(slice_make(from, (size_t)(to - from)), (int)(to - from)) - 1;
}

static status backslash_warning(const struct token *t)
{
    char next = ((const char *)memchr(t->start, '\\', t->size))[1];

    if (next == '\'')
        return status_hint(
            status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of \\' in a string literal"),
            "Use '' to write quotes in strings, or use the escape string syntax (E'...').");
    if (next == '\\')
        return status_hint(
            status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of \\\\ in a string literal"),
            "Use the escape string syntax for backslashes, e.g., E'\\\\'.");
    return status_hint(
        status_new(ST_NONSTANDARD_ESCAPE, "nonstandard use of escape in a string literal"),
        "Use the escape string syntax for escapes, e.g., E'\\r\\n'.");
}

static status unicode_string(slice text, const struct token *t)
{
    return status_at(status_detail(status_new(ST_FEATURE_NOT_SUPPORTED,
                                              "unsafe use of string constant with Unicode escapes"),
                                   "String constants with Unicode escapes cannot be used when "
                                   "standard_conforming_strings is off."),
                     characters_in(text.data, t->start) + 1);
}

/* An unterminated string might be terminated under the standard's rules, so the grammar must not
 * see it. */
static status endless_string(slice text, const struct token *t)
{
    return status_at(status_new(ST_SYNTAX_ERROR, "unterminated quoted string at or near \"%.*s\"",
                                (int)t->size, t->start),
                     characters_in(text.data, t->start) + 1);
}

static bool begins_plain_string(const struct token *t)
{
    return t->start[0] == '\'' ||
           (t->size > 1 && (t->start[0] == 'n' || t->start[0] == 'N') && t->start[1] == '\'');
}

status respell_strings(struct arena *a, slice text, respell_warn_fn *warn, void *arg, slice *out)
{
    struct sql_scanner scanner;
    struct token       t;
    struct edit        e;
    int                position = 1;
    const char        *counted = text.data;
    status             st = STATUS_OK;

    edit_init(&e, a, text);
    sql_scanner_init(&scanner, text, false);
    for (size_t i = 0; st_ok(st) && (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END); i++) {
        size_t      size = 0;
        const char *prefix = escape_prefix(&t, &size);

        mem_account_step(arena_account(a), i);
        if (t.kind == TOKEN_STRING_SPECIAL && t.start[1] == '&' && t.start[0] != '\'')
            st = unicode_string(text, &t);
        else if (t.kind == TOKEN_BAD && begins_plain_string(&t))
            st = endless_string(text, &t);
        if (prefix == NULL)
            continue;
        edit_replace(&e, t.start, size, prefix);
        position += characters_in(counted, t.start + size);
        counted = t.start + size;
        if (warn != NULL)
            warn(arg, status_at(backslash_warning(&t), position));
    }
    if (st_ok(st))
        st = edit_finish(&e, a, out);
    edit_deinit(&e);
    return st;
}

static bool escapes_quote(const struct token *t, bool standard_strings)
{
    bool has_escapes =
        t->start[0] == 'e' || t->start[0] == 'E' || (!standard_strings && begins_plain_string(t));

    if (t->kind != TOKEN_STRING_SPECIAL || !has_escapes)
        return false;
    for (size_t i = 0; i + 1 < t->size; i++) {
        if (t->start[i] == '\\' && t->start[++i] == '\'')
            return true;
    }
    return false;
}

status refuse_backslash_quotes(struct arena *a, slice text, bool standard_strings)
{
    struct sql_scanner scanner;
    struct token       t;

    sql_scanner_init(&scanner, text, standard_strings);
    for (size_t i = 0; sql_scanner_next(&scanner, &t), t.kind != TOKEN_END; i++) {
        mem_account_step(arena_account(a), i);
        if (escapes_quote(&t, standard_strings))
            return status_at(status_hint(status_new(ST_NONSTANDARD_ESCAPE,
                                                    "unsafe use of \\' in a string literal"),
                                         "Use '' to write quotes in strings."),
                             characters_in(text.data, t.start) + 1);
    }
    return STATUS_OK;
}

status respell_position(status st, slice text)
{
    struct sql_scanner scanner;
    struct token       t;
    int         wanted = st_ok(st) ? 0 : status_fields(st)->position, position = 1, added = 0;
    const char *counted = text.data;

    sql_scanner_init(&scanner, text, false);
    while (wanted > 0 && (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END)) {
        size_t      size = 0;
        const char *prefix = escape_prefix(&t, &size);

        if (prefix == NULL)
            continue;
        position += characters_in(counted, t.start);
        counted = t.start;
        if (position + added >= wanted)
            break;
        added = MIN(added + (int)(strlen(prefix) - size), wanted - position);
    }
    return status_shift(st, -added);
}

/* ---- isolation levels ---- */

static bool sets_modes(const struct token *first)
{
    return token_is_word(first, "begin") || token_is_word(first, "start") ||
           token_is_word(first, "set");
}

bool respell_snapshot(struct arena *a, slice text, slice *out)
{
    struct sql_scanner scanner;
    struct token       t, first = {0}, last = {0}, before_last = {0};
    struct edit        e;
    status             st;

    edit_init(&e, a, text);
    sql_scanner_init(&scanner, text, true);
    for (size_t i = 0; sql_scanner_next(&scanner, &t), t.kind != TOKEN_END; i++) {
        mem_account_step(arena_account(a), i);
        if (i == 0 || token_is_symbol(&last, ';'))
            first = t;
        if (token_is_word(&t, "snapshot") && token_is_word(&last, "level") &&
            token_is_word(&before_last, "isolation") && sets_modes(&first))
            edit_replace(&e, t.start, t.size, "REPEATABLE READ");
        before_last = last;
        last = t;
    }
    st = edit_finish(&e, a, out);
    edit_deinit(&e);
    if (st_ok(st))
        return out->data != text.data;
    st_clear(st); /* keep the original syntax error */
    return false;
}

/* ---- aliases ---- */

/* The scanner treats the byte 0xFF as a letter, and valid UTF-8 never contains it. The column list
 * prevents a following parenthesis from becoming one. */
#define PLACEHOLDER_NAME "\xFF"
#define PLACEHOLDER      PLACEHOLDER_NAME "(" PLACEHOLDER_NAME ")"
enum { PLACEHOLDER_SIZE = sizeof PLACEHOLDER - 1 };

/* The state within one pair of brackets, or outside of all. */
struct bracket {
    bool is_item;  /* it is an item of FROM: a subquery or a join */
    bool is_query; /* an item that is a subquery */
    bool is_call;  /* of a function that has FROM among its arguments */
    bool has_tokens;
    bool in_list;      /* of FROM items */
    bool expects_item; /* at the next token */
};

struct alias_search {
    struct sql_scanner scanner;
    struct token       t, last, before_last;
    struct bracket    *brackets; /* the innermost is the last */
    size_t             depth, capacity;
};

static struct token next_token(const struct alias_search *x)
{
    struct sql_scanner ahead = x->scanner;
    struct token       t;

    sql_scanner_next(&ahead, &t);
    return t;
}

static bool begins_query(const struct alias_search *x)
{
    if (!token_is_word(&x->t, "values")) /* which may also be the name of a table */
        return token_is_one_of(&x->t, "select with table ");
    struct token next = next_token(x);

    return token_is_symbol(&next, '(');
}

static bool begins_list(const struct alias_search *x, const struct bracket *b)
{
    if (token_is_word(&x->t, "into"))
        return token_is_word(&x->last, "merge");
    return token_is_word(&x->t, "from") && !b->is_call &&
           !(token_is_word(&x->last, "distinct") && token_is_one_of(&x->before_last, "is not "));
}

/* Only the clauses in which a subquery may follow a comma or the word JOIN need to end the list. */
static bool ends_list(const struct alias_search *x)
{
    return token_is_symbol(&x->t, ';') ||
           token_is_one_of(&x->t, "select where having returning union intersect except ") ||
           (token_is_word(&x->t, "by") && token_is_one_of(&x->last, "group order "));
}

/* In `t.as` and in `AS as`, the word AS is itself a name. */
static bool follows_qualifier_or_as(const struct alias_search *x)
{
    return token_is_symbol(&x->last, '.') ||
           (token_is_word(&x->last, "as") && !token_is_word(&x->before_last, "as") &&
            !token_is_symbol(&x->before_last, '.'));
}

/* For a token other than a bracket. */
static void follow_list(const struct alias_search *x, struct bracket *b)
{
    bool expected = b->expects_item;

    b->expects_item = false;
    if (x->t.kind == TOKEN_WORD && follows_qualifier_or_as(x))
        return; /* any keyword is a name here */
    if (begins_list(x, b))
        b->in_list = b->expects_item = true;
    else if (ends_list(x))
        b->in_list = false;
    else if (b->in_list)
        b->expects_item = token_is_symbol(&x->t, ',') || token_is_one_of(&x->t, "join using ") ||
                          (expected && token_is_word(&x->t, "lateral"));
}

static void open_bracket(struct alias_search *x, struct arena *a)
{
    struct bracket *outer = &x->brackets[x->depth - 1];
    bool            is_item = outer->expects_item && token_is_symbol(&x->t, '(');

    outer->expects_item = false;
    ARENA_GROW(a, x->brackets, x->depth, x->capacity);
    x->brackets[x->depth++] =
        (struct bracket){.is_item = is_item,
                         .is_call = token_is_one_of(&x->last, "extract overlay substring trim "),
                         .in_list = is_item,
                         .expects_item = is_item};
}

static bool begins_alias(const struct token *t)
{
    const struct sql_keyword *k;

    if (t->kind != TOKEN_WORD || token_is_word(t, "as"))
        return t->kind == TOKEN_WORD || t->kind == TOKEN_QUOTED;
    k = sql_keyword_find(slice_make(t->start, t->size));
    return k == NULL || k->category == 'U' || k->category == 'C';
}

/* Returns whether the bracket ends a subquery in FROM that has no alias. */
static bool close_bracket(struct alias_search *x)
{
    struct bracket *outer = &x->brackets[--x->depth - 1];

    if (!x->brackets[x->depth].is_query)
        return false;
    struct token next = next_token(x);

    /* ((SELECT 1) UNION ...) is one subquery, and ((SELECT 1) JOIN ...) contains one. */
    if (outer->is_item && !outer->has_tokens &&
        (token_is_symbol(&next, ')') ||
         token_is_one_of(&next, "union intersect except order limit offset fetch for "))) {
        outer->is_query = true;
        outer->in_list = false;
        return false;
    }
    return !begins_alias(&next);
}

/* Returns whether an alias is missing after the current token. */
static bool pass_token(struct alias_search *x, struct arena *a)
{
    struct bracket *b = &x->brackets[x->depth - 1];

    if (token_is_symbol(&x->t, '(') || token_is_symbol(&x->t, '[')) {
        open_bracket(x, a);
        return false;
    }
    if (token_is_symbol(&x->t, ')') || token_is_symbol(&x->t, ']'))
        return x->depth > 1 && close_bracket(x);
    if (b->is_item && b->expects_item && !b->has_tokens && begins_query(x)) {
        b->is_query = true;
        b->in_list = false;
    }
    b->has_tokens = true;
    follow_list(x, b);
    return false;
}

struct added_aliases respell_aliases(struct arena *a, slice text)
{
    struct added_aliases added = {0};
    struct alias_search  x = {.brackets = ARENA_NEW(a, struct bracket), .depth = 1, .capacity = 1};
    struct edit          e;

    edit_init(&e, a, text);
    sql_scanner_init(&x.scanner, text, true);
    while (sql_scanner_next(&x.scanner, &x.t), x.t.kind != TOKEN_END && x.t.kind != TOKEN_BAD) {
        if (pass_token(&x, a)) {
            edit_replace(&e, x.t.start + 1, 0, PLACEHOLDER);
            ARENA_GROW(a, added.offsets, added.count, added.capacity);
            added.offsets[added.count++] = e.out.size - PLACEHOLDER_SIZE;
        }
        x.before_last = x.last;
        x.last = x.t;
    }
    edit_replace(&e, text.data + text.size, 0, "");
    added.text = slice_make(arena_cstr(a, buf_slice(&e.out)), e.out.size);
    edit_deinit(&e);
    return added;
}

/* How many bytes were added before this offset in added->text. */
static int added_before(const struct added_aliases *added, int offset)
{
    uint64_t key = (uint64_t)MAX(offset, 0);

    return PLACEHOLDER_SIZE * (int)sort_lower_bound(added->offsets, added->count, sizeof key, &key,
                                                    sort_compare_u64, NULL);
}

static void undo_field(const struct added_aliases *added, ProtobufCMessage *m,
                       const ProtobufCFieldDescriptor *f)
{
    void *field = (char *)m + f->offset, *quantifier = (char *)m + f->quantifier_offset;
    bool  is_list = f->label == PROTOBUF_C_LABEL_REPEATED;

    if (f->type == PROTOBUF_C_TYPE_INT32 && strcmp(f->name, "location") == 0)
        *(int32_t *)field -= added_before(added, *(int32_t *)field);
    if (f->type != PROTOBUF_C_TYPE_MESSAGE ||
        ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && *(uint32_t *)quantifier != f->id))
        return;
    ProtobufCMessage **items = is_list ? *(ProtobufCMessage ***)field : field;

    for (size_t i = 0; i < (is_list ? *(size_t *)quantifier : 1) && items[i] != NULL; i++)
        respell_aliases_undo(added, items[i]);
}

void respell_aliases_undo(const struct added_aliases *added, ProtobufCMessage *tree)
{
    if (tree->descriptor == &pg_query__range_subselect__descriptor) {
        PgQuery__RangeSubselect *from = (PgQuery__RangeSubselect *)tree;

        if (from->alias != NULL && strcmp(from->alias->aliasname, PLACEHOLDER_NAME) == 0)
            from->alias = NULL;
    } else if (tree->descriptor == &pg_query__raw_stmt__descriptor) {
        PgQuery__RawStmt *raw = (PgQuery__RawStmt *)tree;
        int               before = added_before(added, raw->stmt_location);

        raw->stmt_len -= added_before(added, raw->stmt_location + raw->stmt_len) - before;
        raw->stmt_location -= before;
    }
    for (unsigned i = 0; i < tree->descriptor->n_fields; i++)
        undo_field(added, tree, &tree->descriptor->fields[i]);
}

status respell_aliases_position(const struct added_aliases *added, status st)
{
    int    position = status_fields(st)->position, characters = 0;
    size_t at = 0;

    while (at < added->text.size &&
           (((uint8_t)added->text.data[at] & 0xC0) == 0x80 || ++characters < position))
        at++;
    return status_shift(st, -added_before(added, (int)at));
}
