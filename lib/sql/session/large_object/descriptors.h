/* lib/sql/session/large_object/descriptors.h: the large objects that a transaction has opened.
 * Private to lib/sql/session. Nothing here yields. */
#ifndef LINERA_SQL_SESSION_LARGE_OBJECT_DESCRIPTORS_H
#define LINERA_SQL_SESSION_LARGE_OBJECT_DESCRIPTORS_H

#include "sql/session/session_internal.h"

struct lo_descriptor {
    uint32_t           oid; /* 0: closed */
    int64_t            position;
    /* A descriptor that cannot write reads what it saw when it was opened. NULL: it can write, or is historical. */
    struct txn_cursor *view;
    uint64_t           serial; /* counts the transaction's calls of lo_open() */
};

/* Takes ownership of `view`. OUT_OF_MEMORY: the session's account is full. */
status lo_descriptor_open(struct sql_session *s, uint32_t oid, struct txn_cursor *view, int64_t *fd)
    MUST_CHECK;
/* UNDEFINED_OBJECT: it is not open. */
status lo_descriptor_get(struct sql_session *s, int64_t fd, struct lo_descriptor *out) MUST_CHECK;
/* These two take an open descriptor. */
void   lo_descriptor_seek(struct sql_session *s, int64_t fd, int64_t position);
void   lo_descriptor_close(struct sql_session *s, int64_t fd);
void   lo_descriptors_close_object(struct sql_session *s, uint32_t oid);

/* ---- parts of statement/undo.h ---- */

/* A retry restores the descriptors exactly. */
size_t lo_descriptors_mark_changes(struct sql_context *c);
void   lo_descriptors_undo_changes(struct sql_context *c, size_t mark);
/* As in PostgreSQL, a rollback only closes those that were opened after the mark. */
size_t lo_descriptors_mark_opens(struct sql_context *c);
void   lo_descriptors_undo_opens(struct sql_context *c, size_t mark);

#endif
