/* Builds a statement's audit log entry: class, objects, normalised text and outcome. An error
 * message may quote a value, so only the messages of denials are recorded. */
#include <stdio.h>

#include "audit/entry.h"
#include "base/utf8.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/parse/fingerprint.h"
#include "sql/parse/names.h"
#include "sql/parse/own_syntax.h"
#include "sql/session/routines.h"
#include "sql/session/session_internal.h"
#include "sql/types/datetime/hlc_value.h"

enum { SHAPE_SIZE_MAX = 2000, PARSE_SIZE_MAX = 256 << 10 };

void audited_init(struct sql_session *s)
{
    hmap_init(&s->audit.objects, s->heap);
    hmap_init(&s->audit.others, s->heap);
    buf_init(&s->audit.shape, s->heap);
    umap_init(&s->audit.last_known, s->heap);
}

void audited_deinit(struct sql_session *s)
{
    hmap_deinit(&s->audit.objects);
    hmap_deinit(&s->audit.others);
    buf_deinit(&s->audit.shape);
    umap_deinit(&s->audit.last_known);
    st_clear(s->audit.skipped);
}

/* ---- which classes ---- */

static unsigned classes_of_role(struct sql_session *s, const struct catalog_view *v, uint32_t oid)
{
    const struct role_desc *role = catalog_peek_role(v, oid);
    struct umap            *known = &s->audit.last_known;
    unsigned                classes = 0;

    if (role == NULL)
        return (unsigned)(uintptr_t)umap_get(known, oid);
    if (role->settings.count > 0) /* a newer node may know more classes */
        st_clear(audit_classes_parse(role_setting(role, SETTING_AUDIT), &classes));
    if (classes != 0)
        umap_put(known, oid, (void *)(uintptr_t)classes);
    else if (umap_count(known) > 0)
        umap_remove(known, oid);
    return classes;
}

/* Record the role now: after an error, SET LOCAL ROLE is undone before the entry is written. */
static void add_classes(struct sql_session *s, unsigned classes)
{
    if (s->audit.classes == 0 && classes != 0)
        memcpy(s->audit.role, s->identity.user, sizeof s->audit.role);
    s->audit.classes |= classes;
}

void audited_follow(struct sql_session *s, const struct catalog_view *v)
{
    s->audit.of_roles = classes_of_role(s, v, s->identity.login_oid);
    if (s->context.user_oid != s->identity.login_oid)
        s->audit.of_roles |= classes_of_role(s, v, s->context.session_user_oid) |
                             classes_of_role(s, v, s->context.user_oid);
    add_classes(s, s->audit.of_roles);
}

unsigned session_audit_classes(const struct sql_session *s)
{
    return s->audit.of_roles | audit_classes(s->server->options.audit);
}

/* Shrinks the set, so that a session does not keep the memory of one large statement. */
static void clear_names(struct hmap *names)
{
    enum { NAMES_KEPT = 64 };
    struct heap *heap = names->heap;

    if (hmap_count(names) > NAMES_KEPT) {
        hmap_deinit(names);
        hmap_init(names, heap);
    } else if (hmap_count(names) > 0) {
        hmap_reset(names);
    }
}

void audited_begin(struct sql_session *s)
{
    struct audited *x = &s->audit;

    if (x->classes != 0) {
        clear_names(&x->objects);
        clear_names(&x->others);
        buf_reset(&x->shape);
        st_clear(x->skipped);
        x->skipped = STATUS_OK;
    }
    x->classes = x->of_plans = x->of_effects = 0;
    add_classes(s, session_audit_classes(s));
}

status audited_admit(const struct sql_session *s, const PgQuery__Node *node)
{
    const unsigned elsewhere =
        BIT(AUDIT_CLASS_LOGIN) | BIT(AUDIT_CLASS_CONTROL) | BIT(AUDIT_CLASS_REFUSED);

    if ((s->audit.classes & ~elsewhere) == 0 || s->identity.is_superuser ||
        statement_ends_transaction(node))
        return STATUS_OK;
    return audit_check_space(s->server->options.audit);
}

/* ---- what a statement has used ---- */

static void add_object(void *names, const char *name)
{
    hmap_put(names, slice_cstr(name), names);
}

static void add_relation(const struct sql_session *s, struct hmap *names, uint32_t schema_oid,
                         const char *name)
{
    const struct schema_desc *schema = catalog_peek_schema(s->view, schema_oid);
    char                      both[256];

    snprintf(both, sizeof both, "%s%s%s", schema != NULL ? schema->name : "",
             schema != NULL ? "." : "", name);
    add_object(names, both);
}

static bool is_noting(const struct sql_session *s)
{
    return s->audit.classes != 0 && !replay_is_running(s);
}

void audited_note_relation(struct sql_context *c, uint32_t oid, bool is_write)
{
    struct sql_session      *s = c->session;
    const struct table_desc *t;

    if (!is_noting(s))
        return;
    s->audit.of_effects |= BIT(is_write ? AUDIT_CLASS_WRITE : AUDIT_CLASS_READ);
    if (catalog_view_is_historical(c->catalog))
        s->audit.of_effects |= BIT(AUDIT_CLASS_HISTORY);
    t = catalog_peek_table(s->view, oid);
    if (t != NULL)
        add_relation(s, &s->audit.others, t->schema_oid, t->name);
}

void audited_note_nested(struct sql_session *s, const PgQuery__Node *node)
{
    unsigned classes = statement_kind(node)->audit;

    if (!is_noting(s))
        return;
    s->audit.of_effects |= classes;
    if ((classes & ~BIT(AUDIT_CLASS_OTHER)) != 0)
        parse_list_names(s->heap, node, add_object, &s->audit.others);
}

void audited_note_skipped(struct sql_session *s, status warning)
{
    if (is_noting(s) && st_ok(s->audit.skipped))
        s->audit.skipped = status_new(ST_INSUFFICIENT_PRIVILEGE, "%s", status_message(warning));
}

void audited_note_identity(struct sql_session *s, enum setting_id id, status st)
{
    if (!s->open)
        audited_begin(s);
    if (!is_noting(s))
        return;
    s->audit.of_effects |= BIT(AUDIT_CLASS_ROLE);
    if (st_ok(st))
        add_object(&s->audit.others, s->identity.user);
    if (s->open)
        return;
    buf_printf(&s->audit.shape, "set %s at login", setting_def_at(id)->name);
    audited_record(s, NULL, SLICE_EMPTY, st);
}

/* Record the read timestamp: the entry's text has no literals, and the time may come from a
 * setting. */
static void note_past(struct sql_session *s)
{
    s->audit.of_plans |= BIT(AUDIT_CLASS_HISTORY);
    add_object(&s->audit.others, arena_printf(s->scratch, "as of %s",
                                              hlc_to_text(s->scratch, s->historical.entered->ts)));
}

void audited_note_plan(struct sql_session *s, const struct prepared *p)
{
    const struct query_access *access = p->planned != NULL ? p->planned->query->access : NULL;

    if (access == NULL || replay_is_running(s))
        return;
    if (access->writes)
        s->audit.of_plans |= BIT(AUDIT_CLASS_WRITE);
    if (own_syntax_is(p->node, OWN_PURGE)) /* also within EXECUTE or EXPLAIN */
        s->audit.of_plans |= BIT(AUDIT_CLASS_HISTORY);
    if (s->historical.entered != NULL)
        note_past(s);
    if (p->has_rows || access->count > 1)
        s->audit.of_plans |= BIT(AUDIT_CLASS_READ);
    for (size_t i = 0; i < access->count; i++)
        add_relation(s, &s->audit.objects, access->relations[i].schema_oid,
                     access->relations[i].name);
}

void audited_note_prepared(struct sql_session *s, const struct prepared *p)
{
    buf_reset(&s->audit.shape);
    fingerprint(p->text, SHAPE_SIZE_MAX, &s->audit.shape);
    audited_note_plan(s, p);
}

/* ---- the class of a statement ---- */

/* The first of the statement's classes that is being audited, or else its first class. */
static enum audit_class choose_class(unsigned of_statement, unsigned asked)
{
    unsigned         set = (of_statement & asked) != 0 ? of_statement & asked : of_statement;
    enum audit_class c = AUDIT_CLASS_LOGIN;

    while (c < AUDIT_CLASS_OTHER && (set & BIT(c)) == 0)
        c++;
    return c;
}

/* ---- the entry ---- */

/* NULL: the error is not a denial. */
static const char *reason_of(const struct sql_session *s, status st)
{
    if (st_ok(st))
        return NULL;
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

/* If a statement fails before it has a plan, only its text may be available. */
static const PgQuery__Node *parse_again(struct sql_session *s, struct arena *a, slice text,
                                        bool *is_sql)
{
    struct parse_result parsed;
    status              st;

    *is_sql = text.size <= PARSE_SIZE_MAX && utf8_is_valid(text, &(size_t){0});
    if (!*is_sql)
        return NULL;
    st = parse_statements_in(&s->context, a, text, &parsed);
    *is_sql = st_ok(st);
    st_clear(st);
    return *is_sql && parsed.count > 0 ? parsed.statements[0].node : NULL;
}

/* Names that do not fit into one entry go into further ones, which are otherwise equal. */
static void record_with_objects(struct sql_session *s, struct audit_event e)
{
    SCOPED(buf) struct buf list = {.heap = s->heap};
    size_t                 at = 0, size = 0;
    slice                  name;
    void                  *unused;

    while (hmap_next(&s->audit.others, &at, &name, &unused))
        hmap_put(&s->audit.objects, name, unused);
    for (at = 0; hmap_next(&s->audit.objects, &at, &name, &unused);) {
        size_t more = entry_text_size(name) + strlen(", ");

        if (size > 0 && size + more > ENTRY_TEXT_SIZE_MAX) {
            e.objects = buf_cstr(&list);
            audit_record(s->server->options.audit, &e);
            buf_reset(&list);
            size = 0;
        }
        buf_printf(&list, "%s%.*s", size > 0 ? ", " : "", SLICE_FMT(name));
        size += more;
    }
    e.objects = buf_cstr(&list);
    audit_record(s->server->options.audit, &e);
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
    unsigned                    classes;

    if (node == NULL && !st_ok(st) && text.size > 0) {
        a = arena_new(s->heap, NULL);
        node = parse_again(s, a, text, &is_sql);
    }
    if (st_ok(st) && !st_ok(x->skipped))
        e.reason = status_message(x->skipped);
    e.outcome = e.reason != NULL ? AUDIT_REFUSED : st_ok(st) ? AUDIT_ALLOWED : AUDIT_FAILED;
    classes = x->of_plans | (node != NULL ? statement_kind(node)->audit : 0);
    if (node != NULL && own_syntax_of(node) != NULL &&
        own_syntax_is_about_history(own_syntax_of(node)))
        classes |= BIT(AUDIT_CLASS_HISTORY);
    e.class =
        choose_class((classes != 0 ? classes : BIT(AUDIT_CLASS_OTHER)) | x->of_effects, x->classes);
    if (!audit_is_wanted(x->classes, &e))
        return;
    if (hmap_count(&x->objects) == 0 && node != NULL)
        parse_list_names(s->heap, node, add_object, &x->objects);
    if (x->shape.size == 0 && is_sql) /* in unparsable text, a secret may look like a name */
        fingerprint(text, SHAPE_SIZE_MAX, &x->shape);
    e.action = buf_cstr(&x->shape);
    record_with_objects(s, e);
}

void audited_record_bind_error(struct sql_session *s, const struct prepared *p, status st)
{
    audited_begin(s);
    if (s->audit.classes == 0)
        return;
    if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
        audited_note_plan(s, p);
    audited_record(s, p->node, p->text, st);
}

void audited_record_error(struct sql_session *s, const PgQuery__Node *node, slice text, status st)
{
    audited_begin(s);
    if (s->audit.classes != 0)
        audited_record(s, node, text, st);
}
