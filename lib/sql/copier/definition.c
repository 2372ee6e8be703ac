#include "sql/copier/definition.h"

#include "base/assert.h"
#include "rpc/message.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/stored/descriptor.pb-c.h"
#include "sql/copier/internal.h"
#include "sql/types/text/bits.h"
#include "sql/types/user.h"

static bool same_text(const char *x, const char *y)
{
    return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

/* ---- columns ---- */

static bool has_column(const struct table_desc *t, size_t position)
{
    return position < t->column_count && !t->columns[position].dropped;
}

/* Whether the type modifier `now` leaves every value of the modifier `then` as it is. */
static bool is_wider(uint32_t type, int32_t then, int32_t now)
{
    enum { NUMERIC_SCALE_BITS = 0xffff };

    if (now < 0 || then < 0 || type_oid_is_user(type))
        return now < 0;
    switch (type_element_oid(type) != 0 ? type_element_oid(type) : type) {
    case OID_NUMERIC:
        return now > then && ((now ^ then) & NUMERIC_SCALE_BITS) == 0;
    case OID_VARCHAR:
    case OID_VARBIT:
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return now > then;
    default:
        return false;
    }
}

enum column_fit column_fit(const struct table_desc *then, const struct table_desc *now,
                           size_t position)
{
    if (!has_column(then, position) || !has_column(now, position))
        return COLUMN_MISSING;
    const struct column_desc *x = &then->columns[position], *y = &now->columns[position];

    if (x->type != y->type)
        return COLUMN_MISSING;
    if (x->collation != y->collation)
        return COLUMN_BINDS;
    if (x->typmod == y->typmod)
        return COLUMN_SAME;
    return is_wider(x->type, x->typmod, y->typmod) ? COLUMN_HOLDS : COLUMN_BINDS;
}

/* ---- whether it fits: each function returns the reason if it does not ---- */

static const char *row_type_misfit(const struct table_desc *then, const struct table_desc *now,
                                   unsigned flags)
{
    enum column_fit needed = (flags & FIT_NO_VALUES) != 0 ? COLUMN_BINDS : COLUMN_HOLDS;
    bool            by_name = (flags & FIT_BY_NAME) != 0;

    for (size_t i = 0; i < MAX(then->column_count, now->column_count); i++)
        if ((has_column(then, i) || has_column(now, i)) &&
            (column_fit(then, now, i) < needed ||
             (by_name && !same_text(then->columns[i].name, now->columns[i].name))))
            return by_name ? "has other columns" : "has different columns now";
    return NULL;
}

/* Labels are sorted by key. */
static bool has_labels(const struct type_desc *then, const struct type_desc *now, bool by_name)
{
    for (size_t i = 0, k = 0; i < then->label_count; i++) {
        while (k < now->label_count && !slice_eq(now->labels[k].key, then->labels[i].key))
            k++;
        if (k == now->label_count ||
            (by_name && !same_text(now->labels[k].name, then->labels[i].name)))
            return false;
    }
    return true;
}

static bool has_new_constraint(const struct type_desc *then, const struct type_desc *now)
{
    for (size_t i = 0; i < now->check_count; i++) {
        bool is_verified = !now->checks[i].validated;

        for (size_t k = 0; k < then->check_count; k++)
            is_verified |=
                then->checks[k].validated && same_text(then->checks[k].text, now->checks[i].text);
        if (!is_verified)
            return true;
    }
    return now->not_null && !then->not_null;
}

static const char *type_misfit(const struct type_desc *then, const struct type_desc *now,
                               unsigned flags)
{
    bool by_name = (flags & FIT_BY_NAME) != 0;

    if (then->kind != now->kind || then->over != now->over || then->typmod != now->typmod ||
        then->collation != now->collation || then->partner != now->partner)
        return "has another definition";
    if (!has_labels(then, now, by_name))
        return "lacks a label, or has its labels in another order";
    if ((flags & FIT_NO_VALUES) != 0 || !has_new_constraint(then, now))
        return NULL;
    return by_name ? "has a constraint that the backup's lacks" : "has gained a constraint";
}

/* The body may differ, as after CREATE OR REPLACE. */
static const char *routine_misfit(const struct routine_desc *then, const struct routine_desc *now)
{
    return then->kind == now->kind && then->result_type == now->result_type &&
                   then->returns_set == now->returns_set && then->arg_count == now->arg_count
               ? NULL
               : "has another result";
}

static const char *misfit(struct descriptor then, struct descriptor now, unsigned flags)
{
    if (then.kind == OBJECT_TABLE)
        return row_type_misfit(then.table, now.table, flags);
    if (then.kind == OBJECT_TYPE)
        return type_misfit(&then.named->type, &now.named->type, flags);
    if (then.kind == OBJECT_ROUTINE)
        return routine_misfit(then.named->routine, now.named->routine);
    if (then.kind == OBJECT_OPERATOR)
        return then.named->op->function == now.named->op->function ? NULL : "has another function";
    /* An ALTER of a collation or a text search object affects only derived data. */
    if ((flags & FIT_BY_NAME) == 0 || !object_kind_is_named(then.kind) ||
        then.kind == OBJECT_EXTENSION)
        return NULL;
    return then.named->number == now.named->number && slice_eq(then.named->data, now.named->data)
               ? NULL
               : "has another definition";
}

bool definition_fits(struct descriptor then, struct descriptor now, unsigned flags,
                     const char **why)
{
    ASSERT(then.kind == now.kind);
    *why = misfit(then, now, flags);
    return *why == NULL;
}

/* ---- the meanings of fields ---- */

enum meaning { MEANING_UNKNOWN, MEANING_AFFECTS, MEANING_FIXED, MEANING_NEUTRAL };

static const struct {
    const char  *message, *fields;
    enum meaning meaning;
} meanings[] = {
#define ID(message, field, kind)
#define TEXT(message, field)
#define OTHER(message, fields)
#define MEANING(message, meaning, fields) {#message, fields, MEANING_##meaning},
#include "sql/copier/fields.def"
};

/* If fields.def has no MEANING for a message, all its fields count as FIXED. */
static enum meaning meaning_of(const ProtobufCMessageDescriptor *type, const char *field)
{
    enum meaning otherwise = MEANING_FIXED;

    for (size_t i = 0; i < ARRAY_LEN(meanings); i++) {
        if (strcmp(meanings[i].message, type->short_name) != 0)
            continue;
        if (stored_text_has_words(meanings[i].fields, field))
            return meanings[i].meaning;
        otherwise = MEANING_UNKNOWN;
    }
    return otherwise;
}

static const char *find_unmarked(struct arena *a, const ProtobufCMessageDescriptor *type)
{
    const char *found = NULL;

    for (size_t i = 0; i < type->n_fields && found == NULL; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];

        if (meaning_of(type, f->name) == MEANING_UNKNOWN)
            found = arena_printf(a, "%s.%s", type->short_name, f->name);
        else if (f->type == PROTOBUF_C_TYPE_MESSAGE)
            found = find_unmarked(a, f->descriptor);
    }
    return found;
}

const char *definition_find_unmarked(struct arena *a)
{
    return find_unmarked(a, &linera__catalog__descriptor__descriptor);
}
