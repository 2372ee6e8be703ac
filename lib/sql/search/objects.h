/* lib/sql/search/objects.h: text search configurations and dictionaries, built in or of the database.
 *
 * Both are named objects. A dictionary's `number` is its template, and its `data` the text of its
 * options (options.h). A configuration's `data` is its mappings, those of one token type in the
 * order in which they are asked: token type u8 | OID of the dictionary u32le. */
#ifndef LINERA_SQL_SEARCH_OBJECTS_H
#define LINERA_SQL_SEARCH_OBJECTS_H

#include "sql/catalog/named.h"
#include "sql/search/parser.h"

enum {
    OID_REGCONFIG = 3734,
    OID_REGDICTIONARY = 3769,
    OID_TS_PARSER = 3722, /* the only one, "default" */
    OID_TS_TEMPLATE_SIMPLE = 3727,
    OID_TS_TEMPLATE_SNOWBALL = 13150,
    OID_TS_TEMPLATE_UNACCENT = 2000008000,
    OID_DICTIONARY_UNACCENT = 2000008001,
};

struct ts_template {
    uint32_t    oid;
    const char *name;
};

/* NULL behind the last. Of an extension's, catalog_builtin_schema() says whether it exists. */
const struct ts_template *ts_template_at(size_t position);
/* UNDEFINED_OBJECT unless the name, whose schema may be NULL, is the parser's. */
status                    ts_parser_check_name(const char *schema, const char *name) MUST_CHECK;

struct ts_mapping {
    enum ts_token_type type;
    uint32_t           dictionary;
};

/* Take the first mapping off a configuration's data. False behind the last. */
bool ts_mapping_next(slice *data, struct ts_mapping *out);
void ts_mapping_put(struct ts_mapping m, struct buf *data);

/* `kind` is OBJECT_SEARCH_CONFIG or OBJECT_SEARCH_DICTIONARY. What is found lives as long as both `a`
 * and the view; UNDEFINED_OBJECT if there is none. `c`, or its catalog, may be NULL. */
status MAY_YIELD ts_object_by_oid(struct sql_context *c, struct arena *a, enum object_kind kind,
                                  uint32_t oid, const struct named_desc **out) MUST_CHECK;
/* `schema` NULL: along the search path. */
status MAY_YIELD ts_object_by_name(struct sql_context *c, struct arena *a, enum object_kind kind,
                                   const char *schema, const char *name,
                                   const struct named_desc **out) MUST_CHECK;
/* By a name as SQL writes it. */
status MAY_YIELD ts_object_by_text(struct sql_context *c, struct arena *a, enum object_kind kind,
                                   slice text, const struct named_desc **out) MUST_CHECK;
status MAY_YIELD ts_objects_list(struct sql_context *c, struct arena *a, enum object_kind kind,
                                 const struct named_desc ***out, size_t *count) MUST_CHECK;
/* The one that default_text_search_config names. */
status MAY_YIELD ts_default_config(struct sql_context *c, struct arena *a, uint32_t *oid)
    MUST_CHECK;

/* Append a constant of a stored text, if it names a configuration or a dictionary that can be renamed
 * or dropped: by its OID, and so that the text depends on it. False: it is another constant. */
bool ts_put_stored_constant(const struct sql_context *c, struct arena *a, uint32_t type,
                            int64_t oid, struct buf *out);

#endif
