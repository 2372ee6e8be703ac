#include "sql/access/securable.h"

#include <string.h>

#include "sql/access/role_set.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/named/types.h"
#include "sql/func/function.h"
#include "sql/types/type.h"

/* ---- initial privileges ---- */

enum { ON_TABLES = ACL_EXECUTE - 1, ON_SCHEMAS = ACL_USAGE | ACL_CREATE };

#define SYSTEM_ACL(name, owner, all, grantee, some)                                                \
    static const struct acl_item name##_items[] = {{owner, owner, all}, {grantee, owner, some}};   \
    static const struct acl      name = {.count = (some) != 0 ? 2 : 1, .items = name##_items}

SYSTEM_ACL(open_table, OID_ROLE_BOOTSTRAP, ON_TABLES, OID_ROLE_PUBLIC, ACL_SELECT);
SYSTEM_ACL(closed_table, OID_ROLE_BOOTSTRAP, ON_TABLES, OID_ROLE_PUBLIC, 0);
SYSTEM_ACL(monitor_table, OID_ROLE_BOOTSTRAP, ON_TABLES, OID_ROLE_READ_ALL_STATS, ACL_SELECT);
SYSTEM_ACL(system_schema, OID_ROLE_BOOTSTRAP, ON_SCHEMAS, OID_ROLE_PUBLIC, ACL_USAGE);
SYSTEM_ACL(public_schema, OID_ROLE_DATABASE_OWNER, ON_SCHEMAS, OID_ROLE_PUBLIC, ACL_USAGE);
SYSTEM_ACL(closed_function, OID_ROLE_BOOTSTRAP, ACL_EXECUTE, OID_ROLE_PUBLIC, 0);
SYSTEM_ACL(monitor_function, OID_ROLE_BOOTSTRAP, ACL_EXECUTE, OID_ROLE_MONITOR, ACL_EXECUTE);

static const struct acl *system_table_acl(const char *name)
{
    static const struct {
        const char       *name;
        const struct acl *acl;
    } exceptions[] = {
        {"pg_authid", &closed_table},         {"pg_backend_memory_contexts", &monitor_table},
        {"pg_config", &closed_table},         {"pg_file_settings", &closed_table},
        {"pg_hba_file_rules", &closed_table}, {"pg_ident_file_mappings", &closed_table},
        {"pg_largeobject", &closed_table},    {"pg_replication_origin_status", &closed_table},
        {"pg_shadow", &closed_table},         {"pg_shmem_allocations", &monitor_table},
        {"pg_statistic", &closed_table},      {"pg_statistic_ext_data", &closed_table},
        {"pg_user_mapping", &closed_table},
    };

    for (size_t i = 0; i < ARRAY_LEN(exceptions); i++)
        if (strcmp(name, exceptions[i].name) == 0)
            return exceptions[i].acl;
    return &open_table;
}

/* ---- entries ---- */

bool acl_target_is_global(const struct acl_target *t)
{
    return t->kind == ACL_ON_TABLESPACE || t->kind == ACL_ON_PARAMETER;
}

bool acl_target_equal(const struct acl_target *x, const struct acl_target *y)
{
    return x->kind == y->kind && x->oid == y->oid && x->column == y->column &&
           x->creator == y->creator &&
           (x->kind != ACL_ON_PARAMETER || strcmp(x->name, y->name) == 0);
}

const struct acl *acl_entries_find(const struct acl_entries *list, const struct acl_target *t)
{
    for (size_t i = 0; i < list->count; i++)
        if (acl_target_equal(&list->items[i].target, t))
            return list->items[i].acl;
    return NULL;
}

const struct acl *acl_entry_find(const struct catalog_view *v, const struct acl_target *t)
{
    const struct database_desc *database = catalog_own_database(v);

    if (acl_target_is_global(t))
        return acl_entries_find(&catalog_peek_role(v, OID_ROLE_BOOTSTRAP)->entries, t);
    return database != NULL ? acl_entries_find(&database->entries, t) : NULL;
}

/* ---- finding: each leaves the name NULL when there is no such object ---- */

static void find_relation(const struct table_desc *t, struct securable *s)
{
    int16_t column = s->target.column;

    if (t == NULL)
        return;
    s->is_stored = t->oid >= OID_FIRST_USER;
    if (s->target.kind == ACL_ON_COLUMN) {
        if (column < 1 || (size_t)column > t->column_count || t->columns[column - 1].dropped)
            return;
        s->acl = t->columns[column - 1].acl;
    } else {
        s->target.kind = acl_kind_of(t);
        s->acl = t->acl;
        s->initial = s->is_stored ? NULL : system_table_acl(t->name);
    }
    s->noun = t->kind == RELATION_COMPOSITE ? "type" : relation_noun(t);
    s->name = t->name;
    s->owner = t->owner_oid;
}

bool schema_is_initial(const struct schema_desc *schema)
{
    return schema->owner_oid == OID_ROLE_DATABASE_OWNER && strcmp(schema->name, "public") == 0;
}

static void find_schema(const struct schema_desc *schema, struct securable *s)
{
    if (schema == NULL)
        return;
    s->name = schema->name;
    s->owner = schema->owner_oid;
    s->acl = schema->acl;
    s->is_stored = schema->database_oid != 0;
    if (!s->is_stored)
        s->initial = &system_schema;
    else if (schema_is_initial(schema))
        s->initial = &public_schema;
}

static void find_database(const struct database_desc *database, struct securable *s)
{
    if (database == NULL)
        return;
    s->name = database->name;
    s->owner = database->owner_oid;
    s->acl = database->acl;
    s->is_stored = true;
}

static void find_function(const struct function *f, struct securable *s)
{
    if (f == NULL)
        return;
    s->name = f->name;
    s->noun = f->kind == FUNCTION_AGGREGATE ? "aggregate" : "function";
    if (slice_starts_with(slice_cstr(f->name), slice_cstr("pg_ls_")))
        s->initial = &monitor_function;
    if (slice_starts_with(slice_cstr(f->name), slice_cstr("pg_stat_reset")) ||
        strcmp(f->name, "lo_import") == 0 || strcmp(f->name, "lo_export") == 0 ||
        slice_starts_with(slice_cstr(f->name), slice_cstr("bt_index_")) ||
        strcmp(f->name, "verify_heapam") == 0 || strcmp(f->name, "alter_job") == 0 ||
        strcmp(f->name, "schedule_in_database") == 0 ||
        strcmp(f->name, "linera_crash") == 0 || /* these two are of test builds */
        strcmp(f->name, "linera_refuse_memory") == 0)
        s->initial = &closed_function;
}

static void find_named(const struct catalog_view *v, struct securable *s)
{
    const struct named_desc *n = catalog_peek_named(v, s->target.oid);
    const struct table_desc *t = catalog_peek_table(v, row_type_relation(s->target.oid));

    s->is_stored = true;
    if (n != NULL) {
        s->noun = n->kind == OBJECT_ROUTINE ? routine_noun(n->routine) : named_kind_name(n->kind);
        s->name = n->name;
        s->owner = n->owner_oid;
        s->acl = n->acl;
    } else if (t != NULL) {
        s->name = t->name;
        s->owner = t->owner_oid;
        s->acl = t->type_acl;
        s->is_stored = t->oid >= OID_FIRST_USER;
    }
}

static const struct acl_target fixed[] = {
    {.kind = ACL_ON_LANGUAGE, .oid = 12, .name = "internal"},
    {.kind = ACL_ON_LANGUAGE, .oid = 13, .name = "c"},
    {.kind = ACL_ON_LANGUAGE, .oid = OID_LANGUAGE_SQL, .name = "sql"},
    {.kind = ACL_ON_LANGUAGE, .oid = OID_LANGUAGE_PLPGSQL, .name = "plpgsql"},
    {.kind = ACL_ON_TABLESPACE, .oid = OID_TABLESPACE_DEFAULT, .name = "pg_default"},
    {.kind = ACL_ON_TABLESPACE, .oid = OID_TABLESPACE_GLOBAL, .name = "pg_global"},
};

status securable_fixed_oid(enum acl_kind kind, const char *name, uint32_t *oid)
{
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        *oid = fixed[i].oid;
        if (fixed[i].kind == kind && strcmp(fixed[i].name, name) == 0)
            return STATUS_OK;
    }
    return status_new(ST_UNDEFINED_OBJECT, "%s \"%s\" does not exist", acl_kind_name(kind), name);
}

struct acl_target language_owner_target(uint32_t language)
{
    return (struct acl_target){.kind = ACL_ON_LANGUAGE, .oid = language, .column = 1};
}

uint32_t language_owner(struct acl_entries entries, uint32_t language)
{
    struct acl_target target = language_owner_target(language);

    for (size_t i = 0; i < entries.count; i++)
        if (acl_target_equal(&entries.items[i].target, &target) &&
            acl_count(entries.items[i].acl) > 0)
            return entries.items[i].acl->items[0].grantee;
    return OID_ROLE_BOOTSTRAP;
}

uint32_t acl_type_of(uint32_t type)
{
    if (type_oid_is_user(type))
        return user_type_element(type);
    const struct type *t = type_by_oid(type);
    const struct type *element = t != NULL ? type_by_oid(t->element_oid) : NULL;

    return element != NULL && element->array_oid == type ? element->oid : type;
}

static const char *other_name(const struct acl_target *t)
{
    if (t->kind == ACL_ON_TYPE && type_by_oid(t->oid) != NULL)
        return type_by_oid(t->oid)->name;
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
        if (acl_target_equal(&fixed[i], t))
            return fixed[i].name;
    return t->kind == ACL_ON_PARAMETER ? t->name : NULL;
}

bool securable_find(const struct catalog_view *v, struct acl_target target, struct securable *out)
{
    *out = (struct securable){
        .target = target, .noun = acl_kind_name(target.kind), .owner = OID_ROLE_BOOTSTRAP};
    switch (target.kind) {
    case ACL_ON_TABLE:
    case ACL_ON_SEQUENCE:
    case ACL_ON_COLUMN:
        find_relation(catalog_peek_table(v, target.oid), out);
        break;
    case ACL_ON_SCHEMA:
        find_schema(catalog_peek_schema(v, target.oid), out);
        break;
    case ACL_ON_DATABASE:
        find_database(catalog_peek_database(v, target.oid), out);
        break;
    case ACL_ON_FUNCTION:
        if (catalog_routine_version(v, target.oid) != 0)
            find_named(v, out);
        else
            find_function(function_by_oid(target.oid), out);
        break;
    default:
        out->target.oid = target.kind == ACL_ON_TYPE ? acl_type_of(target.oid) : target.oid;
        if (target.kind == ACL_ON_TYPE && type_oid_is_user(target.oid))
            find_named(v, out);
        else
            out->name = other_name(&out->target);
    }
    if (out->name == NULL)
        return false;
    if (target.kind == ACL_ON_LANGUAGE && catalog_own_database(v) != NULL)
        out->owner = language_owner(catalog_own_database(v)->entries, target.oid);
    if (!out->is_stored)
        out->acl = acl_entry_find(v, &out->target);
    if (out->acl == NULL)
        out->acl = out->initial;
    return true;
}

/* ---- privileges ---- */

/* What is granted to `role` itself and to PUBLIC, and with `roles` to any of these. */
static uint32_t granted(const struct securable *s, uint32_t role, const struct role_set *roles)
{
    enum acl_kind kind = s->target.kind;
    bool          owns = s->owner == role || (roles != NULL && role_set_has(roles, s->owner));
    uint32_t      all = owns ? acl_kind_grantable(kind) : 0;
    uint32_t      set = acl_options_for(all) | (all & ACL_MAINTAIN);

    if (s->acl == NULL)
        return set |
               (owns && kind != ACL_ON_COLUMN ? acl_kind_privileges(kind) : acl_kind_public(kind));
    for (size_t i = 0; i < s->acl->count; i++) {
        uint32_t grantee = s->acl->items[i].grantee;

        if (grantee == role || grantee == OID_ROLE_PUBLIC ||
            (roles != NULL && role_set_has(roles, grantee)))
            set |= s->acl->items[i].privileges;
    }
    return set;
}

static uint32_t by_predefined_roles(const struct securable *s, const struct role_set *roles)
{
    bool reads = role_set_has(roles, OID_ROLE_READ_ALL_DATA);
    bool writes = role_set_has(roles, OID_ROLE_WRITE_ALL_DATA);

    if (s->target.kind == ACL_ON_SCHEMA)
        return reads || writes ? ACL_USAGE : 0;
    if (s->target.kind != ACL_ON_TABLE && s->target.kind != ACL_ON_SEQUENCE)
        return 0;
    return (reads ? ACL_SELECT : 0) | (role_set_has(roles, OID_ROLE_MAINTAIN) ? ACL_MAINTAIN : 0) |
           (writes && s->is_stored ? ACL_INSERT | ACL_UPDATE | ACL_DELETE : 0);
}

uint32_t securable_granted(const struct catalog_view *v, const struct securable *s, uint32_t role)
{
    struct role_set roles;

    role_set_init(&roles, v, role, ROLES_INHERITED);
    uint32_t set = granted(s, role, &roles);

    role_set_deinit(&roles);
    return set;
}

static bool allows_at_its_time(const struct catalog_view *v, const struct securable *s,
                               uint32_t role, uint32_t any)
{
    struct role_set roles;

    if (s->target.kind == ACL_ON_SCHEMA && s->target.oid == catalog_temp_schema(v))
        return (any & ACL_USAGE) != 0 ||
               ((any & ACL_CREATE) != 0 &&
                access_has(v, role, ACL_ON_DATABASE,
                           catalog_peek_schema(v, s->target.oid)->database_oid, ACL_TEMPORARY));
    if (access_is_superuser(v, role) || (granted(s, role, NULL) & any) != 0)
        return any != 0;
    role_set_init(&roles, v, role, ROLES_INHERITED);
    uint32_t set = granted(s, role, &roles) | by_predefined_roles(s, &roles);

    role_set_deinit(&roles);
    return (set & any) != 0;
}

/* A dropped relation belongs to its owner. A dropped schema or type reveals no more than its
 * relations do. */
bool securable_allows(const struct catalog_view *v, const struct securable *s, uint32_t role,
                      uint32_t any)
{
    const struct catalog_view *present = catalog_view_present(v);
    struct securable           today;

    if (!allows_at_its_time(v, s, role, any))
        return false;
    if (LIKELY(present == v))
        return true;
    if (securable_find(present, s->target, &today))
        return allows_at_its_time(present, &today, role, any);
    return s->target.kind == ACL_ON_SCHEMA || s->target.kind == ACL_ON_TYPE ||
           access_has_role(present, role, s->owner);
}

status securable_denied(const struct securable *s)
{
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for " NAME_FMT " " NAME_FMT,
                      s->noun, s->name);
}
