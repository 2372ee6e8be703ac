/* lib/sql/catalog/trigger.h: the triggers of a table or view, and the data that is passed to a
 * trigger function (docs/design/13-execution.md). */
#ifndef LINERA_SQL_CATALOG_TRIGGER_H
#define LINERA_SQL_CATALOG_TRIGGER_H

#include "sql/catalog/rule.h"

struct cursor_rows;
struct frame;        /* routine/language.h */
struct record_shape; /* types/container/record.h */

/* Stored; the bits are those of pg_trigger.tgtype. */
enum {
    TRIGGER_ROW = 1 << 0,
    TRIGGER_BEFORE = 1 << 1,
    TRIGGER_INSERT = 1 << 2,
    TRIGGER_DELETE = 1 << 3,
    TRIGGER_UPDATE = 1 << 4,
    TRIGGER_TRUNCATE = 1 << 5,
    TRIGGER_INSTEAD = 1 << 6,
    TRIGGER_AFTER = 0,
    TRIGGER_STATEMENT = 0,
    TRIGGER_EVENTS = TRIGGER_INSERT | TRIGGER_DELETE | TRIGGER_UPDATE | TRIGGER_TRUNCATE,
};

struct trigger_desc {
    uint32_t            oid;
    const char         *name;
    unsigned            type;
    enum rule_firing    firing;
    uint32_t            function_oid;
    size_t              argument_count;
    const char        **arguments;
    size_t              column_count; /* UPDATE OF */
    int16_t            *columns;
    /* WHEN, stored as SELECT FROM table AS old, table AS new WHERE ... It has no text if there is
     * no condition. */
    struct stored_query condition;
    const char         *old_table, *new_table; /* REFERENCING; NULL: none */
    uint32_t            constraint_oid;        /* 0: not a constraint trigger */
    uint32_t            from_table_oid;        /* of a constraint trigger; display only */
    uint32_t            parent_oid;            /* of the partitioned table's trigger; 0: none */
    bool                deferrable, initially_deferred;
    const char         *comment, *constraint_comment;
};

/* NULL: the relation has no such trigger. */
const struct trigger_desc *trigger_by_name(const struct table_desc *t, const char *name);
/* By its own OID, or that of its constraint. */
const struct trigger_desc *trigger_by_oid(const struct table_desc *t, uint32_t oid);
/* Whether UPDATE OF or WHEN names the column. */
bool trigger_uses_column(const struct table_desc *t, const struct trigger_desc *g, int16_t column);
/* Whether it has the timing and the level of `type`, and one of its events. */
static inline bool trigger_is_for(const struct trigger_desc *g, unsigned type)
{
    return (g->type & ~TRIGGER_EVENTS) == (type & ~TRIGGER_EVENTS) &&
           (g->type & type & TRIGGER_EVENTS) != 0;
}
/* Whether the relation has such a trigger, enabled or not. */
bool triggers_exist(const struct table_desc *t, unsigned type);
/* Whether it fires under the session's session_replication_role. */
bool trigger_is_enabled(const struct sql_context *c, const struct trigger_desc *g);

/* "BEFORE", "AFTER", "INSTEAD OF"; "ROW", "STATEMENT"; "INSERT" ... for one event. */
const char *trigger_timing_name(unsigned type);
const char *trigger_level_name(unsigned type);
const char *trigger_event_name(unsigned event);

/* The rows of a transition table, as packed records in a spool (sql/routine_calls.h). */
struct transition_rows {
    uint64_t            count;
    struct cursor_rows *spool; /* NULL before the first row */
};

struct table_row;

/* One invocation of a trigger. All fields are borrowed for the call. */
struct trigger_call {
    const struct trigger_call    *outer; /* the enclosing invocation; NULL: none */
    const struct trigger_desc    *trigger;
    const struct table_desc      *table;
    const char                   *schema_name;
    unsigned                      event;
    bool                          is_in_cascade; /* it fires inside the action of a foreign key */
    uint32_t                      role;          /* that its function runs as; 0: the current one */
    const struct record_shape    *shape;         /* of the table's rows */
    slice                         old_row, new_row;    /* packed; empty: there is none */
    const struct table_row       *stored;              /* OLD in a BEFORE trigger; else NULL */
    const struct transition_rows *old_rows, *new_rows; /* NULL unless the trigger names them */
    const struct frame *frame; /* the call that may read these tables; its language sets it */
};

/* A batch of consecutive invocations of a row trigger that differ only in their rows. */
struct trigger_series {
    size_t count;
    struct trigger_rows {
        slice old_row, new_row;
    } * rows;
    size_t done; /* how many have fired; the others have had no effect */
};

#endif
