/* lib/sql/types/type.h: the interface to SQL data types. A struct type corresponds to a row of
 * PostgreSQL's pg_type, with the same OID. It has the type's names and its functions for text and
 * binary I/O, comparison, hashing and key encoding.
 *
 * Built-in types are in one read-only table that is the same on every node. user.h covers
 * user-defined types. */
#ifndef LINERA_SQL_TYPES_TYPE_H
#define LINERA_SQL_TYPES_TYPE_H

#include "base/buf.h"
#include "sql/context.h"
#include "sql/datum.h"

/* PostgreSQL's OIDs, which drivers hard-code. */
enum {
    OID_BOOL = 16,
    OID_BYTEA = 17,
    OID_CHAR = 18, /* "char", one byte */
    OID_NAME = 19,
    OID_INT8 = 20,
    OID_INT2 = 21,
    OID_INT2VECTOR = 22,
    OID_INT4 = 23,
    OID_REGPROC = 24,
    OID_TEXT = 25,
    OID_OID = 26,
    OID_TID = 27,
    OID_OIDVECTOR = 30,
    OID_JSON = 114,
    OID_FLOAT4 = 700,
    OID_FLOAT8 = 701,
    OID_UNKNOWN = 705,
    OID_BPCHAR = 1042,
    OID_VARCHAR = 1043,
    OID_DATE = 1082,
    OID_TIME = 1083,
    OID_TIMESTAMP = 1114,
    OID_TIMESTAMPTZ = 1184,
    OID_INTERVAL = 1186,
    OID_TIMETZ = 1266,
    OID_NUMERIC = 1700,
    OID_REFCURSOR = 1790,
    OID_REGPROCEDURE = 2202,
    OID_REGOPER = 2203,
    OID_REGOPERATOR = 2204,
    OID_REGCLASS = 2205,
    OID_REGTYPE = 2206,
    OID_CSTRING = 2275,
    OID_ANY = 2276,
    OID_ANYARRAY = 2277,
    OID_VOID = 2278,
    OID_TRIGGER = 2279,
    OID_EVENT_TRIGGER = 3838,
    OID_INTERNAL = 2281,
    OID_ANYELEMENT = 2283,
    OID_RECORD = 2249,
    OID_ANYNONARRAY = 2776,
    OID_ANYENUM = 3500,
    OID_ANYRANGE = 3831,
    OID_ANYMULTIRANGE = 4537,
    OID_ANYCOMPATIBLENONARRAY = 5079,
    OID_ANYCOMPATIBLERANGE = 5080,
    OID_ANYCOMPATIBLEMULTIRANGE = 4538,
    OID_UUID = 2950,
    OID_JSONB = 3802,
    OID_JSONPATH = 4072,
    OID_MONEY = 790,
    OID_REGROLE = 4096,
    OID_REGNAMESPACE = 4089,
    OID_REGCOLLATION = 4191,
    OID_ANYCOMPATIBLE = 5077,
    OID_ANYCOMPATIBLEARRAY = 5078,
    OID_ACLITEM = 1033,
    /* The array types that the code refers to. For the others, use type.array_oid. */
    OID_NAME_ARRAY = 1003,
    OID_RECORD_ARRAY = 2287,
    OID_INT4_ARRAY = 1007,
    OID_TEXT_ARRAY = 1009,
    /* Extension members are built in too. Their OIDs start here. */
    OID_FIRST_EXTENSION = 2000000000,
};

/* pg_type.typtype */
enum {
    TYPE_BASE = 'b',
    TYPE_COMPOSITE = 'c',
    TYPE_DOMAIN = 'd',
    TYPE_ENUM = 'e',
    TYPE_MULTIRANGE = 'm',
    TYPE_PSEUDO = 'p',
    TYPE_RANGE = 'r',
};

/* Which member of the datum a type uses. */
enum datum_kind { DATUM_BOOL, DATUM_INT, DATUM_FLOAT, DATUM_SLICE, DATUM_INTERVAL, DATUM_UUID };

struct type {
    uint32_t        oid;
    const char     *name;     /* pg_type.typname: "int4" */
    const char     *sql_name; /* what format_type() prints: "integer" */
    int16_t         size; /* pg_type.typlen: bytes on PostgreSQL's pages, -1 varying, -2 cstring */
    bool            by_value;    /* pg_type.typbyval */
    char            align;       /* pg_type.typalign */
    char            storage;     /* pg_type.typstorage */
    char            category;    /* pg_type.typcategory: 'N' numeric, 'S' string ... */
    bool            preferred;   /* pg_type.typispreferred */
    char            kind;        /* TYPE_BASE ... */
    uint32_t        array_oid;   /* the array of this type, 0 when there is none */
    uint32_t        element_oid; /* the element when this is an array, else 0 */
    enum datum_kind datum_kind;
    uint32_t        collation; /* pg_type.typcollation: 0, or the collation of its values */
    bool            collatable;
    char            delimiter;      /* separates array elements of this type in text; 0: comma */
    uint32_t        subtype_oid;    /* ranges and multiranges: the type of the bounds */
    uint32_t        range_oid;      /* of a multirange */
    uint32_t        multirange_oid; /* of a range */
    uint32_t        base_oid;       /* domains: the underlying non-domain type, else 0 */
    int32_t         base_typmod;

    /* For DATUM_SLICE; see type_value_is_sound(). NULL: any bytes are valid. */
    bool (*is_sound)(slice v);

    /* Text to value. `typmod` is applied (length, precision); -1 for none. Results live in `a`. */
    status (*input)(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                    int32_t typmod, datum *out);
    /* Value to text, appended to `out`. */
    status (*output)(struct sql_context *c, const struct type *t, datum v, struct buf *out);
    /* PostgreSQL's binary form. */
    status (*receive)(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                      int32_t typmod, datum *out);
    status (*send)(struct sql_context *c, const struct type *t, datum v, struct buf *out);
    /* "(10,2)" for format_type(); NULL when the type takes no modifier. */
    void (*typmod_output)(int32_t typmod, struct buf *out);
    /* Modifier from the integer constants in parentheses; NULL when the type takes none. */
    status (*typmod_input)(const int32_t *args, size_t count, int32_t *out);

    /* The type's default order and hash; NULL if it has none (json, void). Equal values have equal
     * hashes. */
    int (*compare)(datum a, datum b);
    uint64_t (*hash)(datum v);
    /* Yielding variants for order.h. NULL if values are short or are processed at memory speed. */
    int (*compare_yielding)(struct mem_account *account, datum a, datum b);
    uint64_t (*hash_yielding)(struct mem_account *account, datum v);
    /* Encode a non-null value as order-preserving key bytes, and decode them. key_encode() clears
     * *exact if the key alone cannot restore the value (numeric 1.0 and 1.00). The row then stores
     * the value too. */
    void (*key_encode)(datum v, struct buf *out, bool *exact);
    status (*key_decode)(struct arena *a, slice *key, datum *out);
};

/* Returns NULL if the type does not exist. Array types are included. A user-defined type is found
 * even if it is invisible to the transaction or has been dropped. The pointer stays valid. */
const struct type *type_by_oid(uint32_t oid);
/* Built-in types only. */
const struct type *type_by_name(slice name); /* typname; "_int4" for arrays */
/* Every built-in type, in order of OID, for pg_type. */
const struct type *type_at(size_t position); /* NULL past the end */

/* The base type of a domain. Any other type is returned unchanged. */
static inline const struct type *type_base(const struct type *t)
{
    return t != NULL && t->base_oid != 0 ? type_by_oid(t->base_oid) : t;
}
uint32_t type_base_oid(uint32_t oid);
/* Whether its values are records (record.h): record, a composite type, or a domain over one. */
bool     type_is_record(uint32_t oid);

/* "character varying(20)", in `a`. Never with a schema: see catalog_type_format(). */
const char *type_format(struct arena *a, uint32_t oid, int32_t typmod);

/* The compact, unordered encoding of values in rows. These append a non-null value to a row, or
 * consume one from its front. Decoding checks bounds and returns ST_CORRUPT for a corrupt row.
 * Slices point into the input. */
void   type_value_encode(const struct type *t, datum v, struct buf *out);
status type_value_decode(const struct type *t, slice *in, datum *out) MUST_CHECK;

/* Whether a decoded value meets the assumptions that the type's code relies on. Takes constant
 * time. */
bool type_value_is_sound(const struct type *t, datum v);

/* ST_CORRUPT: a stored value of the type is malformed. */
status type_damaged_error(const struct type *t) MUST_CHECK;

/* Deep copy of a value into `a`. */
datum datum_copy(struct arena *a, const struct type *t, datum v);

/* The type of the elements of an array type; 0 for any other type. */
static inline uint32_t type_element_oid(uint32_t type)
{
    const struct type *t = type_by_oid(type);

    return t == NULL ? 0 : t->element_oid;
}

static inline bool is_integer_type(uint32_t type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* The result types of functions that only a trigger can call. */
static inline bool type_is_trigger(uint32_t oid)
{
    return oid == OID_TRIGGER || oid == OID_EVENT_TRIGGER;
}

#endif
