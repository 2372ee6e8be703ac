/* lib/auth/name_map.h: maps the names in client certificates and OAuth tokens to the roles that
 * they may log in as, in the syntax of pg_ident.conf (PostgreSQL 15, section 21.2). A name that
 * starts with "/" is a regular expression, and "\1" in the role stands for its first group. */
#ifndef LINERA_AUTH_NAME_MAP_H
#define LINERA_AUTH_NAME_MAP_H

#include "base/arena.h"

#define NAME_MAP_SETTING "auth.name_map"

struct name_mapping {
    int         line;
    const char *map, *name, *role;
};

struct name_map {
    struct name_mapping *mappings;
    size_t               count;
};

/* *out is in `a`. INVALID_PARAMETER_VALUE names the line. */
status name_map_parse(struct arena *a, const char *text, struct name_map *out) MUST_CHECK;

/* The role to which this line maps `name`, or NULL. It lives as long as both `a` and the line. */
const char *name_mapping_apply(struct arena *a, const struct name_mapping *m, const char *name);

/* Whether a line of wanted->map maps wanted->name to wanted->role. */
bool name_map_allows(const struct name_map *m, const struct name_mapping *wanted);

#endif
