/* libpg_query's grammar is not modified. This file finds the new keywords in the token stream and
 * passes two rewritten texts to the library. Every byte that is kept stays at its original offset:
 *
 *     text      RESTORE TABLE s.t TO SYSTEM TIME now() - interval '1h' AS old
 *     masked    LOCK          s.t                                      ,  old
 *     times                       ;SELECT WHERE  now() - interval '1h'
 *
 * So the library parses the names and expressions, and all locations refer to the client's text. */
#include "sql/parse/own_syntax.h"

#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "sql/parse/as_of_scope.h"
#include "sql/parse/parse.h"
#include "sql/parse/scan.h"

#define NODE(kind)   PG_QUERY__NODE__NODE_##kind
#define OBJECT(type) PG_QUERY__OBJECT_TYPE__OBJECT_##type

/* A statement that uses LineraDB's own syntax. */
struct found {
    struct own_syntax *own;
    struct token       word; /* the first of its new words */
    slice              time; /* the text of its expression; empty: it has none */
    bool               has_new_name;
    bool               has_no_actions, missing_ok; /* ALTER TABLE [IF EXISTS] t PURGE */
};

struct reader {
    struct arena      *a;
    own_grammar_fn    *parse;
    enum grammar       grammar;
    slice              text;
    char              *masked, *times;
    struct sql_scanner scanner;
    struct token       t, last; /* the current and the previous token */
    struct found      *found;
    size_t             count, capacity;
};

/* ---- tokens ---- */

static void advance(struct reader *r)
{
    r->last = r->t;
    sql_scanner_next(&r->scanner, &r->t);
}

/* Returns 0 if the token is not a parameter, or its number exceeds the protocol's limit. */
static size_t param_number(const struct token *t)
{
    size_t number = 0;

    for (size_t i = 1; t->kind == TOKEN_PARAM && i < t->size && number <= UINT16_MAX; i++)
        number = number * 10 + (size_t)(t->start[i] - '0');
    return number <= UINT16_MAX ? number : 0;
}

static bool at_end(const struct reader *r)
{
    return r->t.kind == TOKEN_END || r->t.kind == TOKEN_BAD || token_is_symbol(&r->t, ';');
}

/* Consume these words if they all come next. */
static bool accept(struct reader *r, const char *words)
{
    struct reader ahead = *r;

    for (const char *w = words; *w != '\0'; w += strspn(w, " ")) {
        size_t size = strcspn(w, " ");

        if (ahead.t.kind != TOKEN_WORD || ahead.t.size != size ||
            strncasecmp(w, ahead.t.start, size) != 0)
            return false;
        advance(&ahead);
        w += size;
    }
    *r = ahead;
    return true;
}

static bool comes_next(const struct reader *r, const char *words)
{
    struct reader ahead = *r;

    return accept(&ahead, words);
}

static int nesting_of(const struct token *t)
{
    return (token_is_symbol(t, '(') || token_is_symbol(t, '[')) -
           (token_is_symbol(t, ')') || token_is_symbol(t, ']'));
}

static size_t offset_of(const struct reader *r, const char *at)
{
    return (size_t)(at - r->text.data);
}

static status error_at(const struct reader *r, const struct token *t, status st)
{
    size_t offset = t->kind == TOKEN_END ? r->text.size : offset_of(r, t->start);

    return status_at(st, parse_position(r->text, (int)offset));
}

static status unexpected(const struct reader *r, const struct token *t)
{
    return error_at(r, t,
                    t->kind == TOKEN_END
                        ? status_new(ST_SYNTAX_ERROR, "syntax error at end of input")
                        : status_new(ST_SYNTAX_ERROR, "syntax error at or near \"%.*s\"",
                                     (int)t->size, t->start));
}

/* Replace the text from `from` to the end of the last consumed token. */
static void mask(struct reader *r, const char *from, const char *with)
{
    size_t size = (size_t)(r->last.start - from) + r->last.size;

    ASSERT(strlen(with) <= size);
    memset(r->masked + offset_of(r, from), ' ', size);
    memcpy(r->masked + offset_of(r, from), with, strlen(with));
}

static struct found *add_found(struct reader *r, enum own_kind kind, struct token word)
{
    struct own_syntax *own = ARENA_NEW(r->a, struct own_syntax);

    own->kind = kind;
    ARENA_GROW(r->a, r->found, r->count, r->capacity);
    r->found[r->count] = (struct found){.own = own, .word = word};
    return &r->found[r->count++];
}

/* ---- times ---- */

#define FIELDS "year month day hour minute second "

/* Outside of brackets, a word after an operand ends the expression, unless it is part of a type
 * name or of AT TIME ZONE. */
static bool ends_time(const struct reader *r)
{
    const struct token *last = &r->last;

    if (r->t.kind == TOKEN_SYMBOL)
        return token_is_symbol(&r->t, ',') || nesting_of(&r->t) < 0;
    if (r->t.kind != TOKEN_WORD || last->kind == TOKEN_OPERATOR ||
        (last->kind == TOKEN_SYMBOL && nesting_of(last) == 0))
        return false;
    if (token_is_one_of(last, "at with without time ") ||
        token_is_one_of(&r->t, FIELDS "precision "))
        return false;
    return !comes_next(r, "at time zone") && !comes_next(r, "with time zone") &&
           !comes_next(r, "without time zone") &&
           !(token_is_one_of(last, FIELDS) && token_is_word(&r->t, "to"));
}

/* Consume the expression that follows SYSTEM TIME. */
static status read_time(struct reader *r, slice *out)
{
    const char *from = r->t.start;
    int         depth = 0;

    if (at_end(r) || nesting_of(&r->t) < 0 || token_is_symbol(&r->t, ','))
        return unexpected(r, &r->t);
    do {
        depth += nesting_of(&r->t) + token_is_word(&r->t, "case") - token_is_word(&r->t, "end");
        advance(r);
    } while (!at_end(r) && (depth > 0 || !ends_time(r)));
    *out = slice_make(from, (size_t)(r->last.start - from) + r->last.size);
    return STATUS_OK;
}

/* `words` is where TO SYSTEM TIME, AS OF SYSTEM TIME or AS OF TIMESTAMP begins. They are long
 * enough to be overwritten with the SELECT prefix. */
static void keep_time(struct reader *r, struct found *f, const char *words, slice time)
{
    static const char  prefix[] = ";SELECT WHERE";
    struct own_syntax *own = f->own;
    struct sql_scanner scanner;
    struct token       t;
    size_t             capacity = 0;

    sql_scanner_init(&scanner, time, true);
    while (sql_scanner_next(&scanner, &t), t.kind != TOKEN_END && t.kind != TOKEN_BAD) {
        if (param_number(&t) == 0)
            continue;
        ARENA_GROW(r->a, own->time_params, own->time_param_count, capacity);
        own->time_params[own->time_param_count++] = param_number(&t);
        own->param_count = MAX(own->param_count, param_number(&t));
    }
    f->time = time;
    memcpy(r->times + offset_of(r, words), prefix, sizeof prefix - 1);
    memcpy(r->times + offset_of(r, time.data), time.data, time.size);
}

/* ---- statements of our own ---- */

static status read_name(struct reader *r, bool may_be_qualified)
{
    for (;;) {
        if (r->t.kind != TOKEN_WORD && r->t.kind != TOKEN_QUOTED)
            return unexpected(r, &r->t);
        advance(r);
        if (!may_be_qualified || !token_is_symbol(&r->t, '.'))
            return STATUS_OK;
        advance(r);
    }
}

/* Consume WHERE and its condition, if it comes next. The statement parses the text when it runs. */
static status read_condition(struct reader *r, struct own_syntax *own, slice *out)
{
    const char *word = r->t.start, *from;
    int         depth = 0;

    if (!accept(r, "where"))
        return STATUS_OK;
    for (from = r->t.start; !at_end(r); advance(r)) {
        if (depth == 0 && (token_is_symbol(&r->t, ',') || comes_next(r, "to system time")))
            break;
        if ((depth += nesting_of(&r->t)) < 0)
            return unexpected(r, &r->t);
        own->param_count = MAX(own->param_count, param_number(&r->t));
    }
    if (depth > 0 || r->last.start == word)
        return unexpected(r, &r->t);
    *out = arena_copy(r->a, slice_make(from, (size_t)(r->last.start - from) + r->last.size));
    own->kind = OWN_RESTORE_ROWS;
    mask(r, word, "");
    return STATUS_OK;
}

/* From the end of the first name. */
static status read_restore(struct reader *r, struct found *f, bool *is_list)
{
    struct own_syntax *own = f->own;
    size_t             count = 0, capacity = 0;
    slice              time, common = SLICE_EMPTY;

    for (;; *is_list = true) {
        ARENA_GROW(r->a, own->conditions, count, capacity);
        own->conditions[count] = SLICE_EMPTY;
        TRY_RETURN(read_condition(r, own, &own->conditions[count++]));
        if (!token_is_symbol(&r->t, ','))
            break;
        advance(r);
        TRY_RETURN(read_name(r, true));
    }
    const char *from = r->t.start;

    if (!accept(r, "to system time"))
        return unexpected(r, &r->t);
    TRY_RETURN(read_time(r, &time));
    keep_time(r, f, from, time);
    mask(r, from, "");
    TRY_RETURN(read_condition(r, own, &common));
    for (size_t i = 0; own->kind == OWN_RESTORE_ROWS && i < count; i++) {
        if (own->conditions[i].size == 0)
            own->conditions[i] = common;
        if (own->conditions[i].size == 0)
            return status_hint(
                status_new(ST_SYNTAX_ERROR, "table %zu of RESTORE TABLE has no condition", i + 1),
                "Write WHERE after its name, or after the time for all tables that have none.");
    }
    return STATUS_OK;
}

static status read_own_statement(struct reader *r, enum own_kind kind)
{
    struct found *f = add_found(r, kind, r->t);
    bool          is_list = false;
    const char   *from;

    advance(r);
    if (accept(r, "table"))
        f->own->object = OBJECT(TABLE);
    else if (kind != OWN_RESTORE && accept(r, "schema"))
        f->own->object = OBJECT(SCHEMA);
    else if (kind != OWN_RESTORE && accept(r, "database"))
        f->own->object = OBJECT(DATABASE);
    else
        return unexpected(r, &r->t);
    mask(r, f->word.start, "LOCK TABLE");
    TRY_RETURN(read_name(r, f->own->object == OBJECT(TABLE)));
    if (kind == OWN_RESTORE)
        TRY_RETURN(read_restore(r, f, &is_list));
    from = r->t.start;
    if ((f->own->kind == OWN_RESTORE || kind == OWN_UNDROP) && accept(r, "as")) {
        if (is_list)
            return status_hint(
                status_new(ST_SYNTAX_ERROR, "RESTORE TABLE ... AS takes only one table"),
                "Restore each copy with a statement of its own, to the same time.");
        f->has_new_name = true;
        mask(r, from, ",");
        TRY_RETURN(read_name(r, f->own->object == OBJECT(TABLE)));
    }
    from = r->t.start;
    if (kind == OWN_UNDROP && accept(r, "allow empty")) {
        f->own->allows_empty = true;
        mask(r, from, "");
    }
    return at_end(r) ? STATUS_OK : unexpected(r, &r->t);
}

/* ---- regions and zone rules ---- */

/* Consume a name or a plain string, and return its value. */
static status read_text(struct reader *r, const char **out)
{
    const struct token *t = &r->t;
    char               *text = arena_alloc(r->a, t->size + 1);
    size_t              size = 0;

    if (t->kind == TOKEN_WORD) {
        for (; size < t->size; size++)
            text[size] = ascii_to_lower(t->start[size]);
    } else if (t->kind == TOKEN_STRING || (t->kind == TOKEN_QUOTED && t->start[0] == '"')) {
        for (size_t i = 1; i + 1 < t->size; i += 1 + (t->start[i] == t->start[0]))
            text[size++] = t->start[i];
    } else {
        return unexpected(r, t);
    }
    text[size] = '\0';
    *out = text;
    advance(r);
    return STATUS_OK;
}

static status expect(struct reader *r, const char *words)
{
    return accept(r, words) ? STATUS_OK : unexpected(r, &r->t);
}

static void pass_equals(struct reader *r)
{
    if (r->t.kind == TOKEN_OPERATOR && r->t.size == 1 && r->t.start[0] == '=')
        advance(r);
}

static status read_choice(struct reader *r, const char *no, const char *yes, enum own_choice *out)
{
    pass_equals(r);
    *out = accept(r, no) ? OWN_NO : OWN_YES;
    return *out == OWN_NO ? STATUS_OK : expect(r, yes);
}

static status read_regions(struct reader *r, struct own_placement *p, bool takes_several)
{
    for (size_t capacity = 0;; advance(r)) {
        ARENA_GROW(r->a, p->regions, p->region_count, capacity);
        TRY_RETURN(read_text(r, &p->regions[p->region_count++]));
        if (!takes_several || !token_is_symbol(&r->t, ','))
            return STATUS_OK;
    }
}

/* These return NO_DATA and consume nothing if another word comes next. */

static status read_database_clause(struct reader *r, struct own_placement *p)
{
    if (p->primary_region == NULL && accept(r, "primary region")) {
        pass_equals(r);
        return read_text(r, &p->primary_region);
    }
    if (p->survives_region == OWN_UNSAID && accept(r, "survive"))
        return read_choice(r, "zone failure", "region failure", &p->survives_region);
    if (p->is_restricted == OWN_UNSAID && accept(r, "placement"))
        return read_choice(r, "default", "restricted", &p->is_restricted);
    return STATUS_NO_DATA;
}

static status read_zone(struct reader *r, struct own_placement *p)
{
    if (!accept(r, "configure zone"))
        return STATUS_NO_DATA;
    p->configures_zone = true;
    if (accept(r, "discard"))
        return STATUS_OK;
    TRY_RETURN(expect(r, "using"));
    if (r->t.kind != TOKEN_STRING)
        return status_hint(unexpected(r, &r->t),
                           "A zone rule is one string, such as 'replicas=5 leases=region=eu'.");
    return read_text(r, &p->zone);
}

static status read_database_action(struct reader *r, struct own_placement *p)
{
    if (accept(r, "add region")) {
        p->missing_ok = accept(r, "if not exists");
        return read_regions(r, p, false);
    }
    if (accept(r, "drop region")) {
        p->missing_ok = accept(r, "if exists");
        return read_text(r, &p->dropped_region);
    }
    if (comes_next(r, "set primary region") || comes_next(r, "set placement restricted") ||
        comes_next(r, "set placement default"))
        advance(r);
    return comes_next(r, "configure") ? read_zone(r, p) : read_database_clause(r, p);
}

/* Called after the word LOCALITY. */
static status read_locality(struct reader *r, struct own_placement *p)
{
    p->locality = OWN_GLOBAL;
    if (accept(r, "global"))
        return STATUS_OK;
    TRY_RETURN(expect(r, "regional"));
    p->locality = OWN_BY_ROW;
    if (accept(r, "by row"))
        return accept(r, "as") ? read_text(r, &p->region_column) : STATUS_OK;
    p->locality = OWN_BY_TABLE;
    (void)accept(r, "by table");
    return accept(r, "in") && !accept(r, "primary region") ? read_text(r, &p->home_region)
                                                           : STATUS_OK;
}

/* Consume the beginning of ALTER DATABASE, TABLE or INDEX, up to its first action. */
static bool pass_alter(struct reader *r, PgQuery__ObjectType *object)
{
    status st;
    bool   has_name;

    if (accept(r, "alter database"))
        *object = OBJECT(DATABASE);
    else if (accept(r, "alter index"))
        *object = OBJECT(INDEX);
    else if (accept(r, "alter table") || accept(r, "alter materialized view"))
        *object = OBJECT(TABLE);
    else
        return false;
    if (*object != OBJECT(DATABASE)) {
        (void)accept(r, "if exists");
        (void)accept(r, "only");
    }
    st = read_name(r, *object != OBJECT(DATABASE));
    has_name = st_ok(st);
    st_clear(st);
    return has_name;
}

static status read_shown(struct reader *r, struct own_placement *p, PgQuery__ObjectType *object)
{
    TRY_RETURN(expect(r, "from"));
    if (accept(r, "cluster"))
        return STATUS_OK;
    *object = OBJECT(DATABASE);
    TRY_RETURN(expect(r, "database"));
    return at_end(r) ? STATUS_OK : read_text(r, &p->database);
}

/* Parse an ALTER or SHOW that concerns only placement. Otherwise returns NO_DATA and consumes
 * nothing. */
static status read_placement_statement(struct reader *r)
{
    struct reader         ahead = *r;
    struct own_placement *p = ARENA_NEW(r->a, struct own_placement);
    PgQuery__ObjectType   object = OBJECT(TABLE);
    bool          shows = comes_next(r, "show regions from") && accept(&ahead, "show regions");
    struct token  word;
    struct found *f;

    if (!shows && !pass_alter(&ahead, &object))
        return STATUS_NO_DATA;
    word = ahead.t;
    if (shows)
        TRY_RETURN(read_shown(&ahead, p, &object));
    else if (object == OBJECT(DATABASE))
        TRY_RETURN(read_database_action(&ahead, p));
    else
        TRY_RETURN(object == OBJECT(TABLE) && accept(&ahead, "set locality")
                       ? read_locality(&ahead, p)
                       : read_zone(&ahead, p));
    if (!at_end(&ahead))
        return unexpected(&ahead, &ahead.t);
    *r = ahead;
    f = add_found(r, shows ? OWN_SHOW_REGIONS : OWN_PLACEMENT, word);
    f->own->object = object;
    f->own->placement = p;
    mask(r, word.start, shows || object == OBJECT(DATABASE) ? "" : "SET LOGGED");
    return STATUS_OK;
}

/* A clause of CREATE DATABASE, or of CREATE TABLE after its columns. */
static status read_placement_clause(struct reader *r, bool of_database, struct own_placement *p)
{
    if (!of_database) {
        if (!comes_next(r, "locality global") && !comes_next(r, "locality regional"))
            return STATUS_NO_DATA;
        advance(r);
        TRY_RETURN(read_locality(r, p));
        return at_end(r) ? STATUS_OK : unexpected(r, &r->t);
    }
    /* The name of the database, or the value of an option. */
    if (r->last.kind == TOKEN_OPERATOR || token_is_one_of(&r->last, "database owner template "))
        return STATUS_NO_DATA;
    if (p->region_count > 0 || (!accept(r, "regions") && !accept(r, "region")))
        return read_database_clause(r, p);
    pass_equals(r);
    return read_regions(r, p, true);
}

/* ---- clauses of PostgreSQL's statements ---- */

/* The parser's state for the current statement. */
struct clauses {
    enum own_kind      as_of_kind;
    int                depth, top; /* bracket depth: current, and of the statement's query */
    struct found      *as_of;
    struct as_of_scope scope;
    size_t             param_count;
    bool               governs; /* a clause was found that applies to the whole query */
    bool may_place;             /* it is CREATE DATABASE, or CREATE TABLE so far without a query */
    struct own_placement placement;
    struct token         placement_word; /* the first; its start is NULL if there is none */
};

static status misplaced(const struct reader *r, const struct token *t)
{
    return status_hint(
        error_at(r, t,
                 status_new(ST_FEATURE_NOT_SUPPORTED,
                            "AS OF SYSTEM TIME for a part of a statement is not supported")),
        "A statement reads at a single time. Put the whole query in parentheses, and the clause "
        "after them. To compare two times, use linera_changes() or RESTORE TABLE ... AS.");
}

static bool may_follow_time(const struct reader *r)
{
    return at_end(r) || token_is_symbol(&r->t, ')') ||
           token_is_one_of(&r->t, "where group having window order limit offset fetch for union "
                                  "intersect except with on returning ");
}

/* Called after the words AS OF SYSTEM TIME, which begin at `word`. A query may repeat the clause in
 * its subqueries, as tools for CockroachDB do. */
static status read_as_of(struct reader *r, struct clauses *x, struct token word)
{
    slice time;

    TRY_RETURN(read_time(r, &time));
    if (x->as_of_kind == OWN_AS_OF && !may_follow_time(r))
        return status_hint(unexpected(r, &r->t),
                           "AS OF SYSTEM TIME must follow the whole FROM clause, or be at the end "
                           "of the statement.");
    if (x->as_of == NULL) {
        x->as_of = add_found(r, x->as_of_kind, word);
        keep_time(r, x->as_of, word.start, time);
    } else if (x->as_of_kind != OWN_AS_OF) {
        return unexpected(r, &word);
    } else if (!slice_eq(time, x->as_of->time)) {
        return misplaced(r, &word);
    }
    x->governs |= x->depth == x->top;
    as_of_scope_add_clause(&x->scope, x->depth - x->top);
    mask(r, word.start, x->as_of_kind == OWN_AS_OF_BEGIN ? "READ ONLY" : "");
    return STATUS_OK;
}

static bool grammar_takes(const struct reader *r, slice statement)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    PgQuery__ParseResult       *tree;
    status                      st =
        r->parse(a, r->grammar, slice_make(arena_cstr(a, statement), statement.size), &tree);
    bool takes = status_code(st) != ST_SYNTAX_ERROR;

    st_clear(st);
    return takes;
}

/* The grammar has no ALTER TABLE without actions, so rewrite it as LOCK TABLE. `r` is a copy
 * positioned at the statement's first token. */
static void mask_bare_alter(struct reader r, struct found *f)
{
    const char   *from = r.t.start;
    struct reader head;
    status        st;

    if (!accept(&r, "alter table"))
        return;
    f->missing_ok = accept(&r, "if exists");
    head = r;
    (void)accept(&r, "only");
    st = read_name(&r, true);
    f->has_no_actions = st_ok(st) && r.t.start == f->word.start;
    st_clear(st);
    if (f->has_no_actions)
        mask(&head, from, "LOCK TABLE");
}

/* The statement that starts at `begin` ends with the word PURGE, which may also be an
 * identifier. */
static void read_purge(struct reader *r, const struct reader *begin)
{
    const char *from = begin->t.start;

    if (grammar_takes(r, slice_make(from, (size_t)(r->last.start - from) + r->last.size)))
        return;
    mask_bare_alter(*begin, add_found(r, OWN_PURGE, r->last));
    mask(r, r->last.start, "");
}

static status read_create_clause(struct reader *r, struct clauses *x)
{
    struct token word = r->t;
    bool         of_database = x->as_of_kind == OWN_AS_OF_TEMPLATE;

    x->may_place &= of_database || x->depth > 0 || !token_is_word(&word, "as");
    if (!x->may_place || x->depth > 0)
        return STATUS_NO_DATA;
    TRY_RETURN(read_placement_clause(r, of_database, &x->placement));
    mask(r, word.start, "");
    if (x->placement_word.start == NULL)
        x->placement_word = word;
    return STATUS_OK;
}

static void keep_placement(struct reader *r, const struct clauses *x)
{
    struct own_syntax *own =
        (x->as_of != NULL ? x->as_of : add_found(r, OWN_PLACEMENT, x->placement_word))->own;

    own->placement = ARENA_NEW(r->a, struct own_placement);
    *own->placement = x->placement;
}

static status read_clauses(struct reader *r)
{
    const struct reader begin = *r;
    struct clauses      x = {.as_of_kind = OWN_AS_OF, .top = token_is_word(&r->t, "copy")};
    status              st = read_placement_statement(r);

    if (st != STATUS_NO_DATA)
        return st;
    x.may_place = token_is_word(&r->t, "create");
    if (token_is_one_of(&r->t, "begin start set "))
        x.as_of_kind = OWN_AS_OF_BEGIN;
    else if (comes_next(r, "create database"))
        x.as_of_kind = OWN_AS_OF_TEMPLATE;
    /* The actions of a rule have semicolons within brackets. */
    while (!at_end(r) || (x.depth > 0 && r->t.kind == TOKEN_SYMBOL)) {
        struct token word = r->t;

        if (token_is_word(&word, "as") &&
            (accept(r, "as of system time") || accept(r, "as of timestamp"))) {
            TRY_RETURN(read_as_of(r, &x, word));
            continue;
        }
        if ((st = read_create_clause(r, &x)) != STATUS_NO_DATA) {
            TRY_RETURN(st);
            continue;
        }
        if (x.depth == x.top && token_is_one_of(&word, "union intersect except "))
            x.governs = false;
        as_of_scope_add_token(&x.scope, r->a, &r->last, &word, x.depth - x.top);
        x.depth += nesting_of(&word);
        x.param_count = MAX(x.param_count, param_number(&word));
        advance(r);
    }
    if (x.placement_word.start != NULL)
        keep_placement(r, &x);
    if (x.as_of != NULL) {
        x.as_of->own->param_count = MAX(x.as_of->own->param_count, x.param_count);
        return x.governs && !as_of_scope_is_partial(&x.scope) ? STATUS_OK
                                                              : misplaced(r, &x.as_of->word);
    }
    if (x.placement_word.start == NULL && r->t.start != begin.t.start &&
        token_is_word(&r->last, "purge"))
        read_purge(r, &begin);
    return STATUS_OK;
}

static status read_statements(struct reader *r)
{
    sql_scanner_init(&r->scanner, r->text, true);
    do {
        advance(r);
        TRY_RETURN(token_is_word(&r->t, "undrop")    ? read_own_statement(r, OWN_UNDROP)
                   : token_is_word(&r->t, "restore") ? read_own_statement(r, OWN_RESTORE)
                   : token_is_word(&r->t, "purge")   ? read_own_statement(r, OWN_PURGE_DROPPED)
                                                     : read_clauses(r));
    } while (r->t.kind == TOKEN_SYMBOL);
    return STATUS_OK;
}

/* ---- trees ---- */

static void attach(struct arena *a, PgQuery__Node *n, const struct own_syntax *own)
{
    ProtobufCMessageUnknownField *field = ARENA_NEW(a, ProtobufCMessageUnknownField);

    field->data = (uint8_t *)(uintptr_t)own;
    n->base.unknown_fields = field;
    n->base.n_unknown_fields = 1;
}

PgQuery__Node *own_syntax_attach(struct arena *a, PgQuery__Node n, const struct own_syntax *own)
{
    PgQuery__Node *copy = ARENA_NEW(a, PgQuery__Node);

    *copy = n;
    attach(a, copy, own);
    return copy;
}

/* Returns the nested statement, or NULL if there is none. */
static PgQuery__Node *inner_of(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case NODE(EXPLAIN_STMT):
        return n->explain_stmt->query;
    case NODE(DECLARE_CURSOR_STMT):
        return n->declare_cursor_stmt->query;
    case NODE(PREPARE_STMT):
        return n->prepare_stmt->query;
    case NODE(COPY_STMT):
        return n->copy_stmt->query;
    default:
        return NULL;
    }
}

static status attach_as_of(struct reader *r, const struct found *f, PgQuery__Node *n)
{
    for (; inner_of(n) != NULL; n = inner_of(n))
        attach(r->a, n, f->own);
    attach(r->a, n, f->own);
    if (n->node_case == NODE(SELECT_STMT) && n->select_stmt->into_clause == NULL)
        return STATUS_OK;
    if (n->node_case == NODE(CREATE_TABLE_AS_STMT) &&
        n->create_table_as_stmt->objtype == OBJECT(TABLE) &&
        n->create_table_as_stmt->query->node_case == NODE(SELECT_STMT)) {
        struct own_syntax *of_query = ARENA_NEW(r->a, struct own_syntax);

        *of_query = *f->own;
        attach(r->a, n->create_table_as_stmt->query, of_query);
    } else if (n->node_case != NODE(INSERT_STMT) || n->insert_stmt->select_stmt == NULL) {
        return status_hint(
            error_at(r, &f->word,
                     status_new(ST_FEATURE_NOT_SUPPORTED,
                                "AS OF SYSTEM TIME is supported only in a query, in INSERT ... "
                                "SELECT and in CREATE TABLE AS")),
            "RESTORE TABLE ... WHERE returns rows to a past state.");
    }
    f->own->kind = OWN_AS_OF_SOURCE;
    return STATUS_OK;
}

static bool has_template(const PgQuery__CreatedbStmt *stmt)
{
    for (size_t i = 0; i < stmt->n_options; i++)
        if (strcmp(stmt->options[i]->def_elem->defname, "template") == 0)
            return true;
    return false;
}

static bool takes_purge(const PgQuery__Node *n)
{
    switch (n->node_case) {
    case NODE(DROP_STMT):
        return n->drop_stmt->remove_type == OBJECT(TABLE) ||
               n->drop_stmt->remove_type == OBJECT(MATVIEW) ||
               n->drop_stmt->remove_type == OBJECT(INDEX) ||
               n->drop_stmt->remove_type == OBJECT(SCHEMA);
    case NODE(ALTER_TABLE_STMT):
        return n->alter_table_stmt->objtype == OBJECT(TABLE);
    case NODE(DROPDB_STMT):
    case NODE(TRUNCATE_STMT):
    case NODE(DELETE_STMT):
        return true;
    default:
        return false;
    }
}

static bool takes_clause(const PgQuery__Node *n, enum own_kind kind)
{
    if (kind == OWN_PURGE)
        return takes_purge(n);
    if (kind == OWN_SHOW_REGIONS)
        return n->node_case == NODE(VARIABLE_SHOW_STMT);
    if (kind == OWN_PLACEMENT)
        return n->node_case == NODE(CREATEDB_STMT) || n->node_case == NODE(CREATE_STMT) ||
               n->node_case == NODE(ALTER_DATABASE_STMT) || n->node_case == NODE(ALTER_TABLE_STMT);
    if (kind == OWN_AS_OF_TEMPLATE)
        return n->node_case == NODE(CREATEDB_STMT) && has_template(n->createdb_stmt);
    return n->node_case == NODE(TRANSACTION_STMT) ||
           (n->node_case == NODE(VARIABLE_SET_STMT) &&
            strcmp(n->variable_set_stmt->name, "TRANSACTION") == 0);
}

static void unmask_bare_alter(struct arena *a, const struct found *f, PgQuery__Node *n)
{
    PgQuery__AlterTableStmt *stmt = ARENA_NEW(a, PgQuery__AlterTableStmt);

    pg_query__alter_table_stmt__init(stmt);
    stmt->relation = n->lock_stmt->relations[0]->range_var;
    stmt->objtype = OBJECT(TABLE);
    stmt->missing_ok = f->missing_ok;
    n->node_case = NODE(ALTER_TABLE_STMT);
    n->alter_table_stmt = stmt;
}

static void unmask_own_statement(struct arena *a, const struct found *f, PgQuery__Node *n)
{
    PgQuery__List *names = ARENA_NEW(a, PgQuery__List);

    pg_query__list__init(names);
    names->items = n->lock_stmt->relations;
    names->n_items = n->lock_stmt->n_relations;
    f->own->names = names;
    f->own->name = names->items[0]->range_var;
    f->own->new_name = f->has_new_name ? names->items[1]->range_var : NULL;
    n->node_case = NODE(LIST);
    n->list = names;
}

static status complete(struct reader *r, const struct found *f, PgQuery__Node *n)
{
    bool is_statement = f->own->kind >= OWN_UNDROP;

    if (f->own->kind == OWN_AS_OF)
        return attach_as_of(r, f, n);
    if ((is_statement || f->has_no_actions) && n->node_case != NODE(LOCK_STMT))
        return unexpected(r, &f->word); /* it is inside a function body */
    if (f->own->kind == OWN_PURGE &&
        (n->node_case == NODE(PREPARE_STMT) || n->node_case == NODE(EXPLAIN_STMT)))
        n = inner_of(n);
    if (f->has_no_actions)
        unmask_bare_alter(r->a, f, n);
    if (is_statement)
        unmask_own_statement(r->a, f, n);
    else if (!takes_clause(n, f->own->kind))
        return unexpected(r, &f->word);
    if (f->own->kind == OWN_PLACEMENT && n->node_case == NODE(ALTER_TABLE_STMT))
        n->alter_table_stmt->n_cmds = 0;
    attach(r->a, n, f->own);
    return STATUS_OK;
}

/* Parse one of the two rewritten texts. Error positions count characters, and the copy may have
 * more than the original, so they are mapped back. */
static status parse_copy(struct reader *r, const char *copy, PgQuery__ParseResult **tree)
{
    status             st = r->parse(r->a, r->grammar, slice_make(copy, r->text.size), tree);
    int                position = st_ok(st) ? 0 : status_fields(st)->position, characters = 0;
    size_t             at = 0;
    struct sql_scanner scanner;
    struct token       t;

    if (position == 0)
        return st;
    while (at < r->text.size && (((uint8_t)copy[at] & 0xC0) == 0x80 || ++characters < position))
        at++;
    if (at == r->text.size || copy[at] == r->text.data[at])
        return status_shift(st, parse_position(r->text, (int)at) - position);
    st_clear(st); /* it quotes a word that the client did not write */
    sql_scanner_init(&scanner, slice_from(r->text, at), true);
    sql_scanner_next(&scanner, &t);
    return unexpected(r, &t);
}

static status read_trees(struct reader *r, PgQuery__ParseResult **out)
{
    PgQuery__ParseResult *times, *tree;
    size_t                time = 0, at = 0;

    TRY_RETURN(parse_copy(r, r->masked, &tree));
    TRY_RETURN(parse_copy(r, r->times, &times));
    for (const struct found *f = r->found; f < r->found + r->count; f++) {
        while (at + 1 < tree->n_stmts &&
               (size_t)tree->stmts[at + 1]->stmt_location <= offset_of(r, f->word.start))
            at++;
        if (tree->n_stmts == 0 || (f->time.size > 0 && time == times->n_stmts))
            return unexpected(r, &f->word);
        if (f->time.size > 0) {
            f->own->time = times->stmts[time++]->stmt->select_stmt->where_clause;
            if (f->own->time == NULL)
                return unexpected(r, &f->word);
        }
        TRY_RETURN(complete(r, f, tree->stmts[at]->stmt));
    }
    *out = tree;
    return STATUS_OK;
}

bool own_syntax_time_follows(const struct token *first, const struct token *second)
{
    return (token_is_word(first, "system") && token_is_word(second, "time")) ||
           (token_is_word(first, "of") && token_is_word(second, "timestamp"));
}

bool own_syntax_mentions_time(slice text)
{
    struct reader r = {0};

    sql_scanner_init(&r.scanner, text, true);
    do
        advance(&r);
    while (r.t.kind != TOKEN_END && r.t.kind != TOKEN_BAD &&
           !own_syntax_time_follows(&r.last, &r.t));
    return r.t.kind == TOKEN_WORD;
}

status own_syntax_parse(struct arena *a, enum grammar grammar, slice text, own_grammar_fn *parse,
                        status refusal, PgQuery__ParseResult **tree)
{
    struct reader r = {.a = a,
                       .parse = parse,
                       .grammar = grammar,
                       .text = text,
                       .masked = arena_cstr(a, text),
                       .times = arena_cstr(a, text)};
    status        st;

    memset(r.times, ' ', text.size);
    st = read_statements(&r);
    if (st_ok(st) && r.count == 0)
        return refusal;
    st_clear(refusal);
    return st_ok(st) ? read_trees(&r, tree) : st;
}
