#include "sql/statement/plan_shape.h"

#include "base/hmap.h"
#include "base/search.h"
#include "sql/plan/node.h"

enum { VISITS_MAX = 2000, DEPTH_MAX = 32, SET_MAX = 32 };

static uint64_t mix(uint64_t digest, uint64_t value)
{
    return hash_u64(digest * 31 + value);
}

/* The digest of a set depends neither on the order of its members nor on their repetition. */
struct set {
    uint64_t members[SET_MAX], digest;
    size_t   count;
};

static bool set_has(const struct set *s, uint64_t member)
{
    return u64s_contain(s->members, s->count, member);
}

static void set_add(struct set *s, uint64_t member)
{
    if (s->count == SET_MAX || set_has(s, member))
        return;
    s->members[s->count++] = member;
    s->digest += hash_u64(member);
}

/* ---- parse trees ---- */

struct walk {
    size_t     visits;
    struct set calls, relations, with_names;
};

static uint64_t hash_text(const char *text)
{
    return hash_bytes(text, strlen(text), 0);
}

/* Without its schema. */
static uint64_t hash_name(PgQuery__Node *const *parts, size_t count)
{
    return count > 0 && parts[count - 1]->node_case == PG_QUERY__NODE__NODE_STRING
               ? hash_text(parts[count - 1]->string->sval)
               : 0;
}

static void note_names(struct walk *w, const ProtobufCMessage *m)
{
    const PgQuery__FuncCall *call = (const void *)m;
    const PgQuery__AExpr    *op = (const void *)m;
    const PgQuery__TypeName *type = (const void *)m;

    if (m->descriptor == &pg_query__func_call__descriptor)
        set_add(&w->calls, hash_name(call->funcname, call->n_funcname));
    else if (m->descriptor == &pg_query__a__expr__descriptor)
        set_add(&w->calls, hash_name(op->name, op->n_name));
    else if (m->descriptor == &pg_query__type_name__descriptor)
        set_add(&w->calls, hash_name(type->names, type->n_names));
    else if (m->descriptor == &pg_query__range_var__descriptor)
        set_add(&w->relations, hash_text(((const PgQuery__RangeVar *)m)->relname));
    else if (m->descriptor == &pg_query__common_table_expr__descriptor)
        set_add(&w->with_names, hash_text(((const PgQuery__CommonTableExpr *)m)->ctename));
}

static uint64_t walk_message(struct walk *w, const ProtobufCMessage *m, int depth);

static uint64_t walk_list(struct walk *w, const ProtobufCMessage *const *items, size_t count,
                          int depth)
{
    struct set kinds = {0};

    for (size_t i = 0; i < count && w->visits < VISITS_MAX; i++)
        set_add(&kinds, walk_message(w, items[i], depth));
    return kinds.digest;
}

static uint64_t walk_field(struct walk *w, const ProtobufCMessage *m,
                           const ProtobufCFieldDescriptor *f, int depth)
{
    const void *at = (const char *)m + f->offset;
    const void *count = (const char *)m + f->quantifier_offset;

    if (f->label == PROTOBUF_C_LABEL_REPEATED)
        return f->type == PROTOBUF_C_TYPE_MESSAGE
                   ? walk_list(w, *(const ProtobufCMessage *const *const *)at,
                               *(const size_t *)count, depth)
                   : 0;
    if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        return walk_message(w, *(const ProtobufCMessage *const *)at, depth);
    return f->type == PROTOBUF_C_TYPE_ENUM ? (uint64_t) * (const int *)at : 0;
}

static bool is_name_or_value(const ProtobufCMessageDescriptor *d)
{
    return d == &pg_query__column_ref__descriptor || d == &pg_query__a__const__descriptor ||
           d == &pg_query__param_ref__descriptor || d == &pg_query__alias__descriptor;
}

static uint64_t walk_message(struct walk *w, const ProtobufCMessage *m, int depth)
{
    uint64_t digest;

    if (m != NULL && m->descriptor == &pg_query__node__descriptor) {
        const PgQuery__Node *node = (const void *)m;

        /* All members of the union point to messages. */
        m = node->node_case != PG_QUERY__NODE__NODE__NOT_SET ? (const void *)node->alias : NULL;
    }
    if (m == NULL || ++w->visits > VISITS_MAX || depth == DEPTH_MAX ||
        is_name_or_value(m->descriptor))
        return 0;
    note_names(w, m);
    digest = hash_text(m->descriptor->short_name);
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];

        if (!(f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
            digest = mix(digest, walk_field(w, m, f, depth + 1));
    }
    return digest;
}

struct syntax_shape syntax_shape_of(const PgQuery__Node *node)
{
    struct walk w = {0};
    uint64_t    tree = walk_message(&w, &node->base, 0);
    struct set  tables = {0};

    for (size_t i = 0; i < w.relations.count; i++)
        if (!set_has(&w.with_names, w.relations.members[i]))
            set_add(&tables, w.relations.members[i]);
    return (struct syntax_shape){.tree = mix(tree, w.calls.digest) | 1,
                                 .calls = w.calls.digest,
                                 .tables = tables.digest | 1};
}

/* ---- plans ---- */

struct plan_walk {
    size_t visits;
    bool   with_names;
};

static uint64_t hash_scan(const struct plan_scan *s)
{
    const char *index = s->index->desc->name;

    return mix(mix(hash_text(s->layout->desc->name), index != NULL ? hash_text(index) : 0),
               s->bound_count);
}

static uint64_t walk_plan(const struct plan_node *n, struct plan_walk *w, int depth)
{
    struct set children = {0};
    uint64_t   digest;

    if (n == NULL || ++w->visits > VISITS_MAX || depth == DEPTH_MAX)
        return 0;
    digest = walk_plan(n->left, w, depth + 1);
    if (n->kind == PLAN_SUBQUERY_SCAN) /* it only passes rows on */
        return digest;
    if (n->kind == PLAN_SCAN && w->with_names)
        digest = hash_scan(&n->scan);
    digest = mix(mix(n->kind + 1, digest), walk_plan(n->right, w, depth + 1));
    for (size_t i = 0; i < n->child_count && w->visits < VISITS_MAX; i++)
        set_add(&children, walk_plan(n->children[i], w, depth + 1));
    return mix(digest, children.digest);
}

static uint64_t hash_plan(const struct plan *p, bool with_names)
{
    struct set       subplans = {0};
    struct plan_walk w = {.with_names = with_names};
    uint64_t         digest = mix(p->query->kind, walk_plan(p->root, &w, 0));

    for (size_t i = 0; i < p->subplan_count && w.visits < VISITS_MAX; i++)
        set_add(&subplans, walk_plan(p->subplans[i]->node, &w, 0));
    return mix(digest, subplans.digest);
}

uint64_t plan_shape_of(const struct plan *p, uint64_t calls)
{
    return mix(hash_plan(p, false), calls) | 1;
}

uint64_t plan_identity_of(const struct plan *p)
{
    return hash_plan(p, true) | 1;
}
