/* lib/dump/schema/catalog.h: reads the system catalog and generates the DDL that recreates a
 * database's objects, in dependency order, as pg_dump does. */
#ifndef LINERA_DUMP_SCHEMA_CATALOG_H
#define LINERA_DUMP_SCHEMA_CATALOG_H

#include <libpq-fe.h>

#include "base/arena.h"
#include "base/buf.h"

/* Arrays of OIDs. Each may be NULL. */
struct schema_omissions {
    /* Objects, as in pg_depend, with all that belongs to them. No other object may need them. The
     * privileges of these roles are omitted too. */
    const char *classes, *objects;
    /* Roles that have no attributes, settings, memberships, or privileges on the server's objects. */
    const char *bare_roles;
};

struct schema_request {
    /* OIDs as an array, "{16400,16402}"; NULL: the whole database; "{}": the database without its
     * objects. */
    const char             *tables;
    bool                    with_roles, for_postgresql;
    bool                    needs_all_memberships; /* fail instead of omitting one with a note */
    bool                    with_large_objects; /* only of a whole database; they count as data */
    /* The OIDs of roles whose settings are to apply only in this database; 0 is ALL. May be NULL. */
    const char             *confined_roles;
    struct schema_omissions omissions;
    const char *tenant; /* of the roles that the dump creates, as an SQL literal; may be NULL */
    bool        without_passwords; /* which only a superuser can read */
    bool without_grantors; /* a membership is one grant, with the options of all its grants */
    bool lists_refusals;   /* instead of failing at the first; the script may then be invalid */
    /* Replaces PQexec(), unless it is NULL. *out belongs to the caller, also after an error. */
    status (*run)(void *context, const char *sql, PGresult **out);
    void *context;
};

/* A table or a sequence. Both texts are SQL. */
struct schema_relation {
    const char *oid, *name;
    const char *sql; /* table: its stored columns, or ""; sequence: its name as a literal */
};

struct schema_relations {
    struct schema_relation *items;
    size_t                  count;
};

struct schema {
    struct buf              before, after; /* the script before and after the rows */
    struct buf              notes;         /* one line for each omitted object */
    struct buf              refusals;      /* one line for each */
    struct schema_relations tables, sequences;
    struct schema_relations large_objects; /* only `oid` is set */
};

/* Read the catalog. This takes many queries, which see a single snapshot only in a historical
 * transaction. The search path must be empty. *out is zeroed first and needs schema_deinit() even
 * after an error; its relations are allocated in the arena. FEATURE_NOT_SUPPORTED: the database has
 * an object of an unknown kind. */
status schema_read(PGconn *conn, struct arena *a, const struct schema_request *request,
                   struct schema *out) MUST_CHECK;
void   schema_deinit(struct schema *s);

#endif
