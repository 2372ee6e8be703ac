/* lib/sql/catalog/named.h: objects of a schema that are no relations: types, extensions, collations,
 * text search objects, statistics objects. One kind of descriptor serves all, so that names, owners,
 * comments and dependencies work alike. catalog_hold(), catalog_claim_name() and catalog_remove()
 * take them by their kind. */
#ifndef LINERA_SQL_CATALOG_NAMED_H
#define LINERA_SQL_CATALOG_NAMED_H

#include "sql/catalog/change.h"

struct enum_label {
    uint32_t    oid;
    const char *name;
    slice       key;   /* the value: bytes in the order of the labels; never changes */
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
    const uint32_t      *by_name; /* their positions in order of names; only of a stored type */
    bool                 not_null;
    const char          *default_text; /* NULL: none */
    size_t               check_count;
    struct domain_check *checks; /* by name, which is the order of checking */
};

/* What an object depends on, beside its schema: a relation, a column, or another named object. */
struct named_need {
    enum object_kind kind;
    uint32_t         oid;
    int16_t          column;  /* 0: the whole */
    bool             is_part; /* the object is dropped with it, without CASCADE */
};

struct cast_desc;     /* operator.h */
struct operator_desc; /* operator.h */
struct routine_desc;  /* routine.h */

struct named_desc {
    enum object_kind            kind;
    uint32_t                    oid;
    const char                 *name;
    uint32_t                    database_oid, schema_oid, owner_oid;
    const char                 *comment;
    const struct acl           *acl;
    size_t                      need_count;
    struct named_need          *needs;
    /* The code for each kind gives these their meaning. An extension's number says which built-in
     * objects are its own: see catalog_builtin_schema(). */
    uint32_t                    number;
    slice                       data;
    struct type_desc            type;    /* OBJECT_TYPE */
    const struct routine_desc  *routine; /* OBJECT_ROUTINE */
    const struct operator_desc *op;      /* OBJECT_OPERATOR */
    const struct cast_desc     *cast;    /* OBJECT_CAST */
    const void *stored; /* the message that was read, for the fields that a newer node wrote */
};

/* What the name is unique in: the database for an extension or a cast, else the schema. */
uint32_t    named_parent(const struct named_desc *n);
/* What must be unique there: the name, for a routine, an operator or a cast with the types of its inputs. */
const char *named_key(const struct named_desc *n);
/* "type", "text search dictionary" ... */
const char *named_kind_name(enum object_kind kind);
/* The OID of pg_type, pg_extension ... */
uint32_t    named_class(enum object_kind kind);

/* The newest version that the view sees, without a proof or a hold; NULL: there is none in the view's
 * database. Valid until the next yield. */
const struct named_desc *catalog_peek_named(const struct catalog_view *v, uint32_t oid);
/* The same, valid until the view closes. */
const struct named_desc *catalog_pin_named(struct catalog_view *v, uint32_t oid);
/* By name, valid as long. `schema` NULL: along the search path. *out is NULL when there is none. */
status MAY_YIELD         catalog_find_named(struct catalog_view *v, enum object_kind kind,
                                            const char *schema, const char *name,
                                            const struct named_desc **out) MUST_CHECK;
/* In order of OID, in `a`. `kind` 0: all kinds. Of the view's database, or of all. */
status MAY_YIELD catalog_list_named(struct catalog_view *v, struct arena *a, enum object_kind kind,
                                    const struct named_desc ***out, size_t *count) MUST_CHECK;
status MAY_YIELD catalog_list_all_named(struct catalog_view *v, struct arena *a,
                                        const struct named_desc ***out, size_t *count) MUST_CHECK;
/* Whether its bare name finds it. */
bool MAY_YIELD   catalog_named_is_visible(struct catalog_view *v, const struct named_desc *n);
/* As catalog_put_table(). Holds what the object needs. */
status MAY_YIELD catalog_put_named(struct catalog_view *v, const struct named_desc *n) MUST_CHECK;

/* ---- members of extensions ---- */

/* The extension that a built-in type, function, operator or cast belongs to, as catalog_peek_named():
 * the one whose number is (oid - OID_FIRST_EXTENSION) / 1000. NULL: none, or it is not created. */
const struct named_desc *catalog_builtin_extension(const struct catalog_view *v, uint32_t oid);
/* The schema of such an object: pg_catalog, its extension's, or 0 if this database lacks that. `v` may
 * be NULL. */
uint32_t                 catalog_builtin_schema(const struct catalog_view *v, uint32_t oid);
/* Whether a name with that schema (NULL: none) can mean the object. */
bool MAY_YIELD catalog_builtin_is_in(struct catalog_view *v, uint32_t oid, const char *schema);

/* ---- in stored texts ---- */

/* A stored text calls a named object, or a row type, by this name, which no RENAME changes. It stands
 * for the schema of an extension's member. A text that contains it depends on the object. */
const char *stored_object_name(struct arena *a, uint32_t oid);
/* The reverse; 0: it is another name. Accepts NULL. */
uint32_t    stored_object_oid(const char *name);
/* A field of a composite type stands there by its number; 0: it is another name. */
const char *stored_field_name(struct arena *a, uint32_t type, int number);
int         stored_field_number(const char *name);
/* The next such OID in *text (may be NULL), which moves on; 0 behind the last. */
uint32_t    stored_text_next_object(const char **text);

#endif
