/* lib/sql/func/json/sql_json.h: the functions behind the syntax of SQL/JSON (PostgreSQL 17, section
 * 9.16). They have no OID, and no name resolves to them.
 *
 * The first two arguments of each are constants: its options, and the typmod of its result. The
 * result has the type of the call, which is that of RETURNING. */
#ifndef LINERA_SQL_FUNC_JSON_SQL_JSON_H
#define LINERA_SQL_FUNC_JSON_SQL_JSON_H

#include "sql/func/function.h"

enum { SQL_JSON_OPTIONS, SQL_JSON_TYPMOD, SQL_JSON_FIRST };

enum sql_json_form {
    SQL_JSON_FORMATTED, /* x FORMAT JSON */
    SQL_JSON_OBJECT,    /* alternating keys and values */
    SQL_JSON_ARRAY,
    SQL_JSON_OBJECTAGG, /* these two convert the result of an aggregate */
    SQL_JSON_ARRAYAGG,
    SQL_JSON_PARSE,
    SQL_JSON_SCALAR,
    SQL_JSON_SERIALIZE,
    SQL_JSON_IS,
    /* These three: the document, the path, the defaults for ON EMPTY and ON ERROR, and then
     * alternating names and values of PASSING. */
    SQL_JSON_EXISTS,
    SQL_JSON_QUERY,
    SQL_JSON_VALUE,
    /* The document, the number of variables, their names and values, and then entries. */
    SQL_JSON_TABLE,
    SQL_JSON_FORM_COUNT
};

enum {
    SQL_JSON_DOCUMENT = SQL_JSON_FIRST,
    SQL_JSON_PATH,
    SQL_JSON_DEFAULTS,
    SQL_JSON_PASSING = SQL_JSON_DEFAULTS + 2
};
enum { JSON_TABLE_VARIABLE_COUNT = SQL_JSON_DOCUMENT + 1, JSON_TABLE_PASSING };

/* The arguments of an entry of JSON_TABLE, which is a column or a path. A path is followed by its
 * columns, and then by its nested paths. The first entry is the outermost path. */
enum { ENTRY_OPTIONS, ENTRY_NAME, ENTRY_PATH, ENTRY_DEFAULTS, ENTRY_SIZE = ENTRY_DEFAULTS + 2 };

enum json_behavior {
    BEHAVE_NULL,
    BEHAVE_ERROR,
    BEHAVE_TRUE,
    BEHAVE_FALSE,
    BEHAVE_UNKNOWN,
    BEHAVE_EMPTY_ARRAY,
    BEHAVE_EMPTY_OBJECT,
    BEHAVE_DEFAULT,
};

enum { ON_EMPTY, ON_ERROR };
enum json_wrapper { WRAP_NEVER, WRAP_SEVERAL, WRAP_ALWAYS };
enum json_test { IS_ANY_JSON, IS_JSON_OBJECT, IS_JSON_ARRAY, IS_JSON_SCALAR };

/* The value of an int8 constant. */
union sql_json_options {
    int64_t bits;
    struct {
        uint8_t  form;         /* for an entry: that of its column; SQL_JSON_TABLE: it is a path */
        uint8_t  behavior[2];  /* by ON_EMPTY and ON_ERROR */
        uint8_t  variant;      /* enum json_wrapper, or enum json_test */
        uint16_t depth;        /* of a path */
        bool     is_jsonb : 1; /* a constructor builds jsonb, whatever it returns */
        bool     skips_nulls : 1;
        bool     is_unique : 1;
        bool     omits_quotes : 1;
        bool     has_format : 1;   /* FORMAT JSON follows the type of the result */
        bool     has_encoding : 1; /* and ENCODING UTF8 follows that */
        bool     is_ordinality : 1;
    };
};

_Static_assert(sizeof(union sql_json_options) == sizeof(int64_t), "they fit a constant");

static inline union sql_json_options sql_json_options_of(datum constant)
{
    return (union sql_json_options){.bits = constant.i};
}

const struct function *sql_json_function(enum sql_json_form form, bool is_immutable);
/* SQL_JSON_FORM_COUNT: it is another function. */
enum sql_json_form     sql_json_form_of(const struct function *f);

/* Whether the result of a path may depend on the time zone. `types` are those of the named
 * variables. A path that does not parse counts as stable. MAY_YIELD. */
bool jsonpath_is_stable(struct sql_context *c, struct arena *a, slice path, const slice *names,
                        const uint32_t *types, size_t count);

#endif
