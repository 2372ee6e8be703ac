#include "sql/bind/deparse/deparse.h"
#include "base/ascii.h"
#include "sql/catalog/named/types.h"
#include "sql/search/objects.h"

/* Prints constants and casts. */

static void put(struct deparse *d, const char *text)
{
    buf_append_cstr(d->out, text);
}

void deparse_put_type(struct deparse *d, uint32_t type, int32_t typmod)
{
    put(d, d->qualify ? catalog_type_format_stored(d->c->catalog, d->a, type, typmod)
                      : catalog_type_format(d->c->catalog, d->a, type, typmod));
}

/* ---- constants ---- */

/* For a client, follow its standard_conforming_strings. Stored definitions use standard strings. */
void deparse_put_literal(struct deparse *d, slice text)
{
    bool escapes =
        !d->qualify && d->c->session != NULL && !d->c->settings.standard_conforming_strings;

    put(d, "'");
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'' || (escapes && text.data[i] == '\\'))
            buf_append(d->out, &text.data[i], 1);
        buf_append(d->out, &text.data[i], 1);
    }
    put(d, "'");
}

static void const_text(struct deparse *d, const struct expr *e, struct buf *out)
{
    const struct type *t = type_by_oid(e->type);
    struct sql_context plain = *d->c;

    if (d->qualify) { /* stored definitions must not depend on settings */
        plain.settings.date_style = DATE_STYLE_ISO;
        plain.settings.interval_style = INTERVAL_POSTGRES;
        plain.settings.extra_float_digits = 3;
        plain.settings.is_for_storage = true;
    }
    buf_init(out, NULL);
    if (!st_ok(d->st))
        return;
    if (e->type == OID_UNKNOWN)
        buf_append_slice(out, e->constant.value.s);
    else if (t == NULL || t->output == NULL)
        d->st = status_new(ST_INTERNAL, "cannot print a value of type %u", e->type);
    else
        d->st = t->output(d->qualify ? &plain : d->c, t, e->constant.value, out);
}

static bool starts_with_digit(const struct buf *b)
{
    return b->size > 0 && ascii_is_digit(b->data[0]);
}

static bool has_point(const struct buf *b)
{
    return memchr(b->data, '.', b->size) != NULL || memchr(b->data, 'e', b->size) != NULL;
}

/* A stored definition depends on the function, operator or collation that a constant names. */
static void put_dependency(struct deparse *d, const struct expr *e)
{
    enum object_kind kind;

    if (e->type == OID_REGPROC || e->type == OID_REGPROCEDURE)
        kind = OBJECT_ROUTINE;
    else if (e->type == OID_REGOPER || e->type == OID_REGOPERATOR)
        kind = OBJECT_OPERATOR;
    else if (e->type == OID_REGCOLLATION)
        kind = OBJECT_COLLATION;
    else
        return;
    const struct named_desc *n = catalog_peek_named(d->c->catalog, (uint32_t)e->constant.value.i);
    if (n != NULL && n->kind == kind)
        buf_printf(d->out, "/*%s*/", stored_object_name(d->a, n->oid));
}

/* Prints the value. Returns whether it would be parsed as its type without a label. */
static bool put_value(struct deparse *d, const struct expr *e)
{
    struct buf text SCOPED(buf) = {0};

    if (e->constant.is_null) {
        put(d, "NULL");
        return false;
    }
    const_text(d, e, &text);
    if (st_ok(d->st) && d->qualify && e->type == OID_REGROLE)
        d->st = status_new(ST_FEATURE_NOT_SUPPORTED,
                           "constant of the type regrole cannot be used here");
    if (!st_ok(d->st))
        return true;
    if (e->type == OID_BOOL) {
        put(d, e->constant.value.b ? "true" : "false");
        return true;
    }
    if ((e->type == OID_INT4 && starts_with_digit(&text)) ||
        (e->type == OID_NUMERIC && starts_with_digit(&text) && has_point(&text))) {
        buf_append_slice(d->out, buf_slice(&text));
        return e->type == OID_INT4 || e->typmod < 0;
    }
    if (!d->qualify || !ts_put_stored_constant(d->c, d->a, e->type, e->constant.value.i, d->out))
        deparse_put_literal(d, buf_slice(&text));
    if (d->qualify && d->c->catalog != NULL)
        put_dependency(d, e);
    return e->type == OID_UNKNOWN;
}

void deparse_put_constant(struct deparse *d, const struct expr *e, bool labelled)
{
    if (put_value(d, e) && (!labelled || e->type == OID_UNKNOWN))
        return;
    put(d, "::");
    deparse_put_type(d, e->type, e->typmod);
}

/* ---- casts ---- */

/* A written cast may have two steps ('x'::varchar(3): relabel, then length). The inner one is
 * implicit. */
void deparse_put_cast(struct deparse *d, const struct expr *e, const struct expr *arg)
{
    const struct expr *inner = expr_without_implicit(arg);

    if (inner->kind == EXPR_CONST && inner->type == e->type && inner->typmod == -1) {
        (void)put_value(d, inner);
    } else {
        put(d, d->pretty ? "" : "(");
        deparse_put_operand(d, e, arg, true, false);
        put(d, d->pretty ? "" : ")");
    }
    put(d, "::");
    deparse_put_type(d, e->type, e->typmod);
}
