/* lib/sql/extension/members.h: the list of extensions that CREATE EXTENSION supports. Their member
 * objects are built in. They are visible in a database that has a named object with the extension's
 * number (catalog/named/named.h). */
#ifndef LINERA_SQL_EXTENSION_MEMBERS_H
#define LINERA_SQL_EXTENSION_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

/* plpgsql has no members and no stored object: every database has it. */
enum { EXTENSION_PLPGSQL = 0, EXTENSION_CRON = 21, OID_EXTENSION_PLPGSQL = 13559 };

/* Tables whose rows are the user's, and which dumps therefore include. They and the extension's
 * functions are in a schema of its own. The bootstrap role owns all that. As in PostgreSQL,
 * pg_extension shows pg_catalog as the schema. */
struct extension_tables {
    const char *schema, *definition;
    /* Until one without a name. Their OIDs are stored like those of views. PUBLIC may read them. */
    const struct extension_relation {
        const char *name;
        bool        public_deletes;
    } * relations;
    const char *reserved; /* functions that only its creator may execute, and grant */
};

struct extension {
    uint32_t           number; /* stored, and part of the members' OIDs */
    const char        *name, *version;
    bool               is_trusted; /* CREATE on the database is enough to create it */
    const char        *comment;
    /* The extension's views, as a NULL-terminated list, or NULL. Each is written `name(arguments)`
     * and selects from the function of that name. The `data` of the named object has their OIDs,
     * u32le each. */
    const char *const *views;
    const char *requires; /* the name of a required extension, or NULL */
    uint32_t since;       /* the cluster version that added it; 0: every member has it */
    const struct extension_tables *tables; /* NULL: it has none */
};

/* Look up by number. Returns NULL past the end. */
const struct extension *extension_at(size_t number);
const struct extension *extension_by_name(const char *name);
/* The extension that reserves the prefix of a setting's name, or NULL. */
const struct extension *extension_of_setting(slice name);

#endif
