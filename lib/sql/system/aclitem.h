/* lib/sql/system/aclitem.h: the type aclitem, which exposes access control lists as SQL values.
 * Private to this folder. A datum is:
 *
 *     [ 0x01 | grantee u32be | grantor u32be | privileges u32be ] text
 *
 * The text is grantee=letters/grantor, with the role names as of the value's creation. The numbers
 * are authoritative if present. Values from older versions have only the text. */
#ifndef LINERA_SQL_SYSTEM_ACLITEM_H
#define LINERA_SQL_SYSTEM_ACLITEM_H

#include "sql/access/securable.h"
#include "sql/system/rows.h"

/* Convert a list to a value of type aclitem[], and back; in `a`. */
status acl_value(const struct catalog_view *v, struct arena *a, const struct acl *acl, slice *out)
    MUST_CHECK;
status            acl_of_value(struct arena *a, slice value, const struct acl **out) MUST_CHECK;
/* Set a column of type aclitem[]; a NULL list leaves it null. */
status            row_acl(struct rows *r, size_t at, const struct acl *acl) MUST_CHECK;
/* The stored list of an object, as the dialect shows it. */
const struct acl *acl_shown(const struct sql_context *c, struct arena *a, const struct acl *acl,
                            enum acl_kind kind, uint32_t owner);
/* row_acl() with the list of an object. */
status row_acl_of(struct rows *r, size_t at, enum acl_kind kind, uint32_t oid, int16_t column)
    MUST_CHECK;

/* Parse a list such as "SELECT, UPDATE WITH GRANT OPTION" into a bit set. Fails with
 * INVALID_PARAMETER_VALUE for a privilege that is not in `allowed`. */
status privileges_parse(slice list, uint32_t allowed, uint32_t *out) MUST_CHECK;
/* Consume the next item of a comma-separated list, trimmed of spaces. Returns false at the end. */
bool   privileges_next_word(slice *list, slice *word);
/* Remove the suffix, in any letter case, if the word has it. */
bool   privileges_take_suffix(slice *word, const char *suffix);
status privileges_unknown(slice word) MUST_CHECK;

#endif
