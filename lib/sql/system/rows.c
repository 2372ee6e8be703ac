#include "sql/system/rows.h"

#include "sql/access/access.h"
#include "sql/catalog/tenant.h"
#include "sql/func/datetime/datetime.h"
#include "sql/types/container/array.h"

void row_begin(struct rows *r)
{
    for (size_t i = 0; i < r->table->column_count; i++)
        r->nulls[i] = true;
}

status row_end(struct rows *r)
{
    return r->sink->row(r->sink, r->values, r->nulls);
}

static datum *row_set(struct rows *r, size_t at)
{
    ASSERT(at < r->table->column_count);
    r->nulls[at] = false;
    return &r->values[at];
}

void row_int(struct rows *r, size_t at, int64_t v)
{
    row_set(r, at)->i = v;
}

void row_bool(struct rows *r, size_t at, bool v)
{
    row_set(r, at)->b = v;
}

void row_char(struct rows *r, size_t at, char v)
{
    row_set(r, at)->i = v;
}

void row_float(struct rows *r, size_t at, double v)
{
    row_set(r, at)->f = v;
}

void row_wall_time(struct rows *r, size_t at, uint64_t wall_us)
{
    if (wall_us != 0)
        row_int(r, at, (int64_t)wall_us - UNIX_EPOCH_US);
}

bool rows_user_owns(const struct rows *r, uint32_t owner)
{
    return access_has_role(r->v, r->c->user_oid, owner);
}

bool rows_user_owns_in(const struct rows *r, uint32_t database, uint32_t owner)
{
    if (catalog_hides_database(r->v, database) &&
        catalog_tenant_of_role(r->v, owner) != catalog_view_tenant(r->v))
        return false;
    if (owner != OID_ROLE_DATABASE_OWNER || database == catalog_view_database(r->v))
        return rows_user_owns(r, owner);
    const struct database_desc *d = catalog_peek_database(r->v, database);

    return rows_user_owns(r, d != NULL ? d->owner_oid : OID_ROLE_BOOTSTRAP);
}

bool rows_user_monitors(const struct rows *r)
{
    return access_has_role(r->v, r->c->user_oid, OID_ROLE_READ_ALL_STATS);
}

const char *row_schema_name(const struct rows *r, uint32_t oid)
{
    const struct object *o = view_peek(r->v, OBJECT_SCHEMA, oid);

    return o != NULL ? o->schema->name : NULL;
}

const char *row_role_name(const struct rows *r, uint32_t oid)
{
    const struct object *o = view_peek(r->v, OBJECT_ROLE, oid);

    return o != NULL ? o->role->name : NULL;
}

void row_text(struct rows *r, size_t at, const char *text)
{
    if (text != NULL)
        row_set(r, at)->s = slice_cstr(text);
}

status row_input(struct rows *r, size_t at, const char *text)
{
    const struct type *type = type_by_oid(r->table->columns[at].type);

    if (!rows_want_column(r, at))
        return STATUS_OK;
    return type->input(r->c, r->a, type, slice_cstr(text), -1, row_set(r, at));
}

status row_numbers(struct rows *r, size_t at, const int64_t *numbers, size_t count, bool vector)
{
    SCOPED(buf) struct buf text = {0};

    if (!rows_want_column(r, at))
        return STATUS_OK;
    buf_init(&text, NULL);
    buf_append_cstr(&text, vector ? "" : "{");
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, "%s%lld", i == 0 ? "" : vector ? " " : ",", (long long)numbers[i]);
    buf_append_cstr(&text, vector ? "" : "}");
    return row_input(r, at, arena_strdup(r->a, buf_cstr(&text)));
}

status row_array(struct rows *r, size_t at, uint32_t element, const datum *values, size_t count)
{
    r->nulls[at] = false;
    return array_build(r->a, type_by_oid(element), values, NULL, count, &r->values[at].s);
}

bool rows_want_int(const struct rows *r, size_t at, int64_t v)
{
    return r->key_column != (int)at || r->key->i == v;
}

/* ---- relations that cannot be scanned ---- */

static status refuse_scan(const struct rows *r)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "system relation \"%s\" is not supported",
                      r->table->name);
}

#define SCAN(relation)
#define REFUSED(relation)                                                                          \
    status scan_##relation(struct rows *r)                                                         \
    {                                                                                              \
        return refuse_scan(r);                                                                     \
    }
#include "sql/system/scans.def"
#undef SCAN
