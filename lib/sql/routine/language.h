/* lib/sql/routine/language.h: how the body of a function, a procedure, a trigger or DO is called.
 *
 * The caller has checked EXECUTE and STRICT, has switched the role and the settings, and has asked for
 * stack. A language only computes, and runs SQL through nested.h. Everything here MAY_YIELD. */
#ifndef LINERA_SQL_ROUTINE_LANGUAGE_H
#define LINERA_SQL_ROUTINE_LANGUAGE_H

#include "sql/catalog/routine.h"
#include "sql/plan/plan.h"
#include "sql/types/record.h"

struct nested;
struct trigger_call; /* of the code that fires triggers; this folder only hands it on */

/* One version of a routine, compiled for one context and one set of actual types. It owns all that it
 * points to, so it outlives a COMMIT. A running call keeps it; after any change of the catalog the next
 * call gets a new one. */
struct routine {
    struct arena              *arena;     /* lives as long as the routine */
    uint32_t                   oid;       /* 0: a DO block */
    const char                *name;      /* "f"; "inline_code_block" */
    const char                *signature; /* "f(integer,text)", for CONTEXT */
    const struct routine_desc *desc;      /* for DO: a procedure without arguments */
    /* Polymorphic types are resolved. When validating they are int4, int4[], int4range ... */
    const uint32_t            *arg_types; /* desc->arg_count of them, outputs included */
    uint32_t                   result_type;
    uint32_t                   collation; /* of the inputs; 0: none */
    uint32_t                   table_oid; /* of a trigger; else 0, also when validating */
    /* CREATE FUNCTION: check the syntax, and do not run it. A position in an error counts in
     * desc->body. */
    bool                       is_validating;
    void                      *compiled; /* the language's, in `arena` */
    struct routine_private *private;
};

/* One running call. */
struct frame {
    struct sql_context        *c; /* its txn and catalog change with a COMMIT: do not keep them */
    struct frame              *outer; /* the call around it; NULL: none */
    struct routine            *routine;
    struct arena              *arena; /* lives as long as the call, and is charged to the session */
    /* By position in desc->args; a pure output is null. Borrowed for the call. */
    const datum               *args;
    const bool                *arg_nulls;
    const struct trigger_call *trigger; /* NULL: it is no trigger */
    /* The fields of a result that is a row: a composite type, several outputs, the outputs of a
     * procedure, or the column list of the query. NULL: a scalar, a trigger, or any record. */
    const struct record_shape *result_shape;

    /* The language sets these two. `self` is the first argument of its callbacks. */
    void *self;
    /* The line of CONTEXT for where it stands now, in `a`. Must not yield. */
    const char *(*describe)(void *self, struct arena *a);

    struct frame_private *private;
};

struct language {
    /* Parse desc->body, and set r->compiled. The first call does it, with its role and settings. */
    status (*compile)(struct sql_context *c, struct routine *r);
    /* Run the body; it may be entered again while it runs. The result is null unless it calls
     * frame_return(). It adds its own line to an error, by status_add_context(). Marks and loops that it
     * leaves open after an error are closed for it. */
    status (*call)(struct frame *f);
};

extern const struct language sql_language, plpgsql_language;

/* The result, which is copied. It has routine->result_type. A row is a packed record, with the types of
 * f->result_shape if there is one. A trigger returns its row so. */
status frame_return(struct frame *f, datum value, bool null) MUST_CHECK;
/* The same from the values of f->result_shape->count fields. */
status frame_return_fields(struct frame *f, const datum *values, const bool *nulls) MUST_CHECK;
/* In a routine that returns a set, each call of these two adds a row. Rows beyond work_mem spill. */

/* The lines of CONTEXT from this call outwards, its own first, in `a`: PG_CONTEXT. For
 * PG_EXCEPTION_CONTEXT, put the context of the caught error before it. */
const char *frame_context(const struct frame *f, struct arena *a);
/* Send a notice with that context; `st` is taken over. severity: "DEBUG", "LOG", "INFO", "NOTICE",
 * "WARNING". */
void        frame_notice(struct frame *f, const char *severity, status st);

#endif
