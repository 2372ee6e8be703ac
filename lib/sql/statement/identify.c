/* pg_identify_object(), implemented as a query on the object's system table. */
#include "sql/func/implement.h"
#include "sql/statement/inner_query.h"
#include "sql/types/container/record.h"

enum { KIND, SCHEMA, NAME, IDENTITY, FIELDS };

// clang-format off
#define NSP(oid) "(SELECT quote_ident(nspname) FROM pg_catalog.pg_namespace n WHERE n.oid = " oid ")"
#define QUALIFIED(schema, name) NSP(schema) " || '.' || quote_ident(" name ")"
#define OF_RELATION(what, oid) "(SELECT " what " FROM pg_catalog.pg_class r WHERE r.oid = " oid ")"
#define RELATION(oid) OF_RELATION(QUALIFIED("r.relnamespace", "r.relname"), oid)
#define METHOD(oid) "(SELECT quote_ident(amname) FROM pg_catalog.pg_am m WHERE m.oid = " oid ")"
/* Schema-qualified, unless the grammar has a keyword for the type. */
#define TYPE(type) \
    "(SELECT CASE WHEN e.oid IN (16, 20, 21, 23, 700, 701, 1042, 1043, 1083, 1114, 1184, 1186, 1266, 1560, 1562, 1700) " \
    "THEN format_type(e.oid, NULL) ELSE " QUALIFIED("e.typnamespace", "e.typname") " END || " \
    "CASE WHEN e.oid = " type " THEN '' ELSE '[]' END FROM pg_catalog.pg_type e WHERE e.oid = " \
    "(SELECT CASE WHEN typelem <> 0 AND typstorage <> 'p' THEN typelem ELSE t.oid END " \
    "FROM pg_catalog.pg_type t WHERE t.oid = " type "))"

/* An object whose name is unique in the database, one in a schema, and a part of a table. */
#define GLOBAL(name) NULL, NULL, "quote_ident(" name ")", "quote_ident(" name ")"
#define IN_SCHEMA(schema, name) NULL, NSP(schema), "quote_ident(" name ")", QUALIFIED(schema, name)
#define NAMED_GLOBAL(prefix) GLOBAL(prefix "name")
#define NAMED_IN_DATABASE(prefix) GLOBAL(prefix "name")
#define NAMED_IN_SCHEMA(prefix) IN_SCHEMA(prefix "namespace", prefix "name")
#define PART(name, table) NULL, NULL, NULL, "quote_ident(" name ") || ' on ' || " RELATION(table)
#define PUBLISHED(target, publication) \
    NULL, NULL, NULL, target " || ' in publication ' || (SELECT pubname FROM pg_catalog.pg_publication u WHERE u.oid = " publication ")"
#define FOR_METHOD(schema, name, method) \
    NULL, NSP(schema), "quote_ident(" name ")", QUALIFIED(schema, name) " || ' USING ' || " METHOD(method)

static const struct object_class {
    const char *table, *kind;
    /* Expressions over the object's row `o` and `part`, the third argument. NULL: null, or
     * `kind`. */
    const char *fields[FIELDS];
} classes[] = {
    {"pg_am", "access method", {GLOBAL("amname")}},
    {"pg_attrdef", "default value", {NULL, NULL, NULL, "'for ' || " RELATION("adrelid") " || '.' || "
        "(SELECT quote_ident(attname) FROM pg_catalog.pg_attribute WHERE attrelid = adrelid AND attnum = adnum)"}},
    {"pg_authid", "role", {GLOBAL("rolname")}},
    {"pg_cast", "cast", {NULL, NULL, NULL, "'(' || " TYPE("castsource") " || ' AS ' || " TYPE("casttarget") " || ')'"}},
    {"pg_class", "relation", {
        "CASE relkind WHEN 'i' THEN 'index' WHEN 'I' THEN 'index' WHEN 'S' THEN 'sequence' WHEN 'v' THEN 'view' "
        "WHEN 'm' THEN 'materialized view' WHEN 'c' THEN 'composite type' ELSE 'table' END || "
        "CASE part WHEN 0 THEN '' ELSE ' column' END",
        NSP("relnamespace"), "quote_ident(relname)",
        QUALIFIED("relnamespace", "relname") " || CASE part WHEN 0 THEN '' ELSE '.' || "
        "(SELECT quote_ident(attname) FROM pg_catalog.pg_attribute WHERE attrelid = o.oid AND attnum = part) END"}},
    {"pg_constraint", "constraint", {
        "CASE conrelid WHEN 0 THEN 'domain constraint' ELSE 'table constraint' END", NSP("connamespace"), NULL,
        "quote_ident(conname) || ' on ' || coalesce(" RELATION("conrelid") ", " TYPE("contypid") ")"}},
    {"pg_database", "database", {GLOBAL("datname")}},
    {"pg_default_acl", "default acl", {NULL, NULL, NULL,
        "concat('for role ', quote_ident(pg_get_userbyid(defaclrole)), ' in schema ' || " NSP("defaclnamespace") ", ' on ', "
        "CASE defaclobjtype WHEN 'r' THEN 'tables' WHEN 'S' THEN 'sequences' WHEN 'f' THEN 'functions' "
        "WHEN 'T' THEN 'types' ELSE 'schemas' END)"}},
    {"pg_language", "language", {GLOBAL("lanname")}},
    {"pg_namespace", "schema", {GLOBAL("nspname")}},
    {"pg_opclass", "operator class", {FOR_METHOD("opcnamespace", "opcname", "opcmethod")}},
    {"pg_operator", "operator", {NULL, NSP("oprnamespace"), NULL,
        NSP("oprnamespace") " || '.' || oprname || '(' || coalesce(" TYPE("oprleft") ", 'NONE') || ',' || " TYPE("oprright") " || ')'"}},
    {"pg_opfamily", "operator family", {FOR_METHOD("opfnamespace", "opfname", "opfmethod")}},
    {"pg_parameter_acl", "parameter ACL", {NULL, NULL, NULL, "parname"}},
    {"pg_policy", "policy", {PART("polname", "polrelid")}},
    {"pg_proc", "routine", {
        "CASE prokind WHEN 'a' THEN 'aggregate' WHEN 'p' THEN 'procedure' ELSE 'function' END", NSP("pronamespace"), NULL,
        QUALIFIED("pronamespace", "proname") " || '(' || coalesce((SELECT string_agg(" TYPE("argument") ", ',' ORDER BY place) "
        "FROM unnest(proargtypes::pg_catalog.oid[]) WITH ORDINALITY u (argument, place)), '') || ')'"}},
    {"pg_publication_namespace", "publication namespace", {PUBLISHED(NSP("pnnspid"), "pnpubid")}},
    {"pg_publication_rel", "publication relation", {PUBLISHED(RELATION("prrelid"), "prpubid")}},
    {"pg_rewrite", "rule", {PART("rulename", "ev_class")}},
    {"pg_tablespace", "tablespace", {GLOBAL("spcname")}},
    {"pg_trigger", "trigger", {PART("tgname", "tgrelid")}},
    {"pg_ts_parser", "text search parser", {IN_SCHEMA("prsnamespace", "prsname")}},
    {"pg_ts_template", "text search template", {IN_SCHEMA("tmplnamespace", "tmplname")}},
    {"pg_type", "type", {NULL, NSP("o.typnamespace"), "quote_ident(o.typname)", TYPE("o.oid")}},
/* The first entry for a catalog counts. */
#define KIND(name, noun, catalog, class, prefix, place, ...) {#catalog, noun, {NAMED_##place(#prefix)}},
#include "sql/catalog/named/kinds.def"
};
// clang-format on

struct identity {
    struct arena *a;
    datum         values[FIELDS];
    bool          nulls[FIELDS];
};

/* A row without an identity means that the table lacks the column. */
static status keep_row(void *arg, const struct batch *b)
{
    struct identity *x = arg;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t at = batch_live_row(b, i);

        for (size_t k = 0; k < (b->columns[IDENTITY].nulls[at] ? SCHEMA : FIELDS); k++) {
            if (b->columns[k].nulls[at])
                continue;
            x->nulls[k] = false;
            x->values[k].s = arena_copy(x->a, b->columns[k].values[at].s);
        }
    }
    return STATUS_OK;
}

static status find_class(struct catalog_view *v, uint32_t oid, const struct object_class **out)
{
    TRY_RETURN(catalog_view_validate(v));
    const struct table_desc *t = oid < OID_FIRST_USER ? catalog_peek_table(v, oid) : NULL;

    for (*out = classes; t != NULL && *out < classes + ARRAY_LEN(classes); ++*out)
        if (strcmp((*out)->table, t->name) == 0)
            return STATUS_OK;
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "pg_identify_object() is not supported for the catalog with OID %u", oid);
}

static slice query_for(struct arena *a, const struct object_class *k, uint32_t oid, int part)
{
    const char *text = "SELECT";

    for (size_t i = 0; i < FIELDS; i++)
        text = arena_printf(a, "%s%s (%s)::pg_catalog.text", text, i > 0 ? "," : "",
                            k->fields[i] != NULL ? k->fields[i] : "NULL");
    /* Everybody may read pg_roles. */
    return slice_cstr(
        arena_printf(a, "%s FROM pg_catalog.%s o, (SELECT %d AS part) p WHERE o.oid = '%u'", text,
                     strcmp(k->table, "pg_authid") == 0 ? "pg_roles" : k->table, part, oid));
}

/* For an object that does not exist, all fields but the kind are null. */
FN(pg_identify_object)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(call->arena), arena_account(call->arena));
    struct identity             x = {.a = a, .nulls = {false, true, true, true}};
    uint32_t                    types[FIELDS] = {OID_TEXT, OID_TEXT, OID_TEXT, OID_TEXT};
    const char                 *names[FIELDS] = {"type", "schema", "name", "identity"};
    const struct object_class  *k;

    TRY_RETURN(find_class(call->context->catalog, (uint32_t)args[0].i, &k));
    x.values[KIND].s = slice_cstr(k->kind);
    TRY_RETURN(inner_query_run(
        call->context,
        &(struct inner_query){.text = query_for(a, k, (uint32_t)args[1].i, (int)args[2].i),
                              .type = OID_TEXT,
                              .fault = "the catalog has other columns",
                              .is_builtin = true,
                              .sink = keep_row,
                              .sink_arg = &x}));
    return record_build_shaped(
        call->arena,
        &(struct record_shape){.type = OID_RECORD, .count = FIELDS, .names = names, .types = types},
        x.values, x.nulls, &out->s);
}
