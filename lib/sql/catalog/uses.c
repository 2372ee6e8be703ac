#include "sql/catalog/uses.h"

#include <stdlib.h>

#include "cluster/version.h"
#include "sql/catalog/first_release.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/search.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/third_release.h"
#include "sql/catalog/trigger.h"

struct search {
    const struct catalog_view *v;
    struct arena              *a;
    struct uses                found;
};

/* `oid` is a type, a collation or another object. Most are built in, and are ignored. */
static void note(struct search *s, enum use_part part, uint32_t sub, uint32_t oid)
{
    const struct named_desc *extension = catalog_builtin_extension(s->v, oid);

    if (extension != NULL)
        oid = extension->oid;
    if (!type_oid_is_user(oid))
        return;
    ARENA_GROW(s->a, s->found.items, s->found.count, s->found.capacity);
    s->found.items[s->found.count++] = (struct use){part, sub, user_type_element(oid), 0};
}

static void note_text(struct search *s, enum use_part part, uint32_t sub, const char *text)
{
    uint32_t oid;

    for (const char *at = text; stored_text_next_reg(text, &at, &oid);)
        if (strncmp(at, "regtype", strlen("regtype")) == 0 ||
            strncmp(at, "regproc", strlen("regproc")) == 0)
            note(s, part, sub, type_oid_is_user(oid) ? oid : 0);
    while ((oid = stored_text_next_object(&text)) != 0) {
        const char *behind = text + strspn(text, "0123456789");

        note(s, part, sub, oid);
        if (row_type_relation(oid) != 0 && *behind == '.') /* stored_field_name() */
            s->found.items[s->found.count - 1].field = (int16_t)strtol(behind + 1, NULL, 10);
    }
}

static void note_column(struct search *s, const struct column_desc *c)
{
    uint32_t number = (uint32_t)c->number;

    note(s, USE_COLUMN, number, c->type);
    note(s, USE_COLUMN, number, c->collation);
    note_text(s, c->generated_stored ? USE_COLUMN : USE_DEFAULT, number, c->default_text);
}

/* An index that belongs to a constraint is dropped with it. */
static void note_index(struct search *s, const struct table_desc *t, const struct index_desc *x)
{
    enum use_part part = USE_INDEX;
    uint32_t      sub = x->oid;

    for (size_t i = 0; x->enforces != 0 && i < t->constraint_count; i++) {
        if (t->constraints[i].index_oid == x->oid) {
            part = USE_CONSTRAINT;
            sub = t->constraints[i].oid;
        }
    }
    for (size_t i = 0; i < x->part_count; i++) {
        const struct index_part  *p = &x->parts[i];
        const struct index_class *k =
            x->method != METHOD_BTREE
                ? index_class_find(s->v, x->method, p->operator_class, p->type)
                : NULL;

        if (k != NULL)
            note(s, part, sub, k->oid);
        note(s, part, sub, p->collation);
        note_text(s, part, sub, p->expression_text);
    }
    note_text(s, part, sub, x->predicate_text);
}

struct uses table_uses(const struct catalog_view *v, struct arena *a, const struct table_desc *t)
{
    struct search s = {.v = v, .a = a};

    note_text(&s, USE_WHOLE, 0, t->view_text);
    for (size_t i = 0; i < t->hierarchy.partitioning.part_count; i++) {
        note(&s, USE_WHOLE, 0, t->hierarchy.partitioning.parts[i].collation);
        note_text(&s, USE_WHOLE, 0, t->hierarchy.partitioning.parts[i].expression_text);
    }
    if (t->of_type != 0)
        note(&s, USE_WHOLE, 0, t->of_type + OID_ROW_TYPE_OFFSET);
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped)
            note_column(&s, &t->columns[i]);
    for (size_t i = 0; i < t->constraint_count; i++)
        note_text(&s, USE_CONSTRAINT, t->constraints[i].oid, t->constraints[i].check_text);
    for (size_t i = 0; i < t->index_count; i++)
        note_index(&s, t, &t->indexes[i]);
    for (size_t i = 0; i < t->policy_count; i++)
        for (int k = 0; k < POLICY_CLAUSES; k++)
            note_text(&s, USE_POLICY, t->policies[i].oid, t->policies[i].clauses[k].text);
    for (size_t i = 0; i < t->rule_count; i++)
        note_text(&s, USE_RULE, t->rules[i].oid, t->rules[i].definition.text);
    for (size_t i = 0; i < t->trigger_count; i++) {
        note(&s, USE_TRIGGER, t->triggers[i].oid, t->triggers[i].function_oid);
        note_text(&s, USE_TRIGGER, t->triggers[i].oid, t->triggers[i].condition.text);
    }
    return s.found;
}

static void note_routine(struct search *s, const struct routine_desc *r)
{
    note(s, USE_WHOLE, 0, r->result_type);
    note(s, USE_WHOLE, 0, r->aggregate.transition);
    note(s, USE_WHOLE, 0, r->aggregate.final);
    note(s, USE_WHOLE, 0, r->aggregate.state_type);
    for (size_t i = 0; i < r->arg_count; i++) {
        note(s, USE_WHOLE, 0, r->args[i].type);
        note_text(s, USE_WHOLE, 0, r->args[i].default_text);
    }
    for (size_t i = 0; i < r->statement_count; i++)
        note_text(s, USE_WHOLE, 0, r->statements[i].text);
}

struct uses named_uses(const struct catalog_view *v, struct arena *a, const struct named_desc *n)
{
    struct search        s = {.v = v, .a = a};
    struct operand_needs operands = operand_needs_of(n);

    for (size_t i = 0; i < ARRAY_LEN(operands.types); i++)
        note(&s, USE_WHOLE, 0, operands.types[i]);
    note(&s, USE_WHOLE, 0, operands.function);
    if (n->kind == OBJECT_ROUTINE)
        note_routine(&s, n->routine);
    if (n->member != NULL)
        note_text(&s, USE_WHOLE, 0, n->member->filter);
    for (size_t i = 0; i < n->need_count; i++)
        if (!n->needs[i].is_part && n->needs[i].kind != OBJECT_TABLE)
            note(&s, USE_WHOLE, 0, n->needs[i].oid);
    if (n->type.kind != TYPE_MULTIRANGE) { /* which is a part of its range */
        note(&s, USE_WHOLE, 0, n->type.over);
        note(&s, USE_WHOLE, 0, n->type.collation);
        note(&s, USE_WHOLE, 0, n->type.difference);
    }
    note_text(&s, USE_WHOLE, 0, n->type.default_text);
    for (size_t i = 0; i < n->type.check_count; i++)
        note_text(&s, USE_CONSTRAINT, n->type.checks[i].oid, n->type.checks[i].text);
    return s.found;
}

/* ---- locking ---- */

/* Ignore objects that do not exist: a string literal may look like a stored name. */
static status lock_one(struct catalog_view *v, uint32_t oid)
{
    const struct object *o = row_type_relation(oid) != 0
                                 ? view_peek(v, OBJECT_TABLE, row_type_relation(oid))
                                 : view_peek_named(v, oid);
    enum object_kind     kind;

    if (o == NULL || object_is_builtin(o))
        return STATUS_OK;
    kind = o->kind;
    oid = o->oid;
    TRY_RETURN(catalog_lock(v, kind, oid, false));
    return view_peek(v, kind, oid) != NULL
               ? STATUS_OK
               : status_new(ST_SERIALIZATION,
                            "could not serialize access due to a concurrent drop of object %u",
                            oid);
}

static bool is_among(const struct uses *list, size_t count, uint32_t used)
{
    for (size_t i = 0; i < count; i++)
        if (list->items[i].used == used)
            return true;
    return false;
}

/* The previous version protects its own dependencies: DROP finds it, and waits for its lock. */
static status lock_new_uses(struct catalog_view *v, struct uses now, struct uses before)
{
    if (now.count > before.count) /* no CREATE TYPE has checked the gate for a row type */
        TRY_RETURN(gate_require(v->catalog->txns, GATE_TYPES));
    for (size_t i = 0; i < now.count; i++)
        if (!is_among(&before, before.count, now.items[i].used) &&
            !is_among(&now, i, now.items[i].used))
            TRY_RETURN(lock_one(v, now.items[i].used));
    return STATUS_OK;
}

/* While the statement waited earlier, a DROP of a column's type may have committed. */
static status confirm_type(const struct catalog_view *v, uint32_t type)
{
    struct type_place place;

    if (type < OID_FIRST_USER || catalog_type_place(v, type, &place))
        return third_release_admit_type(v, type);
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent drop of type %u", type);
}

status view_lock_used_by_table(struct catalog_view *v, const struct table_desc *t)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct table_desc    *before = catalog_peek_table(v, t->oid);

    for (size_t i = 0; i < t->column_count; i++)
        if (before == NULL || i >= before->column_count ||
            before->columns[i].type != t->columns[i].type)
            TRY_RETURN(confirm_type(v, t->columns[i].type));
    TRY_RETURN(first_release_admit_table(v, t));
    return lock_new_uses(v, table_uses(v, a, t),
                         before != NULL ? table_uses(v, a, before) : (struct uses){0});
}

status view_lock_used_by_named(struct catalog_view *v, const struct named_desc *n)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct named_desc    *before = catalog_peek_named(v, n->oid);
    struct operand_needs        operands = operand_needs_of(n);

    TRY_RETURN(confirm_type(v, n->type.over));
    for (size_t i = 0; i < ARRAY_LEN(operands.types); i++)
        TRY_RETURN(confirm_type(v, operands.types[i]));
    if (type_oid_is_user(operands.function) && catalog_peek_named(v, operands.function) == NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent drop of function %u",
                          operands.function);
    for (size_t i = 0; n->kind == OBJECT_ROUTINE && i <= n->routine->arg_count; i++)
        TRY_RETURN(confirm_type(v, i < n->routine->arg_count ? n->routine->args[i].type
                                                             : n->routine->result_type));
    return lock_new_uses(v, named_uses(v, a, n),
                         before != NULL ? named_uses(v, a, before) : (struct uses){0});
}
