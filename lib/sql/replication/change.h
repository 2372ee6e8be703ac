/* lib/sql/replication/change.h: the events of a logical replication stream, as the decoder produces
 * them and as a subscription receives them. */
#ifndef LINERA_SQL_REPLICATION_CHANGE_H
#define LINERA_SQL_REPLICATION_CHANGE_H

#include "base/codec.h"

struct stream_column {
    const char *name;
    uint32_t    type;
    int32_t     typmod;
    bool        is_key;       /* part of the replica identity */
    bool        is_generated; /* only in a subscriber's copy, which stores its values as they are */
    /* Only from the decoder: the type as SQL names it, and the place of its base type. The schema
     * is NULL for a built-in type. */
    const char *type_text, *type_schema, *type_name;
};

/* A table as it is published. */
struct stream_relation {
    uint32_t              oid;
    const char           *schema, *name;
    char                  identity; /* pg_class.relreplident */
    size_t                column_count, key_count;
    struct stream_column *columns;
    uint64_t              serial; /* differs for each description */
};

/* The letters are those of pgoutput's messages. */
enum change_kind {
    CHANGE_BEGIN = 'B',
    CHANGE_INSERT = 'I',
    CHANGE_UPDATE = 'U',
    CHANGE_DELETE = 'D',
    CHANGE_TRUNCATE = 'T',
    CHANGE_COMMIT = 'C',
    CHANGE_MESSAGE = 'M',
};

#define CHANGE_KINDS "BIUDTC"

/* "BEGIN", "INSERT" ... */
static inline const char *change_command(enum change_kind kind)
{
    static const char        letters[] = CHANGE_KINDS;
    static const char *const commands[] = {"BEGIN",  "INSERT",   "UPDATE",
                                           "DELETE", "TRUNCATE", "COMMIT"};

    return commands[strchr(letters, (int)kind) - letters];
}

struct stream_change {
    enum change_kind                     kind;
    uint64_t                             lsn; /* of the message; for a commit, the end LSN */
    uint64_t                             commit_lsn;
    int64_t                              commit_us; /* since 2000 */
    uint32_t                             xid;
    const struct stream_relation *const *relations; /* only TRUNCATE has several */
    size_t                               relation_count;
    uint8_t                              truncate_options; /* as in struct table_desc */
    /* Tuples. `before` may have only the key columns, and the others as nulls. An update that keeps
     * the key may omit it. */
    slice                                before, after;
    /* A message has its prefix in `before`, and its content in `after`. Unless it is transactional,
     * it precedes the BEGIN of its microsecond. */
    bool                                 is_transactional;
};

/* A tuple has pgoutput's format, without the column count. Each value is one of these letters. The
 * last two are followed by a big-endian size of four bytes, and the data. */
enum value_form { TUPLE_NULL = 'n', TUPLE_UNCHANGED = 'u', TUPLE_TEXT = 't', TUPLE_BINARY = 'b' };

struct tuple_value {
    enum value_form form;
    slice           data;
};

/* Take the next value. False: the tuple has ended, or is malformed. */
static inline bool tuple_take(slice *tuple, struct tuple_value *out)
{
    slice head;

    if (!take_bytes(tuple, 1, &head))
        return false;
    *out = (struct tuple_value){.form = (enum value_form)(uint8_t)head.data[0]};
    if (out->form == TUPLE_NULL || out->form == TUPLE_UNCHANGED)
        return true;
    return (out->form == TUPLE_TEXT || out->form == TUPLE_BINARY) && take_bytes(tuple, 4, &head) &&
           take_bytes(tuple, get_u32be(head.data), &out->data);
}

#endif
