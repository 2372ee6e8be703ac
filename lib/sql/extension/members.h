/* lib/sql/extension/members.h: the extensions that can be created. Their members are built in, and
 * exist in a database that has a named object with the extension's number (catalog/named.h). */
#ifndef LINERA_SQL_EXTENSION_MEMBERS_H
#define LINERA_SQL_EXTENSION_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* plpgsql has no members and no stored object: every database has it. */
enum { EXTENSION_PLPGSQL = 0, OID_EXTENSION_PLPGSQL = 13559 };
/* Programs of cluster version 2 lack the extensions from this number on. */
enum { EXTENSION_FIRST_OF_VERSION_3 = 10 };

struct extension {
    uint32_t           number; /* stored, and part of the members' OIDs */
    const char        *name, *version;
    bool               is_trusted; /* CREATE on the database is enough to create it */
    const char        *comment;
    /* Views, each over the function of its name: `name(arguments)`. NULL, or ended by NULL. Their
     * OIDs, u32le each, are the `data` of the named object. */
    const char *const *views;
    const char *requires; /* the name of another one; NULL: none */
};

/* By number; NULL behind the last. */
const struct extension *extension_at(size_t number);
const struct extension *extension_by_name(const char *name);

#endif
