/* lib/sql/catalog/descriptor.h: descriptors: the in-memory definitions of relations, schemas,
 * databases and roles, like CockroachDB's descriptors.
 *
 * A published descriptor is immutable; a change creates a new one with the next version. A
 * descriptor that a transaction has looked up stays valid until the transaction ends. */
#ifndef LINERA_SQL_CATALOG_DESCRIPTOR_H
#define LINERA_SQL_CATALOG_DESCRIPTOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/search.h"
#include "base/slice.h"
#include "sql/dialect.h"

struct unknown_fields; /* catalog/stored/encode.c: preserved fields of newer versions */

/* Expressions (defaults, checks, index expressions, predicates, views) are stored as SQL text with
 * every name qualified. The binder binds the text again on use, and the plan cache keeps the
 * result. */

enum relation_kind {
    RELATION_TABLE = 'r',
    RELATION_INDEX = 'i',
    RELATION_SEQUENCE = 'S',
    RELATION_VIEW = 'v',
    RELATION_COMPOSITE = 'c', /* CREATE TYPE ... AS (...): columns without rows */
};

/* ---- privileges: see access/acl.h ---- */

/* Stored. A set of privileges is a uint32_t with their grant options in the upper half. */
enum privilege {
    ACL_INSERT = 1 << 0,
    ACL_SELECT = 1 << 1,
    ACL_UPDATE = 1 << 2,
    ACL_DELETE = 1 << 3,
    ACL_TRUNCATE = 1 << 4,
    ACL_REFERENCES = 1 << 5,
    ACL_TRIGGER = 1 << 6,
    ACL_EXECUTE = 1 << 7,
    ACL_USAGE = 1 << 8,
    ACL_CREATE = 1 << 9,
    ACL_TEMPORARY = 1 << 10,
    ACL_CONNECT = 1 << 11,
    ACL_SET = 1 << 12,
    ACL_ALTER_SYSTEM = 1 << 13,
    ACL_MAINTAIN = 1 << 14,
    ACL_ALL = (1 << 15) - 1,
};

struct acl_item {
    uint32_t grantee, grantor;
    uint32_t privileges;
};

/* An access control list. A NULL list in a descriptor means the default for the object's kind. */
struct acl {
    size_t                 count;
    const struct acl_item *items;
};

/* Stored; the letters are those of acldefault(). */
enum acl_kind {
    ACL_ON_TABLE = 'r',
    ACL_ON_COLUMN = 'c',
    ACL_ON_SEQUENCE = 's',
    ACL_ON_SCHEMA = 'n',
    ACL_ON_DATABASE = 'd',
    ACL_ON_FUNCTION = 'f',
    ACL_ON_TYPE = 'T',
    ACL_ON_LANGUAGE = 'l',
    ACL_ON_TABLESPACE = 't',
    ACL_ON_PARAMETER = 'p',
    ACL_ON_LARGE_OBJECT = 'L',
    ACL_ON_WRAPPER = 'F',
    ACL_ON_SERVER = 'S',
};

/* The object that an ACL applies to. If `creator` is set, it applies to that role's future objects
 * in the schema `oid` (0: any schema). */
struct acl_target {
    enum acl_kind kind;
    uint32_t      oid;
    int16_t       column;
    uint32_t      creator;
    const char   *name; /* of a parameter */
};

/* The ACL of an object that has no descriptor (access/securable.h). */
struct acl_entry {
    struct acl_target target;
    const struct acl *acl;
};

struct acl_entries {
    size_t                  count;
    const struct acl_entry *items;
};

/* ---- relations ---- */

enum { IDENTITY_NONE = 0, IDENTITY_ALWAYS = 'a', IDENTITY_BY_DEFAULT = 'd' };

/* pg_attribute.attstorage. Only the last two store large values apart from their rows. */
enum { STORAGE_PLAIN = 'p', STORAGE_MAIN = 'm', STORAGE_EXTERNAL = 'e', STORAGE_EXTENDED = 'x' };

struct column_desc {
    int16_t
        number; /* pg_attribute.attnum: from 1, never reused; a dropped column keeps its place */
    const char       *name;
    uint32_t          type;
    int32_t           typmod;
    uint32_t          collation;
    bool              not_null;
    bool              refuses_null; /* SET NOT NULL in progress: new rows are checked */
    bool              dropped;
    char              identity;         /* IDENTITY_... */
    char              storage;          /* STORAGE_...; 0: that of its type */
    bool              generated_stored; /* default_text is then the generation expression */
    const char       *default_text;     /* NULL: none */
    const char       *context; /* of a generation expression: bind/fixed_context.h; NULL: none */
    /* The value for rows that were written before ADD COLUMN ... DEFAULT, as the text of a
     * constant. NULL means SQL NULL. */
    const char       *missing_text;
    uint32_t          sequence_oid; /* its identity or owned sequence; 0: none */
    /* The sequence whose nextval() the default calls, for DROP SEQUENCE; 0: none. */
    uint32_t          default_sequence_oid;
    const char       *options; /* name=value,... as in pg_attribute.attoptions; NULL: none */
    const struct acl *acl;
    const char       *comment;
    uint32_t          inherit_count;     /* how many parents have it */
    bool              is_only_inherited; /* the table does not define it itself */
    uint32_t          conversion_count;  /* how often ALTER TYPE has computed new values */
    const struct unknown_fields *unknown;
};

enum { INDEX_KEY_PARTS_MAX = 32 };

enum constraint_kind {
    CONSTRAINT_PRIMARY = 'p',
    CONSTRAINT_UNIQUE = 'u',
    CONSTRAINT_CHECK = 'c',
    CONSTRAINT_FOREIGN = 'f',
    CONSTRAINT_EXCLUSION = 'x',
};

/* The access method named by USING. The format of the entries depends on enum term_kind instead. */
enum index_method {
    METHOD_BTREE,
    METHOD_HASH,
    METHOD_GIST,
    METHOD_GIN,
    METHOD_BRIN,
    METHOD_SPGIST,
    METHOD_HNSW,
    METHOD_IVFFLAT,
    METHOD_COUNT
};

/* Which terms an inverted index extracts from the values of a key part (table/terms.h). Stored. */
enum term_kind {
    TERMS_ORDERED, /* the index is not inverted */
    TERMS_NONE,
    TERMS_SCALAR,
    TERMS_ARRAY,
    TERMS_JSONB,
    TERMS_JSONB_PATH,
    TERMS_TSVECTOR,
    TERMS_TRIGRAM,
    TERMS_HSTORE,
    TERMS_RANGE,
    TERMS_NETWORK,
    TERMS_SHAPE,
    /* A vector index (table/vector/store.h), by its metric. A row's term is its leaf. */
    TERMS_VECTOR_L2,
    TERMS_VECTOR_PRODUCT,
    TERMS_VECTOR_COSINE,
    TERMS_VECTOR_L1,
    TERMS_COUNT
};

struct index_part {
    int16_t        column;          /* column number; 0: an expression */
    const char    *expression_text; /* when column is 0 */
    const char    *name; /* pg_attribute.attname of the part; NULL: the column's, "expr" */
    uint32_t       type;
    bool           descending;
    bool           nulls_first;
    /* As written in CREATE INDEX, for printing: each orders by code point. */
    uint32_t       collation;      /* 0: the column's */
    const char    *operator_class; /* NULL: the type's default */
    const char    *class_options;  /* as index_desc.options_text */
    enum term_kind terms;
    uint32_t       exclusion_operator; /* WITH of an exclusion constraint; 0: none */
};

/* The states of an index during an online build, from last to first. Only PUBLIC indexes are
 * read. */
enum index_state {
    INDEX_PUBLIC,
    INDEX_WRITE_ONLY, /* maintained by writers; entries may be missing or stale */
    INDEX_LOGGED,     /* not maintained; writers record their rows in the change log */
};

struct index_desc {
    uint32_t          oid;    /* pg_class.oid of the index */
    uint32_t          key_id; /* /table/<storage_id>/<key_id>/...: the index's key prefix; from 1 */
    const char       *name;
    bool              unique, primary;
    bool              nulls_not_distinct;
    enum index_state  state;
    size_t            part_count;
    struct index_part parts[INDEX_KEY_PARTS_MAX];
    size_t            include_count; /* INCLUDE columns, stored in the entry */
    int16_t           include[INDEX_KEY_PARTS_MAX];
    const char       *predicate_text; /* partial index; NULL: none */
    enum index_method method;
    /* The exclusion constraint or deferrable key that writers enforce by searching this index for
     * conflicts (table/table_exclusion.h); 0: none. Such an index is neither `unique` nor
     * `primary`. */
    enum constraint_kind         enforces;
    /* In the locale C, its expressions treat only ASCII characters as letters. False for indexes
     * built by release 0.1.0. Until REINDEX these keep their old semantics, and are not used by
     * queries with other semantics. */
    bool                         heeds_locale_c;
    /* It stores sort keys for records that have a field with a nondeterministic collation. False
     * for indexes built at cluster version 2 or below, which store bytes until REINDEX. */
    bool                         collates_fields;
    /* The versions of the libraries that it was built with (table/index_versions.h); NULL:
     * unknown. */
    const char                  *versions;
    /* The settings for its expressions (bind/fixed_context.h); NULL: none. In indexes[0], those for
     * the partition key, or for the query of a materialized view. */
    const char                  *context;
    /* The ICU locale that the default collation had when the index was built, and the version of
     * its collator. Both are NULL if that collation was bytewise. */
    const char                  *locale, *collator_version;
    uint32_t                     shard_count; /* range/shard.h; 0: the keys have no shard */
    const char                  *zone; /* CONFIGURE ZONE: cluster/zones/zone_rule.h; NULL: none */
    uint32_t                     parent_oid;    /* the index that it is a partition of; 0: none */
    bool                         is_incomplete; /* some partition of its table lacks it */
    const char                  *options_text;  /* WITH (...): "name=value,..."; NULL: none */
    const char                  *comment;
    const struct unknown_fields *unknown;
};

static inline bool index_is_inverted(const struct index_desc *x)
{
    return x->part_count > 0 && x->parts[0].terms != TERMS_ORDERED;
}

/* Such an index is inverted too: it has no order, and covers no column. */
static inline bool index_is_vector(const struct index_desc *x)
{
    return x->part_count > 0 && x->parts[0].terms >= TERMS_VECTOR_L2 &&
           x->parts[0].terms <= TERMS_VECTOR_L1;
}

/* Whether conditions can search it for terms. */
static inline bool index_has_terms(const struct index_desc *x)
{
    return index_is_inverted(x) && !index_is_vector(x);
}

/* In SQL terms, so the index of a deferrable primary key counts too. */
static inline bool index_is_primary_key(const struct index_desc *x)
{
    return x->primary || x->enforces == CONSTRAINT_PRIMARY;
}

static inline bool index_is_unique_key(const struct index_desc *x)
{
    return x->unique || x->enforces == CONSTRAINT_PRIMARY || x->enforces == CONSTRAINT_UNIQUE;
}

/* Whether a constraint of this kind has its own index, which shares its name. */
static inline bool constraint_owns_index(enum constraint_kind kind)
{
    return kind != CONSTRAINT_CHECK && kind != CONSTRAINT_FOREIGN;
}

/* pg_constraint.confupdtype and confdeltype. */
enum fk_action {
    FK_NO_ACTION = 'a',
    FK_RESTRICT = 'r',
    FK_CASCADE = 'c',
    FK_SET_NULL = 'n',
    FK_SET_DEFAULT = 'd',
};

struct constraint_desc {
    uint32_t             oid;
    enum constraint_kind kind;
    const char          *name;
    size_t               column_count;
    int16_t              columns[INDEX_KEY_PARTS_MAX];
    uint32_t             index_oid; /* of a key; for a foreign key, the referenced index */
    const char          *check_text;
    const char          *context; /* in which stored rows are validated: bind/fixed_context.h */
    bool                 deferrable, initially_deferred, validated;
    bool                 no_inherit;
    uint32_t             inherit_count;     /* as that of a column */
    bool                 is_only_inherited; /* likewise */
    uint32_t             parent_oid;        /* its parent in the partitioned table; 0: none */
    bool     is_unfinished; /* its job may still fail: enforced, but hidden from the catalogs */
    /* foreign */
    uint32_t ref_table_oid;
    int16_t  ref_columns[INDEX_KEY_PARTS_MAX]; /* column_count of them */
    enum fk_action on_delete, on_update;
    size_t         on_delete_set_count;
    int16_t        on_delete_set[INDEX_KEY_PARTS_MAX]; /* SET NULL (a, b); none: all */
    bool           match_full;
    bool           is_disabled; /* DISABLE TRIGGER ALL: not checked on writes to this table */
    const char    *comment;
    const struct unknown_fields *unknown;
};

/* A foreign key of another table that references this one. */
struct inbound_fk {
    uint32_t table_oid;
    uint32_t constraint_oid;
    bool     is_disabled; /* as constraint_desc.is_disabled, for this side */
};

struct sequence_desc {
    uint32_t type; /* int2, int4, int8 */
    int64_t  start, increment, min, max, cache;
    bool     cycle;
    int64_t  first;           /* the first value of this storage_id: start, or the RESTART value */
    uint32_t owner_table_oid; /* OWNED BY; 0: none */
    int16_t  owner_column;
};

/* A relation, or one column of it, that a view reads. */
struct relation_dependency {
    uint32_t table_oid;
    int16_t  column; /* 0: the relation as a whole */
};

/* The names that a view's text uses for a relation and for its columns, by column number (NULL:
 * dropped). With this mapping, a rename does not have to change the text. */
struct view_source {
    uint32_t     oid;
    const char  *schema, *name;
    size_t       column_count;
    const char **columns;
};

enum { TRUNCATED_CASCADE = 1, TRUNCATED_RESTART_IDENTITY = 2 }; /* stored */

enum on_commit { ON_COMMIT_PRESERVE, ON_COMMIT_DELETE_ROWS, ON_COMMIT_DROP };

/* Stored. It applies only in a database with regions (catalog/placement/placement.h). */
enum table_locality { LOCALITY_BY_TABLE, LOCALITY_GLOBAL, LOCALITY_BY_ROW, LOCALITY_COUNT };

/* Stored; the letters are those of pg_partitioned_table.partstrat. */
enum partition_strategy {
    PARTITION_NONE = 0,
    PARTITION_HASH = 'h',
    PARTITION_LIST = 'l',
    PARTITION_RANGE = 'r',
};

/* The partition key and bounds of a partitioned table. catalog/partition.h decodes the entries. */
struct partitioning {
    enum partition_strategy  strategy;
    size_t                   part_count;
    /* Each part has a column or expression, a type, an operator class, and a collation if that
     * differs from the column's or expression's. */
    const struct index_part *parts;
    uint32_t                 default_oid; /* the default partition; 0: none */
    size_t                   entry_count;
    const uint32_t          *entry_oids; /* the partition of each entry */
    const uint32_t          *entry_ends; /* where each ends in `entries` */
    slice                    entries;
};

/* A table's position in its inheritance tree (catalog/partition.h). All zero if it is in none. */
struct hierarchy {
    size_t              parent_count, child_count;
    const uint32_t     *parents;  /* in the order of INHERITS; a partition has one */
    const uint32_t     *children; /* by OID; partitions by bound, with the default one last */
    bool                is_partition;
    slice               bound; /* of a partition; empty: DEFAULT */
    struct partitioning partitioning;
};

struct policy_desc;   /* catalog/policy.h */
struct rule_desc;     /* catalog/rule.h */
struct trigger_desc;  /* catalog/trigger.h */
struct virtual_table; /* catalog/builtin/virtual.h: rows generated on demand */

struct table_desc {
    uint32_t            oid;
    uint64_t            version;
    enum relation_kind  kind;
    const char         *name;
    uint32_t            schema_oid;
    uint32_t            database_oid;
    uint32_t            owner_oid;
    const char         *comment;
    bool                is_temporary; /* in a temporary schema: catalog/temporary.h */
    bool                is_unlogged;  /* it is stored like any other, but never published */
    /* CREATE UNLOGGED TABLE before cluster version 6: it is logged once it has a replica identity,
     * because subscribers may rely on it. */
    bool                is_unlogged_without_key;
    bool                is_internal; /* it stores large objects, and only a superuser can use it */
    enum on_commit      on_commit;
    bool                is_unpopulated; /* a materialized view WITH NO DATA */
    /* pg_class.relreplident (0: the default), and the indexes that ALTER TABLE named. */
    char                replica_identity;
    uint32_t            replica_index_oid, cluster_index_oid;
    /* The key prefix of the table's data. TRUNCATE and table rewrites allocate a new one. */
    uint64_t            storage_id;
    /* Written by cluster version 4: they tell why the storage changed. Only TRUNCATE sets the first
     * two. UNDROP sets the third to the last committed storage_id before the drop, or to
     * UINT64_MAX. */
    uint32_t            truncate_count;
    uint8_t             truncate_options; /* of the last TRUNCATE: TRUNCATED_... */
    uint64_t            undropped_storage_id;
    uint32_t            late_write_count;             /* commits; see replication/version4.h */
    uint64_t            converted_from, converted_to; /* storage ids; see table_is_converted() */
    size_t              column_count; /* dropped ones included; columns[i].number == i + 1 */
    struct column_desc *columns;
    /* For tables, indexes[0] is the primary index. It stores the rows and has key_id 1. Without a
     * primary key, its key is a hidden int8, the row id, and `has_row_id` is set. That index has no
     * OID, name or parts, is not `primary`, and does not appear in pg_index. */
    bool                has_row_id;
    uint32_t            next_key_id;     /* for the next index; never reused */
    uint64_t            job;             /* the running online schema change; 0: none */
    uint32_t            log_key_id;      /* key_id of that job's change log; 0: none */
    bool                is_being_copied; /* by that job: writers log every row */
    size_t              index_count;
    struct index_desc  *indexes;
    size_t              constraint_count;
    struct constraint_desc     *constraints;
    size_t                      inbound_count;
    struct inbound_fk          *inbound;
    const char                 *view_text; /* views: the SELECT, names qualified */
    /* Views of older releases have no sources. Their text is stored again before anything that it
     * names is renamed. */
    size_t                      source_count;
    struct view_source         *sources;
    size_t                      depends_count;
    struct relation_dependency *depends; /* views: what they read, for DROP ... CASCADE */
    const struct acl           *acl;
    const struct acl           *type_acl; /* of its row type */
    uint32_t                of_type; /* CREATE TABLE ... OF: the relation of that type; 0: none */
    bool                    row_security, forces_row_security;
    size_t                  policy_count;
    struct policy_desc     *policies; /* sorted by name */
    size_t                  rule_count;
    const struct rule_desc *rules; /* sorted by name */
    size_t                  trigger_count;
    const struct trigger_desc   *triggers; /* sorted by name */
    size_t                       option_count;
    const char                 **options; /* name=value, as in pg_class.reloptions */
    enum table_locality          locality;
    const char                  *home_region; /* REGIONAL BY TABLE IN; NULL: the primary region */
    const char                  *zone;        /* as that of an index */
    /* REGIONAL BY ROW: the column that partitions all indexes by region (table/table_regions.h),
     * and its allowed values, formatted like database_desc.regions. Other tables have 0 and
     * NULL. */
    int16_t                      region_column;
    const char                  *regions;
    struct hierarchy             hierarchy;
    /* For sequences. The current value is stored under the storage_id. */
    struct sequence_desc         sequence;
    /* Set if the rows are generated on demand: pg_catalog, information_schema and sequences. NULL
     * for stored tables. */
    const struct virtual_table  *virtual_table;
    const struct unknown_fields *unknown;
};

/* Whether a schema change alone has derived its storage from that of `before`. That transaction has
 * not written to the table since its first schema change. */
static inline bool table_is_converted(const struct table_desc *t, const struct table_desc *before)
{
    return t->converted_from == before->storage_id && t->converted_to == t->storage_id;
}

/* A materialized view is a table that has a view_text. Only REFRESH writes its rows. */
static inline bool relation_is_materialized(const struct table_desc *t)
{
    return t->kind == RELATION_TABLE && t->view_text != NULL;
}

/* A partitioned table has storage and indexes like any other table, but they stay empty. */
static inline bool table_is_partitioned(const struct table_desc *t)
{
    return t->hierarchy.partitioning.strategy != PARTITION_NONE;
}

/* Whether it is partitioned, or has a parent or a child. */
static inline bool table_is_in_hierarchy(const struct table_desc *t)
{
    return table_is_partitioned(t) || t->hierarchy.parent_count + t->hierarchy.child_count > 0;
}

static inline bool table_has_parent(const struct table_desc *t, uint32_t oid)
{
    return u32s_contain(t->hierarchy.parents, t->hierarchy.parent_count, oid);
}

/* Whether the table has a foreign key, or is the target of one. */
static inline bool table_has_foreign_keys(const struct table_desc *t)
{
    bool has = t->inbound_count > 0;

    for (size_t i = 0; i < t->constraint_count; i++)
        has |= t->constraints[i].kind == CONSTRAINT_FOREIGN;
    return has;
}

/* The name of an index column, before duplicates are numbered. */
static inline const char *index_part_name(const struct table_desc *t, const struct index_part *p)
{
    if (p->name != NULL)
        return p->name;
    return p->column != 0 ? t->columns[p->column - 1].name : "expr";
}

/* The position of the index in t->indexes, or t->index_count if it is not found. */
static inline size_t table_index_position(const struct table_desc *t, uint32_t oid)
{
    size_t i = 0;

    while (i < t->index_count && t->indexes[i].oid != oid)
        i++;
    return i;
}

/* ---- schemas, databases, roles ---- */

struct schema_desc {
    uint32_t                     oid;
    uint32_t                     database_oid;
    const char                  *name;
    bool                         is_temporary;
    uint64_t                     node_id; /* of the session that owns a temporary schema */
    uint32_t                     owner_oid;
    const char                  *comment;
    const struct acl            *acl;
    const struct unknown_fields *unknown;
};

/* Users cannot create a schema of this name. pg_catalog does not list it or its tables. */
#define LARGE_OBJECT_SCHEMA "pg_large_objects"

static inline bool schema_is_internal(const struct schema_desc *s)
{
    return strcmp(s->name, LARGE_OBJECT_SCHEMA) == 0;
}

/* ALTER ROLE ... SET and ALTER DATABASE ... SET: the initial settings of new sessions. */
struct stored_setting {
    uint32_t    database_oid; /* 0: in all databases */
    const char *name, *value;
};

/* The database_oid that marks ALTER ROLE ALL SET among the settings of the bootstrap role. */
#define STORED_FOR_EVERYBODY UINT32_MAX

struct stored_settings {
    size_t                       count;
    const struct stored_setting *items;
};

/* The value that is stored for exactly this database_oid, or `otherwise`. */
static inline const char *stored_setting_find(const struct stored_settings *settings,
                                              uint32_t database_oid, const char *name,
                                              const char *otherwise)
{
    for (size_t i = 0; i < settings->count; i++)
        if (settings->items[i].database_oid == database_oid &&
            strcmp(settings->items[i].name, name) == 0)
            return settings->items[i].value;
    return otherwise;
}

struct database_desc {
    uint32_t                     oid;
    const char                  *name;
    uint32_t                     owner_oid;
    const char                  *comment;
    const struct acl            *acl;
    struct acl_entries           entries;
    struct stored_settings       settings;
    bool                         has_connection_limit;
    int32_t                      connection_limit;
    bool                         refuses_connections; /* ALLOW_CONNECTIONS false */
    bool                         is_template;
    bool                         is_sql_ascii;               /* the encoding; false: UTF8 */
    bool                         has_c_collate, has_c_ctype; /* C instead of C.UTF-8 */
    /* The second is the newest that it has ever had. Its contents and their history may need that
     * one, and so the cluster does too: database_traits.h. */
    enum dialect                 dialect, newest_dialect;
    /* The ICU locale of the default collation, and pg_database.datcollversion. Both are NULL if the
     * default collation is bytewise. */
    const char                  *locale, *collator_version;
    /* See catalog/placement/placement.h. Both strings are NULL in a database without regions. */
    const char                  *primary_region;
    const char                  *regions; /* sorted and comma-separated */
    bool                         survives_region, is_restricted;
    const char                  *zone;       /* as that of an index */
    uint32_t                     tenant_oid; /* read it through tenant.h */
    bool                         has_slots;  /* only replication/inline_log.h changes it */
    bool                         is_standby; /* replication/standby.h */
    const struct unknown_fields *unknown;
};

/* Stored. A membership of the dialect 15 follows the INHERIT attribute of its member. */
enum inheritance { INHERITS_BY_MEMBER, INHERITS_ALWAYS, INHERITS_NEVER };

struct membership {
    uint32_t         role, grantor; /* the grantor may have been dropped */
    bool             is_admin;
    bool             refuses_set; /* WITH SET FALSE */
    enum inheritance inheritance;
};

struct role_desc {
    uint32_t    oid;
    const char *name;
    bool        superuser, can_login, create_db, create_role, inherit, replication, bypass_rls;
    int32_t     connection_limit; /* -1: none */
    const char *verifier;         /* SCRAM-SHA-256 verifier of the password; NULL: none */
    const char *valid_until;      /* timestamptz as text; NULL: no expiry */
    const char *comment;
    bool        needs_admin; /* SINCE_17_CREATEROLE applies to changes of it, and by it */
    size_t      membership_count;
    const struct membership     *memberships; /* the roles that it is a member of */
    struct stored_settings       settings;
    struct acl_entries           entries;      /* only the bootstrap role has any */
    uint32_t                     tenant_oid;   /* read it through tenant.h */
    uint32_t                     original_oid; /* of a tenant's owner before any restore; or 0 */
    /* For standbys (ddl/standby/roles.c). The first identifies the role in all clusters; 0: this is
     * the original. The others are the position and the cluster of the last change that it has
     * followed. */
    uint64_t                     lineage, followed_lsn, followed_cluster;
    const struct unknown_fields *unknown;
};

static inline bool membership_inherits(const struct role_desc *member, const struct membership *m)
{
    return m->inheritance == INHERITS_BY_MEMBER ? member->inherit
                                                : m->inheritance == INHERITS_ALWAYS;
}

/* Whether it has ADMIN OPTION on `role` by a membership of its own. */
static inline bool role_has_admin(const struct role_desc *r, uint32_t role)
{
    for (size_t i = 0; i < r->membership_count; i++)
        if (r->memberships[i].role == role && r->memberships[i].is_admin)
            return true;
    return false;
}

/* OIDs that are the same in every cluster. */
enum {
    OID_DATABASE_TEMPLATE1 = 1,
    OID_DATABASE_TEMPLATE0 = 4, /* has no descriptor: database_traits.h */
    OID_DATABASE_BOOTSTRAP = 7, /* named after the bootstrap role: psql's default */
    OID_SCHEMA_PG_CATALOG = 11,
    OID_SCHEMA_PUBLIC = 2200,
    OID_SCHEMA_INFORMATION = 13000,
    OID_ROLE_PUBLIC = 0,
    OID_ROLE_POSTGRES = 9, /* unless that is the bootstrap role's name */
    OID_ROLE_BOOTSTRAP = 10,
    OID_ROLE_MONITOR = 3373,
    OID_ROLE_READ_ALL_SETTINGS = 3374,
    OID_ROLE_READ_ALL_STATS = 3375,
    OID_ROLE_STAT_SCAN_TABLES = 3377,
    OID_ROLE_SIGNAL_BACKEND = 4200,
    OID_ROLE_CHECKPOINT = 4544,
    OID_ROLE_USE_RESERVED_CONNECTIONS = 4550,
    OID_ROLE_READ_SERVER_FILES = 4569,
    OID_ROLE_WRITE_SERVER_FILES = 4570,
    OID_ROLE_EXECUTE_SERVER_PROGRAM = 4571,
    OID_ROLE_DATABASE_OWNER = 6171,
    OID_ROLE_READ_ALL_DATA = 6181,
    OID_ROLE_WRITE_ALL_DATA = 6182,
    OID_ROLE_CREATE_SUBSCRIPTION = 6304,
    OID_ROLE_MAINTAIN = 6337,
    OID_LANGUAGE_SQL = 14,
    OID_TABLESPACE_DEFAULT = 1663,
    OID_TABLESPACE_GLOBAL = 1664,
    OID_COLLATION_DEFAULT = 100,
    OID_COLLATION_C = 950,
    OID_COLLATION_POSIX = 951,
    OID_FIRST_USER = 16384,
};

/* pg_monitor and similar roles. They are built in and immutable. */
static inline bool role_is_predefined(uint32_t oid)
{
    return oid > OID_ROLE_BOOTSTRAP && oid < OID_FIRST_USER;
}

static inline bool role_is_since_17(uint32_t oid)
{
    return oid == OID_ROLE_MAINTAIN || oid == OID_ROLE_CREATE_SUBSCRIPTION ||
           oid == OID_ROLE_USE_RESERVED_CONNECTIONS;
}

#endif
