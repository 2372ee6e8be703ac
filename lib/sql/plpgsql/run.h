/* lib/sql/plpgsql/run.h: internals of the PL/pgSQL interpreter, which walks the statements of a
 * program. All functions MAY_YIELD. */
#ifndef LINERA_SQL_PLPGSQL_RUN_H
#define LINERA_SQL_PLPGSQL_RUN_H

#include "sql/plpgsql/program.h"

/* The fields of a row variable, unpacked on first use. They point into its value. */
struct pl_fields {
    const struct record_shape *shape; /* of the last value that had fields; NULL: none had */
    struct arena              *arena; /* holds a shape that is not borrowed; may be NULL */
    slice                      names; /* as that value had them packed */
    bool                       is_current;
    size_t                     capacity;
    datum                     *values;
    bool                      *nulls;
    /* Of the columns that a query has assigned to a record, whose value does not carry them. */
    int32_t                   *typmods;
    size_t                     typmod_count, typmod_capacity;
};

/* A variable in one call. Its value is in `bytes`, or is borrowed for the whole call. */
struct pl_cell {
    struct value       value;
    struct buf         bytes;
    struct pl_fields   fields;
    uint64_t           version; /* of the catalog, when a value that may hold rows was assigned */
    struct row_history history;
    uint64_t           read_at;  /* pl_run.steps when its whole value was last read */
    struct pl_array   *array;    /* its elements, unpacked; or NULL */
    unsigned           searches; /* element lookups in the packed value */
    const void *source_loop;     /* the loop whose rows `fields` can reference directly, or NULL */
    bool        is_stale; /* `array` or `fields` has the value, and value.datum is outdated */
};

/* An error whose handler is running. */
struct pl_caught {
    status                     error;
    const struct pl_statement *statement; /* that failed */
};

/* Why statements are being skipped. */
enum pl_flow { FLOW_NEXT, FLOW_EXIT, FLOW_CONTINUE, FLOW_RETURN };

/* A running FOR or FOREACH loop, as far as a checkpoint must save it. */
struct pl_loop {
    struct pl_loop            *outer;
    const struct pl_statement *statement;
    int64_t                    at, to, step; /* over integers; FOREACH counts its rounds in `at` */
    struct nested_loop        *rows;         /* over a query ... */
    size_t                     unread;       /* ... rows of its current batch */
    uint64_t                   position;     /* ... in a checkpoint: of its next row */
    struct value               array;        /* FOREACH */
    bool                       is_fixed;     /* it cannot be resumed */
};

struct pl_run {
    struct frame              *f;
    struct pl_program         *program;
    struct pl_cell            *cells;
    struct arena              *scratch;   /* each statement begins with an empty one */
    const struct pl_statement *statement; /* the running one; after an error, the one that failed */
    const struct pl_variable  *declaring; /* the variable being initialized, or NULL */
    enum pl_flow               flow;
    const struct pl_statement *left; /* the target of FLOW_EXIT or FLOW_CONTINUE */
    const struct pl_caught    *caught;
    uint64_t                   row_count;
    bool                       has_assigned; /* the assignment's expression has assigned in place */
    const struct row_layouts  *layouts;      /* of the rows inside the variables */
    struct arena              *layouts_arena; /* NULL: they are in the frame's arena */
    struct arena              *history_arena; /* of all cells; may be NULL */
    uint64_t                   steps;         /* counts statements and declarations */
    uint64_t              layout_version;     /* their catalog version plus 1; 0: none can change */
    bool                  knows_checks;       /* the next two are read from the settings */
    enum pl_check         too_many_rows, uneven_rows;
    struct pl_loop       *loop;         /* the innermost one */
    struct pl_checkpoint *checkpoint;   /* NULL: the transaction cannot be retried from here */
    bool                  is_resuming;  /* statements are skipped up to the checkpoint */
    bool                  is_too_large; /* for checkpoints */
};

typedef status pl_run_fn(struct pl_run *r, const struct pl_statement *s);

#define X(kind, handler, words) pl_run_fn pl_run_##handler;
PL_STATEMENTS(X)
#undef X

/* ---- run.c ---- */

status pl_run_statements(struct pl_run *r, const struct pl_statement *first) MUST_CHECK;
/* Run the body of a loop once. *again: the loop continues. */
status pl_run_round(struct pl_run *r, const struct pl_statement *loop, bool *again) MUST_CHECK;

/* ---- checkpoint.c: retrying a transaction that COMMIT or ROLLBACK has begun ---- */

/* Save the state after the running statement, which has begun a transaction. */
status                     pl_checkpoint_save(struct pl_run *r) MUST_CHECK;
void                       pl_checkpoint_free(struct pl_run *r);
/* The body has failed with `st`, of which this takes ownership. OK: the transaction and the
 * variables are back at the checkpoint, and is_resuming is set, so run the body again. */
status                     pl_checkpoint_restore(struct pl_run *r, status st) MUST_CHECK;
/* While resuming: the statement of this list that contains the checkpoint, or NULL. */
const struct pl_statement *pl_checkpoint_find(const struct pl_run       *r,
                                              const struct pl_statement *list);
/* While resuming: the statement of this list that runs first. Ends resuming at the checkpoint. */
const struct pl_statement *pl_checkpoint_skip(struct pl_run *r, const struct pl_statement *list);
/* Make `l` the innermost loop, with its saved state if resuming. The caller restores r->loop. */
void pl_loop_enter(struct pl_run *r, const struct pl_statement *s, struct pl_loop *l);

/* ---- variables.c ---- */

extern const struct nested_variables pl_variables;

void   pl_cells_new(struct pl_run *r);
void   pl_cells_free(struct pl_run *r);
/* Set the variable without copying. The value must have its type, and must outlive the call or need
 * no memory. */
void   pl_set_ref(struct pl_run *r, int variable, datum value, bool null);
/* The same for a record of that shape, which is borrowed too. An empty `row` is null. */
void   pl_set_row_ref(struct pl_run *r, int variable, const struct record_shape *shape, slice row);
void   pl_set_found(struct pl_run *r, bool found);
/* Convert, check and copy. The value may point into the variable itself. */
status pl_assign(struct pl_run *r, const struct pl_place *place, struct value v) MUST_CHECK;
status pl_assign_text(struct pl_run *r, const struct pl_place *place, const char *text) MUST_CHECK;
/* `values` NULL: all are null. `columns` NULL: the values have no names. */
status pl_assign_row(struct pl_run *r, const struct pl_targets *to,
                     const struct result_column *columns, const struct value *values, size_t count)
    MUST_CHECK;
/* The same for a row of `source_loop`, which stays borrowed until pl_pack(). */
status pl_set_field_refs(struct pl_run *r, const struct pl_targets *to, const void *source_loop,
                         const struct result_column *columns, const struct batch *b, size_t at,
                         size_t count) MUST_CHECK;
/* Whether the variable's current value is a slice. */
bool   pl_has_slice(const struct pl_run *r, int variable);
/* Set the variable to a copy of a value that it has had, without conversions or checks. */
status pl_restore(struct pl_run *r, int variable, struct value v) MUST_CHECK;
/* Bring cell.value up to date. */
status pl_pack(struct pl_run *r, int variable) MUST_CHECK;
/* After a statement that may have altered row types: convert the rows in all variables to the new
 * fields. */
status pl_follow_types(struct pl_run *r) MUST_CHECK;
/* The fields of a packed record, in r->scratch. */
status pl_unpack(struct pl_run *r, slice record, struct value **out, size_t *count) MUST_CHECK;
/* The variable or field for a slot of pl_variables. */
struct pl_place pl_place_of_slot(const struct pl_program *p, int slot);
/* Warn or fail about a suspicious construct, as the setting says. Takes ownership of `st`. */
status          pl_complain(struct pl_run *r, enum pl_check check, status st) MUST_CHECK;
void            pl_read_checks(struct pl_run *r);

/* ---- in_place.c: changes of arrays and strings that do not copy the rest ---- */

/* For nested_variables. */
bool   pl_specialize(void *frame, struct nested_simple *s);
/* In r->scratch. */
status pl_array_pack(struct pl_run *r, const struct pl_array *array, slice *out) MUST_CHECK;
/* An element of an array variable; null if it has none there. *out borrows from the variable. */
status pl_array_element(struct pl_run *r, int variable, const int32_t *subscripts, size_t count,
                        datum *out, bool *null) MUST_CHECK;
void   pl_array_forget(struct pl_cell *cell);

/* ---- run_sql.c: values last as long as r->scratch, or until a variable changes ---- */

/* With is_validating, error positions are relative to the body. */
status pl_prepare(struct sql_context *c, struct routine *routine, struct pl_sql *sql) MUST_CHECK;
status pl_value(struct pl_run *r, struct pl_sql *sql, struct value *out) MUST_CHECK;
/* Evaluate a condition that is converted to bool. Null counts as false. */
status pl_holds(struct pl_run *r, struct pl_sql *sql, bool *out) MUST_CHECK;
/* The value as it is printed; NULL for null. */
status pl_print(struct pl_run *r, struct value v, const char **out) MUST_CHECK;
status pl_text(struct pl_run *r, struct pl_sql *sql, const char **out) MUST_CHECK;

/* A query that is ready to run. pl_ready_end() must follow, also after an error. */
struct pl_ready {
    struct nested *nested;
    bool           is_dynamic;
    struct value  *params;
};
status pl_ready_begin(struct pl_run *r, const struct pl_query *q, struct pl_ready *out) MUST_CHECK;
void   pl_ready_end(struct pl_ready *ready);
/* 42601 for SELECT ... INTO a table, where rows are wanted. */
status pl_refuse_select_into(const struct pl_ready *ready) MUST_CHECK;

/* ---- run_return.c ---- */

/* The body has ended without a value: return the output variables, or nothing. */
status pl_return_at_end(struct pl_run *r) MUST_CHECK;

#endif
