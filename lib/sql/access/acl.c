#include "sql/access/acl.h"

#include <string.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/sort.h"

static const char *const privilege_names[] = {
    "INSERT", "SELECT", "UPDATE",    "DELETE",  "TRUNCATE", "REFERENCES",   "TRIGGER", "EXECUTE",
    "USAGE",  "CREATE", "TEMPORARY", "CONNECT", "SET",      "ALTER SYSTEM", "MAINTAIN"};

enum { OF_COLUMNS = ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_REFERENCES };

static const struct {
    const char *name;
    uint32_t    privileges, of_public;
} kinds[UINT8_MAX + 1] = {
    [ACL_ON_TABLE] = {"table", OF_COLUMNS | ACL_DELETE | ACL_TRUNCATE | ACL_TRIGGER, 0},
    [ACL_ON_COLUMN] = {"column", OF_COLUMNS, 0},
    [ACL_ON_SEQUENCE] = {"sequence", ACL_SELECT | ACL_UPDATE | ACL_USAGE, 0},
    [ACL_ON_SCHEMA] = {"schema", ACL_USAGE | ACL_CREATE, 0},
    [ACL_ON_DATABASE] = {"database", ACL_CREATE | ACL_TEMPORARY | ACL_CONNECT,
                         ACL_TEMPORARY | ACL_CONNECT},
    [ACL_ON_FUNCTION] = {"function", ACL_EXECUTE, ACL_EXECUTE},
    [ACL_ON_TYPE] = {"type", ACL_USAGE, ACL_USAGE},
    [ACL_ON_LANGUAGE] = {"language", ACL_USAGE, ACL_USAGE},
    [ACL_ON_TABLESPACE] = {"tablespace", ACL_CREATE, 0},
    [ACL_ON_PARAMETER] = {"parameter", ACL_SET | ACL_ALTER_SYSTEM, 0},
    [ACL_ON_LARGE_OBJECT] = {"large object", ACL_SELECT | ACL_UPDATE, 0},
    [ACL_ON_WRAPPER] = {"foreign-data wrapper", ACL_USAGE, 0},
    [ACL_ON_SERVER] = {"foreign server", ACL_USAGE, 0},
};

const char *privilege_name(uint32_t privilege)
{
    for (size_t i = 0; i < ARRAY_LEN(privilege_names); i++)
        if (privilege & 1u << i)
            return privilege_names[i];
    UNREACHABLE();
}

uint32_t privilege_by_name(slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(privilege_names); i++)
        if (ascii_eq_any_case(name, privilege_names[i]))
            return 1u << i;
    return ascii_eq_any_case(name, "TEMP") ? ACL_TEMPORARY : 0;
}

const char *acl_kind_name(enum acl_kind kind)
{
    return kinds[(uint8_t)kind].name;
}

uint32_t acl_kind_privileges(enum acl_kind kind)
{
    return kinds[(uint8_t)kind].privileges;
}

uint32_t acl_kind_grantable(enum acl_kind kind)
{
    return acl_kind_privileges(kind) | (kind == ACL_ON_TABLE ? ACL_MAINTAIN : 0);
}

uint32_t acl_kind_public(enum acl_kind kind)
{
    return kinds[(uint8_t)kind].of_public;
}

/* ---- lists under construction ---- */

struct draft {
    struct acl      acl;
    struct acl_item items[];
};

static struct draft *draft_of(struct arena *a, const struct acl *from, size_t extra)
{
    size_t        count = acl_count(from);
    struct draft *d = arena_alloc(a, sizeof *d + (count + extra) * sizeof *d->items);

    d->acl = (struct acl){.count = count, .items = d->items};
    for (size_t i = 0; from != NULL && i < count; i++)
        d->items[i] = from->items[i];
    return d;
}

/* acl_count() when there is no such item. */
static size_t position_of(const struct acl *acl, uint32_t grantee, uint32_t grantor)
{
    size_t i = 0;

    while (i < acl_count(acl) &&
           (acl->items[i].grantee != grantee || acl->items[i].grantor != grantor))
        i++;
    return i;
}

static void draft_add(struct draft *d, struct acl_item item)
{
    size_t at = position_of(&d->acl, item.grantee, item.grantor);

    if (at < d->acl.count)
        d->items[at].privileges |= item.privileges;
    else if (item.privileges != 0)
        d->items[d->acl.count++] = item;
}

/* ---- lists ---- */

const struct acl *acl_default(struct arena *a, enum acl_kind kind, uint32_t owner)
{
    struct draft *d = draft_of(a, NULL, 2);

    draft_add(d, (struct acl_item){OID_ROLE_PUBLIC, owner, acl_kind_public(kind)});
    if (kind != ACL_ON_COLUMN)
        draft_add(d, (struct acl_item){owner, owner, acl_kind_privileges(kind)});
    return &d->acl;
}

uint32_t acl_get(const struct acl *acl, uint32_t grantee, uint32_t grantor)
{
    size_t at = position_of(acl, grantee, grantor);

    return at < acl_count(acl) ? acl->items[at].privileges : 0;
}

const struct acl *acl_add(struct arena *a, const struct acl *acl, struct acl_item item)
{
    struct draft *d = draft_of(a, acl, 1);

    draft_add(d, item);
    return &d->acl;
}

const struct acl *acl_with_maintain(struct arena *a, const struct acl *acl, enum acl_kind kind,
                                    uint32_t owner)
{
    uint32_t all = acl_kind_privileges(kind), own = acl_get(acl, owner, owner);
    uint32_t option = acl_grantable(own) == all ? acl_options_for(ACL_MAINTAIN) : 0;

    return kind == ACL_ON_TABLE && (own & all) == all
               ? acl_add(a, acl, (struct acl_item){owner, owner, ACL_MAINTAIN | option})
               : acl;
}

const struct acl *acl_remove(struct arena *a, const struct acl *acl, struct acl_item item)
{
    struct draft *d = draft_of(a, acl, 0);
    size_t        at = position_of(acl, item.grantee, item.grantor);

    if (at == d->acl.count)
        return &d->acl;
    d->items[at].privileges &= ~item.privileges;
    if (d->items[at].privileges == 0)
        memmove(&d->items[at], &d->items[at + 1], (--d->acl.count - at) * sizeof *d->items);
    return &d->acl;
}

static int compare_items(const void *a, const void *b, void *ctx)
{
    const struct acl_item *x = a, *y = b;

    (void)ctx;
    if (x->grantee != y->grantee)
        return x->grantee < y->grantee ? -1 : 1;
    return (x->grantor > y->grantor) - (x->grantor < y->grantor);
}

const struct acl *acl_merge(struct arena *a, const struct acl *x, const struct acl *y)
{
    struct draft *d = draft_of(a, x, acl_count(y));

    for (size_t i = 0; i < acl_count(y); i++)
        draft_add(d, y->items[i]);
    sort_stable(arena_heap(a), d->items, d->acl.count, sizeof *d->items, compare_items, NULL);
    return &d->acl;
}

const struct acl *acl_replace_role(struct arena *a, const struct acl *acl, uint32_t from,
                                   uint32_t to)
{
    struct draft *d = draft_of(a, NULL, acl_count(acl));

    for (size_t i = 0; i < acl_count(acl); i++) {
        struct acl_item item = acl->items[i];

        item.grantee = item.grantee == from ? to : item.grantee;
        item.grantor = item.grantor == from ? to : item.grantor;
        draft_add(d, item);
    }
    return &d->acl;
}

bool acl_equal(const struct acl *x, const struct acl *y)
{
    bool same = acl_count(x) == acl_count(y);

    for (size_t i = 0; same && i < acl_count(x); i++)
        same = acl_get(y, x->items[i].grantee, x->items[i].grantor) == x->items[i].privileges;
    return same;
}

bool acl_names_role(const struct acl *acl, uint32_t role)
{
    for (size_t i = 0; i < acl_count(acl); i++)
        if (acl->items[i].grantee == role || acl->items[i].grantor == role)
            return true;
    return false;
}
