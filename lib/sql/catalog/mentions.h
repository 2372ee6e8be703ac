/* lib/sql/catalog/mentions.h: an in-memory inverted index that finds descriptors by what they
 * mention: names, parents and referenced objects. The cache has one, and each view has one for its
 * own changes. Internal to lib/sql/catalog.
 *
 * A term is a kind and a number. Names are hashed, so the caller must compare the name of each
 * result. */
#ifndef LINERA_SQL_CATALOG_MENTIONS_H
#define LINERA_SQL_CATALOG_MENTIONS_H

#include "base/hmap.h"
#include "sql/catalog/object.h"

enum mention_kind {
    MENTION_KIND,       /* its enum object_kind */
    MENTION_PARENT,     /* object_parent() */
    MENTION_NAME,       /* mention_of_name() of itself or of an index */
    MENTION_CONSTRAINT, /* mention_of_name() of a constraint */
    MENTION_INDEX,      /* the OID of an index */
    MENTION_STORAGE,    /* the storage id of a table */
    MENTION_PART,       /* the OID of a constraint, policy, rule or domain check */
    MENTION_USE,        /* the OID of a used object; 0: a text refers to a relation by name */
    MENTION_OLD_TEXT,   /* 0 */
    MENTION_EXTENSION,  /* mention_of_extension() */
    MENTION_PUBLISHED,  /* the OID of a published table or schema; for ALL TABLES, the database */
};

struct mention {
    uint64_t        term;
    struct object  *object;
    struct mention *previous, *next; /* with the same term */
};

struct mentions {
    struct umap first;         /* term -> struct mention * */
    struct umap lists;         /* object_key() -> all mentions of that descriptor */
    size_t      limited_count; /* of the roles: role_is_limited() */
};

static inline uint64_t mention_term(enum mention_kind kind, uint64_t number)
{
    return number << 8 | kind;
}

static inline uint64_t mention_of_name(enum mention_kind kind, uint32_t parent, const char *name)
{
    return mention_term(kind, hash_bytes(name, strlen(name), parent));
}

static inline uint64_t mention_of_extension(uint32_t database_oid, uint32_t number)
{
    return mention_term(MENTION_EXTENSION, (uint64_t)number << 32 | database_oid);
}

void mentions_init(struct mentions *m, struct heap *heap);
/* The index is then empty, and may be used again. */
void mentions_deinit(struct mentions *m);
/* Index `o` as the current version of the descriptor `key`; NULL removes it. Borrows `o` until it
 * is replaced. */
void mentions_set(struct mentions *m, uint64_t key, struct object *o);

/* Iterates over the descriptors that a view sees and that have a given term. The catalog must not
 * change meanwhile. A descriptor may be returned twice. */
struct mention_cursor {
    const struct catalog_view *v;
    const struct mention      *own, *committed;
};

struct mention_cursor mentions_open(const struct catalog_view *v, uint64_t term);
/* NULL after the last. */
struct object        *mentions_next(struct mention_cursor *c);
/* The same, including the objects of other tenants (tenant.h). */
struct object        *mentions_next_unconfined(struct mention_cursor *c);

#endif
