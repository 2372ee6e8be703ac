/* lib/sql/system/aclitem.h: lists of privileges as values of SQL. For this folder only.
 *
 *     value:    [ 0x01, u32be grantee, u32be grantor, u32be privileges ] text
 *
 * The text is grantee=letters/grantor, with the names of the moment when the value was made. The numbers
 * decide where a value has them. Values of older versions have only the text. */
#ifndef LINERA_SQL_SYSTEM_ACLITEM_H
#define LINERA_SQL_SYSTEM_ACLITEM_H

#include "sql/access/securable.h"
#include "sql/system/rows.h"

/* Set a column of type aclitem[]; a NULL list leaves it null. */
status row_acl(struct rows *r, size_t at, const struct acl *acl) MUST_CHECK;
/* The same with the list of an object. */
status row_acl_of(struct rows *r, size_t at, enum acl_kind kind, uint32_t oid, int16_t column)
    MUST_CHECK;

/* A list such as "SELECT, UPDATE WITH GRANT OPTION" as a set. INVALID_PARAMETER_VALUE for a word
 * whose bit is not in `allowed`. */
status privileges_parse(slice list, uint32_t allowed, uint32_t *out) MUST_CHECK;
/* Take the next item of a list with commas, without spaces around it. False after the last. */
bool   privileges_next_word(slice *list, slice *word);
/* Remove the suffix, in any letter case, if the word has it. */
bool   privileges_take_suffix(slice *word, const char *suffix);
status privileges_unknown(slice word) MUST_CHECK;

#endif
