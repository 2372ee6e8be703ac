/* lib/sql/catalog/rule.h: the rewrite rules (CREATE RULE) of a table or view
 * (docs/design/13-execution.md). They do not include the rule "_RETURN" that PostgreSQL gives each
 * view. */
#ifndef LINERA_SQL_CATALOG_RULE_H
#define LINERA_SQL_CATALOG_RULE_H

#include "sql/catalog/policy.h"

struct rows;

/* Both are stored; the letters are those of pg_rewrite. */
enum rule_event { RULE_ON_UPDATE = '2', RULE_ON_INSERT = '3', RULE_ON_DELETE = '4' };
enum rule_firing {
    RULE_AT_ORIGIN = 'O',
    RULE_AT_REPLICA = 'R',
    RULE_ALWAYS = 'A',
    RULE_NEVER = 'D'
};

struct rule_desc {
    uint32_t            oid;
    const char         *name;
    enum rule_event     event;
    enum rule_firing    firing;
    bool                is_instead, has_condition;
    struct stored_query definition; /* a CREATE RULE statement; its rule name is ignored */
    const char         *comment;
};

/* The sources of a rule include the constraints that ON CONFLICT ON CONSTRAINT names. No schema can
 * have this name. Rules of version 0.2.0 lack these sources, and find their constraints by name. */
#define RULE_CONSTRAINT_SCHEMA "pg_constraint"
bool source_is_constraint(const struct view_source *s);
/* Whether the sources include this constraint; 0 matches any. */
bool rule_has_constraint(const struct rule_desc *r, uint32_t oid);

/* "INSERT" ...; NULL if `event` is invalid. */
const char             *rule_event_name(enum rule_event event);
/* NULL: the relation has no such rule. */
const struct rule_desc *rule_by_name(const struct table_desc *t, const char *name);
const struct rule_desc *rule_by_oid(const struct table_desc *t, uint32_t oid);
/* Whether the rule uses that column of the relation. Column 0 matches any use of the relation. */
bool                    rule_reads(const struct rule_desc *r, uint32_t relation, int16_t column);
/* Whether it is for the event, and enabled in this session. */
bool rule_fires(const struct sql_context *c, const struct rule_desc *r, enum rule_event event);
/* Whether an INSTEAD rule without a condition fires. */
bool rules_replace(const struct sql_context *c, const struct table_desc *t, enum rule_event event);

/* pg_rules.c: the relation's rows of pg_rewrite. */
status           rule_rows(struct rows *r, const struct table_desc *t) MUST_CHECK;
/* pg_get_ruledef(), in `a`; *out is NULL when there is no such rule. */
status MAY_YIELD rule_definition(struct sql_context *c, struct arena *a, uint32_t oid, bool pretty,
                                 const char **out) MUST_CHECK;

/* Whether the rule knows a constraint only by its name, as those of version 0.2.0 do. */
bool rule_lacks_constraints(const struct rule_desc *r);

#endif
