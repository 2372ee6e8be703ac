/* lib/sql/types/json.h: JSON text (RFC 8259): a reader that checks it, and its strings. A datum of
 * the type json is such a text, as it was written. */
#ifndef LINERA_SQL_TYPES_JSON_H
#define LINERA_SQL_TYPES_JSON_H

#include "sql/types/type.h"

enum { JSON_DEPTH_MAX = 16384 }; /* containers within each other, for json and jsonb */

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

/* Gives one event after the other, without recursion. Borrows the text, and holds nothing else. */
struct json_reader {
    slice  token;       /* of the last event; a string or key has its quotes */
    bool   has_escapes; /* the last string or key */
    size_t depth;       /* containers that are open */

    /* The reader's own. */
    struct sql_context *context;
    slice               text;
    size_t              at, turn_at;
    bool                decodes;
    uint8_t             expects;
    uint8_t             is_object[JSON_DEPTH_MAX / 8]; /* a bit for each open container */
};

/* `decodes`: the caller wants the content of strings, so each \u escape must be a character of a
 * text. The type json itself takes \u0000 and halves of surrogate pairs. `c` may be NULL. */
void   json_reader_init(struct json_reader *r, struct sql_context *c, slice text, bool decodes);
/* The next event. 22P02 with the place in its context; 22P05 for \u0000; 54001. MAY_YIELD. */
status json_read(struct json_reader *r, enum json_event *out) MUST_CHECK;
/* Read a whole text. MAY_YIELD. */
status json_check(struct sql_context *c, slice text, bool decodes) MUST_CHECK;

/* An element or a member, as pieces of the text. */
struct json_item {
    slice key; /* a member's, with its quotes */
    slice value;
};

/* The next item of the container that was opened last. STATUS_NO_DATA where that closes.
 * MAY_YIELD. */
status          json_read_item(struct json_reader *r, struct json_item *out) MUST_CHECK;
/* The first event of a valid text. */
enum json_event json_first_event(slice text);

/* Append the content of a string token that a decoding reader has given. */
void   json_unquote(slice token, struct buf *out);
/* The same as a slice, which points into the token or into `a`. */
status json_unquoted(struct arena *a, slice token, slice *out) MUST_CHECK;
/* Append a text as a JSON string. */
void   json_quote(slice text, struct buf *out);
/* Whether the whole text is a number in JSON's syntax. */
bool   json_is_number(slice text);
/* A JSON value cannot be made, because it would be deeper than JSON_DEPTH_MAX: 54001. */
status json_too_deep(void) MUST_CHECK;

/* Joins the \u escapes of a string to characters. Zeroed at the string's start. */
struct json_surrogate {
    uint32_t high; /* not 0: the second half of a pair must follow */
};

/* Take the value of one escape. *character is 0 after the first half of a pair. Returns NULL, or
 * the detail of the error when halves do not fit. */
const char *json_join_escape(struct json_surrogate *s, uint32_t unit, uint32_t *character);
#define JSON_LOW_SURROGATE_DETAIL "Unicode low surrogate must follow a high surrogate."
/* 22P05. */
status json_zero_escape(void) MUST_CHECK;

#endif
