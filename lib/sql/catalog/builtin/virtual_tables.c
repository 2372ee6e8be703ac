/* The built-in contents of every catalog: the descriptors of system relations, their schemas, and
 * the predefined roles. sql/system produces the rows. */
#include "sql/catalog/builtin/positions.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/stored/encode_named.h"
#include "sql/types/type.h"

static const struct virtual_column columns[] = {
#define TABLE(schema, relation, oid, is_table)
#define COLUMN(relation, column, type_, not_null_)                                                 \
    {.name = #column, .type = (type_), .not_null = (not_null_)},
#include "sql/catalog/builtin/relations.def"
#undef TABLE
#undef COLUMN
};

/* The columns of a relation lie between its first position and that of the next relation. */
static const struct virtual_table tables[] = {
#define TABLE(schema_, relation_, oid_, is_table)                                                  \
    {.schema = #schema_, .name = #relation_, .oid = (oid_), .columns = columns + AT_##relation_},
#define COLUMN(relation, column, type, not_null)
#include "sql/catalog/builtin/relations.def"
#undef TABLE
#undef COLUMN
};

static const bool table_is_view[] = {
#define TABLE(schema, relation, oid, is_table) !(is_table),
#define COLUMN(relation, column, type, not_null)
#include "sql/catalog/builtin/relations.def"
#undef TABLE
#undef COLUMN
};

enum change_in_17 { UNCHANGED, ADDED, REMOVED, NULLABLE };

static const uint8_t changes[AT_COLUMNS_END] = {
#define CHANGE(relation, column, change) [AT_##relation##__##column] = (change),
#include "sql/catalog/builtin/column_changes.def"
#undef CHANGE
};

static const struct virtual_column sequence_columns[] = {
    {.name = "last_value", .type = OID_INT8, .not_null = true},
    {.name = "log_cnt", .type = OID_INT8, .not_null = true},
    {.name = "is_called", .type = OID_BOOL, .not_null = true},
};

const struct virtual_table virtual_table_sequence = {.schema = "",
                                                     .name = "sequence",
                                                     .columns = sequence_columns,
                                                     .column_count = ARRAY_LEN(sequence_columns)};

const struct virtual_table *virtual_table_at(size_t position)
{
    return position < ARRAY_LEN(tables) ? &tables[position] : NULL;
}

static size_t column_count_of(size_t position)
{
    const struct virtual_column *end = position + 1 < ARRAY_LEN(tables)
                                           ? tables[position + 1].columns
                                           : columns + ARRAY_LEN(columns);

    return (size_t)(end - tables[position].columns);
}

/* ---- descriptors ---- */

/* A type that this server lacks, or knows by name only, is shown as text. */
static uint32_t known_type(uint32_t oid)
{
    const struct type *t = type_by_oid(oid);

    return t != NULL && t->output != NULL ? oid : OID_TEXT;
}

/* A relation has the columns of all dialects, so that their numbers never differ. A column that the
 * dialect lacks counts as dropped, but scans fill it: a view of another dialect may read it. */
static void describe_column(struct arena *a, const struct virtual_column *from, size_t position,
                            bool is_17, struct column_desc *to)
{
    enum change_in_17  change = changes[from - columns];
    const struct type *type = type_by_oid(known_type(from->type));
    const char        *suffix = change == ADDED ? strstr(from->name, "__17") : NULL;

    to->number = (int16_t)(position + 1);
    to->name = suffix != NULL ? arena_printf(a, "%.*s", (int)(suffix - from->name), from->name)
                              : from->name;
    to->type = type->oid;
    to->typmod = -1;
    to->collation = type->collatable ? OID_COLLATION_C : 0;
    to->not_null = from->not_null && !(is_17 && change == NULLABLE);
    to->dropped = change == (is_17 ? REMOVED : ADDED);
}

static void describe_table(struct arena *a, size_t position, bool is_17, struct table_desc *d)
{
    const struct virtual_table *t = &tables[position];

    d->oid = t->oid;
    d->version = 1;
    d->kind = table_is_view[position] ? RELATION_VIEW : RELATION_TABLE;
    d->name = t->name;
    d->schema_oid = strcmp(t->schema, "pg_catalog") == 0       ? OID_SCHEMA_PG_CATALOG
                    : strcmp(t->schema, "linera_catalog") == 0 ? OID_SCHEMA_LINERA
                                                               : OID_SCHEMA_INFORMATION;
    d->owner_oid = OID_ROLE_BOOTSTRAP;
    d->column_count = column_count_of(position);
    d->columns = ARENA_ARRAY(a, struct column_desc, d->column_count);
    for (size_t i = 0; i < d->column_count; i++)
        describe_column(a, &t->columns[i], i, is_17, &d->columns[i]);
    d->virtual_table = t;
}

static bool differs_in_17(size_t position)
{
    for (size_t i = 0; i < column_count_of(position); i++)
        if (changes[tables[position].columns + i - columns] != UNCHANGED)
            return true;
    return false;
}

/* All relations in the dialect 15, followed by those that differ in 17. */
static const struct table_desc *describe_tables(struct arena *a)
{
    size_t             count = ARRAY_LEN(tables);
    struct table_desc *all;

    for (size_t i = 0; i < ARRAY_LEN(tables); i++)
        count += differs_in_17(i);
    all = ARENA_ARRAY(a, struct table_desc, count + 1);
    count = ARRAY_LEN(tables);
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        describe_table(a, i, false, &all[i]);
        if (differs_in_17(i))
            describe_table(a, i, true, &all[count++]);
    }
    return all;
}

struct object *virtual_in_dialect(const struct catalog_view *v, struct object *o, bool is_by_oid)
{
    struct object *newer = umap_get(&v->catalog->newer_builtins, o->oid);

    if (newer == NULL || catalog_view_has(v, SINCE_17_CATALOGS))
        return newer != NULL ? newer : o;
    return !o->table->columns[0].dropped ? o : is_by_oid ? newer : NULL;
}

static void retract_type(void *object)
{
    object_retract_type(object);
}

/* The objects share an arena. Each has an extra reference, so that it is freed only with the
 * arena. */
static void install(struct catalog *c, enum object_kind kind, uint32_t oid, const void *desc)
{
    struct object *o = object_wrap(c->builtins, kind, oid, desc);

    arena_on_end(c->builtins, retract_type, o);
    catalog_install(c, kind, oid, object_ref(o));
}

static void install_schema(struct catalog *c, uint32_t oid, const char *name, const char *comment)
{
    struct schema_desc *d = ARENA_NEW(c->builtins, struct schema_desc);

    d->oid = oid;
    d->name = name;
    d->owner_oid = OID_ROLE_BOOTSTRAP;
    d->comment = comment;
    install(c, OBJECT_SCHEMA, oid, d);
}

/* The predefined roles of PostgreSQL, which carry privileges and cannot log in. */
static void install_roles(struct catalog *c)
{
    static const struct {
        uint32_t    oid;
        const char *name;
    } roles[] = {{OID_ROLE_DATABASE_OWNER, "pg_database_owner"},
                 {OID_ROLE_READ_ALL_DATA, "pg_read_all_data"},
                 {OID_ROLE_WRITE_ALL_DATA, "pg_write_all_data"},
                 {OID_ROLE_MONITOR, "pg_monitor"},
                 {OID_ROLE_READ_ALL_SETTINGS, "pg_read_all_settings"},
                 {OID_ROLE_READ_ALL_STATS, "pg_read_all_stats"},
                 {OID_ROLE_STAT_SCAN_TABLES, "pg_stat_scan_tables"},
                 {OID_ROLE_SIGNAL_BACKEND, "pg_signal_backend"},
                 {OID_ROLE_CHECKPOINT, "pg_checkpoint"},
                 {OID_ROLE_MAINTAIN, "pg_maintain"},
                 {OID_ROLE_CREATE_SUBSCRIPTION, "pg_create_subscription"},
                 {OID_ROLE_USE_RESERVED_CONNECTIONS, "pg_use_reserved_connections"},
                 {OID_ROLE_READ_SERVER_FILES, "pg_read_server_files"},
                 {OID_ROLE_WRITE_SERVER_FILES, "pg_write_server_files"},
                 {OID_ROLE_EXECUTE_SERVER_PROGRAM, "pg_execute_server_program"}};
    static const struct membership of_monitor[] = {
        {.role = OID_ROLE_READ_ALL_SETTINGS, .grantor = OID_ROLE_BOOTSTRAP},
        {.role = OID_ROLE_READ_ALL_STATS, .grantor = OID_ROLE_BOOTSTRAP},
        {.role = OID_ROLE_STAT_SCAN_TABLES, .grantor = OID_ROLE_BOOTSTRAP},
    };

    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        struct role_desc *d = ARENA_NEW(c->builtins, struct role_desc);

        d->oid = roles[i].oid;
        d->name = roles[i].name;
        d->inherit = true;
        d->connection_limit = -1;
        if (d->oid == OID_ROLE_MONITOR) {
            d->memberships = of_monitor;
            d->membership_count = ARRAY_LEN(of_monitor);
        }
        install(c, OBJECT_ROLE, d->oid, d);
    }
}

static void forget_newer(void *catalog)
{
    umap_deinit(&((struct catalog *)catalog)->newer_builtins);
}

void virtual_install(struct catalog *c)
{
    c->builtins = arena_new(c->heap, NULL);
    c->builtin_tables =
        c->node_catalog != NULL ? c->node_catalog->builtin_tables : describe_tables(c->builtins);
    install_roles(c);
    install_schema(c, OID_SCHEMA_PG_CATALOG, "pg_catalog", "system catalog schema");
    install_schema(c, OID_SCHEMA_INFORMATION, "information_schema", NULL);
    install_schema(c, OID_SCHEMA_LINERA, "linera_catalog", "views of the cluster");
    for (size_t i = 0; i < ARRAY_LEN(tables); i++)
        install(c, OBJECT_TABLE, tables[i].oid, &c->builtin_tables[i]);
    umap_init(&c->newer_builtins, c->heap);
    arena_on_end(c->builtins, forget_newer, c);
    for (const struct table_desc *t = c->builtin_tables + ARRAY_LEN(tables); t->oid != 0; t++)
        umap_put(&c->newer_builtins, t->oid,
                 object_ref(object_wrap(c->builtins, OBJECT_TABLE, t->oid, t)));
}
