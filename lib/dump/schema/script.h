/* lib/dump/schema/script.h: reads a dump from linera-dump, or in pg_dump's plain format, statement
 * by statement. Only one statement or row is in memory at a time.
 *
 * A dump begins and ends with a marker comment; input that lacks either is an error. The only psql
 * commands accepted are those that the two programs write, and none of them is executed.
 *
 * pg_dump writes large objects through descriptors, in a transaction. The reader returns calls of
 * lo_put() instead, which depend on neither. */
#ifndef LINERA_DUMP_SCHEMA_SCRIPT_H
#define LINERA_DUMP_SCHEMA_SCRIPT_H

#include <stdio.h>

#include "base/buf.h"
#include "base/status.h"

#define SCRIPT_HEADER  "-- LineraDB database dump"
#define SCRIPT_TRAILER SCRIPT_HEADER " complete"
#define SCRIPT_GUARD   "\\set ON_ERROR_STOP on"
#define SCRIPT_GEXEC   "\\gexec"
#define SCRIPT_LO_PUT  "SELECT pg_catalog.lo_put"

enum statement_kind {
    STATEMENT_END, /* of the dump */
    STATEMENT_OTHER,
    STATEMENT_GENERATOR, /* a query that returns statements, as for \gexec */
    STATEMENT_SETTING,   /* a session setting */
    STATEMENT_SET_ROLE,
    STATEMENT_RESET_ROLE,
    STATEMENT_COPY,
    STATEMENT_SETVAL,
    STATEMENT_LARGE_OBJECT, /* some of its contents */
    STATEMENT_INDEX,
    STATEMENT_SCAN, /* any other statement that scans a whole table */
};

struct statement {
    enum statement_kind kind;
    const char         *text; /* without its terminator; valid until script_next() */
    uint64_t            line;
};

/* Set `file`, which is borrowed, and zero the rest. */
struct script {
    FILE    *file;
    uint64_t line;         /* the last line read */
    uint64_t identity;     /* a hash of the lines before the first statement */
    bool     is_ours;      /* not written by pg_dump */
    bool is_of_postgresql; /* pg_dump has read it from PostgreSQL; known at the first statement */
    bool has_rows;         /* a COPY has unread rows */

    /* Private to script.c. */
    bool       has_header, has_statement, has_trailer;
    struct buf text;
    char      *input;
    size_t     input_capacity;
    slice      rest; /* of `input` */
    /* Among pg_dump's large objects: the open one, or 0, and its size so far. */
    bool       in_large_objects;
    uint64_t   large_object, large_object_size;
};

void   script_deinit(struct script *s);
/* Skips any unread rows. Errors include the line number. */
status script_next(struct script *s, struct statement *out) MUST_CHECK;
/* While s->has_rows: append whole rows until `out` has `size` bytes or the COPY ends. */
status script_rows(struct script *s, size_t size, struct buf *out) MUST_CHECK;

#endif
