/* The plan repeats its examination until nothing changes, because a removal orphans other
 * objects. */
#include "sql/ddl/salvage/salvage.h"

#include "env/env.h"
#include "sql/catalog/named/routine.h"
#include "sql/ddl/salvage/internal.h"

struct walk {
    struct references r;
    struct planner   *p;
    uint32_t          missing;
};

typedef status MAY_YIELD step_fn(struct planner *p);

/* ---- the set and the findings ---- */

struct salvage_object *salvage_add(struct salvage *s, struct descriptor x)
{
    struct salvage_object *o = ARENA_NEW(s->a, struct salvage_object);

    *o = (struct salvage_object){.was = x, .now = x};
    ARENA_GROW(s->a, s->objects, s->object_count, s->object_capacity);
    return s->objects[s->object_count++] = o;
}

struct salvage_object *planner_find(const struct planner *p, enum reference_kind kind, uint32_t oid)
{
    return umap_get(&p->objects, reference_key(kind, oid));
}

void planner_yield(const struct planner *p)
{
    if (env_yield_due(p->s->env))
        env_yield(p->s->env);
}

const char *salvage_noun(enum reference_kind kind)
{
    return kind == REFERENCE_SCHEMA     ? "schema"
           : kind == REFERENCE_DATABASE ? "database"
           : kind == REFERENCE_ROLE     ? "role"
                                        : "object";
}

const char *salvage_describe(struct arena *a, const struct salvage_finding *f)
{
    return arena_printf(a, "%s%s lacks %s %u", f->orphan,
                        f->database != NULL ? arena_printf(a, " in database \"%s\"", f->database)
                                            : "",
                        salvage_noun(f->missing_kind), f->missing);
}

struct salvage_finding *planner_report(struct planner *p, const char *part, const char *name,
                                       uint32_t missing, const char *action)
{
    struct salvage              *s = p->s;
    struct descriptor            x = p->object->was;
    const struct salvage_object *database =
        planner_find(p, REFERENCE_DATABASE, descriptor_database(x));
    const char *noun = x.kind == OBJECT_TABLE         ? relation_noun(x.table)
                       : object_kind_is_named(x.kind) ? named_kind_name(x.kind)
                                                      : salvage_noun(reference_to(x.kind));
    const char *whole = arena_printf(p->a, "%s \"%s\"", noun, descriptor_name(x));

    ARENA_GROW(p->a, s->findings, s->finding_count, s->finding_capacity);
    s->findings[s->finding_count] = (struct salvage_finding){
        .kind = x.kind,
        .oid = x.oid,
        .database_oid = descriptor_database(x),
        .database = database != NULL && database != p->object ? database->now.database->name : NULL,
        .orphan = part != NULL ? arena_printf(p->a, "%s \"%s\" of %s", part, name, whole) : whole,
        .missing_kind = REFERENCE_OBJECT,
        .missing = missing,
        .action = action};
    return &s->findings[s->finding_count++];
}

void planner_remove(struct planner *p, uint32_t missing, const char *definition)
{
    planner_report(p, NULL, NULL, missing, "is dropped")->definition = definition;
    p->object->is_removed = true;
}

/* ---- what is missing ---- */

static status walk(struct walk *w, struct descriptor x)
{
    w->r.skips_constants = true;
    return references_walk(&w->r, arena_heap(w->p->a), x, NULL);
}

static uint32_t note_defined(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct planner *p = CONTAINER_OF(r, struct walk, r)->p;

    if (kind == REFERENCE_OWN)
        umap_put(&p->defined, id, p);
    return id;
}

static status define(struct planner *p)
{
    struct descriptor x = p->object->now;

    umap_put(&p->objects, reference_key(reference_to(x.kind), x.oid), p->object);
    return walk(&(struct walk){.r.visit = note_defined, .p = p}, x);
}

uint32_t missing_object(const struct planner *p, uint32_t id)
{
    uint32_t oid = id % OID_ARRAY_OFFSET;

    return !reference_is_built_in(REFERENCE_OBJECT, id) &&
                   (!umap_has(&p->defined, oid) || (id != oid && umap_has(&p->retyped, oid)))
               ? oid
               : 0;
}

static uint32_t note_missing(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct walk *w = CONTAINER_OF(r, struct walk, r);

    if (kind == REFERENCE_OBJECT && w->missing == 0)
        w->missing = missing_object(w->p, id);
    return id;
}

uint32_t missing_in_descriptor(struct planner *p, struct descriptor x)
{
    struct walk w = {.r.visit = note_missing, .p = p};

    if (p->is_suspect)
        st_clear(walk(&w, x)); /* define() has walked the same fields */
    return w.missing;
}

uint32_t missing_in_text(struct planner *p, const char *text)
{
    return text != NULL ? missing_in_query(p, &(struct stored_query){.text = text}) : 0;
}

static void set_suspect(struct planner *p)
{
    p->is_suspect = true;
    p->is_suspect = missing_in_descriptor(p, p->object->now) != 0;
}

/* ---- schemas, databases and roles ---- */

static const char *free_name(const struct planner *p, uint32_t oid)
{
    const char *name = arena_printf(p->a, "lost_found_%u", oid);

    for (size_t i = 0, n = 0; i < p->s->object_count; i++)
        if (ddl_equal(descriptor_name(p->s->objects[i]->now), name)) {
            name = arena_printf(p->a, "lost_found_%u_%zu", oid, ++n);
            i = SIZE_MAX; /* restart the loop */
        }
    return name;
}

/* Only superusers can use the result. */
static struct descriptor make_parent(const struct planner *p, enum reference_kind kind,
                                     uint32_t oid)
{
    static const struct acl_item owner = {OID_ROLE_BOOTSTRAP, OID_ROLE_BOOTSTRAP,
                                          ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT};
    static const struct acl      closed = {1, &owner};
    const char                  *name = free_name(p, oid);

    if (kind == REFERENCE_DATABASE) {
        struct database_desc *database = ARENA_NEW(p->a, struct database_desc);

        *database = (struct database_desc){oid, name, OID_ROLE_BOOTSTRAP, .acl = &closed};
        return (struct descriptor){OBJECT_DATABASE, oid, {database}};
    }
    if (kind == REFERENCE_SCHEMA) {
        struct schema_desc *schema = ARENA_NEW(p->a, struct schema_desc);

        *schema = (struct schema_desc){oid, descriptor_database(p->object->now), name,
                                       .owner_oid = OID_ROLE_BOOTSTRAP};
        return (struct descriptor){OBJECT_SCHEMA, oid, {schema}};
    }
    struct role_desc *role = ARENA_NEW(p->a, struct role_desc);

    *role = (struct role_desc){oid, name, .inherit = true, .connection_limit = -1};
    return (struct descriptor){OBJECT_ROLE, oid, {role}};
}

static bool lacks_parent(const struct planner *p, enum reference_kind kind, uint32_t oid)
{
    const struct salvage_object *o = planner_find(p, kind, oid);

    return !reference_is_built_in(kind, oid) && (o == NULL || o->was.any == NULL);
}

static bool is_reported(const struct planner *p, enum reference_kind kind, uint32_t id)
{
    for (size_t i = p->s->finding_count; i-- > 0 && p->s->findings[i].oid == p->object->now.oid;)
        if (p->s->findings[i].missing_kind == kind && p->s->findings[i].missing == id)
            return true;
    return false;
}

static uint32_t note_parent(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct planner        *p = CONTAINER_OF(r, struct walk, r)->p;
    struct salvage_object *parent = planner_find(p, kind, id);
    const char            *action = "loses the privileges that refer to it";

    if ((kind != REFERENCE_SCHEMA && kind != REFERENCE_DATABASE && kind != REFERENCE_ROLE) ||
        !lacks_parent(p, kind, id) || is_reported(p, kind, id))
        return id;
    if (!p->s->is_for_restore ||
        (kind != REFERENCE_ROLE && p->object->now.kind != OBJECT_DATABASE)) {
        if (parent == NULL) {
            parent = salvage_add(p->s, make_parent(p, kind, id));
            parent->was = (struct descriptor){0};
            umap_put(&p->objects, reference_key(kind, id), parent);
        }
        action =
            arena_printf(p->a, "gets %s \"%s\"", salvage_noun(kind), descriptor_name(parent->now));
    }
    planner_report(p, NULL, NULL, id, action)->missing_kind = kind;
    return id;
}

/* A member of a recreated role would gain its privileges. */
static void salvage_memberships(struct planner *p)
{
    const struct role_desc *was = p->object->now.role;
    struct role_desc       *role = ARENA_NEW(p->a, struct role_desc);
    struct membership      *kept = ARENA_ARRAY(p->a, struct membership, was->membership_count + 1);

    *role = *was;
    role->memberships = kept;
    role->membership_count = 0;
    for (size_t i = 0; i < was->membership_count; i++) {
        if (lacks_parent(p, REFERENCE_ROLE, was->memberships[i].role)) {
            planner_report(p, NULL, NULL, was->memberships[i].role, "loses its membership")
                ->missing_kind = REFERENCE_ROLE;
            p->object->now.role = role;
        } else {
            kept[role->membership_count++] = was->memberships[i];
        }
    }
}

static status provide_parents(struct planner *p)
{
    struct descriptor x = p->object->now;
    struct role_desc  role;
    struct walk       w = {.r.visit = note_parent, .p = p};

    if (x.kind == OBJECT_ROLE) {
        salvage_memberships(p);
        role = *x.role;
        role.membership_count = role.settings.count = 0; /* these outlive grantors and databases */
        x.role = &role;
    }
    if (x.kind != OBJECT_ROLE) /* first, so that the other findings have its name */
        (void)note_parent(&w.r, REFERENCE_DATABASE, descriptor_database(x));
    return walk(&w, x);
}

/* ---- named objects ---- */

static void salvage_type(struct planner *p)
{
    const struct type_desc *was = &p->object->now.named->type;
    struct named_desc      *n = ARENA_NEW(p->a, struct named_desc);
    uint32_t                missing;

    *n = *p->object->now.named;
    p->object->now.named = n;
    if ((missing = missing_in_text(p, was->default_text)) != 0) {
        planner_report(p, NULL, NULL, missing, "loses its default")->definition = was->default_text;
        n->type.default_text = NULL;
    }
    if ((missing = missing_object(p, was->difference)) != 0) {
        planner_report(p, NULL, NULL, missing, "loses its subtype_diff");
        n->type.difference = 0;
    }
    n->type.checks = ARENA_ARRAY(p->a, struct domain_check, was->check_count + 1);
    n->type.check_count = 0;
    for (size_t i = 0; i < was->check_count; i++) {
        if ((missing = missing_in_text(p, was->checks[i].text)) != 0)
            planner_report(p, "constraint", was->checks[i].name, missing, "is dropped")
                ->definition = was->checks[i].text;
        else
            n->type.checks[n->type.check_count++] = was->checks[i];
    }
}

static void salvage_named(struct planner *p)
{
    const struct routine_desc *routine = p->object->now.named->routine;
    const char                *body = routine != NULL ? routine->body : NULL;
    uint32_t                   missing;

    if (p->is_suspect && p->object->now.kind == OBJECT_TYPE)
        salvage_type(p);
    missing = missing_in_descriptor(p, p->object->now);
    for (size_t i = 0; routine != NULL && missing == 0 && i < routine->statement_count; i++)
        missing = missing_in_query(p, &routine->statements[i]);
    if (missing == 0)
        return;
    for (size_t i = 0; routine != NULL && i < routine->statement_count; i++)
        body = arena_printf(p->a, "%s%s;", i > 0 ? body : "", routine->statements[i].text);
    planner_remove(p, missing, body);
}

/* ---- the plan ---- */

static status examine(struct planner *p)
{
    enum object_kind kind = p->object->now.kind;

    set_suspect(p);
    if (kind == OBJECT_TABLE)
        salvage_relation(p);
    else if (object_kind_is_named(kind) && kind != OBJECT_EXTENSION) /* which outlives its views */
        salvage_named(p);
    return STATUS_OK;
}

static status finish(struct planner *p)
{
    if (p->object->now.kind == OBJECT_TABLE) {
        set_suspect(p);
        salvage_finish_relation(p);
    }
    return salvage_provide_extensions(p);
}

static bool is_temporary(const struct planner *p, struct descriptor x)
{
    const struct salvage_object *schema =
        object_kind_is_named(x.kind) ? planner_find(p, REFERENCE_SCHEMA, x.named->schema_oid)
                                     : NULL;

    x = schema != NULL ? schema->now : x;
    return x.kind == OBJECT_TABLE ? x.table->is_temporary
                                  : x.kind == OBJECT_SCHEMA && x.schema->is_temporary;
}

/* Temporary objects end with their session, so they only count as defined. */
static status for_each(struct planner *p, step_fn *step)
{
    for (size_t i = 0; i < p->s->object_count; i++) {
        p->object = p->s->objects[i];
        if (p->object->was.any != NULL && !p->object->is_removed &&
            (step == define || !is_temporary(p, p->object->now)))
            TRY_RETURN(step(p));
        planner_yield(p);
    }
    return STATUS_OK;
}

static status plan(struct planner *p)
{
    TRY_RETURN(for_each(p, define));
    TRY_RETURN(for_each(p, salvage_note_extension));
    TRY_RETURN(for_each(p, provide_parents));
    TRY_RETURN(for_each(p, salvage_probe));
    for (;;) {
        size_t known = p->s->finding_count;

        TRY_RETURN(for_each(p, examine));
        if (p->s->finding_count == known)
            return for_each(p, finish);
        umap_reset(&p->defined);
        TRY_RETURN(for_each(p, define));
    }
}

status salvage_plan(struct salvage *s)
{
    struct planner p = {.s = s, .a = s->a};
    struct umap   *maps[] = {&p.objects, &p.defined, &p.retyped, &p.substitutes, &p.extensions};
    status         st;

    for (size_t i = 0; i < ARRAY_LEN(maps); i++)
        umap_init(maps[i], arena_heap(s->a));
    st = plan(&p);
    for (size_t i = 0; i < ARRAY_LEN(maps); i++)
        umap_deinit(maps[i]);
    return st;
}
