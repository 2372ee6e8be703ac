/* Finds the scan of a relation in scans.def. A relation without one has no rows: the feature behind
 * it does not exist. */
#include "sql/system/scan.h"

#include "sql/sequence/sequence.h"
#include "sql/system/rows.h"

static status scan_nothing(struct rows *r)
{
    (void)r;
    return STATUS_OK;
}

static const struct {
    const char *relation;
    scan_fn    *scan;
} scans[] = {
#define SCAN(relation_) {.relation = #relation_, .scan = scan_##relation_},
#include "sql/system/scans.def"
#undef SCAN
    {.relation = NULL, .scan = scan_nothing},
};

static scan_fn *scan_of(const char *relation)
{
    for (size_t i = 0; scans[i].relation != NULL; i++)
        if (strcmp(scans[i].relation, relation) == 0)
            return scans[i].scan;
    return scan_nothing;
}

static status scan_sequence(struct rows *r)
{
    r->values[1].i = 0; /* log_cnt */
    TRY_RETURN(sequence_read(r->v, r->table, &r->values[0].i, &r->values[2].b));
    return row_end(r);
}

status system_scan(struct sql_context *c, struct arena *a, const struct table_desc *table,
                   int key_column, const datum *key, struct row_sink *sink)
{
    struct rows r = {.c = c,
                     .a = a,
                     .v = c->catalog,
                     .table = table,
                     .key_column = key == NULL ? -1 : key_column,
                     .key = key,
                     .sink = sink};

    r.values = ARENA_ARRAY(a, datum, table->column_count + 1);
    r.nulls = ARENA_ARRAY(a, bool, table->column_count + 1);
    if (table->kind == RELATION_SEQUENCE)
        return scan_sequence(&r);
    bool did_hide = r.v->hides_internal;

    r.v->hides_internal = table->schema_oid != OID_SCHEMA_LINERA;
    status st = scan_of(table->name)(&r);

    r.v->hides_internal = did_hide;
    return st;
}

bool system_scan_has_parts(const struct table_desc *table)
{
    return table->kind != RELATION_SEQUENCE && strcmp(table->name, "pg_largeobject") == 0;
}

enum key_use system_key_use(const struct table_desc *table, int key_column)
{
#define KEY(relation, column, use)                                                                 \
    {                                                                                              \
#relation, COLUMN_AT(relation, column), use                                                \
    }
    static const struct {
        const char  *relation;
        int          column;
        enum key_use use;
    } keys[] = {
        KEY(pg_attrdef, adrelid, KEY_LOOKS_UP),
        KEY(pg_attribute, attrelid, KEY_LOOKS_UP),
        KEY(pg_class, oid, KEY_LOOKS_UP),
        KEY(pg_class, reltype, KEY_LOOKS_UP),
        KEY(pg_constraint, conrelid, KEY_LOOKS_UP),
        KEY(pg_index, indexrelid, KEY_LOOKS_UP),
        KEY(pg_index, indrelid, KEY_LOOKS_UP),
        KEY(pg_largeobject, loid, KEY_LOOKS_UP),
        KEY(pg_largeobject_metadata, oid, KEY_LOOKS_UP),
        KEY(pg_rewrite, ev_class, KEY_LOOKS_UP),
        KEY(pg_sequence, seqrelid, KEY_LOOKS_UP),
        KEY(pg_type, oid, KEY_LOOKS_UP),
        KEY(pg_collation, oid, KEY_FILTERS),
        KEY(pg_constraint, oid, KEY_FILTERS),
        KEY(pg_policy, polrelid, KEY_FILTERS),
        KEY(pg_proc, oid, KEY_FILTERS),
        KEY(pg_statistic, starelid, KEY_FILTERS),
        KEY(pg_trigger, tgrelid, KEY_FILTERS),
        KEY(columns, table_name, KEY_FILTERS),
        KEY(pg_proc, proname, KEY_FILTERS),
        KEY(tenants, name, KEY_FILTERS),
    };
#undef KEY

    for (size_t i = 0; table->kind != RELATION_SEQUENCE && i < ARRAY_LEN(keys); i++)
        if (keys[i].column == key_column && strcmp(keys[i].relation, table->name) == 0)
            return keys[i].use;
    return KEY_IGNORED;
}
