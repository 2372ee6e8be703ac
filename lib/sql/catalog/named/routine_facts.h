/* lib/sql/catalog/named/routine_facts.h: what is known about a routine's body without running it.
 *
 * The facts are derived once, when the descriptor is decoded. They come from the body's tokens and
 * not from a syntax tree, because a body need not be valid, and PL/pgSQL cannot be parsed without
 * the catalog. */
#ifndef LINERA_SQL_CATALOG_NAMED_ROUTINE_FACTS_H
#define LINERA_SQL_CATALOG_NAMED_ROUTINE_FACTS_H

#include "base/arena.h"

struct routine_desc;

struct routine_facts {
    bool      sends_notices;    /* RAISE NOTICE, WARNING or INFO */
    bool      runs_dynamic_sql; /* EXECUTE: it may use objects that it does not mention */
    bool      has_query;        /* a FROM clause, a subquery or RETURNING */
    size_t    word_count;
    uint64_t *words; /* sorted hashes, for the two functions below */
};

struct routine_facts routine_derive_facts(struct arena *a, const struct routine_desc *d);

/* Whether the body may use this name, keyword or operator. A body that is a string resolves its
 * names when it runs, so the catalog has no dependencies for it. The answer errs towards true: it
 * ignores case, and string literals count, because they may hold names or statements. Comments do
 * not count. The statements of BEGIN ATOMIC and RETURN name only built-in objects, and list the
 * others in stored_query.depends. */
bool routine_mentions(const struct routine_desc *d, const char *name);
/* The same for a name that a parenthesis follows. */
bool routine_mentions_call(const struct routine_desc *d, const char *name);

#endif
