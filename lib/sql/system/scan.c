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
    return table->kind == RELATION_SEQUENCE ? scan_sequence(&r) : scan_of(table->name)(&r);
}
