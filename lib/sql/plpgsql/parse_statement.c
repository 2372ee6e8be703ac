/* Parses blocks, branches, loops and RETURN, and dispatches on the kind of statement. */
#include <string.h>

#include "sql/plpgsql/parser.h"

enum { NESTING_MAX = 1000 };

static status parse_statements_until(struct pl_parser *p, const char *stops,
                                     struct pl_statement **tail);

/* ---- labels and blocks ---- */

static status parse_label(struct pl_parser *p, const char **out)
{
    *out = NULL;
    if (!pl_take(p, "<<"))
        return STATUS_OK;
    TRY_RETURN(pl_take_name(p, out));
    return pl_expect(p, ">>");
}

static status parse_end_label(struct pl_parser *p, const char *label)
{
    const char *name;

    if (!pl_is_name(p->at))
        return STATUS_OK;
    name = pl_name_of(p, p->at++);
    if (label == NULL)
        return pl_refuse(p, p->at - 1, ST_SYNTAX_ERROR,
                         "end label \"%s\" specified for unlabeled block", name);
    if (strcmp(name, label) != 0)
        return pl_refuse(p, p->at - 1, ST_SYNTAX_ERROR,
                         "end label \"%s\" differs from block's label \"%s\"", name, label);
    return STATUS_OK;
}

static status parse_handlers(struct pl_parser *p, struct pl_statement *s)
{
    struct pl_variable v = {
        .name = "sqlstate", .type = OID_TEXT, .typmod = -1, .is_constant = true};
    struct pl_handler **tail = &s->block.handlers;

    TRY_RETURN(pl_add_variable(p, v, &s->block.sqlstate));
    v.name = "sqlerrm";
    TRY_RETURN(pl_add_variable(p, v, &s->block.sqlerrm));
    do {
        struct pl_handler *h = *tail = ARENA_NEW(p->a, struct pl_handler);

        TRY_RETURN(pl_expect(p, "when"));
        TRY_RETURN(pl_parse_conditions(p, &h->conditions));
        TRY_RETURN(pl_expect(p, "then"));
        TRY_RETURN(parse_statements_until(p, "end when ", &h->body));
        tail = &h->next;
    } while (!pl_is(p->at, "end"));
    return STATUS_OK;
}

static status parse_block(struct pl_parser *p, struct pl_statement *s, const char *label)
{
    const struct pl_name *outer = p->scope;

    s->kind = PL_BLOCK;
    pl_open_scope(p, label, s);
    s->block.first_variable = (int)p->program->variable_count;
    if (pl_take(p, "declare"))
        TRY_RETURN(pl_parse_declarations(p));
    s->block.end_variable = (int)p->program->variable_count;
    s->line = p->at->line;
    TRY_RETURN(pl_expect(p, "begin"));
    TRY_RETURN(parse_statements_until(p, "end exception ", &s->body));
    if (pl_take(p, "exception"))
        TRY_RETURN(parse_handlers(p, s));
    p->scope = outer;
    TRY_RETURN(pl_expect(p, "end"));
    return parse_end_label(p, label);
}

status pl_parse_body(struct pl_parser *p, struct pl_statement **out)
{
    const char *label;

    *out = ARENA_NEW(p->a, struct pl_statement);
    TRY_RETURN(parse_label(p, &label));
    return parse_block(p, *out, label);
}

/* ---- IF and CASE ---- */

/* After IF, ELSIF or WHEN. With an operand, the condition tests whether it is among the values. */
static status parse_branch(struct pl_parser *p, const struct pl_statement *s, const char *stops,
                           struct pl_branch *b)
{
    TRY_RETURN(pl_parse_expression(p, "then ", OID_BOOL, &b->condition));
    if (s->value != NULL) {
        slice *text = &b->condition->source.text;

        *text = slice_cstr(arena_printf(p->a, "\"%s\" IN (%.*s)",
                                        p->program->variables[s->choice.operand].name,
                                        (int)text->size, text->data));
    }
    p->at++;
    return parse_statements_until(p, stops, &b->body);
}

static status parse_branches(struct pl_parser *p, struct pl_statement *s)
{
    const char        *stops = s->kind == PL_IF ? "end else elsif elseif " : "end else when ";
    struct pl_branch **tail = &s->choice.branches;

    do {
        *tail = ARENA_NEW(p->a, struct pl_branch);
        TRY_RETURN(parse_branch(p, s, stops, *tail));
        tail = &(*tail)->next;
    } while (pl_take(p, "elsif") || pl_take(p, "elseif") || pl_take(p, "when"));
    if (pl_take(p, "else")) {
        *tail = ARENA_NEW(p->a, struct pl_branch);
        TRY_RETURN(parse_statements_until(p, "end ", &(*tail)->body));
    }
    TRY_RETURN(pl_expect(p, "end"));
    TRY_RETURN(pl_expect(p, s->kind == PL_IF ? "if" : "case"));
    return pl_expect(p, ";");
}

static status parse_case(struct pl_parser *p, struct pl_statement *s)
{
    const struct pl_name *outer = p->scope;

    if (!pl_is(p->at, "when")) {
        const char *name = arena_printf(p->a, "case operand %zu", p->program->variable_count);

        TRY_RETURN(pl_parse_expression(p, "when ", 0, &s->value));
        TRY_RETURN(pl_add_variable(p, (struct pl_variable){.name = name, .typmod = -1},
                                   &s->choice.operand));
    }
    p->at++;
    TRY_RETURN(parse_branches(p, s));
    p->scope = outer;
    return STATUS_OK;
}

/* ---- loops ---- */

/* Whether ".." comes before LOOP. */
static bool is_range(const struct pl_parser *p)
{
    for (const struct pl_token *t = p->at; t < p->end && !pl_is_any(t, "loop ; "); t++)
        if (pl_is(t, ".."))
            return true;
    return false;
}

static status parse_range(struct pl_parser *p, struct pl_statement *s, const char *counter)
{
    s->kind = PL_FOR_INTEGER;
    s->range.is_reverse = pl_take(p, "reverse");
    TRY_RETURN(pl_parse_expression(p, ".. ", OID_INT4, &s->range.from));
    p->at++;
    TRY_RETURN(pl_parse_expression(p, "loop by ", OID_INT4, &s->range.to));
    if (pl_take(p, "by"))
        TRY_RETURN(pl_parse_expression(p, "loop ", OID_INT4, &s->range.step));
    return pl_add_variable(p, (struct pl_variable){.name = counter, .type = OID_INT4, .typmod = -1},
                           &s->range.counter);
}

static status parse_cursor_loop(struct pl_parser *p, struct pl_statement *s, const char *name)
{
    const struct pl_token *first = p->at;

    s->kind = PL_FOR_CURSOR;
    TRY_RETURN(pl_parse_cursor_use(p, s));
    if (p->program->variables[s->cursor.variable].cursor == NULL)
        return pl_refuse(p, first, ST_SYNTAX_ERROR,
                         "cursor FOR loop must use a bound cursor variable");
    s->into = (struct pl_targets){1, ARENA_NEW(p->a, struct pl_place), .is_row = true};
    return pl_add_variable(p, (struct pl_variable){.name = name, .type = OID_RECORD, .typmod = -1},
                           &s->into.places->variable);
}

/* A loop over integers or a cursor declares its variable. Other loops use existing variables. */
static status parse_for(struct pl_parser *p, struct pl_statement *s)
{
    if (pl_is_name(p->at) && pl_is(pl_peek(p, 1), "in") && !pl_is(pl_peek(p, 2), "execute")) {
        const char *name = pl_name_of(p, p->at);
        int         variable;

        p->at += 2;
        if (is_range(p))
            return parse_range(p, s, name);
        variable = pl_peek_variable(p);
        if (variable != PL_NONE && p->program->variables[variable].type == OID_REFCURSOR)
            return parse_cursor_loop(p, s, name);
        p->at -= 2;
    }
    if (pl_peek_variable(p) == PL_NONE)
        return pl_refuse(p, p->at, ST_SYNTAX_ERROR,
                         "loop variable of loop over rows must be a record variable or list of "
                         "scalar variables");
    TRY_RETURN(pl_parse_targets(p, &s->into));
    TRY_RETURN(pl_expect(p, "in"));
    TRY_RETURN(pl_parse_query(p, "loop ", &s->query));
    s->kind = s->query.is_dynamic ? PL_FOR_EXECUTE : PL_FOR_QUERY;
    return STATUS_OK;
}

static status parse_foreach(struct pl_parser *p, struct pl_statement *s)
{
    TRY_RETURN(pl_parse_targets(p, &s->into));
    if (pl_take(p, "slice")) {
        if (p->at->t.kind != TOKEN_INTEGER || p->at->t.size > 9)
            return pl_near(p, "syntax error");
        for (size_t i = 0; i < p->at->t.size; i++)
            s->slice_dimensions = 10 * s->slice_dimensions + (unsigned)(p->at->t.start[i] - '0');
        p->at++;
    }
    TRY_RETURN(pl_expect(p, "in"));
    TRY_RETURN(pl_expect(p, "array"));
    return pl_parse_expression(p, "loop ", 0, &s->value);
}

static status parse_loop(struct pl_parser *p, struct pl_statement *s, const char *label)
{
    const struct pl_name *outer = p->scope;

    pl_open_scope(p, label, s);
    s->kind = PL_LOOP;
    if (pl_take(p, "while")) {
        s->kind = PL_WHILE;
        TRY_RETURN(pl_parse_expression(p, "loop ", OID_BOOL, &s->value));
    } else if (pl_take(p, "foreach")) {
        s->kind = PL_FOREACH;
        TRY_RETURN(parse_foreach(p, s));
    } else if (pl_take(p, "for")) {
        TRY_RETURN(parse_for(p, s));
    }
    TRY_RETURN(pl_expect(p, "loop"));
    TRY_RETURN(parse_statements_until(p, "end ", &s->body));
    p->scope = outer;
    p->at++;
    TRY_RETURN(pl_expect(p, "loop"));
    return parse_end_label(p, label);
}

/* The block or loop with that label; without one, the innermost loop. NULL: there is none. */
static const struct pl_statement *enclosing(const struct pl_parser *p, const char *label)
{
    for (const struct pl_name *n = p->scope; n != NULL; n = n->earlier)
        if (n->statement != NULL &&
            (label == NULL ? pl_is_loop(n->statement)
                           : n->name != NULL && strcmp(n->name, label) == 0))
            return n->statement;
    return NULL;
}

static status parse_leave(struct pl_parser *p, struct pl_statement *s)
{
    const struct pl_token *first = p->at - 1;
    const char            *label = pl_is_name(p->at) ? pl_name_of(p, p->at++) : NULL;

    s->left = enclosing(p, label);
    if (s->left == NULL && label != NULL)
        return pl_refuse(p, first + 1, ST_SYNTAX_ERROR,
                         "there is no label \"%s\" attached to any block or loop enclosing this "
                         "statement",
                         label);
    if (s->left == NULL)
        return pl_refuse(p, first, ST_SYNTAX_ERROR, "%s",
                         s->kind == PL_EXIT
                             ? "EXIT cannot be used outside a loop, unless it has a label"
                             : "CONTINUE cannot be used outside a loop");
    if (s->kind == PL_CONTINUE && !pl_is_loop(s->left))
        return pl_refuse(p, first + 1, ST_SYNTAX_ERROR,
                         "block label \"%s\" cannot be used in CONTINUE", label);
    if (pl_take(p, "when"))
        TRY_RETURN(pl_parse_expression(p, "; ", OID_BOOL, &s->value));
    return pl_expect(p, ";");
}

/* ---- RETURN ---- */

/* A row is checked when it is returned, so only a scalar has a type to be converted to. */
static status parse_result(struct pl_parser *p, struct pl_statement *s)
{
    uint32_t type = p->routine->result_type;
    int      variable = pl_is(pl_peek(p, 1), ";") ? pl_peek_variable(p) : PL_NONE;
    bool     is_scalar = type != OID_TRIGGER && !type_is_record(type);

    s->takes_only_field = is_scalar && s->kind == PL_RETURN_NEXT && variable != PL_NONE &&
                          p->program->variables[variable].is_row;
    return pl_parse_expression(p, "; ", is_scalar && !s->takes_only_field ? type : 0, &s->value);
}

static status parse_set_return(struct pl_parser *p, struct pl_statement *s)
{
    s->kind = pl_is(p->at++, "next") ? PL_RETURN_NEXT : PL_RETURN_QUERY;
    if (!p->routine->desc->returns_set)
        return pl_refuse(p, p->at - 2, ST_DATATYPE_MISMATCH,
                         "cannot use RETURN %s in a non-SETOF function",
                         s->kind == PL_RETURN_NEXT ? "NEXT" : "QUERY");
    if (s->kind == PL_RETURN_QUERY)
        return pl_parse_query(p, "; ", &s->query);
    if (p->program->output_count == 0)
        return parse_result(p, s);
    return pl_is(p->at, ";") ? STATUS_OK
                             : pl_refuse(p, p->at, ST_DATATYPE_MISMATCH,
                                         "RETURN NEXT cannot have a parameter in function with OUT "
                                         "parameters");
}

/* The kind of routine in which RETURN has no expression; NULL: it must have one. */
static const char *without_result(const struct pl_parser *p)
{
    const struct routine *r = p->routine;

    if (r->desc->returns_set)
        return "function returning set";
    if (r->desc->kind == ROUTINE_PROCEDURE && r->oid != 0)
        return "a procedure";
    if (r->result_type == OID_VOID || r->result_type == OID_EVENT_TRIGGER ||
        r->desc->kind == ROUTINE_PROCEDURE)
        return "function returning void";
    return p->program->output_count > 0 ? "function with OUT parameters" : NULL;
}

static status parse_return(struct pl_parser *p, struct pl_statement *s)
{
    bool is_procedure = p->routine->desc->kind == ROUTINE_PROCEDURE && p->routine->oid != 0;

    if (pl_is_any(p->at, "next query ") &&
        (p->routine->desc->returns_set || pl_peek_variable(p) == PL_NONE))
        TRY_RETURN(parse_set_return(p, s));
    else if (without_result(p) == NULL)
        TRY_RETURN(parse_result(p, s));
    else if (!pl_is(p->at, ";"))
        return pl_refuse(p, p->at, is_procedure ? ST_SYNTAX_ERROR : ST_DATATYPE_MISMATCH,
                         "RETURN cannot have a parameter in %s", without_result(p));
    return pl_expect(p, ";");
}

/* ---- any statement ---- */

static status parse_end_of_transaction(struct pl_parser *p, struct pl_statement *s)
{
    if (pl_take(p, "and")) {
        s->chains = !pl_take(p, "no");
        TRY_RETURN(pl_expect(p, "chain"));
    }
    return pl_expect(p, ";");
}

/* Most keywords can also be variable names, so check this first. */
static bool is_assignment(const struct pl_parser *p)
{
    return pl_is_name(p->at) && pl_is_any(pl_peek(p, 1), ":= = [ . ");
}

static status parse_unlabelled(struct pl_parser *p, struct pl_statement *s)
{
    static const struct {
        const char  *word;
        enum pl_kind kind;
        pl_parse_fn *parse;
    } forms[] = {
        {"if", PL_IF, parse_branches},
        {"case", PL_CASE, parse_case},
        {"exit", PL_EXIT, parse_leave},
        {"continue", PL_CONTINUE, parse_leave},
        {"return", PL_RETURN, parse_return},
        {"raise", PL_RAISE, pl_parse_raise},
        {"assert", PL_ASSERT, pl_parse_assert},
        {"perform", PL_PERFORM, pl_parse_perform},
        {"execute", PL_EXECUTE, pl_parse_execute},
        {"get", PL_DIAGNOSTICS, pl_parse_diagnostics},
        {"open", PL_OPEN, pl_parse_open},
        {"fetch", PL_FETCH, pl_parse_fetch},
        {"move", PL_MOVE, pl_parse_fetch},
        {"close", PL_CLOSE, pl_parse_close},
        {"commit", PL_COMMIT, parse_end_of_transaction},
        {"rollback", PL_ROLLBACK, parse_end_of_transaction},
    };

    s->kind = PL_ASSIGN;
    if (is_assignment(p))
        return pl_parse_assignment(p, s);
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        if (pl_take(p, forms[i].word)) {
            s->kind = forms[i].kind;
            return forms[i].parse(p, s);
        }
    }
    if (!pl_is_name(p->at) && !pl_is(p->at, "("))
        return pl_near(p, "syntax error");
    s->kind = pl_is(p->at, "call") ? PL_CALL : pl_is(p->at, "do") ? PL_DO : PL_SQL;
    return s->kind == PL_SQL ? pl_parse_sql_statement(p, s) : pl_parse_call(p, s);
}

static status parse_statement(struct pl_parser *p, struct pl_statement *s)
{
    const char *label;

    TRY_RETURN(parse_label(p, &label));
    s->line = p->at->line;
    if (pl_is_any(p->at, "declare begin "))
        TRY_RETURN(parse_block(p, s, label));
    else if (label != NULL || pl_is_any(p->at, "loop while for foreach "))
        TRY_RETURN(parse_loop(p, s, label));
    else
        return parse_unlabelled(p, s);
    return pl_expect(p, ";");
}

static status parse_statements_until(struct pl_parser *p, const char *stops,
                                     struct pl_statement **tail)
{
    if (++p->depth > NESTING_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX,
                          "statements are nested more than %d levels deep", NESTING_MAX);
    TRY_RETURN(sql_check_stack(p->c));
    while (!pl_is_any(p->at, stops) || is_assignment(p)) {
        TRY_RETURN(sql_maybe_yield(p->c));
        if (pl_take(p, "null")) {
            TRY_RETURN(pl_expect(p, ";"));
            continue;
        }
        *tail = ARENA_NEW(p->a, struct pl_statement);
        TRY_RETURN(parse_statement(p, *tail));
        tail = &(*tail)->next;
    }
    p->depth--;
    return STATUS_OK;
}
