/* Repairs a relation. It loses what DROP ... CASCADE would have removed, but keeps its rows,
 * columns and policies. */
#include "sql/catalog/trigger.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/salvage/internal.h"
#include "sql/types/text/keywords.h"

static uint32_t either(uint32_t x, uint32_t y)
{
    return x != 0 ? x : y;
}

static const char *qualified(struct arena *a, const char *schema, const char *name)
{
    return arena_printf(a, "%s.%s", quoted_name(a, schema), quoted_name(a, name));
}

static const char *sql_name(const struct planner *p, const struct table_desc *t)
{
    const struct salvage_object *schema = planner_find(p, REFERENCE_SCHEMA, t->schema_oid);

    return schema != NULL ? qualified(p->a, schema->now.schema->name, t->name)
                          : quoted_name(p->a, t->name);
}

static const struct table_desc *find_table(const void *planner, uint32_t oid)
{
    const struct salvage_object *o = planner_find(planner, REFERENCE_OBJECT, oid);

    return o != NULL && !o->is_removed && o->now.kind == OBJECT_TABLE ? o->now.table : NULL;
}

/* ---- what a part lacks ---- */

static uint32_t missing_in_part(struct planner *p, struct table_desc part)
{
    part.name = "";
    return missing_in_descriptor(p, (struct descriptor){OBJECT_TABLE, 0, {&part}});
}

/* The type, or for a key also the collation, that the plan has replaced in a column. */
static uint32_t missing_in_column(const struct planner *p, uint32_t table, int16_t number,
                                  bool is_key)
{
    const struct table_desc *t = find_table(p, table);

    if (t == NULL || number < 1 || (size_t)number > t->column_count)
        return 0;
    const struct column_desc *now = &t->columns[number - 1];
    const struct column_desc *was =
        &planner_find(p, REFERENCE_OBJECT, table)->was.table->columns[number - 1];

    if (now->type != was->type)
        return was->type % OID_ARRAY_OFFSET;
    return is_key && now->collation != was->collation ? was->collation : 0;
}

uint32_t missing_in_query(struct planner *p, const struct stored_query *q)
{
    uint32_t missing = missing_in_part(p, (struct table_desc){.kind = RELATION_VIEW,
                                                              .view_text = q->text,
                                                              .source_count = q->source_count,
                                                              .sources = q->sources,
                                                              .depends_count = q->depends_count,
                                                              .depends = q->depends});

    for (size_t i = 0; missing == 0 && i < q->depends_count; i++)
        missing = missing_in_column(p, q->depends[i].table_oid, q->depends[i].column, false);
    return missing;
}

/* An expression over missing types cannot be bound, so its columns are found by name. */
static uint32_t missing_in_expression(struct planner *p, const struct table_desc *t,
                                      const char *text, bool is_key)
{
    for (size_t i = 0; text != NULL && i < t->column_count; i++) {
        uint32_t missing = missing_in_column(p, t->oid, t->columns[i].number, is_key);

        if (missing != 0 && stored_text_has_words(text, quoted_name(p->a, t->columns[i].name)))
            return missing;
    }
    return missing_in_text(p, text);
}

static uint32_t missing_in_key(struct planner *p, const struct table_desc *t,
                               const struct index_part *parts, size_t count)
{
    uint32_t missing = 0;

    for (size_t i = 0; missing == 0 && i < count; i++)
        missing = parts[i].column != 0
                      ? missing_in_column(p, t->oid, parts[i].column, true)
                      : missing_in_expression(p, t, parts[i].expression_text, true);
    return missing;
}

static uint32_t missing_in_constraint(struct planner *p, const struct table_desc *t,
                                      const struct constraint_desc *k)
{
    uint32_t missing = 0;

    if (k->kind != CONSTRAINT_FOREIGN)
        return missing_in_expression(p, t, k->check_text, false);
    for (size_t i = 0; missing == 0 && i < k->column_count; i++)
        missing = either(missing_in_column(p, t->oid, k->columns[i], false),
                         missing_in_column(p, k->ref_table_oid, k->ref_columns[i], false));
    return either(missing,
                  either(missing_object(p, k->ref_table_oid), missing_object(p, k->index_oid)));
}

/* ---- parts ---- */

/* Only as far as that can be determined without a session. */
static bool is_valid_input(const struct type *type, const char *text)
{
    text += text[0] == '-';
    return type->collation != 0 ||
           (type->oid == OID_INT8 && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0');
}

static void retype(struct planner *p, struct table_desc *t, struct column_desc *c, uint32_t missing)
{
    const struct type *type = salvage_substitute(p, c->type);

    planner_report(p, "column", c->name, missing,
                   arena_printf(p->a, "keeps its stored values as %s", type->sql_name));
    c->type = type->oid;
    c->typmod = -1;
    c->collation = type->collation;
    if (c->missing_text != NULL && type->oid == OID_BYTEA) {
        SCOPED(buf) struct buf hex = {.heap = arena_heap(p->a)};

        for (const char *at = c->missing_text; *at != '\0'; at++)
            buf_printf(&hex, "%02x", (uint8_t)*at);
        c->missing_text = arena_printf(p->a, "\\x%s", buf_cstr(&hex));
    } else if (c->missing_text != NULL && !is_valid_input(type, c->missing_text)) {
        planner_report(p, "column", c->name, missing,
                       "is null in rows that are older than the column")
            ->definition = c->missing_text;
        c->missing_text = NULL;
    }
    for (size_t i = 0; i < t->indexes[0].part_count; i++)
        if (t->indexes[0].parts[i].column == c->number)
            t->indexes[0].parts[i].type = c->type;
    umap_put(&p->retyped, t->oid, p);
}

static void salvage_column(struct planner *p, struct table_desc *t, struct column_desc *c)
{
    uint32_t missing;

    if (t->kind == RELATION_TABLE && (missing = missing_object(p, c->type)) != 0)
        retype(p, t, c, missing);
    if (c->dropped)
        return;
    if ((missing = missing_object(p, c->collation)) != 0) {
        planner_report(p, "column", c->name, missing, "gets the default collation");
        c->collation = OID_COLLATION_DEFAULT;
    }
    if ((missing = missing_object(p, c->sequence_oid)) != 0) {
        planner_report(p, "column", c->name, missing, "loses its sequence");
        c->sequence_oid = 0;
        c->identity = IDENTITY_NONE;
    }
    missing = c->generated_stored ? missing_in_expression(p, t, c->default_text, false)
                                  : missing_in_text(p, c->default_text);
    if (c->default_text != NULL)
        missing = either(missing, missing_in_column(p, t->oid, c->number, false));
    if ((missing = either(missing, missing_object(p, c->default_sequence_oid))) != 0) {
        planner_report(p, "column", c->name, missing,
                       c->generated_stored ? "becomes an ordinary column" : "loses its default")
            ->definition = c->default_text;
        c->default_text = NULL;
        c->default_sequence_oid = 0;
        c->generated_stored = false;
    }
}

static const char *index_text(struct arena *a, const struct table_desc *t,
                              const struct index_desc *x)
{
    const char *text = index_is_unique_key(x) ? "UNIQUE (" : "(";

    for (const struct index_part *part = x->parts; part < x->parts + x->part_count; part++)
        text = arena_printf(a, "%s%s%s", text, part > x->parts ? ", " : "",
                            part->column != 0 ? t->columns[part->column - 1].name
                                              : part->expression_text);
    return x->predicate_text != NULL ? arena_printf(a, "%s) WHERE %s", text, x->predicate_text)
                                     : arena_printf(a, "%s)", text);
}

static void salvage_index(struct planner *p, struct table_desc *t, size_t position)
{
    struct index_desc *x = &t->indexes[position];
    uint32_t           missing = missing_in_part(
                  p, (struct table_desc){.kind = RELATION_TABLE, .index_count = 1, .indexes = x});

    missing = either(missing, missing_in_key(p, t, x->parts, x->part_count));
    if ((missing = either(missing, missing_in_expression(p, t, x->predicate_text, true))) == 0)
        return;
    planner_report(p, "index", x->name, missing, "is dropped")->definition = index_text(p->a, t, x);
    for (size_t i = t->constraint_count; i-- > 0;)
        if (constraint_owns_index(t->constraints[i].kind) && t->constraints[i].index_oid == x->oid)
            draft_remove_constraint(t, i);
    draft_remove_index(t, position);
}

/* Dropping a restrictive policy, or the WITH CHECK of any, would widen access. */
static void salvage_clause(struct planner *p, const struct table_desc *t, const char *policy,
                           struct stored_query *q)
{
    const struct stored_query was = *q;
    uint32_t                  missing = missing_in_query(p, q);
    const char               *name;

    if (missing == 0)
        return;
    planner_report(p, "policy", policy, missing, "gets the condition false")->definition = q->text;
    *q = (struct stored_query){.depends_count = 1,
                               .depends = ARENA_NEW(p->a, struct relation_dependency)};
    q->depends[0] = (struct relation_dependency){t->oid, 0};
    name = sql_name(p, t);
    for (size_t i = 0; i < was.source_count; i++)
        if (was.sources[i].oid == t->oid) {
            q->sources = was.sources + i;
            q->source_count = 1;
            name = qualified(p->a, q->sources->schema, q->sources->name);
        }
    q->text = arena_printf(p->a, "SELECT FROM %s WHERE false", name);
}

static void salvage_links(struct planner *p, struct table_desc *t)
{
    const struct hierarchy *h = &t->hierarchy;
    uint32_t                missing = 0;

    for (size_t i = 0; missing == 0 && i < h->parent_count + h->child_count; i++)
        missing = missing_object(p, i < h->parent_count ? h->parents[i]
                                                        : h->children[i - h->parent_count]);
    if (missing != 0) {
        planner_report(p, NULL, NULL, missing, "is detached from that table");
        st_clear(hierarchy_keep(&(struct ddl){.c = &(struct sql_context){0}, .a = p->a}, t,
                                find_table, p));
    }
    if ((missing = missing_object(p, t->of_type)) != 0) {
        planner_report(p, NULL, NULL, missing, "is no longer a typed table");
        t->of_type = 0;
    }
    if ((missing = missing_object(p, t->sequence.owner_table_oid)) != 0) {
        planner_report(p, NULL, NULL, missing, "is no longer owned by a column");
        t->sequence.owner_table_oid = 0;
        t->sequence.owner_column = 0;
    }
}

static void salvage_parts(struct planner *p, struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        salvage_column(p, t, &t->columns[i]);
    for (size_t i = t->index_count; i-- > 1;)
        salvage_index(p, t, i);
    for (size_t i = t->constraint_count; i-- > 0;) {
        const struct constraint_desc *k = &t->constraints[i];
        uint32_t                      missing = missing_in_constraint(p, t, k);

        if (missing != 0) {
            planner_report(p, "constraint", k->name, missing, "is dropped")->definition =
                k->check_text;
            draft_remove_constraint(t, i);
        }
    }
    for (size_t i = 0; i < t->policy_count; i++)
        for (int k = 0; k < POLICY_CLAUSES; k++)
            salvage_clause(p, t, t->policies[i].name, &t->policies[i].clauses[k]);
    salvage_links(p, t);
}

/* ---- the whole relation ---- */

/* Whatever the rules for parts have not covered. */
static uint32_t missing_in_rest(struct planner *p, struct table_desc t)
{
    t.trigger_count = t.rule_count = 0;
    return either(missing_in_part(p, t), missing_in_key(p, &t, t.hierarchy.partitioning.parts,
                                                        t.hierarchy.partitioning.part_count));
}

static void salvage_whole(struct planner *p, struct table_desc *t)
{
    uint32_t missing =
        missing_in_query(p, &(struct stored_query){t->view_text, t->source_count, t->sources,
                                                   t->depends_count, t->depends});

    for (size_t i = 0; missing == 0 && relation_is_materialized(t) && i < t->column_count; i++)
        missing = missing_in_column(p, t->oid, t->columns[i].number, false);
    if (missing != 0 && t->kind == RELATION_TABLE) {
        planner_report(p, NULL, NULL, missing, "becomes an ordinary table")->definition =
            t->view_text;
        t->view_text = NULL;
        t->source_count = t->depends_count = 0;
        t->is_unpopulated = false;
    } else if (t->kind != RELATION_TABLE || table_is_partitioned(t)) { /* it stores no rows */
        if ((missing = either(missing, missing_in_rest(p, *t))) != 0)
            planner_remove(p, missing, t->view_text);
    }
}

void salvage_relation(struct planner *p)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(p->a), NULL);
    const struct table_desc    *before = p->object->now.table;
    struct table_desc          *t = table_desc_copy(scratch, before, 0);
    size_t                      known = p->s->finding_count;

    if (p->object->is_unreadable && !p->s->is_for_restore)
        return;
    p->object->now.table = t;
    salvage_parts(p, t);
    salvage_whole(p, t);
    p->object->now.table = p->s->finding_count > known ? table_desc_copy(p->a, t, 0) : before;
}

/* ---- what the operator decides ---- */

/* A trigger or a rule may protect the table. Returns whether it is dropped. */
static bool report_guard(struct planner *p, bool is_trigger, const char *name, uint32_t missing)
{
    struct salvage_finding *f =
        planner_report(p, is_trigger ? "trigger" : "rule", name, missing, "is dropped");

    if (!p->s->is_for_restore) {
        f->action = "may guard the table: replace it, or drop it";
        f->statement = arena_printf(p->a, "DROP %s %s ON %s", is_trigger ? "TRIGGER" : "RULE",
                                    quoted_name(p->a, name), sql_name(p, p->object->now.table));
    }
    return p->s->is_for_restore;
}

static void salvage_guards(struct planner *p, const struct table_desc *was, struct table_desc *t)
{
    struct trigger_desc *triggers = ARENA_ARRAY(p->a, struct trigger_desc, was->trigger_count);
    struct rule_desc    *rules = ARENA_ARRAY(p->a, struct rule_desc, was->rule_count);

    t->triggers = triggers;
    t->rules = rules;
    t->trigger_count = t->rule_count = 0;
    for (size_t i = 0; i < was->trigger_count; i++) {
        const struct trigger_desc *g = &was->triggers[i];
        uint32_t                   missing = either(
                              missing_in_part(
                                  p, (struct table_desc){.kind = RELATION_TABLE, .trigger_count = 1, .triggers = g}),
                              missing_in_query(p, &g->condition));
        bool goes_with_parent = g->parent_oid != 0 && !p->s->is_for_restore;

        if (missing == 0 || goes_with_parent || !report_guard(p, true, g->name, missing))
            triggers[t->trigger_count++] = *g;
    }
    for (size_t i = 0; i < was->rule_count; i++) {
        uint32_t missing = missing_in_query(p, &was->rules[i].definition);

        if (missing == 0 || !report_guard(p, false, was->rules[i].name, missing))
            rules[t->rule_count++] = was->rules[i];
    }
}

static void report_unreadable(struct planner *p, const struct table_desc *t)
{
    uint32_t missing = missing_in_rest(p, *t);

    for (size_t i = 0; p->object->is_unreadable && i < t->column_count; i++)
        missing = either(missing, missing_in_column(p, t->oid, t->columns[i].number, false));
    if (missing != 0 && p->s->is_for_restore)
        planner_report(p, NULL, NULL, missing,
                       p->object->is_unreadable ? "loses its rows, which cannot be decoded"
                                                : "cannot be repaired");
    else if (missing != 0)
        planner_report(p, NULL, NULL, missing, "cannot be repaired: dropping it deletes its rows")
            ->statement = arena_printf(p->a, "DROP %s %s CASCADE",
                                       relation_is_materialized(t) ? "MATERIALIZED VIEW" : "TABLE",
                                       sql_name(p, t));
}

void salvage_finish_relation(struct planner *p)
{
    const struct table_desc *was = p->object->now.table;
    struct table_desc        t = *was;

    salvage_guards(p, was, &t);
    report_unreadable(p, was);
    t.inbound = ARENA_ARRAY(p->a, struct inbound_fk, was->inbound_count);
    t.inbound_count = 0;
    for (size_t i = 0; i < was->inbound_count; i++)
        if (missing_object(p, was->inbound[i].constraint_oid) == 0)
            t.inbound[t.inbound_count++] = was->inbound[i];
    if (t.trigger_count < was->trigger_count || t.rule_count < was->rule_count ||
        t.inbound_count < was->inbound_count)
        p->object->now.table = table_desc_copy(p->a, &t, 0);
}
