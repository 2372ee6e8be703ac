/* Names objects for event triggers. pg_identify_object() cannot do that for dropped objects. */
#include "base/search.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/trigger.h"
#include "sql/ddl/events/internal.h"
#include "sql/system/type_rows.h"
#include "sql/types/text/keywords.h"

enum { IN_PG_TYPE = 1247, IN_PG_CLASS = 1259, IN_PG_ATTRDEF = 2604, IN_PG_NAMESPACE = 2615 };

static const struct {
    uint32_t class;
    const char *type;
} parts[PART_COUNT] = {
    {2606, "table constraint"}, {2620, "trigger"}, {2618, "rule"}, {3256, "policy"}};

#define PART_AT(array, count)                                                                      \
    (position < (count) && (*oid = (array)[position].oid, *name = (array)[position].name) != NULL)

bool table_part_at(const struct table_desc *t, enum table_part kind, size_t position, uint32_t *oid,
                   const char **name)
{
    return kind == PART_CONSTRAINT ? PART_AT(t->constraints, t->constraint_count)
           : kind == PART_TRIGGER  ? PART_AT(t->triggers, t->trigger_count)
           : kind == PART_RULE     ? PART_AT(t->rules, t->rule_count)
                                   : PART_AT(t->policies, t->policy_count);
}

static struct descriptor find(struct ddl_events *e, enum object_kind kind, uint32_t oid)
{
    const struct descriptor *removed = umap_get(&e->removed, oid);

    return removed != NULL && removed->kind == kind ? *removed : catalog_peek(e->v, kind, oid);
}

static const char *quoted(struct ddl_events *e, const char *name)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(e->a)};

    quote_identifier_for(e->c, slice_cstr(name), &text);
    return arena_cstr(e->a, buf_slice(&text));
}

static struct address in_schema(struct ddl_events *e, uint32_t class, uint32_t oid,
                                const char *type, uint32_t schema_oid, const char *name)
{
    const struct schema_desc *s = find(e, OBJECT_SCHEMA, schema_oid).schema;
    const char               *schema = s == NULL ? "?" : s->is_temporary ? "pg_temp" : s->name;

    return (struct address){.class = class,
                            .oid = oid,
                            .type = type,
                            .schema = schema,
                            .name = name,
                            .identity =
                                arena_printf(e->a, "%s.%s", quoted(e, schema), quoted(e, name)),
                            .is_temporary = s != NULL && s->is_temporary,
                            .names = {schema, name}};
}

/* ---- relations and their parts ---- */

static struct address of_relation(struct ddl_events *e, const struct table_desc *t)
{
    return in_schema(e, IN_PG_CLASS, t->oid,
                     t->kind == RELATION_COMPOSITE ? "composite type" : relation_noun(t),
                     t->schema_oid, t->name);
}

struct address address_of_index(struct ddl_events *e, const struct table_desc *t,
                                const struct index_desc *x)
{
    return in_schema(e, IN_PG_CLASS, x->oid, "index", t->schema_oid, x->name);
}

struct address address_of_column(struct ddl_events *e, const struct table_desc *t, size_t position)
{
    struct address x = of_relation(e, t);

    x.column = t->columns[position].number;
    x.type = arena_printf(e->a, "%s column", x.type);
    x.name = NULL;
    x.names[2] = t->columns[position].name;
    x.identity = arena_printf(e->a, "%s.%s", x.identity, quoted(e, x.names[2]));
    return x;
}

struct address address_of_default(struct ddl_events *e, const struct table_desc *t, size_t position)
{
    struct address x = address_of_column(e, t, position);

    x.class = IN_PG_ATTRDEF;
    x.oid = default_oid(t->oid, position);
    x.column = 0;
    x.type = "default value";
    x.identity = arena_printf(e->a, "for %s", x.identity);
    return x;
}

struct address address_of_part(struct ddl_events *e, const struct table_desc *t,
                               enum table_part kind, uint32_t oid, const char *name)
{
    struct address x = of_relation(e, t);

    x.class = parts[kind].class;
    x.oid = oid;
    x.type = parts[kind].type;
    x.schema = kind == PART_CONSTRAINT ? x.schema : NULL;
    x.name = NULL;
    x.names[2] = name;
    x.identity = arena_printf(e->a, "%s on %s", quoted(e, name), x.identity);
    return x;
}

/* ---- types ---- */

static struct address of_element_type(struct ddl_events *e, uint32_t oid)
{
    /* The grammar has keywords for these. */
    static const uint32_t    unqualified[] = {16,   20,   21,   23,   700,  701,  1042, 1043,
                                              1083, 1114, 1184, 1186, 1266, 1560, 1562, 1700};
    const struct table_desc *t = find(e, OBJECT_TABLE, row_type_relation(oid)).table;
    const struct named_desc *n = find(e, OBJECT_TYPE, oid).named;
    struct type_place        place = {"?", OID_SCHEMA_PG_CATALOG, 0};

    if (t != NULL || n != NULL)
        place = (struct type_place){t != NULL ? t->name : n->name,
                                    t != NULL ? t->schema_oid : n->schema_oid, 0};
    else if (!catalog_type_place(e->v, oid, &place) && type_by_oid(oid) != NULL)
        place.name = type_by_oid(oid)->name;
    struct address x = in_schema(e, IN_PG_TYPE, oid, "type", place.schema_oid, place.name);

    if (u32s_contain(unqualified, ARRAY_LEN(unqualified), oid))
        x.identity = type_format(e->a, oid, -1);
    return x;
}

struct address address_of_type(struct ddl_events *e, uint32_t type)
{
    const struct type *t = type_oid_is_user(type) ? NULL : type_by_oid(type);
    uint32_t           element = t == NULL ? user_type_element(type)
                                 : t->element_oid != 0 && t->name[0] == '_' ? t->element_oid
                                                                            : type;
    struct address     x = of_element_type(e, element);

    if (element != type) {
        x.oid = type;
        x.name = arena_printf(e->a, "_%s", x.name);
        x.identity = arena_printf(e->a, "%s[]", x.identity);
    }
    x.names[0] = x.identity;
    x.names[1] = NULL;
    return x;
}

struct address address_of_domain_check(struct ddl_events *e, const struct named_desc *domain,
                                       const struct domain_check *check)
{
    struct address x = address_of_type(e, domain->oid);

    x.class = parts[PART_CONSTRAINT].class;
    x.oid = check->oid;
    x.type = "domain constraint";
    x.name = NULL;
    x.identity = arena_printf(e->a, "%s on %s", quoted(e, check->name), x.identity);
    x.args = ARENA_ARRAY(e->a, const char *, 1);
    x.args[x.arg_count++] = check->name;
    return x;
}

/* ---- other named objects ---- */

/* Type 0 is the missing operand of a prefix operator. */
static void add_signature(struct ddl_events *e, const uint32_t *types, size_t count,
                          struct address *x)
{
    const char *list = "";

    x->name = NULL;
    x->args = ARENA_ARRAY(e->a, const char *, count + 1);
    for (size_t i = 0; i < count; i++) {
        const char *type = types[i] != 0 ? address_of_type(e, types[i]).identity : "NONE";

        list = arena_printf(e->a, "%s%s%s", list, i > 0 ? "," : "", type);
        if (types[i] != 0)
            x->args[x->arg_count++] = type;
    }
    x->identity = arena_printf(e->a, "%s(%s)", x->identity, list);
}

static void name_routine(struct ddl_events *e, const struct routine_desc *r, struct address *x)
{
    uint32_t *types = ARENA_ARRAY(e->a, uint32_t, r->arg_count + 1);
    size_t    count = 0;

    for (size_t i = 0; i < r->arg_count; i++)
        if (arg_is_input(&r->args[i]))
            types[count++] = r->args[i].type;
    x->type = routine_noun(r);
    add_signature(e, types, count, x);
}

static void name_cast(struct ddl_events *e, const struct cast_desc *cast, struct address *x)
{
    x->names[0] = address_of_type(e, cast->source_type).identity;
    x->args = ARENA_ARRAY(e->a, const char *, 1);
    x->args[x->arg_count++] = address_of_type(e, cast->target_type).identity;
    x->name = NULL;
    x->identity = arena_printf(e->a, "(%s AS %s)", x->names[0], x->args[0]);
}

static void name_member(struct ddl_events *e, const struct named_desc *n, struct address *x)
{
    bool              is_table = n->kind == OBJECT_PUBLISHED_TABLE;
    struct descriptor target = find(e, is_table ? OBJECT_TABLE : OBJECT_SCHEMA, n->member->target);
    const struct named_desc *p = find(e, OBJECT_PUBLICATION, n->member->publication).named;
    struct address           of =
        target.any != NULL ? address_of(e, target) : (struct address){.identity = "?"};

    x->type = is_table ? "publication relation" : "publication namespace";
    x->name = NULL;
    memcpy(x->names, of.names, sizeof x->names);
    x->args = ARENA_ARRAY(e->a, const char *, 1);
    x->args[x->arg_count++] = p != NULL ? p->name : "?";
    x->identity = arena_printf(e->a, "%s in publication %s", of.identity, x->args[0]);
}

static struct address without_schema(struct ddl_events *e, uint32_t class, uint32_t oid,
                                     const char *type, const char *name)
{
    return (struct address){class, oid, 0, type, NULL, name, quoted(e, name), .names = {name}};
}

static struct address of_named(struct ddl_events *e, const struct named_desc *n)
{
    uint32_t class = named_class(n->kind);
    struct address x =
        object_kind_is_in_schema(n->kind)
            ? in_schema(e, class, n->oid, named_kind_name(n->kind), n->schema_oid, n->name)
            : without_schema(e, class, n->oid, named_kind_name(n->kind), n->name);

    if (n->kind == OBJECT_ROUTINE) {
        name_routine(e, n->routine, &x);
    } else if (n->kind == OBJECT_OPERATOR) {
        x.identity = arena_printf(e->a, "%s.%s", quoted(e, x.schema), n->name);
        add_signature(e, (uint32_t[]){n->op->left_type, n->op->right_type}, 2, &x);
    } else if (n->kind == OBJECT_CAST) {
        name_cast(e, n->cast, &x);
    } else if (n->member != NULL) {
        name_member(e, n, &x);
    }
    return x;
}

struct address address_of(struct ddl_events *e, struct descriptor x)
{
    switch (x.kind) {
    case OBJECT_TABLE:
        return of_relation(e, x.table);
    case OBJECT_SCHEMA:
        return without_schema(e, IN_PG_NAMESPACE, x.oid, "schema", x.schema->name);
    case OBJECT_TYPE:
        return address_of_type(e, x.oid);
    default:
        return of_named(e, x.named);
    }
}
