/* lib/sql/session/tenants/tenants.h: what the rest of lib/sql/session calls in this folder. */
#ifndef LINERA_SQL_SESSION_TENANTS_TENANTS_H
#define LINERA_SQL_SESSION_TENANTS_TENANTS_H

#include "sql/catalog/payer.h"
#include "sql/session/monitor/activity.h"
#include "sql/session/session_internal.h"

struct ddl_result;

/* ---- ../limits.c ---- */

/* A setting of the role that identifies a group. Sizes are in bytes; 0: no limit. */
uint64_t           group_limit(const struct role_desc *group, enum setting_id id);
/* The group's state on this server. It stays valid until the same number of releases. */
struct role_usage *usage_acquire(struct sql_server *server, uint32_t oid);
void               usage_release(struct sql_server *server, uint32_t oid);

/* ---- admission.c ---- */

/* WRONG_STATE: the login role's group is suspended. */
status           admission_check(const struct sql_session *s) MUST_CHECK;
/* Call for a new transaction of a session with a weight. Errors: as above, CANCELLED,
 * INSUFFICIENT_RESOURCES. */
status MAY_YIELD admission_enter(struct sql_session *s) MUST_CHECK;

/* ---- disk_quota.c: every refusal is DISK_FULL ---- */

/* The live bytes of the group's committed tables, indexes and definitions, for one replica. */
status MAY_YIELD quota_measure(struct sql_server *server, uint32_t group, uint64_t *size)
    MUST_CHECK;
/* Charge the transaction's further writes to the groups that pay for their storages. */
void             quota_watch_writes(struct sql_session *s);
/* The statement will write to the table. */
void             quota_note_table(struct sql_context *c, const struct table_desc *t);
/* Charge the writes since the last call, and refuse them if they do not fit. */
status MAY_YIELD quota_check(struct sql_context *c) MUST_CHECK;
/* Call these four if s->quota is not NULL. */
void             quota_end_statement(struct sql_session *s);
void             quota_undo_statement(struct sql_session *s);
status MAY_YIELD quota_check_commit(struct sql_session *s) MUST_CHECK;
void             quota_end_transaction(struct sql_session *s);

/* ---- schema_quota.c: call both around each schema change of a session with a group ---- */

/* Returns the mark for the second call. */
size_t           quota_begin_schema_change(struct sql_session *s);
/* Returns `result`, that of the statement, if it is an error. DISK_FULL: the statement adds more
 * than it releases, and that does not fit. */
status MAY_YIELD quota_end_schema_change(struct sql_session *s, size_t mark,
                                         const struct ddl_result *r, status result) MUST_CHECK;

/* ---- history_quota.c ---- */

/* The main function of a fiber of the root server. It ends when it is cancelled. */
void history_quota_main(struct env *env, void *server);

/* ---- privacy.c ---- */

/* Remove what the view's tenant may not see. Locks and snapshots need the sessions. */
void activity_confine(struct catalog_view *v, struct activity *all);

/* ---- usage.c ---- */

/* Add this server's part of the groups' usage. */
void             usage_describe(struct arena *a, struct sql_server *server, Sessions__Answer *m);
void             usage_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                             struct activity *out);
/* A member of struct sql_facts. */
status MAY_YIELD usage_list(struct sql_context *c, struct arena *a, const struct tenant_query *q,
                            struct tenant_info **out, size_t *count) MUST_CHECK;

#endif
