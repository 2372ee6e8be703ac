#include "sql/catalog/builtin/index_class.h"

#include <stdlib.h>

#include "sql/catalog/named/named.h"
#include "sql/func/function.h"
#include "sql/types/type.h"

enum {
    AM_BTREE = 403,
    AM_HASH = 405,
    AM_GIST = 783,
    AM_GIN = 2742,
    AM_BRIN = 3580,
    AM_SPGIST = 4000,
    AM_HNSW = OID_FIRST_EXTENSION + 19900,
    AM_IVFFLAT,
};
enum {
    TYPE_CITEXT = OID_FIRST_EXTENSION + 4000,
    TYPE_HSTORE = OID_FIRST_EXTENSION + 7000,
    TYPE_LTREE = OID_FIRST_EXTENSION + 10000,
    TYPE_CUBE = OID_FIRST_EXTENSION + 11000,
    TYPE_VECTOR = OID_FIRST_EXTENSION + 19000,
    TYPE_HALFVEC = OID_FIRST_EXTENSION + 19002,
    TYPE_SPARSEVEC = OID_FIRST_EXTENSION + 19004,
};

/* ---- methods ---- */

const struct method_def *index_method_def(enum index_method method)
{
    static const struct method_def methods[METHOD_COUNT] = {
        /*                                      order  multi  include exclude cluster */
        [METHOD_BTREE] = {"btree", AM_BTREE, true, true, true, true, true},
        [METHOD_HASH] = {"hash", AM_HASH, false, false, false, true, false},
        [METHOD_GIST] = {"gist", AM_GIST, false, true, true, true, true},
        [METHOD_GIN] = {"gin", AM_GIN, false, true, false, false, false},
        [METHOD_BRIN] = {"brin", AM_BRIN, false, true, false, false, false},
        [METHOD_SPGIST] = {"spgist", AM_SPGIST, false, false, true, true, false},
        [METHOD_HNSW] = {"hnsw", AM_HNSW, false, false, false, false, false},
        [METHOD_IVFFLAT] = {"ivfflat", AM_IVFFLAT, false, false, false, false, false},
    };

    return &methods[method];
}

bool index_method_exists(const struct catalog_view *v, enum index_method method)
{
    uint32_t oid = index_method_def(method)->oid;

    return oid < OID_FIRST_EXTENSION || catalog_builtin_schema(v, oid) != 0;
}

bool index_method_find(const struct catalog_view *v, const char *name, enum index_method *out)
{
    for (*out = METHOD_BTREE; *out < METHOD_COUNT; ++*out)
        if (strcmp(index_method_def(*out)->name, name) == 0)
            return index_method_exists(v, *out);
    return false;
}

/* ---- facts ---- */

#define AM(oid, name, handler, type)

static const struct index_class classes[] = {
#define OPFAMILY(oid, am, name)
#define OPCLASS(oid, am, name, family, type, is_default) {oid, am, #name, family, type, is_default},
#define AMOP(oid, family, left, right, strategy, op, am)
#include "sql/catalog/builtin/rows.def"
#define CLASS(extension, number, am, name, type, is_default)                                       \
    OPCLASS(OID_FIRST_EXTENSION + 1000 * (extension) + 500 + (number), am, name,                   \
            OID_FIRST_EXTENSION + 1000 * (extension) + 700 + (number), type, is_default)
#include "sql/catalog/builtin/index_classes.def"
#undef OPFAMILY
#undef OPCLASS
};

static const struct {
    uint32_t    oid;
    const char *name;
} families[] = {
#define OPFAMILY(oid, am, name) {oid, #name},
#define OPCLASS(oid, am, name, family, type, is_default)
#include "sql/catalog/builtin/rows.def"
#undef OPFAMILY
#undef AMOP
};

static const struct {
    uint32_t family, operator_oid;
} members[] = {
#define OPFAMILY(oid, am, name)
#define AMOP(oid, family, left, right, strategy, op, am) {family, op},
#include "sql/catalog/builtin/rows.def"
};

/* ---- classes ---- */

const struct index_class *index_class_at(size_t position)
{
    return position < ARRAY_LEN(classes) ? &classes[position] : NULL;
}

uint32_t index_class_schema(const struct catalog_view *v, const struct index_class *k)
{
    return k->oid < OID_FIRST_EXTENSION ? OID_SCHEMA_PG_CATALOG : catalog_builtin_schema(v, k->oid);
}

/* The pseudo-type that represents the type in a class, or else the type itself. */
static uint32_t general_type(const struct type *t)
{
    switch (t->kind) {
    case TYPE_ENUM:
        return OID_ANYENUM;
    case TYPE_RANGE:
        return OID_ANYRANGE;
    case TYPE_MULTIRANGE:
        return OID_ANYMULTIRANGE;
    case TYPE_COMPOSITE:
        return OID_RECORD;
    default:
        return t->element_oid != 0 && t->category == 'A' ? OID_ANYARRAY : t->oid;
    }
}

/* How well the class suits the type; 0: not at all. */
static int suitability(const struct index_class *k, uint32_t type)
{
    const struct type     *t = type_base(type_by_oid(type)), *own = type_by_oid(k->type);
    const struct cast_def *cast = t != NULL ? cast_find(t->oid, k->type) : NULL;

    if (t == NULL)
        return 0;
    if (k->type == t->oid)
        return 3;
    if (k->type == general_type(t))
        return 2;
    if (cast == NULL || cast->method != CAST_RELABEL || cast->context != CAST_IMPLICIT)
        return 0;
    return own != NULL && own->preferred ? 2 : 1;
}

bool index_class_accepts(const struct index_class *k, uint32_t type)
{
    return suitability(k, type) > 0;
}

const struct index_class *index_class_find(const struct catalog_view *v, enum index_method method,
                                           const char *name, uint32_t type)
{
    const struct index_class *best = NULL;
    int                       best_score = 0;

    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        const struct index_class *k = &classes[i];
        int                       score;

        if (k->method_oid != index_method_def(method)->oid)
            continue;
        score = name != NULL    ? strcmp(k->name, name) == 0
                : k->is_default ? suitability(k, type)
                                : 0;
        if (score > best_score && index_class_schema(v, k) != 0) {
            best = k;
            best_score = score;
        }
    }
    return best;
}

bool index_class_has_operator(const struct index_class *k, uint32_t operator_oid)
{
    const char *name = operator_by_oid(operator_oid)->name;

    if (k->type == TYPE_CUBE && k->method_oid == AM_GIST)
        return strcmp(name, "&&") == 0;
    if (k->oid >= OID_FIRST_EXTENSION)
        return strcmp(name, "=") == 0 || (k->method_oid == AM_GIST && strcmp(name, "<>") == 0);
    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        if (members[i].family == k->family && members[i].operator_oid == operator_oid)
            return true;
    return false;
}

const char *index_class_family_name(const struct index_class *k)
{
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        if (families[i].oid == k->family)
            return families[i].name;
    return k->name;
}

enum term_kind index_class_terms(const struct index_class *k, uint32_t type)
{
    static const struct {
        const char    *name;
        enum term_kind terms;
    } special[] = {
        {"array_ops", TERMS_ARRAY},
        {"gin__int_ops", TERMS_ARRAY},
        {"gist__int_ops", TERMS_ARRAY},
        {"gist__intbig_ops", TERMS_ARRAY},
        {"jsonb_ops", TERMS_JSONB},
        {"jsonb_path_ops", TERMS_JSONB_PATH},
        {"tsvector_ops", TERMS_TSVECTOR},
        {"tsquery_ops", TERMS_NONE},
        {"gin_trgm_ops", TERMS_TRIGRAM},
        {"gist_trgm_ops", TERMS_TRIGRAM},
        {"gin_hstore_ops", TERMS_HSTORE},
        {"gist_hstore_ops", TERMS_HSTORE},
        {"range_ops", TERMS_RANGE},
        {"multirange_ops", TERMS_RANGE},
        {"range_inclusion_ops", TERMS_RANGE},
        {"inet_ops", TERMS_NETWORK},
        {"inet_inclusion_ops", TERMS_NETWORK},
        {"box_ops", TERMS_SHAPE},
        {"box_inclusion_ops", TERMS_SHAPE},
        {"point_ops", TERMS_SHAPE},
        {"quad_point_ops", TERMS_SHAPE},
        {"kd_point_ops", TERMS_SHAPE},
        {"poly_ops", TERMS_SHAPE},
        {"circle_ops", TERMS_SHAPE},
        {"gist_cube_ops", TERMS_SHAPE},
        {"gist__ltree_ops", TERMS_NONE},
        {"vector_l2_ops", TERMS_VECTOR_L2},
        {"halfvec_l2_ops", TERMS_VECTOR_L2},
        {"sparsevec_l2_ops", TERMS_VECTOR_L2},
        {"vector_ip_ops", TERMS_VECTOR_PRODUCT},
        {"halfvec_ip_ops", TERMS_VECTOR_PRODUCT},
        {"sparsevec_ip_ops", TERMS_VECTOR_PRODUCT},
        {"vector_cosine_ops", TERMS_VECTOR_COSINE},
        {"halfvec_cosine_ops", TERMS_VECTOR_COSINE},
        {"sparsevec_cosine_ops", TERMS_VECTOR_COSINE},
        {"vector_l1_ops", TERMS_VECTOR_L1},
        {"halfvec_l1_ops", TERMS_VECTOR_L1},
        {"sparsevec_l1_ops", TERMS_VECTOR_L1},
        {"bit_hamming_ops", TERMS_VECTOR_L2},
        {"bit_jaccard_ops", TERMS_VECTOR_COSINE},
    };
    /* Hash and btree_gin use some of these names for classes of plain values. */
    bool is_plain = k->method_oid == AM_HASH ||
                    (k->oid >= OID_FIRST_EXTENSION && strcmp(k->name, "inet_ops") == 0);

    for (size_t i = 0; !is_plain && i < ARRAY_LEN(special); i++)
        if (strcmp(special[i].name, k->name) == 0)
            return special[i].terms;
    return type_by_oid(type)->key_encode != NULL ? TERMS_SCALAR : TERMS_NONE;
}

double index_option_number(const struct index_desc *x, const char *name, double absent)
{
    size_t size = strlen(name);

    for (const char *at = x->options_text; at != NULL; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, name, size) == 0 && at[size] == '=')
            return strtod(at + size + 1, NULL);
    }
    return absent;
}
