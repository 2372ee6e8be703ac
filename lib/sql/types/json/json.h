/* lib/sql/types/json/json.h: a validating pull parser for JSON text (RFC 8259), and helpers for
 * JSON strings. A datum of the type json is the text exactly as it was written. */
#ifndef LINERA_SQL_TYPES_JSON_JSON_H
#define LINERA_SQL_TYPES_JSON_JSON_H

#include "base/format.h"
#include "sql/types/type.h"

enum { JSON_DEPTH_MAX = 16384 }; /* maximum nesting of json and jsonb */

enum json_event {
    JSON_NULL,
    JSON_STRING,
    JSON_NUMBER,
    JSON_FALSE,
    JSON_TRUE,
    JSON_OPEN_ARRAY,
    JSON_OPEN_OBJECT,
    JSON_CLOSE_ARRAY,
    JSON_CLOSE_OBJECT,
    JSON_KEY,
    JSON_END,
};

/* Returns one event at a time, without recursion. It borrows the text and owns no resources. */
struct json_reader {
    slice  token;       /* of the last event; a string or key has its quotes */
    bool   has_escapes; /* in the last string or key */
    size_t depth;       /* number of open containers */

    /* Private. */
    struct sql_context *context;
    slice               text;
    size_t              at, yield_at;
    bool                decodes;
    uint8_t             expects;
    uint8_t             is_object[JSON_DEPTH_MAX / 8]; /* a bit for each open container */
};

/* Set `decodes` if the caller needs the content of strings. Each \u escape must then be a valid
 * text character. The type json itself accepts \u0000 and unpaired surrogates. `c` may be NULL. */
void   json_reader_init(struct json_reader *r, struct sql_context *c, slice text, bool decodes);
/* Read the next event. Fails with 22P02 (the error context shows the position), 22P05 for \u0000,
 * or 54001. MAY_YIELD. */
status json_read(struct json_reader *r, enum json_event *out) MUST_CHECK;
/* Validate a whole text. MAY_YIELD. */
status json_check(struct sql_context *c, slice text, bool decodes) MUST_CHECK;

/* An array element or object member, as slices of the text. */
struct json_item {
    slice key; /* members only; includes the quotes */
    slice value;
};

/* Read the next item of the innermost open container. Returns STATUS_NO_DATA at its end.
 * MAY_YIELD. */
status          json_read_item(struct json_reader *r, struct json_item *out) MUST_CHECK;
/* The first event of a valid text. */
enum json_event json_first_event(slice text);

/* Append the content of a string token from a reader that has `decodes` set. */
void   json_unquote(slice token, struct buf *out);
/* The same as a slice, which points into the token or into `a`. */
status json_unquoted(struct arena *a, slice token, slice *out) MUST_CHECK;
/* Whether the whole text is a number in JSON's syntax. */
bool   json_is_number(slice text);
/* Returns the error (54001) for a value that would nest deeper than JSON_DEPTH_MAX. */
status json_too_deep(void) MUST_CHECK;

/* Combines the \u escapes of a string into characters. Zero it at the start of each string. */
struct json_surrogate {
    uint32_t high; /* not 0: a low surrogate must follow */
};

/* Process the value of one escape. *character is 0 after a high surrogate. Returns NULL, or the
 * error detail if the surrogates do not pair up. */
const char *json_join_escape(struct json_surrogate *s, uint32_t unit, uint32_t *character);
#define JSON_LOW_SURROGATE_DETAIL "Unicode low surrogate must follow a high surrogate."
/* Returns the error (22P05) for \u0000. */
status json_zero_escape(void) MUST_CHECK;

#endif
