#include "sql/table/index_versions.h"

#include <inttypes.h>
#include <libstemmer.h>
#include <unicode/uchar.h>
#include <unicode/uversion.h>
#include <xxhash.h>

#include "cluster/version.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/bind/partition_bound.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/partition.h"
#include "sql/func/text/collated.h"
#include "sql/func/text/icu_record.h"
#include "sql/table/corrected_exprs.h"
#include "sql/table/table_internal.h"
#include "sql/search/objects.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/user.h"

#define ALL_ZONES "tzdata"
#define ONE_ZONE  "time zone "
#define UNICODE   "Unicode"
#define STEMMERS  "Snowball"
#define FUNCTIONS "built-in functions"
#define COLLATOR  "the collator for "
#define DIALECT   "the dialect" /* only in reports */
#define ROUTINES  "collations in routines"

/* ---- the versions of this node ---- */

static const char *hash_text(struct arena *a, uint64_t hash)
{
    return arena_printf(a, "%08" PRIx32, (uint32_t)hash);
}

/* Releases of Snowball add languages, and change the stems of words like these. */
static uint64_t stemmers_fingerprint(void)
{
    static const char *const languages[] = {"english", "german", "dutch", "french"};
    static const char *const words[] = {"added",         "evening",     "geologist",  "university",
                                        "skis",          "lehrerinnen", "haeuser",    "systeme",
                                        "mogelijkheden", "gelopen",     "l'histoire", "bijoux"};
    uint64_t                 hash = 0;

    for (const char **name = sb_stemmer_list(); *name != NULL; name++)
        hash = XXH3_64bits_withSeed(*name, strlen(*name), hash);
    for (size_t i = 0; i < ARRAY_LEN(languages); i++) {
        struct sb_stemmer *stemmer = sb_stemmer_new(languages[i], "UTF_8");

        for (size_t k = 0; stemmer != NULL && k < ARRAY_LEN(words); k++) {
            const sb_symbol *stem =
                sb_stemmer_stem(stemmer, (const sb_symbol *)words[k], (int)strlen(words[k]));

            if (stem != NULL)
                hash = XXH3_64bits_withSeed(stem, (size_t)sb_stemmer_length(stemmer), hash);
        }
        sb_stemmer_delete(stemmer);
    }
    return hash;
}

static const char *zone_version(struct time_zones *zones, struct arena *a, slice name)
{
    const struct time_zone *tz;
    status                  st = time_zone_find_abbreviated(zones, name, &tz);

    if (st_ok(st))
        return hash_text(a, time_zone_fingerprint(tz));
    st_clear(st);
    return "missing";
}

static const char *collator_version_or_missing(struct arena *a, const char *locale)
{
    const char *version = "missing";

    st_clear(collator_version(a, locale, &version));
    return version;
}

/* NULL: not known here. */
static const char *version_of(struct sql_context *c, struct arena *a, slice name)
{
    UVersionInfo v;
    char         of_icu[ICU_VALUE_SIZE];

    if (icu_record_value(name, of_icu))
        return arena_strdup(a, of_icu);
    if (slice_eq_cstr(name, UNICODE)) {
        u_getUnicodeVersion(v);
        return arena_printf(a, "%d.%d", v[0], v[1]);
    }
    if (slice_eq_cstr(name, FUNCTIONS))
        return "6"; /* the cluster version that last corrected a result */
    if (slice_eq_cstr(name, DIALECT))
        return "the present one";
    if (slice_eq_cstr(name, ROUTINES))
        return "2";
    if (slice_starts_with(name, SLICE_LIT(COLLATOR)))
        return collator_version_or_missing(a, arena_cstr(a, slice_from(name, strlen(COLLATOR))));
    if (slice_eq_cstr(name, STEMMERS))
        return hash_text(a, stemmers_fingerprint());
    if (c->time_zones != NULL && slice_eq_cstr(name, ALL_ZONES))
        return hash_text(a, time_zones_fingerprint(c->time_zones, c->env));
    if (c->time_zones != NULL && slice_starts_with(name, SLICE_LIT(ONE_ZONE)))
        return zone_version(c->time_zones, a, slice_from(name, strlen(ONE_ZONE)));
    return NULL;
}

/* NULL: there are none. */
static const char *list_versions(struct sql_context *c, struct arena *a, const char *const *names,
                                 size_t count)
{
    const char *text = NULL;

    for (size_t i = 0; i < count; i++) {
        const char *version = version_of(c, a, slice_cstr(names[i]));

        if (version != NULL)
            text = arena_printf(a, "%s%s=%s\n", text != NULL ? text : "", names[i], version);
    }
    return text;
}

const char *library_versions(struct sql_context *c, struct arena *a)
{
    static const char *const names[] = {ALL_ZONES, ICU_RELEASE,         UNICODE,
                                        STEMMERS,  ICU_SORT_KEYS "und", ICU_CASE};

    return list_versions(c, a, names, ARRAY_LEN(names));
}

static bool has_line(const char *versions, const char *start)
{
    const char *at = versions != NULL ? strstr(versions, start) : NULL;

    while (at != NULL && at != versions && at[-1] != '\n')
        at = strstr(at + 1, start);
    return at != NULL;
}

const char *library_changes(struct sql_context *c, struct arena *a, const char *versions,
                            bool *matters)
{
    const char *text = versions_have_failed(versions) ? "the verification has failed" : NULL;
    slice       name, then;

    *matters = text != NULL;
    while (versions_next(&versions, &name, &then)) {
        const char *here = version_of(c, a, name);

        /* Most such indexes are not affected by later corrections: see older_results(). */
        if (slice_eq_cstr(name, FUNCTIONS) && slice_eq_cstr(then, "3"))
            continue;
        if (here == NULL || slice_eq_cstr(then, here))
            continue;
        *matters |= !slice_eq_cstr(name, UNICODE);
        text = arena_printf(a, "%s%s%.*s (%.*s, not %s)", text != NULL ? text : "",
                            text != NULL ? ", " : "", SLICE_FMT(name), SLICE_FMT(then), here);
    }
    return text;
}

/* ---- what an index depends on ---- */

enum { ZONES_MAX = 8 }; /* an index that names more depends on all */

struct needs {
    struct arena *a;
    const char   *names[ZONES_MAX + 7];
    size_t        count;
    bool          has_stale_collator;
    bool          has_icu_default;
    /* Lines of icu_record.h. They do not make the index possibly stale, because a node for which
     * they differ cannot write it. */
    bool          wants_hashed;
    const char  **hashed;
    size_t        hashed_count, hashed_capacity;
};

static void need_hashed(struct needs *n, const char *name, slice locale)
{
    name = arena_printf(n->a, "%s%.*s", name, SLICE_FMT(locale));
    for (size_t i = 0; i < n->hashed_count; i++)
        if (strcmp(n->hashed[i], name) == 0)
            return;
    ARENA_GROW(n->a, n->hashed, n->hashed_count, n->hashed_capacity);
    n->hashed[n->hashed_count++] = name;
}

/* Also record the release, because the hash misses some rules, such as those for three letters. */
static void need_order(struct needs *n, slice locale)
{
    need_hashed(n, ICU_RELEASE, SLICE_LIT(""));
    need_hashed(n, ICU_SORT_KEYS, locale);
}

static void need_hashes_of_call(struct needs *n, const struct expr *e)
{
    uint32_t oid = e->call.fn->oid;
    bool     has_locale = e->call.arg_count == 3 && e->call.args[1]->kind == EXPR_CONST &&
                      e->call.args[2]->kind == EXPR_CONST;
    slice   locale = has_locale ? e->call.args[1]->constant.value.s : SLICE_LIT("und");
    int64_t flags = has_locale ? e->call.args[2]->constant.value.i : 0;

    if (oid == FN_COLLATED_CASE || oid == FN_COLLATED_CASES)
        need_hashed(n, ICU_CASE_OF, locale);
    else if (function_collates(oid) || oid == FN_COLLATED_ARRAY)
        need_order(n, locale);
    if (flags & COLLATED_TITLE) /* the boundaries of words change between releases */
        need_hashed(n, ICU_RELEASE, SLICE_LIT(""));
    if (flags & COLLATED_FOLDED)
        need_hashed(n, ICU_CASE, SLICE_LIT(""));
}

static void need(struct needs *n, const char *name)
{
    for (size_t i = 0; i < n->count; i++)
        if (strcmp(n->names[i], name) == 0)
            return;
    n->names[n->count++] = name;
}

static void need_zone(struct needs *n, const struct expr *e)
{
    struct time_abbreviation fixed;

    if (e->kind != EXPR_CONST || n->count >= ZONES_MAX)
        need(n, ALL_ZONES);
    else if (!e->constant.is_null &&
             (!time_zone_abbreviation(e->constant.value.s, &fixed) || fixed.changes))
        need(n, arena_printf(n->a, ONE_ZONE "%.*s", SLICE_FMT(e->constant.value.s)));
}

static void need_of_call(struct needs *n, const struct expr *e)
{
    const struct function *fn = e->call.fn;

    if (fn->dependencies & DEPENDS_ZONE_FIRST)
        need_zone(n, e->call.args[0]);
    if (fn->dependencies & DEPENDS_ZONE_LAST)
        need_zone(n, e->call.args[fn->arg_count - 1]);
    /* An index on lower(email) should be as cheap with an ICU default collation as without. */
    if (function_is_of_icu(fn->oid)) {
        need(n, fn->oid == FN_COLLATED_CASE && n->has_icu_default ? UNICODE : ICU_RELEASE);
        if (n->wants_hashed)
            need_hashes_of_call(n, e);
    }
    if (e->type == OID_COLLATED && fn->arg_count == 3 && e->call.args[2]->kind == EXPR_CONST)
        n->has_stale_collator |= (e->call.args[2]->constant.value.i & COLLATED_STALE) != 0;
    if (fn->arg_count > 0 &&
        (fn->arg_types[0] == OID_REGCONFIG || fn->arg_types[0] == OID_REGDICTIONARY)) {
        need(n, STEMMERS);
        need(n, UNICODE);
    }
    if ((fn->dependencies & DEPENDS_UNICODE) || (fn->effects & EFFECT_LOCALE))
        need(n, UNICODE);
}

static bool needs_visit(struct expr **place, void *ctx)
{
    if ((*place)->kind == EXPR_CALL)
        need_of_call(ctx, *place);
    return expr_walk_children(*place, needs_visit, ctx);
}

static void need_of_index(struct needs *n, struct index_layout *ix)
{
    n->has_icu_default = ix->desc->locale != NULL;
    for (size_t i = 0; i < ix->part_count; i++) {
        if (ix->parts[i].expression != NULL)
            (void)needs_visit(&ix->parts[i].expression, n);
        if (ix->parts[i].terms == TERMS_TRIGRAM || ix->parts[i].type->oid == TYPE_CITEXT)
            need(n, UNICODE);
    }
    if (ix->predicate != NULL)
        (void)needs_visit(&ix->predicate, n);
}

static struct needs needs_of(struct arena *a, struct index_layout *ix)
{
    struct needs n = {.a = a};

    need_of_index(&n, ix);
    return n;
}

static bool computes(const struct index_desc *x)
{
    for (size_t i = 0; i < x->part_count; i++)
        if (x->parts[i].column == 0)
            return true;
    return x->predicate_text != NULL;
}

/* If an older release may have computed other values for an entry, the newest cluster version of
 * such a release. Otherwise 0. */
static int older_results(struct sql_context *c, const struct index_layout *ix)
{
    int corrected;

    if (!computes(ix->desc) || has_line(ix->desc->versions, FUNCTIONS "=6"))
        return 0;
    corrected = expr_corrected_in(c, ix->predicate);
    for (size_t i = 0; i < ix->part_count; i++) {
        int of_part = expr_corrected_in(c, ix->parts[i].expression);

        corrected = MAX(corrected, of_part);
    }
    return corrected > (has_line(ix->desc->versions, FUNCTIONS "=3") ? 3 : 0) ? corrected - 1 : 0;
}

static bool passes_collations(const struct index_layout *ix)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (expr_corrects_routine_collation(ix->parts[i].expression))
            return true;
    return expr_corrects_routine_collation(ix->predicate);
}

/* Whether 1.0-alpha may have written entries, for which it called routines with other
 * collations. */
static bool has_lost_collations(const struct index_layout *ix)
{
    return passes_collations(ix) &&
           (ix->desc->versions == NULL || strstr(ix->desc->versions, ROUTINES "=") == NULL);
}

static bool has_same_dialect(struct expr **e, void *context)
{
    const struct sql_context *c = context;

    if (*e != NULL && (*e)->context != NULL &&
        (expr_own_dependencies(*e) &
         dialects_differ_in((*e)->context->settings.database, c->settings.database)))
        return false;
    return *e == NULL || expr_walk_children(*e, has_same_dialect, context);
}

/* Whether its context has a dialect in which a built-in function has other results. */
static bool has_other_dialect(struct sql_context *c, struct index_layout *ix)
{
    bool is_other = !has_same_dialect(&ix->predicate, c);

    for (size_t i = 0; i < ix->part_count; i++)
        is_other |= !has_same_dialect(&ix->parts[i].expression, c);
    return is_other;
}

static bool lacks_routine(struct expr **e, void *ctx)
{
    return *e == NULL || ((expr_function(*e) == NULL || expr_function(*e)->user == NULL) &&
                          expr_walk_children(*e, lacks_routine, ctx));
}

/* A user-defined function may be replaced, or may not be as immutable as it is declared. */
static bool calls_routine(struct index_layout *ix)
{
    bool calls = !lacks_routine(&ix->predicate, NULL);

    for (size_t i = 0; i < ix->part_count; i++)
        calls |= !lacks_routine(&ix->parts[i].expression, NULL);
    return calls;
}

/* ---- recording ---- */

/* Add the lines that `versions` lacks. */
static const char *add_versions(struct sql_context *c, struct arena *a, const char *versions,
                                const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *line = has_line(versions, arena_printf(a, "%s=", names[i]))
                               ? NULL
                               : list_versions(c, a, &names[i], 1);

        if (line != NULL)
            versions = arena_printf(a, "%s%s", versions != NULL ? versions : "", line);
    }
    return versions;
}

static const char *add_needs(struct sql_context *c, const char *versions, struct needs *n)
{
    for (size_t i = 0; i < n->count; i++)
        if (strcmp(n->names[i], UNICODE) == 0)
            need_hashed(n, ICU_CASE, SLICE_LIT(""));
    versions = add_versions(c, n->a, versions, n->names, n->count);
    return add_versions(c, n->a, versions, n->hashed, n->hashed_count);
}

/* The verdict is the last line. */
static const char *without_verdict(struct arena *a, const char *versions)
{
    const char *rest = versions;
    slice       name, value;

    while (versions_next(&rest, &name, &value))
        if (slice_eq_cstr(name, VERIFIED))
            return arena_cstr(a, slice_make(versions, (size_t)(name.data - versions)));
    return versions != NULL ? versions : "";
}

static void set_verdict(struct arena *a, struct index_desc *x, const char *verdict)
{
    x->versions = arena_printf(a, "%s%s", without_verdict(a, x->versions), verdict);
}

/* Returns whether the index depends on ICU. */
static bool record_hashes(struct sql_context *c, struct arena *a, struct index_layout *ix,
                          struct index_desc *x)
{
    struct needs n = {.a = a, .wants_hashed = true};

    need_of_index(&n, ix);
    if (x->locale != NULL && (index_has_locale(ix, ix->part_count) || calls_routine(ix)))
        need_order(&n, slice_cstr(x->locale));
    else if (passes_collations(ix))
        need_order(&n, SLICE_LIT("und"));
    x->versions = add_needs(c, without_verdict(a, x->versions), &n);
    return n.hashed_count > 0;
}

/* Decided without binding, so it errs towards true. */
static bool may_need_icu(const struct table_desc *t, const struct index_desc *x)
{
    const struct partitioning *key = &t->hierarchy.partitioning;

    for (size_t i = 0; x == t->indexes && i < key->part_count; i++)
        if (key->parts[i].column == 0 || partition_collation(t, i) != 0)
            return true;
    if (x == t->indexes)
        return false;
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
        if (p->column == 0 || p->terms == TERMS_TRIGRAM || p->type == TYPE_CITEXT ||
            MAX(p->collation, t->columns[p->column - 1].collation) >= OID_FIRST_USER ||
            (x->locale != NULL && collation_default_orders(t, x, p, 0)))
            return true;
    return x->predicate_text != NULL || x->versions != NULL;
}

static bool needs_context(const struct index_layout *ix)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (expr_depends_on(ix->parts[i].expression, DEPENDS_CONTEXT))
            return true;
    return expr_depends_on(ix->predicate, DEPENDS_CONTEXT);
}

status index_versions_record(struct sql_context *c, struct arena *a, const struct table_desc *t,
                             struct index_desc *x)
{
    const struct database_desc *database = catalog_peek_database(c->catalog, t->database_oid);
    struct index_layout         ix = {0};
    struct needs                n;

    x->locale =
        database != NULL && database->locale != NULL ? arena_strdup(a, database->locale) : NULL;
    x->collator_version = NULL;
    if (x->locale != NULL)
        TRY_RETURN(collator_version(a, x->locale, &x->collator_version));
    TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
    if (needs_context(&ix))
        TRY_RETURN(fixed_context_record(c, a, t, NULL, &x->context));
    n = needs_of(a, &ix);
    /* Regardless of what it calls now, because a change of a column's type can change that. */
    if (computes(x) && gate_is_open(catalog_view_txns(c->catalog), GATE_CORRECTED_RESULTS))
        need(&n, FUNCTIONS);
    if (calls_routine(&ix) || passes_collations(&ix))
        need(&n, ROUTINES);
    x->versions = list_versions(c, a, n.names, n.count);
    if (computes(x) && !has_line(x->versions, FUNCTIONS "="))
        x->versions =
            arena_printf(a, "%s" FUNCTIONS "=3\n", x->versions != NULL ? x->versions : "");
    if (may_need_icu(t, x)) {
        (void)record_hashes(c, a, &ix, x);
        set_verdict(a, x, VERIFIED_YES);
    }
    return STATUS_OK;
}

status index_versions_extend(struct sql_context *c, struct arena *a, const struct table_desc *t,
                             struct index_desc *x)
{
    struct index_layout ix = {0};

    if (x == t->indexes)
        return STATUS_OK;
    TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
    if (needs_context(&ix))
        TRY_RETURN(fixed_context_record(c, a, t, NULL, &x->context));
    if (!has_line(x->versions, VERIFIED_YES))
        return STATUS_OK;
    (void)record_hashes(c, a, &ix, x);
    set_verdict(a, x, VERIFIED_YES);
    return STATUS_OK;
}

/* Of the libraries, only ICU is recorded for a partition key. */
static status record_partitioning(struct sql_context *c, struct arena *a, struct table_desc *t,
                                  const char *verdict)
{
    const struct partitioning *key = &t->hierarchy.partitioning;
    struct needs               n = {.a = a, .wants_hashed = true, .has_icu_default = true};
    struct partition_order     order;

    partition_order_init(c->catalog, a, t, &order);
    for (size_t i = 0; i < key->part_count; i++) {
        struct expr *e;

        if (key->strategy != PARTITION_HASH && order.parts[i].locale != NULL)
            need_order(&n, slice_cstr(order.parts[i].locale));
        if (key->parts[i].column != 0)
            continue;
        TRY_RETURN(partition_key_expression(c, a, t, i, t, &e));
        TRY_RETURN(collate_expression(c, a, e));
        (void)needs_visit(&e, &n);
    }
    for (size_t i = 0; i < n.count; i++)
        if (strcmp(n.names[i], UNICODE) == 0)
            need_hashed(&n, ICU_CASE, SLICE_LIT(""));
    t->indexes[0].versions = list_versions(c, a, n.hashed, n.hashed_count);
    set_verdict(a, t->indexes, n.hashed_count > 0 ? verdict : VERIFIED_YES);
    return STATUS_OK;
}

/* Every computed key gets a context. One without is from an older release, whose results for it may
 * have been others. */
static const struct expr *unless_computed(const struct expr *key)
{
    return key->kind == EXPR_COLUMN ? key : NULL;
}

status partition_versions_record(struct sql_context *c, struct arena *a, struct table_desc *t)
{
    const struct partitioning *key = &t->hierarchy.partitioning;
    struct expr               *e;

    t->indexes[0].versions = NULL;
    for (size_t i = 0; i < key->part_count; i++) {
        TRY_RETURN(partition_key_expression(c, a, t, i, t, &e));
        TRY_RETURN(fixed_context_record(c, a, t, unless_computed(e), &t->indexes[0].context));
    }
    return may_need_icu(t, t->indexes) ? record_partitioning(c, a, t, VERIFIED_YES) : STATUS_OK;
}

/* ---- judging ---- */

static bool has_other_collator(const struct index_layout *ix)
{
    for (size_t i = 0; i < ix->part_count; i++)
        if (ix->parts[i].has_other_collator)
            return true;
    return false;
}

/* Equal versions prove nothing, because a node with other versions may have written entries. Only
 * the Unicode tables are trusted then, so that lower(email) stays cheap: their updates affect only
 * new characters. The default collation is trusted too, because a node with another collator cannot
 * write its keys. */
void index_versions_judge(struct sql_context *c, struct arena *a, struct index_layout *ix)
{
    struct needs n = needs_of(a, ix);
    bool         has_changed = versions_have_failed(ix->desc->versions), is_stale = false;

    ix->has_other_icu = has_other_collator(ix) || icu_record_differs(ix->desc->versions);
    if (has_changed || n.count > 0)
        is_stale = library_changes(c, a, ix->desc->versions, &has_changed) != NULL;
    ix->cannot_check = has_changed && ix->desc->state == INDEX_PUBLIC &&
                       (ix->desc->unique || ix->desc->enforces != 0);
    ix->is_outdated =
        has_changed || ix->has_other_icu || older_results(c, ix) != 0 || has_lost_collations(ix);
    ix->calls_routine = calls_routine(ix);
    ix->may_be_stale =
        ix->is_outdated || ix->calls_routine || is_stale || n.count > 1 ||
        (n.count == 1 && (strcmp(n.names[0], UNICODE) != 0 || index_is_inverted(ix->desc)));
    ix->is_outdated |= n.has_stale_collator;
}

/* A user's configuration or dictionary may be altered. */
static bool has_fixed_dictionaries(struct expr **place, void *ctx)
{
    const struct expr *e = *place;

    if (e != NULL && (e->type == OID_REGCONFIG || e->type == OID_REGDICTIONARY))
        return e->kind == EXPR_CONST && !e->constant.is_null &&
               e->constant.value.i < OID_FIRST_USER;
    return e == NULL || expr_walk_children(*place, has_fixed_dictionaries, ctx);
}

bool index_terms_are_trusted(struct sql_context *c, struct arena *a, const struct index_layout *ix)
{
    struct index_layout copy = *ix;
    struct needs        n = needs_of(a, &copy);
    bool                is_trusted = !ix->is_outdated && !calls_routine(&copy), matters;

    for (size_t i = 0; i < n.count; i++)
        is_trusted &= strcmp(n.names[i], STEMMERS) == 0 || strcmp(n.names[i], UNICODE) == 0;
    for (size_t i = 0; i < ix->part_count; i++)
        is_trusted &= has_fixed_dictionaries(&copy.parts[i].expression, NULL);
    for (size_t i = 0; i < n.count; i++)
        is_trusted &= has_line(ix->desc->versions, n.names[i]);
    return is_trusted &&
           (n.count == 0 || (!has_line(ix->desc->versions, VERIFIED_PENDING) &&
                             library_changes(c, a, ix->desc->versions, &matters) == NULL));
}

/* ---- verifying what an older release has built ---- */

static bool has_other_default_collator(const struct index_desc *x)
{
    SCOPED(arena) struct arena *a = x->locale != NULL ? arena_new(NULL, NULL) : NULL;

    return x->locale != NULL &&
           (x->collator_version == NULL ||
            strcmp(collator_version_or_missing(a, x->locale), x->collator_version) != 0);
}

void index_versions_abandon_foreign(struct arena *a, struct index_desc *x)
{
    if (icu_record_differs(x->versions) || has_other_default_collator(x))
        set_verdict(a, x, VERIFIED_NO);
}

bool index_versions_are_abandoned(const struct index_desc *x)
{
    return has_line(x->versions, VERIFIED_NO);
}

bool index_versions_need_rebuild(struct sql_context *c, struct arena *a, const struct index_desc *x)
{
    bool matters;

    (void)library_changes(c, a, x->versions, &matters);
    return matters || has_other_default_collator(x);
}

void index_versions_distrust(struct arena *a, struct index_desc *x)
{
    if (!versions_have_failed(x->versions))
        set_verdict(a, x, VERIFIED_STALE);
}

bool index_versions_are_pending(const struct index_desc *x)
{
    return has_line(x->versions, VERIFIED_PENDING) && !icu_record_differs(x->versions);
}

/* A node whose ICU is known to differ leaves the index to the other nodes. */
static bool lacks_hashes(const struct table_desc *t, const struct index_desc *x)
{
    return !has_line(x->versions, VERIFIED "=") && may_need_icu(t, x) &&
           (x == t->indexes ||
            (!icu_record_differs(x->versions) && !has_other_default_collator(x)));
}

bool index_versions_need_verification(const struct table_desc *t)
{
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++)
        if (lacks_hashes(t, x) || (index_versions_are_pending(x) && may_need_icu(t, x)))
            return true;
    return false;
}

status index_versions_propose(struct sql_context *c, struct arena *a, struct table_desc *t,
                              bool *has_changed)
{
    *has_changed = false;
    for (struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        struct index_layout ix = {0};

        if (!lacks_hashes(t, x))
            continue;
        *has_changed = true;
        if (x == t->indexes) {
            TRY_RETURN(record_partitioning(c, a, t, VERIFIED_PENDING));
            continue;
        }
        TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
        index_versions_judge(c, a, &ix);
        const char *before = x->versions;

        if (!ix.is_outdated && record_hashes(c, a, &ix, x)) {
            set_verdict(a, x, VERIFIED_PENDING);
        } else {
            x->versions = before;
            set_verdict(a, x, ix.is_outdated ? VERIFIED_SKIPPED : VERIFIED_YES);
        }
    }
    return STATUS_OK;
}

/* ---- contexts for the definitions of older releases ---- */

static status adopt_key(struct sql_context *c, struct arena *a, struct table_desc *t, bool *is_due)
{
    struct index_desc *x = t->indexes;
    struct expr       *e;

    for (size_t i = 0; i < t->hierarchy.partitioning.part_count; i++) {
        bool had_context = x->context != NULL;

        TRY_RETURN(partition_key_expression(c, a, t, i, t, &e));
        TRY_RETURN(fixed_context_assume(c, a, t, unless_computed(e), &x->context));
        *is_due |= !had_context && x->context != NULL;
    }
    return STATUS_OK;
}

static status adopt_index(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          struct index_desc *x, bool *is_due)
{
    struct index_layout ix = {0};

    if (!computes(x))
        return STATUS_OK;
    TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
    *is_due = x->context == NULL && needs_context(&ix);
    if (*is_due)
        TRY_RETURN(fixed_context_assume(c, a, t, NULL, &x->context));
    else if (has_line(x->versions, VERIFIED_YES) || has_line(x->versions, VERIFIED_SKIPPED))
        *is_due = older_results(c, &ix) != 0 || has_lost_collations(&ix);
    return STATUS_OK;
}

status index_versions_adopt(struct sql_context *c, struct arena *a, struct table_desc *t,
                            bool *has_changed)
{
    *has_changed = false;
    if (t->kind != RELATION_TABLE ||
        !gate_is_open(catalog_view_txns(c->catalog), GATE_CORRECTED_RESULTS))
        return STATUS_OK;
    TRY_RETURN(index_versions_propose(c, a, t, has_changed));
    for (struct column_desc *k = t->columns; k < t->columns + t->column_count; k++) {
        struct expr *e;

        if (!k->generated_stored || k->dropped || k->context != NULL)
            continue;
        TRY_RETURN(bind_expression_text(c, a, k->default_text, t, k->type, k->typmod, &e));
        TRY_RETURN(fixed_context_assume(c, a, t, e, &k->context));
        *has_changed |= k->context != NULL;
    }
    for (struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        bool is_due = false;

        TRY_RETURN(x == t->indexes ? adopt_key(c, a, t, &is_due)
                                   : adopt_index(c, a, t, x, &is_due));
        *has_changed |= is_due;
        if (is_due && has_line(x->versions, VERIFIED_SKIPPED)) /* it lacks the hashes of ICU */
            index_versions_distrust(a, x);
        else if (is_due && !versions_have_failed(x->versions))
            set_verdict(a, x, VERIFIED_PENDING);
    }
    return STATUS_OK;
}

/* ---- the outcome of a verification ---- */

/* Whether something other than ICU may have changed the values of `e`, which may be NULL. */
static bool depends_on_more_than_icu(struct arena *a, struct expr *e)
{
    struct needs n = {.a = a};
    bool         depends = expr_depends_on(e, DEPENDS_CONTEXT);

    if (e != NULL)
        (void)needs_visit(&e, &n);
    for (size_t i = 0; i < n.count; i++)
        depends |= strcmp(n.names[i], ICU_RELEASE) != 0 && strcmp(n.names[i], UNICODE) != 0;
    return depends;
}

static status find_other_cause(struct sql_context *c, struct arena *a, const struct table_desc *t,
                               const struct index_desc *x, bool *found)
{
    const struct partitioning *key = &t->hierarchy.partitioning;
    struct index_layout        ix = {0};
    struct expr               *e;

    for (size_t i = 0; x == t->indexes && i < key->part_count; i++) {
        if (key->parts[i].column != 0)
            continue;
        TRY_RETURN(partition_key_expression(c, a, t, i, t, &e));
        *found |= depends_on_more_than_icu(a, e);
    }
    if (x == t->indexes)
        return STATUS_OK;
    TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
    *found |= older_results(c, &ix) != 0 || depends_on_more_than_icu(a, ix.predicate);
    for (size_t i = 0; i < ix.part_count; i++)
        *found |= depends_on_more_than_icu(a, ix.parts[i].expression);
    return STATUS_OK;
}

/* No node with other results can write the index once the gate is open. */
static void record_corrected(struct sql_context *c, struct arena *a, struct index_desc *x)
{
    static const char *const names[] = {FUNCTIONS, ROUTINES};
    const char              *rest = without_verdict(a, x->versions), *kept = "";
    slice                    name, value;

    if (!computes(x) || !gate_is_open(catalog_view_txns(c->catalog), GATE_CORRECTED_RESULTS))
        return;
    while (versions_next(&rest, &name, &value))
        if (!slice_eq_cstr(name, FUNCTIONS))
            kept = arena_printf(a, "%s%.*s=%.*s\n", kept, SLICE_FMT(name), SLICE_FMT(value));
    x->versions = add_versions(c, a, kept, names, ARRAY_LEN(names));
}

status index_versions_conclude(struct sql_context *c, struct arena *a, const struct table_desc *t,
                               struct index_desc *x, bool has_passed)
{
    bool has_other_cause = false;

    ASSERT(index_versions_are_pending(x));
    if (has_passed)
        record_corrected(c, a, x);
    else
        TRY_RETURN(find_other_cause(c, a, t, x, &has_other_cause));
    set_verdict(a, x, has_passed ? VERIFIED_YES : has_other_cause ? VERIFIED_STALE : VERIFIED_NO);
    return STATUS_OK;
}

/* ---- what a REINDEX would change ---- */

static bool is_referenced(const struct catalog_view *v, const struct table_desc *t,
                          uint32_t index_oid)
{
    const struct table_desc *parent = partition_parent(v, t);
    size_t                   at = table_index_position(t, index_oid);

    if (parent != NULL && at < t->index_count && t->indexes[at].parent_oid != 0 &&
        is_referenced(v, parent, t->indexes[at].parent_oid))
        return true;
    for (size_t i = 0; i < t->inbound_count; i++) {
        const struct table_desc *from = catalog_peek_table(v, t->inbound[i].table_oid);

        for (size_t k = 0; from != NULL && k < from->constraint_count; k++)
            if (from->constraints[k].kind == CONSTRAINT_FOREIGN &&
                from->constraints[k].index_oid == index_oid)
                return true;
    }
    return false;
}

bool index_must_keep_bytes(const struct catalog_view *v, const struct table_desc *t,
                           const struct index_desc *x)
{
    return x->enforces == CONSTRAINT_EXCLUSION || is_referenced(v, t, x->oid);
}

bool index_versions_hide_reasons(const struct table_desc *t, const struct index_desc *x)
{
    bool has_field_keys = !x->collates_fields || has_line(x->versions, ICU_RELEASE "=");

    if (has_other_default_collator(x))
        return true;
    for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++) {
        const struct column_desc *column = p->column != 0 ? &t->columns[p->column - 1] : NULL;

        if (p->collation >= OID_FIRST_USER ||
            (column != NULL && (column->collation >= OID_FIRST_USER ||
                                (has_field_keys && type_oid_is_user(column->type)))))
            return true;
    }
    return computes(x);
}

static bool differs(const struct expr *x, const struct expr *y)
{
    return x == NULL || y == NULL ? x != y : !expr_equal(x, y);
}

/* An index serves a condition only if its expression equals the one that the query has bound. So
 * bind it with the flags of `today`, and compare. *is_unused: its first part or its predicate
 * differs. */
static status compare_with(struct sql_context *c, struct arena *a, const struct table_desc *t,
                           const struct index_layout *ix, const struct index_desc *today,
                           bool *is_other, bool *is_unused)
{
    struct index_layout wanted = {0};

    TRY_RETURN(index_layout_bind(c, a, t, today, &wanted));
    *is_other = differs(ix->predicate, wanted.predicate);
    *is_unused |= *is_other || differs(ix->parts[0].expression, wanted.parts[0].expression);
    for (size_t i = 0; i < ix->part_count; i++)
        *is_other |= differs(ix->parts[i].expression, wanted.parts[i].expression);
    return STATUS_OK;
}

status index_versions_examine(struct sql_context *c, struct arena *a, const struct table_desc *t,
                              const struct index_desc *x, struct index_assessment *out)
{
    struct index_layout ix = {0};
    struct index_desc  *today = ARENA_NEW(a, struct index_desc);
    bool                folds_all_letters, keeps_bytes;
    int                 older;

    TRY_RETURN(index_layout_bind(c, a, t, x, &ix));
    index_versions_judge(c, a, &ix);
    *out =
        (struct index_assessment){x->versions, ix.is_outdated, needs_of(a, &ix).has_stale_collator};
    *today = *x;
    today->collates_fields |= !index_must_keep_bytes(c->catalog, t, x);
    TRY_RETURN(compare_with(c, a, t, &ix, today, &keeps_bytes, &out->is_unused));
    *today = *x;
    today->heeds_locale_c = true;
    TRY_RETURN(compare_with(c, a, t, &ix, today, &folds_all_letters, &out->is_unused));
    older = folds_all_letters ? 1 : keeps_bytes ? 2 : older_results(c, &ix);
    if (older != 0)
        out->versions =
            arena_printf(a, "%s" FUNCTIONS "=%d\n", x->versions != NULL ? x->versions : "", older);
    if (has_other_collator(&ix))
        out->versions =
            arena_printf(a, "%s" COLLATOR "%s=%s\n", out->versions != NULL ? out->versions : "",
                         x->locale, x->collator_version != NULL ? x->collator_version : "");
    if (has_other_dialect(c, &ix)) {
        out->versions = arena_printf(a, "%s" DIALECT "=an earlier one\n",
                                     out->versions != NULL ? out->versions : "");
        out->is_unused = true;
    }
    if (has_lost_collations(&ix))
        out->versions =
            arena_printf(a, "%s" ROUTINES "=1\n", out->versions != NULL ? out->versions : "");
    return STATUS_OK;
}
