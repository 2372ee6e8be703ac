/* The system tables derived from table descriptors: pg_class, pg_attribute, pg_attrdef, pg_index,
 * pg_constraint, pg_sequence, pg_depend, pg_rewrite, pg_description. */
#include "sql/bind/grouped_keys.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/primary_key.h"
#include "sql/system/aclitem.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/search.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/statistics.h"
#include "sql/system/pg_triggers.h"
#include "sql/system/type_rows.h"
#include "sql/func/function.h"
#include "sql/catalog/rule.h"
#include "sql/system/pg_partitions.h"

enum { AM_HEAP = 2 };

/* pg_class.oid of the system tables that others point at. */
enum {
    CLASS_PG_CLASS = 1259,
    CLASS_PG_CONSTRAINT = 2606,
    CLASS_PG_NAMESPACE = 2615,
    CLASS_PG_REWRITE = 2618,
    CLASS_PG_POLICY = 3256,
    CLASS_PG_ATTRDEF = 2604
};

/* List the tables to scan: one if `key_at` is the key column, otherwise all. */
static status tables(struct rows *r, size_t key_at, const struct table_desc ***out, size_t *count)
{
    struct object *o;

    if (r->key_column != (int)key_at)
        return catalog_list_tables(r->v, r->a, out, count);
    o = view_peek(r->v, OBJECT_TABLE, (uint32_t)r->key->i);
    *out = ARENA_ARRAY(r->a, const struct table_desc *, 1);
    *count = o != NULL && view_lists(r->v, o) &&
             (o->table->database_oid == 0 || o->table->database_oid == r->v->database_oid);
    if (*count > 0) {
        view_pin_newest(r->v, o);
        (*out)[0] = o->table;
    }
    return STATUS_OK;
}

/* The same for a key that may be an index. It lists the table of that index. */
static status tables_of_relation(struct rows *r, size_t key_at, const struct table_desc ***out,
                                 size_t *count)
{
    struct rows all = *r;
    datum       owner = {0};

    if (r->key_column == (int)key_at)
        owner.i = view_table_of_index(r->v, (uint32_t)r->key->i);
    if (owner.i != 0)
        all.key = &owner;
    return tables(&all, key_at, out, count);
}

/* ---- pg_class ---- */

static void class_common(struct rows *r)
{
    row_int(r, COLUMN_AT(pg_class, reltype), 0);
    row_int(r, COLUMN_AT(pg_class, reloftype), 0);
    row_int(r, COLUMN_AT(pg_class, reltablespace), 0);
    row_int(r, COLUMN_AT(pg_class, relpages), 0);
    row_float(r, COLUMN_AT(pg_class, reltuples), -1);
    row_int(r, COLUMN_AT(pg_class, relallvisible), 0);
    row_int(r, COLUMN_AT(pg_class, reltoastrelid), 0);
    row_bool(r, COLUMN_AT(pg_class, relisshared), false);
    row_char(r, COLUMN_AT(pg_class, relpersistence), 'p');
    row_bool(r, COLUMN_AT(pg_class, relrowsecurity), false);
    row_bool(r, COLUMN_AT(pg_class, relforcerowsecurity), false);
    row_bool(r, COLUMN_AT(pg_class, relispopulated), true);
    row_bool(r, COLUMN_AT(pg_class, relispartition), false);
    row_int(r, COLUMN_AT(pg_class, relrewrite), 0);
    row_int(r, COLUMN_AT(pg_class, relfrozenxid), 0);
    row_int(r, COLUMN_AT(pg_class, relminmxid), 0);
    row_bool(r, COLUMN_AT(pg_class, relhassubclass), false);
    row_bool(r, COLUMN_AT(pg_class, relhastriggers), false);
    row_bool(r, COLUMN_AT(pg_class, relhasrules), false);
    row_bool(r, COLUMN_AT(pg_class, relhasindex), false);
    row_int(r, COLUMN_AT(pg_class, relchecks), 0);
}

static char persistence_of(const struct table_desc *t)
{
    return t->is_temporary ? 't' : relation_is_unlogged(t) ? 'u' : 'p';
}

static size_t count_checks(const struct table_desc *t)
{
    size_t n = 0;

    for (size_t i = 0; i < t->constraint_count; i++)
        n += t->constraints[i].kind == CONSTRAINT_CHECK && !t->constraints[i].is_unfinished;
    return n;
}

static bool has_indexes(const struct table_desc *t)
{
    return t->index_count > 1 || (t->index_count == 1 && t->indexes[0].oid != 0);
}

static status row_options(struct rows *r, const struct table_desc *t)
{
    const char *text = "";

    if (t->has_row_id && t->indexes[0].options_text != NULL) /* the shards of its row ids */
        text = t->indexes[0].options_text;
    else if (t->option_count == 0)
        return STATUS_OK;
    for (size_t i = 0; i < t->option_count; i++)
        text = arena_printf(r->a, "%s%s%s", text, text[0] != '\0' ? "," : "", t->options[i]);
    return row_input(r, COLUMN_AT(pg_class, reloptions), arena_printf(r->a, "{%s}", text));
}

static status class_of_table(struct rows *r, const struct table_desc *t)
{
    const struct table_statistics *stats = catalog_statistics(r->v, t->oid);

    row_begin(r);
    class_common(r);
    row_int(r, COLUMN_AT(pg_class, oid), t->oid);
    row_int(r, COLUMN_AT(pg_class, reltype), relation_row_type(t));
    row_int(r, COLUMN_AT(pg_class, reloftype),
            t->of_type != 0 ? t->of_type + OID_ROW_TYPE_OFFSET : 0);
    row_text(r, COLUMN_AT(pg_class, relname), t->name);
    row_int(r, COLUMN_AT(pg_class, relnamespace), t->schema_oid);
    row_int(r, COLUMN_AT(pg_class, relowner), t->owner_oid);
    row_int(r, COLUMN_AT(pg_class, relam), t->kind == RELATION_TABLE ? AM_HEAP : 0);
    row_int(r, COLUMN_AT(pg_class, relfilenode), t->kind == RELATION_VIEW ? 0 : (int64_t)t->oid);
    row_bool(r, COLUMN_AT(pg_class, relhasindex), has_indexes(t));
    row_char(r, COLUMN_AT(pg_class, relkind), relation_is_materialized(t) ? 'm' : (char)t->kind);
    row_char(r, COLUMN_AT(pg_class, relpersistence), persistence_of(t));
    row_bool(r, COLUMN_AT(pg_class, relispopulated), !t->is_unpopulated);
    size_t column_count = t->column_count;

    while (t->oid < OID_FIRST_USER && column_count > 0 && t->columns[column_count - 1].dropped)
        column_count--; /* those of a newer dialect */
    row_int(r, COLUMN_AT(pg_class, relnatts), (int64_t)column_count);
    row_int(r, COLUMN_AT(pg_class, relchecks), (int64_t)count_checks(t));
    row_bool(r, COLUMN_AT(pg_class, relhasrules),
             t->rule_count > 0 || t->kind == RELATION_VIEW || relation_is_materialized(t));
    row_bool(r, COLUMN_AT(pg_class, relhastriggers),
             t->trigger_count > 0 || table_has_foreign_keys(t));
    row_char(r, COLUMN_AT(pg_class, relreplident),
             t->kind == RELATION_TABLE && t->schema_oid != OID_SCHEMA_PG_CATALOG ? 'd' : 'n');
    if (t->replica_identity != 0)
        row_char(r, COLUMN_AT(pg_class, relreplident), t->replica_identity);
    TRY_RETURN(row_acl_of(r, COLUMN_AT(pg_class, relacl), ACL_ON_TABLE, t->oid, 0));
    if (stats != NULL)
        row_float(r, COLUMN_AT(pg_class, reltuples), (float)stats->rows);
    row_bool(r, COLUMN_AT(pg_class, relrowsecurity), t->row_security);
    row_bool(r, COLUMN_AT(pg_class, relforcerowsecurity), t->forces_row_security);
    TRY_RETURN(row_options(r, t));
    class_in_hierarchy(r, t);
    return row_end(r);
}

static status class_of_index(struct rows *r, const struct table_desc *t, const struct index_desc *x)
{
    row_begin(r);
    class_common(r);
    row_int(r, COLUMN_AT(pg_class, oid), x->oid);
    row_text(r, COLUMN_AT(pg_class, relname), x->name);
    row_int(r, COLUMN_AT(pg_class, relnamespace), t->schema_oid);
    row_int(r, COLUMN_AT(pg_class, relowner), t->owner_oid);
    row_int(r, COLUMN_AT(pg_class, relam), index_method_def(x->method)->oid);
    row_int(r, COLUMN_AT(pg_class, relfilenode), table_is_partitioned(t) ? 0 : x->oid);
    row_char(r, COLUMN_AT(pg_class, relkind), table_is_partitioned(t) ? 'I' : RELATION_INDEX);
    row_bool(r, COLUMN_AT(pg_class, relispartition), x->parent_oid != 0);
    row_bool(r, COLUMN_AT(pg_class, relhassubclass), index_has_partitions(r->v, t, x));
    row_char(r, COLUMN_AT(pg_class, relpersistence), persistence_of(t));
    row_int(r, COLUMN_AT(pg_class, relnatts), (int64_t)(x->part_count + x->include_count));
    row_char(r, COLUMN_AT(pg_class, relreplident), 'n');
    if (x->options_text != NULL)
        TRY_RETURN(row_input(r, COLUMN_AT(pg_class, reloptions),
                             arena_printf(r->a, "{%s}", x->options_text)));
    return row_end(r);
}

status scan_pg_class(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count, key_at = COLUMN_AT(pg_class, oid);
    struct rows               by_oid = *r;
    datum                     relation;

    /* Indexes and sequences have the row type 0. */
    if (r->key_column == (int)COLUMN_AT(pg_class, reltype) && r->key->i != 0) {
        relation.i = row_type_relation((uint32_t)r->key->i);
        by_oid.key = &relation;
        by_oid.key_column = (int)key_at;
        r = &by_oid;
    }
    TRY_RETURN(tables_of_relation(r, key_at, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (rows_want_int(r, key_at, list[i]->oid))
            TRY_RETURN(class_of_table(r, list[i]));
        for (size_t j = 0; j < list[i]->index_count; j++)
            if (list[i]->indexes[j].oid != 0 && rows_want_int(r, key_at, list[i]->indexes[j].oid))
                TRY_RETURN(class_of_index(r, list[i], &list[i]->indexes[j]));
    }
    return STATUS_OK;
}

/* ---- pg_attribute ---- */

static void attribute_common(struct rows *r, uint32_t relation, int64_t number, const char *name,
                             uint32_t type_oid, int32_t typmod, uint32_t collation)
{
    const struct type *type = type_by_oid(type_oid);

    row_begin(r);
    row_int(r, COLUMN_AT(pg_attribute, attrelid), relation);
    row_text(r, COLUMN_AT(pg_attribute, attname), name);
    row_int(r, COLUMN_AT(pg_attribute, atttypid), type_oid);
    if (!dialect_has(r->c, SINCE_17_CATALOGS))
        row_int(r, COLUMN_AT(pg_attribute, attstattarget), -1);
    row_int(r, COLUMN_AT(pg_attribute, attlen), type != NULL ? type->size : -1);
    row_int(r, COLUMN_AT(pg_attribute, attnum), number);
    row_int(r, COLUMN_AT(pg_attribute, attndims), type != NULL && type->element_oid != 0 ? 1 : 0);
    row_int(r, COLUMN_AT(pg_attribute, attcacheoff), -1);
    row_int(r, COLUMN_AT(pg_attribute, atttypmod), typmod);
    row_bool(r, COLUMN_AT(pg_attribute, attbyval), type != NULL && type->by_value);
    row_char(r, COLUMN_AT(pg_attribute, attalign), type != NULL ? type->align : 'i');
    row_char(r, COLUMN_AT(pg_attribute, attstorage), type != NULL ? type->storage : STORAGE_PLAIN);
    row_char(r, COLUMN_AT(pg_attribute, attcompression), 0);
    row_bool(r, COLUMN_AT(pg_attribute, attnotnull), false);
    row_bool(r, COLUMN_AT(pg_attribute, atthasdef), false);
    row_bool(r, COLUMN_AT(pg_attribute, atthasmissing), false);
    row_char(r, COLUMN_AT(pg_attribute, attidentity), 0);
    row_char(r, COLUMN_AT(pg_attribute, attgenerated), 0);
    row_bool(r, COLUMN_AT(pg_attribute, attisdropped), false);
    row_bool(r, COLUMN_AT(pg_attribute, attislocal), true);
    row_int(r, COLUMN_AT(pg_attribute, attinhcount), 0);
    row_int(r, COLUMN_AT(pg_attribute, attcollation), collation);
}

/* Identity columns have a default here that PostgreSQL does not store. */
static bool has_default(const struct column_desc *c)
{
    return c->default_text != NULL && c->identity == IDENTITY_NONE && !c->dropped;
}

static status attributes_of_table(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (c->dropped && t->oid < OID_FIRST_USER) /* it belongs to another dialect */
            continue;
        attribute_common(r, t->oid, c->number, c->name, c->dropped ? 0 : c->type, c->typmod,
                         c->dropped ? 0 : c->collation);
        if (c->storage != 0)
            row_char(r, COLUMN_AT(pg_attribute, attstorage), c->storage);
        row_bool(r, COLUMN_AT(pg_attribute, attnotnull), c->not_null);
        row_bool(r, COLUMN_AT(pg_attribute, atthasdef), has_default(c));
        row_char(r, COLUMN_AT(pg_attribute, attidentity), partition_identity(r->v, t, c)->identity);
        row_char(r, COLUMN_AT(pg_attribute, attgenerated), c->generated_stored ? 's' : 0);
        row_bool(r, COLUMN_AT(pg_attribute, attisdropped), c->dropped);
        row_bool(r, COLUMN_AT(pg_attribute, attislocal), !c->is_only_inherited);
        row_int(r, COLUMN_AT(pg_attribute, attinhcount), c->inherit_count);
        /* Any negative offset is unknown. This one makes a conversion change the row's xmin, as in
         * PostgreSQL. */
        row_int(r, COLUMN_AT(pg_attribute, attcacheoff), -1 - (int64_t)c->conversion_count);
        if (c->options != NULL)
            TRY_RETURN(row_input(r, COLUMN_AT(pg_attribute, attoptions),
                                 arena_printf(r->a, "{%s}", c->options)));
        TRY_RETURN(
            row_acl_of(r, COLUMN_AT(pg_attribute, attacl), ACL_ON_COLUMN, t->oid, c->number));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

static status attributes_of_index(struct rows *r, const struct table_desc *t,
                                  const struct index_desc *x)
{
    for (size_t i = 0; i < x->part_count + x->include_count; i++) {
        bool    is_key = i < x->part_count;
        int16_t number = is_key ? x->parts[i].column : x->include[i - x->part_count];
        const struct column_desc *c = number != 0 ? &t->columns[number - 1] : NULL;
        const char               *name = is_key ? index_part_name(t, &x->parts[i]) : c->name;
        uint32_t                  type_oid = c != NULL ? c->type : x->parts[i].type;
        const struct type        *type = type_by_oid(type_oid);

        attribute_common(r, x->oid, (int64_t)i + 1, name, type_oid, c != NULL ? c->typmod : -1,
                         c != NULL ? c->collation : (type != NULL ? type->collation : 0));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_attribute(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count, key_at = COLUMN_AT(pg_attribute, attrelid);

    TRY_RETURN(tables_of_relation(r, key_at, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (rows_want_int(r, key_at, list[i]->oid))
            TRY_RETURN(attributes_of_table(r, list[i]));
        for (size_t j = 0; j < list[i]->index_count; j++)
            if (list[i]->indexes[j].oid != 0 && rows_want_int(r, key_at, list[i]->indexes[j].oid))
                TRY_RETURN(attributes_of_index(r, list[i], &list[i]->indexes[j]));
    }
    return STATUS_OK;
}

status scan_pg_attrdef(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(tables(r, COLUMN_AT(pg_attrdef, adrelid), &list, &count));
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < list[i]->column_count; j++) {
            const struct column_desc *c = &list[i]->columns[j];

            if (!has_default(c))
                continue;
            row_begin(r);
            row_int(r, COLUMN_AT(pg_attrdef, oid), default_oid(list[i]->oid, j));
            row_int(r, COLUMN_AT(pg_attrdef, adrelid), list[i]->oid);
            row_int(r, COLUMN_AT(pg_attrdef, adnum), c->number);
            row_text(r, COLUMN_AT(pg_attrdef, adbin), c->default_text);
            TRY_RETURN(row_end(r));
        }
    }
    return STATUS_OK;
}

/* ---- pg_index ---- */

static status index_vectors(struct rows *r, const struct table_desc *t, const struct index_desc *x)
{
    int64_t keys[2 * INDEX_KEY_PARTS_MAX], classes[INDEX_KEY_PARTS_MAX];
    int64_t options[INDEX_KEY_PARTS_MAX], collations[INDEX_KEY_PARTS_MAX];

    for (size_t i = 0; i < x->part_count; i++) {
        const struct index_part  *p = &x->parts[i];
        const struct type        *type = type_by_oid(p->type);
        const struct index_class *k = index_class_find(r->v, x->method, p->operator_class, p->type);

        keys[i] = p->column;
        classes[i] = k != NULL ? k->oid : 0;
        options[i] = (p->descending ? 1 : 0) | (p->nulls_first ? 2 : 0);
        collations[i] = p->collation != 0 ? p->collation
                        : p->column != 0  ? t->columns[p->column - 1].collation
                        : type != NULL    ? type->collation
                                          : 0;
    }
    for (size_t i = 0; i < x->include_count; i++)
        keys[x->part_count + i] = x->include[i];
    TRY_RETURN(
        row_numbers(r, COLUMN_AT(pg_index, indkey), keys, x->part_count + x->include_count, true));
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_index, indcollation), collations, x->part_count, true));
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_index, indclass), classes, x->part_count, true));
    return row_numbers(r, COLUMN_AT(pg_index, indoption), options, x->part_count, true);
}

static const char *index_expressions(struct arena *a, const struct index_desc *x)
{
    const char *text = NULL;

    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == 0)
            text = text == NULL ? x->parts[i].expression_text
                                : arena_printf(a, "%s, %s", text, x->parts[i].expression_text);
    return text;
}

static bool is_deferrable(const struct table_desc *t, const struct index_desc *x)
{
    for (size_t i = 0; x->enforces != 0 && i < t->constraint_count; i++)
        if (t->constraints[i].index_oid == x->oid)
            return t->constraints[i].deferrable;
    return false;
}

static status index_row(struct rows *r, const struct table_desc *t, const struct index_desc *x)
{
    bool public = x->state == INDEX_PUBLIC;

    row_begin(r);
    row_int(r, COLUMN_AT(pg_index, indexrelid), x->oid);
    row_int(r, COLUMN_AT(pg_index, indrelid), t->oid);
    row_int(r, COLUMN_AT(pg_index, indnatts), (int64_t)(x->part_count + x->include_count));
    row_int(r, COLUMN_AT(pg_index, indnkeyatts), (int64_t)x->part_count);
    row_bool(r, COLUMN_AT(pg_index, indisunique), index_is_unique_key(x));
    row_bool(r, COLUMN_AT(pg_index, indnullsnotdistinct), x->nulls_not_distinct);
    row_bool(r, COLUMN_AT(pg_index, indisprimary), x->oid == primary_key_index(t));
    row_bool(r, COLUMN_AT(pg_index, indisexclusion), x->enforces == CONSTRAINT_EXCLUSION);
    row_bool(r, COLUMN_AT(pg_index, indimmediate), !is_deferrable(t, x));
    row_bool(r, COLUMN_AT(pg_index, indisclustered), x->oid == t->cluster_index_oid);
    row_bool(r, COLUMN_AT(pg_index, indisvalid), public && !x->is_incomplete);
    row_bool(r, COLUMN_AT(pg_index, indcheckxmin), false);
    row_bool(r, COLUMN_AT(pg_index, indisready), public);
    row_bool(r, COLUMN_AT(pg_index, indislive), true);
    row_bool(r, COLUMN_AT(pg_index, indisreplident), x->oid == t->replica_index_oid);
    TRY_RETURN(index_vectors(r, t, x));
    row_text(r, COLUMN_AT(pg_index, indexprs), index_expressions(r->a, x));
    row_text(r, COLUMN_AT(pg_index, indpred), x->predicate_text);
    return row_end(r);
}

status scan_pg_index(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(r->key_column == (int)COLUMN_AT(pg_index, indexrelid)
                   ? tables_of_relation(r, COLUMN_AT(pg_index, indexrelid), &list, &count)
                   : tables(r, COLUMN_AT(pg_index, indrelid), &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < list[i]->index_count; j++)
            if (list[i]->indexes[j].oid != 0 &&
                rows_want_int(r, COLUMN_AT(pg_index, indexrelid), list[i]->indexes[j].oid))
                TRY_RETURN(index_row(r, list[i], &list[i]->indexes[j]));
    return STATUS_OK;
}

/* ---- pg_constraint ---- */

static status column_numbers(struct rows *r, size_t at, const int16_t *columns, size_t count)
{
    int64_t numbers[INDEX_KEY_PARTS_MAX];

    for (size_t i = 0; i < count; i++)
        numbers[i] = columns[i];
    return count == 0 ? STATUS_OK : row_numbers(r, at, numbers, count, false);
}

static status equality_operators(struct rows *r, const struct table_desc *t,
                                 const struct constraint_desc *c)
{
    int64_t oids[INDEX_KEY_PARTS_MAX];

    for (size_t i = 0; i < c->column_count; i++) {
        const struct operator_def *op = operator_for_order(t->columns[c->columns[i] - 1].type, '=');

        oids[i] = op != NULL ? op->oid : 0;
    }
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_constraint, conpfeqop), oids, c->column_count, false));
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_constraint, conppeqop), oids, c->column_count, false));
    return row_numbers(r, COLUMN_AT(pg_constraint, conffeqop), oids, c->column_count, false);
}

static status foreign_key_columns(struct rows *r, const struct table_desc *t,
                                  const struct constraint_desc *c)
{
    row_int(r, COLUMN_AT(pg_constraint, confrelid), c->ref_table_oid);
    row_char(r, COLUMN_AT(pg_constraint, confupdtype), (char)c->on_update);
    row_char(r, COLUMN_AT(pg_constraint, confdeltype), (char)c->on_delete);
    row_char(r, COLUMN_AT(pg_constraint, confmatchtype), c->match_full ? 'f' : 's');
    TRY_RETURN(
        column_numbers(r, COLUMN_AT(pg_constraint, confkey), c->ref_columns, c->column_count));
    TRY_RETURN(column_numbers(r, COLUMN_AT(pg_constraint, confdelsetcols), c->on_delete_set,
                              c->on_delete_set_count));
    return equality_operators(r, t, c);
}

static status exclusion_operators(struct rows *r, const struct index_desc *x)
{
    int64_t oids[INDEX_KEY_PARTS_MAX];

    for (size_t i = 0; i < x->part_count; i++)
        oids[i] = x->parts[i].exclusion_operator;
    return row_numbers(r, COLUMN_AT(pg_constraint, conexclop), oids, x->part_count, false);
}

static status constraint_row(struct rows *r, const struct table_desc *t,
                             const struct constraint_desc *c)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_constraint, oid), c->oid);
    row_text(r, COLUMN_AT(pg_constraint, conname), c->name);
    row_int(r, COLUMN_AT(pg_constraint, connamespace), t->schema_oid);
    row_char(r, COLUMN_AT(pg_constraint, contype), (char)c->kind);
    row_bool(r, COLUMN_AT(pg_constraint, condeferrable), c->deferrable);
    row_bool(r, COLUMN_AT(pg_constraint, condeferred), c->initially_deferred);
    row_bool(r, COLUMN_AT(pg_constraint, convalidated), c->validated);
    row_int(r, COLUMN_AT(pg_constraint, conrelid), t->oid);
    row_int(r, COLUMN_AT(pg_constraint, contypid), 0);
    row_int(r, COLUMN_AT(pg_constraint, conindid), c->index_oid);
    row_int(r, COLUMN_AT(pg_constraint, conparentid), c->parent_oid);
    row_int(r, COLUMN_AT(pg_constraint, confrelid), 0);
    row_char(r, COLUMN_AT(pg_constraint, confupdtype), ' ');
    row_char(r, COLUMN_AT(pg_constraint, confdeltype), ' ');
    row_char(r, COLUMN_AT(pg_constraint, confmatchtype), ' ');
    row_bool(r, COLUMN_AT(pg_constraint, conislocal), !c->is_only_inherited && c->parent_oid == 0);
    row_int(r, COLUMN_AT(pg_constraint, coninhcount), c->inherit_count + (c->parent_oid != 0));
    row_bool(r, COLUMN_AT(pg_constraint, connoinherit),
             c->kind == CONSTRAINT_CHECK ? c->no_inherit
                                         : c->parent_oid == 0 && (c->kind != CONSTRAINT_FOREIGN ||
                                                                  !table_is_partitioned(t)));
    TRY_RETURN(column_numbers(r, COLUMN_AT(pg_constraint, conkey), c->columns, c->column_count));
    row_text(r, COLUMN_AT(pg_constraint, conbin), c->check_text);
    if (c->kind == CONSTRAINT_FOREIGN)
        TRY_RETURN(foreign_key_columns(r, t, c));
    if (c->kind == CONSTRAINT_EXCLUSION)
        TRY_RETURN(exclusion_operators(r, &t->indexes[table_index_position(t, c->index_oid)]));
    return row_end(r);
}

static status constraint_trigger_rows(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->trigger_count; i++) {
        const struct trigger_desc *g = &t->triggers[i];
        struct constraint_desc     c = {.oid = g->constraint_oid,
                                        .kind = (enum constraint_kind)'t',
                                        .name = g->name,
                                        .deferrable = g->deferrable,
                                        .initially_deferred = g->initially_deferred,
                                        .validated = true};

        if (c.oid != 0)
            TRY_RETURN(constraint_row(r, t, &c));
    }
    return STATUS_OK;
}

status scan_pg_constraint(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(tables(r, COLUMN_AT(pg_constraint, conrelid), &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < list[i]->constraint_count; j++)
            if (!list[i]->constraints[j].is_unfinished &&
                rows_want_int(r, COLUMN_AT(pg_constraint, oid), list[i]->constraints[j].oid))
                TRY_RETURN(constraint_row(r, list[i], &list[i]->constraints[j]));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(constraint_trigger_rows(r, list[i]));
    return domain_constraint_rows(r);
}

/* ---- sequences, rules, dependencies, comments ---- */

status scan_pg_sequence(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(tables(r, COLUMN_AT(pg_sequence, seqrelid), &list, &count));
    for (size_t i = 0; i < count; i++) {
        const struct sequence_desc *q = &list[i]->sequence;

        if (list[i]->kind != RELATION_SEQUENCE)
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_sequence, seqrelid), list[i]->oid);
        row_int(r, COLUMN_AT(pg_sequence, seqtypid), q->type);
        row_int(r, COLUMN_AT(pg_sequence, seqstart), q->start);
        row_int(r, COLUMN_AT(pg_sequence, seqincrement), q->increment);
        row_int(r, COLUMN_AT(pg_sequence, seqmax), q->max);
        row_int(r, COLUMN_AT(pg_sequence, seqmin), q->min);
        row_int(r, COLUMN_AT(pg_sequence, seqcache), q->cache);
        row_bool(r, COLUMN_AT(pg_sequence, seqcycle), q->cycle);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_rewrite(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(tables(r, COLUMN_AT(pg_rewrite, ev_class), &list, &count));
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(rule_rows(r, list[i]));
        if (list[i]->kind != RELATION_VIEW && !relation_is_materialized(list[i]))
            continue;
        row_begin(r);
        row_int(r, COLUMN_AT(pg_rewrite, oid), list[i]->oid | OID_MADE_UP);
        row_text(r, COLUMN_AT(pg_rewrite, rulename), "_RETURN");
        row_int(r, COLUMN_AT(pg_rewrite, ev_class), list[i]->oid);
        row_char(r, COLUMN_AT(pg_rewrite, ev_type), '1');
        row_char(r, COLUMN_AT(pg_rewrite, ev_enabled), 'O');
        row_bool(r, COLUMN_AT(pg_rewrite, is_instead), true);
        row_text(r, COLUMN_AT(pg_rewrite, ev_qual), "<>");
        row_text(r, COLUMN_AT(pg_rewrite, ev_action),
                 list[i]->view_text != NULL ? list[i]->view_text : "");
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status depend_row(struct rows *r, struct depend d)
{
    uint32_t relation = d.ref_class == CLASS_PG_CLASS ? (uint32_t)d.ref_object
                                                      : row_type_relation((uint32_t)d.ref_object);

    if (relation_is_unlisted(r, relation))
        return STATUS_OK;
    row_begin(r);
    row_int(r, COLUMN_AT(pg_depend, classid), d.class);
    row_int(r, COLUMN_AT(pg_depend, objid), d.object);
    row_int(r, COLUMN_AT(pg_depend, objsubid), d.part);
    row_int(r, COLUMN_AT(pg_depend, refclassid), d.ref_class);
    row_int(r, COLUMN_AT(pg_depend, refobjid), d.ref_object);
    row_int(r, COLUMN_AT(pg_depend, refobjsubid), d.ref_part);
    row_char(r, COLUMN_AT(pg_depend, deptype), d.type);
    return row_end(r);
}

static status depends_of_sequence(struct rows *r, const struct table_desc *t)
{
    const struct object *owner = t->kind != RELATION_SEQUENCE
                                     ? NULL
                                     : view_peek(r->v, OBJECT_TABLE, t->sequence.owner_table_oid);

    if (owner == NULL)
        return STATUS_OK;
    bool identity = catalog_is_identity_sequence(r->v, t);
    return depend_row(r, (struct depend){CLASS_PG_CLASS, t->oid, 0, CLASS_PG_CLASS, owner->oid,
                                         t->sequence.owner_column, identity ? 'i' : 'a'});
}

static status depends_of_columns(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];

        if (!has_default(c))
            continue;
        TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_ATTRDEF, default_oid(t->oid, i), 0,
                                                 CLASS_PG_CLASS, t->oid, c->number, 'a'}));
        if (c->default_sequence_oid != 0)
            TRY_RETURN(
                depend_row(r, (struct depend){CLASS_PG_ATTRDEF, default_oid(t->oid, i), 0,
                                              CLASS_PG_CLASS, c->default_sequence_oid, 0, 'n'}));
    }
    return STATUS_OK;
}

static status depends_of_constraints(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *c = &t->constraints[i];

        if (c->is_unfinished)
            continue;
        for (size_t j = 0; j < c->column_count; j++)
            TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_CONSTRAINT, c->oid, 0, CLASS_PG_CLASS,
                                                     t->oid, c->columns[j], 'a'}));
        if (constraint_owns_index(c->kind))
            TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_CLASS, c->index_oid, 0,
                                                     CLASS_PG_CONSTRAINT, c->oid, 0, 'i'}));
        /* pg_restore uses this index dependency to create the referenced key first. */
        if (c->kind == CONSTRAINT_FOREIGN)
            TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_CONSTRAINT, c->oid, 0, CLASS_PG_CLASS,
                                                     c->index_oid, 0, 'n'}));
        if (c->kind == CONSTRAINT_FOREIGN)
            for (size_t j = 0; j < c->column_count; j++)
                TRY_RETURN(
                    depend_row(r, (struct depend){CLASS_PG_CONSTRAINT, c->oid, 0, CLASS_PG_CLASS,
                                                  c->ref_table_oid, c->ref_columns[j], 'n'}));
    }
    return STATUS_OK;
}

/* `st` is the result of binding a stored definition of `t`. Two errors are ignored. The scan holds
 * no locks, so `t` and the objects that it reads may have been dropped. And a definition without
 * stored sources resolves its relations by name, which this role may not be permitted to do. */
static status unless_unbound(const struct rows *r, const struct table_desc *t, status st)
{
    const struct table_desc *now = catalog_peek_table(r->v, t->oid);
    enum status_code         code = status_code(st);
    bool is_missing = code == ST_UNDEFINED_TABLE || code == ST_UNDEFINED_COLUMN ||
                      code == ST_UNDEFINED_OBJECT || code == ST_GROUPING_ERROR;

    if (code != ST_INSUFFICIENT_PRIVILEGE &&
        !(is_missing && (now == NULL || now->version != t->version)))
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status depends_on_keys(struct rows *r, int64_t class, int64_t object,
                              const struct grouped_keys *keys)
{
    for (size_t i = 0; i < keys->count; i++)
        TRY_RETURN(depend_row(
            r, (struct depend){class, object, 0, CLASS_PG_CONSTRAINT, keys->oids[i], 0, 'n'}));
    return STATUS_OK;
}

static status depends_of_view(struct rows *r, const struct table_desc *t)
{
    struct stored_query query = {
        .text = t->view_text, .source_count = t->source_count, .sources = t->sources};
    struct grouped_keys keys = {0};

    if (t->kind != RELATION_VIEW && !relation_is_materialized(t))
        return STATUS_OK;
    TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_REWRITE, t->oid | OID_MADE_UP, 0,
                                             CLASS_PG_CLASS, t->oid, 0, 'i'}));
    for (size_t i = 0; i < t->depends_count; i++)
        TRY_RETURN(
            depend_row(r, (struct depend){CLASS_PG_REWRITE, t->oid | OID_MADE_UP, 0, CLASS_PG_CLASS,
                                          t->depends[i].table_oid, t->depends[i].column, 'n'}));
    TRY_RETURN(unless_unbound(r, t, grouped_keys_of_text(r->c, r->a, &query, &keys)));
    return depends_on_keys(r, CLASS_PG_REWRITE, t->oid | OID_MADE_UP, &keys);
}

/* `d` is the dependency of the queries' policy or rule on its own relation. */
static status depends_of_queries(struct rows *r, struct depend d,
                                 const struct stored_query *queries, size_t count)
{
    int64_t own = d.ref_object;

    TRY_RETURN(depend_row(r, d));
    d.type = 'n';
    for (const struct stored_query *q = queries; q < queries + count; q++) {
        for (size_t i = 0; i < q->depends_count; i++) {
            bool has_column = false; /* a column dependency implies its relation */

            d.ref_object = q->depends[i].table_oid;
            d.ref_part = q->depends[i].column;
            for (size_t j = 0; j < q->depends_count; j++)
                has_column |= q->depends[j].table_oid == d.ref_object && q->depends[j].column != 0;
            if (d.ref_part != 0 || (!has_column && d.ref_object != own))
                TRY_RETURN(depend_row(r, d));
        }
        for (size_t i = 0; i < q->source_count; i++)
            if (source_is_constraint(&q->sources[i]))
                TRY_RETURN(
                    depend_row(r, (struct depend){CLASS_PG_REWRITE, d.object, 0,
                                                  CLASS_PG_CONSTRAINT, q->sources[i].oid, 0, 'n'}));
    }
    return STATUS_OK;
}

static status depends_of_policies_and_rules(struct rows *r, const struct table_desc *t)
{
    struct depend d = {CLASS_PG_POLICY, 0, 0, CLASS_PG_CLASS, t->oid, 0, 'a'};

    for (size_t i = 0; i < t->policy_count; i++) {
        struct grouped_keys keys = {0};

        d.object = t->policies[i].oid;
        TRY_RETURN(depends_of_queries(r, d, t->policies[i].clauses, POLICY_CLAUSES));
        for (int k = 0; k < POLICY_CLAUSES; k++)
            TRY_RETURN(unless_unbound(
                r, t, grouped_keys_of_text(r->c, r->a, &t->policies[i].clauses[k], &keys)));
        TRY_RETURN(depends_on_keys(r, d.class, d.object, &keys));
    }
    for (size_t i = 0; i < t->rule_count; i++) {
        struct grouped_keys keys = {0};

        d = (struct depend){CLASS_PG_REWRITE, t->rules[i].oid, 0, CLASS_PG_CLASS, t->oid, 0, 'a'};
        TRY_RETURN(depends_of_queries(r, d, &t->rules[i].definition, 1));
        TRY_RETURN(unless_unbound(r, t, grouped_keys_of_rule(r->c, r->a, t, &t->rules[i], &keys)));
        TRY_RETURN(depends_on_keys(r, d.class, d.object, &keys));
    }
    return STATUS_OK;
}

status scan_pg_depend(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(named_depend_rows(r));
    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++) {
        if (list[i]->oid < OID_FIRST_USER)
            continue;
        TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_CLASS, list[i]->oid, 0,
                                                 CLASS_PG_NAMESPACE, list[i]->schema_oid, 0, 'n'}));
        TRY_RETURN(depends_of_sequence(r, list[i]));
        TRY_RETURN(depends_of_columns(r, list[i]));
        TRY_RETURN(depends_of_constraints(r, list[i]));
        TRY_RETURN(depends_of_view(r, list[i]));
        TRY_RETURN(depends_of_policies_and_rules(r, list[i]));
        TRY_RETURN(trigger_depend_rows(r, list[i]));
        TRY_RETURN(hierarchy_depend_rows(r, list[i]));
    }
    return STATUS_OK;
}

status description_row(struct rows *r, uint32_t object, uint32_t class, int64_t part,
                       const char *text)
{
    if (text == NULL)
        return STATUS_OK;
    row_begin(r);
    row_int(r, COLUMN_AT(pg_description, objoid), object);
    row_int(r, COLUMN_AT(pg_description, classoid), class);
    row_int(r, COLUMN_AT(pg_description, objsubid), part);
    row_text(r, COLUMN_AT(pg_description, description), text);
    return row_end(r);
}

static status descriptions_of_table(struct rows *r, const struct table_desc *t)
{
    TRY_RETURN(description_row(r, t->oid, CLASS_PG_CLASS, 0, t->comment));
    for (size_t i = 0; i < t->column_count; i++)
        TRY_RETURN(description_row(r, t->oid, CLASS_PG_CLASS, t->columns[i].number,
                                   t->columns[i].comment));
    for (size_t i = 0; i < t->index_count; i++)
        TRY_RETURN(description_row(r, t->indexes[i].oid, CLASS_PG_CLASS, 0, t->indexes[i].comment));
    for (size_t i = 0; i < t->constraint_count; i++)
        TRY_RETURN(description_row(r, t->constraints[i].oid, CLASS_PG_CONSTRAINT, 0,
                                   t->constraints[i].comment));
    for (size_t i = 0; i < t->policy_count; i++)
        TRY_RETURN(
            description_row(r, t->policies[i].oid, CLASS_PG_POLICY, 0, t->policies[i].comment));
    for (size_t i = 0; i < t->rule_count; i++)
        TRY_RETURN(description_row(r, t->rules[i].oid, CLASS_PG_REWRITE, 0, t->rules[i].comment));
    for (size_t i = 0; i < t->trigger_count; i++) {
        const struct trigger_desc *g = &t->triggers[i];

        TRY_RETURN(description_row(r, g->oid, CLASS_PG_TRIGGER, 0, g->comment));
        TRY_RETURN(
            description_row(r, g->constraint_oid, CLASS_PG_CONSTRAINT, 0, g->constraint_comment));
    }
    return STATUS_OK;
}

status scan_pg_description(struct rows *r)
{
    const struct table_desc  **list;
    const struct schema_desc **schemas;
    size_t                     count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(descriptions_of_table(r, list[i]));
    TRY_RETURN(catalog_list_schemas(r->v, r->a, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(description_row(r, schemas[i]->oid, CLASS_PG_NAMESPACE, 0, schemas[i]->comment));
    TRY_RETURN(large_object_description_rows(r));
    return named_description_rows(r);
}
