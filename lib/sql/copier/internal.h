/* lib/sql/copier/internal.h: what the files of lib/sql/copier share. */
#ifndef LINERA_SQL_COPIER_INTERNAL_H
#define LINERA_SQL_COPIER_INTERNAL_H

#include <protobuf-c/protobuf-c.h>

#include "sql/copier/copier.h"
#include "sql/types/type.h"

static inline uint32_t references_visit(struct references *r, enum reference_kind kind, uint32_t id)
{
    return id != 0 ? r->visit(r, kind, id) : 0;
}

/* ---- references.c ---- */

/* The values of a field, whether it is repeated or not. */
void *message_field_values(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, size_t *count);
/* For assertions: whether descriptor_edges() lists each object and role that fields.def finds in a
 * relation or a named object. */
bool  references_are_edges(struct heap *heap, struct descriptor d);

/* ---- stored_text.c: results are in `a` ---- */

/* Visit the ids in stored SQL; returns the text with their replacements. */
char *text_walk(struct references *r, struct arena *a, const char *text);
/* The same for the text of one value, as is_for_storage prints it. */
char *constant_walk(struct references *r, struct arena *a, uint32_t type, const char *text);

/* ---- values.c ---- */

/* Whether the values of a built-in type are OIDs that a copy changes, and of which kind. */
bool type_is_reference(uint32_t type, enum reference_kind *kind);

#endif
