/* lib/sql/catalog/named/named.h: "named objects": all schema objects other than relations, such as
 * types, extensions, collations, text search objects and statistics objects.
 *
 * They share one kind of descriptor, so that names, owners, comments and dependencies work the same
 * way for all. catalog_lock(), catalog_claim_name() and catalog_remove() accept their object
 * kinds. */
#ifndef LINERA_SQL_CATALOG_NAMED_NAMED_H
#define LINERA_SQL_CATALOG_NAMED_NAMED_H

#include "sql/catalog/change.h"
#include "sql/catalog/dependencies/stored_text.h"

struct enum_label {
    uint32_t    oid;
    const char *name;
    slice       key;   /* the stored value; sorts in label order, never changes */
    float       order; /* pg_enum.enumsortorder */
};

struct domain_check {
    uint32_t    oid;
    const char *name;
    const char *text; /* over the column of domain_as_table() */
    bool        validated;
    const char *comment;
};

/* An enum, domain, range or multirange. A composite type is a relation. */
struct type_desc {
    char                 kind; /* TYPE_ENUM ... */
    uint32_t             over; /* the base of a domain, the subtype of a range or multirange */
    int32_t              typmod;
    uint32_t             collation;
    uint32_t             partner;    /* the multirange of a range, and the reverse */
    uint32_t             difference; /* the subtype_diff function of a range; 0: none */
    size_t               label_count;
    struct enum_label   *labels;  /* in order */
    const uint32_t      *by_name; /* positions sorted by name; stored types only */
    bool                 not_null;
    const char          *default_text; /* NULL: none */
    size_t               check_count;
    struct domain_check *checks; /* sorted by name, the order of checking */
};

/* A dependency other than the schema: on a relation, a column, or another named object. */
struct named_need {
    enum object_kind kind;
    uint32_t         oid;
    int16_t          column;  /* 0: the whole object */
    bool             is_part; /* the object is dropped with it, without CASCADE */
};

struct cast_desc;          /* operator.h */
struct operator_desc;      /* operator.h */
struct routine_desc;       /* routine.h */
struct publication_member; /* publication.h */

struct named_desc {
    enum object_kind                 kind;
    uint32_t                         oid;
    const char                      *name;
    uint32_t                         database_oid, schema_oid, owner_oid;
    const char                      *comment;
    const struct acl                *acl;
    size_t                           need_count;
    struct named_need               *needs;
    /* The meaning of these two depends on the kind. An extension's number identifies its built-in
     * members: see catalog_builtin_schema(). */
    uint32_t                         number;
    slice                            data;
    struct type_desc                 type;    /* OBJECT_TYPE */
    const struct routine_desc       *routine; /* OBJECT_ROUTINE */
    const struct operator_desc      *op;      /* OBJECT_OPERATOR */
    const struct cast_desc          *cast;    /* OBJECT_CAST */
    const struct publication_member *member;  /* OBJECT_PUBLISHED_... */
    const void *stored; /* the decoded message, to preserve fields of newer nodes */
};

/* The namespace of the name: the schema or the database. */
uint32_t    named_parent(const struct named_desc *n);
/* The key that is unique in that namespace: the name, plus the input types for a routine, operator
 * or cast. */
const char *named_key(const struct named_desc *n);

/* "type", "text search dictionary" ... */
static inline const char *named_kind_name(enum object_kind kind)
{
    return named_kinds[kind].noun;
}

/* The OID of pg_type, pg_extension ... */
static inline uint32_t named_class(enum object_kind kind)
{
    return named_kinds[kind].class;
}

/* The newest version that the view sees, without validation or a lock. NULL if the view's database
 * has no such object. Valid until the next yield. */
const struct named_desc *catalog_peek_named(const struct catalog_view *v, uint32_t oid);
/* The same, valid until the view closes. */
const struct named_desc *catalog_pin_named(struct catalog_view *v, uint32_t oid);
/* Find by name; valid until the view closes. If `schema` is NULL, the search path is used. *out is
 * NULL if the object does not exist. */
status MAY_YIELD         catalog_find_named(struct catalog_view *v, enum object_kind kind,
                                            const char *schema, const char *name,
                                            const struct named_desc **out) MUST_CHECK;
/* List the objects of the view's database, or of all databases, in OID order, in `a`. `kind` 0: all
 * kinds. */
status MAY_YIELD catalog_list_named(struct catalog_view *v, struct arena *a, enum object_kind kind,
                                    const struct named_desc ***out, size_t *count) MUST_CHECK;
status MAY_YIELD catalog_list_all_named(struct catalog_view *v, struct arena *a,
                                        const struct named_desc ***out, size_t *count) MUST_CHECK;
/* Whether its unqualified name resolves to it. */
bool MAY_YIELD   catalog_named_is_visible(struct catalog_view *v, const struct named_desc *n);
/* Like catalog_put_table(). Locks the object's dependencies. */
status MAY_YIELD catalog_put_named(struct catalog_view *v, const struct named_desc *n) MUST_CHECK;

/* ---- members of extensions ---- */

/* Like catalog_peek_named(), by the number of an extension. NULL if it is not installed. */
const struct named_desc *catalog_peek_extension(const struct catalog_view *v, uint32_t number);
/* The same for the extension that a built-in type, function, operator or cast belongs to. Its
 * number is (oid - OID_FIRST_EXTENSION) / 1000. NULL also if the object belongs to no extension. */
const struct named_desc *catalog_builtin_extension(const struct catalog_view *v, uint32_t oid);
/* The schema of a built-in object: pg_catalog or its extension's schema. 0 if the extension is not
 * installed in this database. `v` may be NULL. */
uint32_t                 catalog_builtin_schema(const struct catalog_view *v, uint32_t oid);
/* Whether a name with that qualifier (NULL: unqualified) can refer to the object. */
bool MAY_YIELD catalog_builtin_is_in(struct catalog_view *v, uint32_t oid, const char *schema);

#endif
