/* The entries that statements leave in the audit log: their class, objects, shape and outcome. An
 * error message may quote a value, so only those of refusals are recorded. */
#include "base/utf8.h"
#include "sql/bind/authorize.h"
#include "sql/ddl/ddl.h"
#include "sql/parse/fingerprint.h"
#include "sql/parse/names.h"
#include "sql/session/session_internal.h"

enum { SHAPE_SIZE_MAX = 2000, OBJECTS_SIZE_MAX = 2000, PARSE_SIZE_MAX = 256 << 10 };

/* ---- which classes ---- */

static unsigned classes_of_role(const struct catalog_view *v, uint32_t oid)
{
    const struct role_desc *role = catalog_peek_role(v, oid);
    unsigned                classes = 0;

    if (role != NULL && role->settings.count > 0) /* a newer node may know more classes */
        st_clear(audit_classes_parse(role_setting(role, SETTING_AUDIT), &classes));
    return classes;
}

/* The role is noted now: after an error, SET LOCAL ROLE is undone before the entry is made. */
static void add_classes(struct sql_session *s, unsigned classes)
{
    if (s->audit.classes == 0 && classes != 0)
        memcpy(s->audit.role, s->identity.user, sizeof s->audit.role);
    s->audit.classes |= classes;
}

void audited_follow(struct sql_session *s, const struct catalog_view *v)
{
    s->audit.of_roles = classes_of_role(v, s->identity.login_oid);
    if (s->context.user_oid != s->identity.login_oid)
        s->audit.of_roles |= classes_of_role(v, s->context.session_user_oid) |
                             classes_of_role(v, s->context.user_oid);
    add_classes(s, s->audit.of_roles);
}

unsigned session_audit_classes(const struct sql_session *s)
{
    return s->audit.of_roles | audit_classes(s->server->options.audit);
}

void audited_begin(struct sql_session *s)
{
    s->audit.classes = s->audit.of_plans = 0;
    buf_reset(&s->audit.objects);
    buf_reset(&s->audit.shape);
    add_classes(s, session_audit_classes(s));
}

status audited_admit(const struct sql_session *s, const PgQuery__Node *node)
{
    const unsigned elsewhere =
        BIT(AUDIT_CLASS_LOGIN) | BIT(AUDIT_CLASS_CONTROL) | BIT(AUDIT_CLASS_REFUSED);

    if ((s->audit.classes & ~elsewhere) == 0 || s->identity.is_superuser ||
        statement_ends_transaction(node))
        return STATUS_OK;
    return audit_check_room(s->server->options.audit);
}

/* ---- what a statement has used ---- */

static void add_object(void *ctx, const char *name)
{
    struct buf *list = ctx;
    size_t      size = strlen(name);

    if (list->size >= OBJECTS_SIZE_MAX)
        return;
    for (const char *all = buf_cstr(list), *at = all; size > 0 && (at = strstr(at, name)) != NULL;
         at++)
        if ((at == all || at[-1] == ' ') && (at[size] == '\0' || at[size] == ','))
            return;
    buf_printf(list, "%s%s", list->size > 0 ? ", " : "", name);
}

void audited_note_plan(struct sql_session *s, const struct prepared *p)
{
    const struct query_access *access = p->planned != NULL ? p->planned->query->access : NULL;

    if (access == NULL || replay_is_running(s))
        return;
    if (p->planned->target_oid != 0)
        s->audit.of_plans |= BIT(AUDIT_CLASS_WRITE);
    if (p->has_rows || access->count > 1)
        s->audit.of_plans |= BIT(AUDIT_CLASS_READ);
    for (size_t i = 0; i < access->count; i++) {
        const struct relation_access *r = &access->relations[i];
        const struct schema_desc     *schema = catalog_peek_schema(s->view, r->schema_oid);

        add_object(&s->audit.objects, schema != NULL
                                          ? arena_printf(s->scratch, "%s.%s", schema->name, r->name)
                                          : r->name);
    }
}

void audited_note_prepared(struct sql_session *s, const struct prepared *p)
{
    buf_reset(&s->audit.shape);
    fingerprint(p->text, SHAPE_SIZE_MAX, &s->audit.shape);
    audited_note_plan(s, p);
}

/* ---- the class of a statement ---- */

static bool changes_access(const PgQuery__AlterTableStmt *stmt)
{
    for (size_t i = 0; i < stmt->n_cmds; i++) {
        switch (stmt->cmds[i]->alter_table_cmd->subtype) {
        case PG_QUERY__ALTER_TABLE_TYPE__AT_ChangeOwner:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_EnableRowSecurity:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_DisableRowSecurity:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_ForceRowSecurity:
        case PG_QUERY__ALTER_TABLE_TYPE__AT_NoForceRowSecurity:
            return true;
        default:
            break;
        }
    }
    return false;
}

static bool is_of_access(PgQuery__ObjectType type)
{
    return type == PG_QUERY__OBJECT_TYPE__OBJECT_ROLE ||
           type == PG_QUERY__OBJECT_TYPE__OBJECT_POLICY;
}

static bool sets_role(const PgQuery__VariableSetStmt *stmt)
{
    int id = setting_find(slice_cstr(stmt->name));

    return id == SETTING_ROLE || id == SETTING_SESSION_AUTHORIZATION;
}

/* A statement may be of several; 0: of none in particular. */
static unsigned classes_of(const PgQuery__Node *node)
{
    const unsigned role = BIT(AUDIT_CLASS_ROLE), ddl = BIT(AUDIT_CLASS_DDL),
                   write = BIT(AUDIT_CLASS_WRITE), read = BIT(AUDIT_CLASS_READ);

    switch (node->node_case) {
    case PG_QUERY__NODE__NODE_SELECT_STMT:
        return statement_is_plannable(node) ? read : ddl | read;
    case PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT:
        return ddl | read;
    case PG_QUERY__NODE__NODE_INSERT_STMT:
    case PG_QUERY__NODE__NODE_UPDATE_STMT:
    case PG_QUERY__NODE__NODE_DELETE_STMT:
    case PG_QUERY__NODE__NODE_TRUNCATE_STMT:
        return write;
    case PG_QUERY__NODE__NODE_COPY_STMT:
        return node->copy_stmt->is_from ? write : read;
    case PG_QUERY__NODE__NODE_VARIABLE_SET_STMT:
        return sets_role(node->variable_set_stmt) ? role : 0;
    case PG_QUERY__NODE__NODE_CREATE_ROLE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_ROLE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_ROLE_SET_STMT:
    case PG_QUERY__NODE__NODE_DROP_ROLE_STMT:
    case PG_QUERY__NODE__NODE_GRANT_STMT:
    case PG_QUERY__NODE__NODE_GRANT_ROLE_STMT:
    case PG_QUERY__NODE__NODE_ALTER_DEFAULT_PRIVILEGES_STMT:
    case PG_QUERY__NODE__NODE_REASSIGN_OWNED_STMT:
        return role;
    case PG_QUERY__NODE__NODE_DROP_OWNED_STMT:
    case PG_QUERY__NODE__NODE_ALTER_OWNER_STMT:
    case PG_QUERY__NODE__NODE_CREATE_POLICY_STMT:
    case PG_QUERY__NODE__NODE_ALTER_POLICY_STMT:
        return role | ddl;
    case PG_QUERY__NODE__NODE_CREATE_SCHEMA_STMT: /* it may contain GRANT */
        return node->create_schema_stmt->n_schema_elts > 0 ? role | ddl : ddl;
    case PG_QUERY__NODE__NODE_ALTER_TABLE_STMT:
        return changes_access(node->alter_table_stmt) ? role | ddl : ddl;
    case PG_QUERY__NODE__NODE_DROP_STMT:
        return is_of_access(node->drop_stmt->remove_type) ? role | ddl : ddl;
    case PG_QUERY__NODE__NODE_RENAME_STMT:
        return is_of_access(node->rename_stmt->rename_type) ? role | ddl : ddl;
    default:
        return ddl_handles(node) ? ddl : 0;
    }
}

/* The first of the statement's classes that is asked for; if none is, its first. */
static enum audit_class choose_class(unsigned of_statement, unsigned asked)
{
    unsigned         set = (of_statement & asked) != 0 ? of_statement & asked : of_statement;
    enum audit_class c = AUDIT_CLASS_LOGIN;

    while (c < AUDIT_CLASS_OTHER && (set & BIT(c)) == 0)
        c++;
    return c;
}

/* ---- the entry ---- */

/* NULL: the error is no refusal. */
static const char *reason_of(const struct sql_session *s, status st)
{
    if (s->interrupt == INTERRUPT_ROLE_TIME && status_code(st) == ST_CANCELLED)
        return "the time limit of the role is reached";
    switch (status_code(st)) {
    case ST_INSUFFICIENT_PRIVILEGE:
    case ST_CONFIGURATION_LIMIT_EXCEEDED:
        return status_message(st);
    case ST_OUT_OF_MEMORY:
        return strstr(status_message(st), s->usage->account_name) != NULL ? status_message(st)
                                                                          : NULL;
    default:
        return NULL;
    }
}

/* A statement that fails before it has a plan may be known by its text alone. */
static const PgQuery__Node *parse_again(struct sql_session *s, struct arena *a, slice text,
                                        bool *is_sql)
{
    struct parse_result parsed;
    status              st;

    *is_sql = text.size <= PARSE_SIZE_MAX && utf8_is_valid(text, &(size_t){0});
    if (!*is_sql)
        return NULL;
    st = parse_statements(s->server->env, a, text, &parsed);
    *is_sql = st_ok(st);
    st_clear(st);
    return *is_sql && parsed.count > 0 ? parsed.statements[0].node : NULL;
}

void audited_record(struct sql_session *s, const PgQuery__Node *node, slice text, status st)
{
    SCOPED(arena) struct arena *a = NULL;
    struct audited             *x = &s->audit;
    struct audit_event          e = {.user = s->user,
                                     .role = x->role,
                                     .peer = s->client_address,
                                     .database = s->database,
                                     .process_id = s->process_id,
                                     .sqlstate = st_ok(st) ? NULL : status_sqlstate(st),
                                     .reason = reason_of(s, st)};
    bool                        is_sql = true;

    if (node == NULL && !st_ok(st)) {
        a = arena_new(s->heap, NULL);
        node = parse_again(s, a, text, &is_sql);
    }
    e.outcome = st_ok(st) ? AUDIT_ALLOWED : e.reason != NULL ? AUDIT_REFUSED : AUDIT_FAILED;
    e.class = choose_class(x->of_plans | (node != NULL ? classes_of(node) : 0), x->classes);
    if (!audit_is_wanted(x->classes, &e))
        return;
    if (x->objects.size == 0 && node != NULL)
        parse_list_names(s->heap, node, add_object, &x->objects);
    if (x->shape.size == 0 && is_sql) /* in what does not parse, a secret may look like a name */
        fingerprint(text, SHAPE_SIZE_MAX, &x->shape);
    e.objects = buf_cstr(&x->objects);
    e.action = buf_cstr(&x->shape);
    audit_record(s->server->options.audit, &e);
}

void audited_record_error(struct sql_session *s, const PgQuery__Node *node, slice text, status st)
{
    audited_begin(s);
    if (s->audit.classes != 0)
        audited_record(s, node, text, st);
}
