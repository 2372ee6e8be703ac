#include "objstore/s3_response.h"

#include <libxml/parser.h>
#include <time.h>

#include "base/ascii.h"

enum { CODE_SIZE_MAX = 64, TOKEN_SIZE_MAX = 4096, DIGITS_MAX = 18 };

static bool is_named(const xmlNode *n, const char *name)
{
    return strcmp((const char *)n->name, name) == 0;
}

/* NULL: it is not well-formed, has another root, or has a DTD, whose entities might be large. */
static xmlDoc *parse(slice xml, const char *root)
{
    xmlInitParser();
    xmlDoc *doc = xmlReadMemory(xml.data, (int)xml.size, NULL, NULL,
                                XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);

    xmlResetLastError();
    if (doc != NULL && doc->intSubset == NULL && is_named(xmlDocGetRootElement(doc), root))
        return doc;
    xmlFreeDoc(doc);
    return NULL;
}

/* The text of the first child with this name; empty if there is none. */
static slice text_of(xmlNode *parent, const char *name)
{
    for (xmlNode *n = xmlFirstElementChild(parent); n != NULL; n = xmlNextElementSibling(n))
        if (is_named(n, name) && n->children != NULL && n->children == n->last &&
            n->children->content != NULL)
            return slice_cstr((const char *)n->children->content);
    return SLICE_LIT("");
}

/* Digits and then `end`. */
static bool take_number(slice *rest, const char *end, uint64_t *out)
{
    size_t n = 0;

    for (*out = 0; n < rest->size && n < DIGITS_MAX && ascii_is_digit(rest->data[n]); n++)
        *out = *out * 10 + (uint64_t)(rest->data[n] - '0');
    if (n == 0 || !slice_starts_with(slice_from(*rest, n), slice_cstr(end)))
        return false;
    *rest = slice_from(*rest, n + strlen(end));
    return true;
}

/* 2026-12-28T17:00:00.123Z, to the second. */
static bool read_time(slice text, uint64_t *out)
{
    static const char *const ends[] = {"-", "-", "T", ":", ":", ""};
    int                      parts[6];
    struct tm                t;

    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        uint64_t n;

        if (!take_number(&text, ends[i], &n) || n > (i == 0 ? 9999u : 60u))
            return false;
        parts[i] = (int)n;
    }
    t = (struct tm){.tm_year = parts[0] - 1900,
                    .tm_mon = parts[1] - 1,
                    .tm_mday = parts[2],
                    .tm_hour = parts[3],
                    .tm_min = parts[4],
                    .tm_sec = parts[5]};
    *out = (uint64_t)MAX(timegm(&t), (time_t)0) * 1000000;
    return true;
}

static bool read_entry(struct arena *a, xmlNode *n, struct objstore_entry *out)
{
    slice size = text_of(n, "Size");

    out->name = arena_cstr(a, text_of(n, "Key"));
    return out->name[0] != '\0' && take_number(&size, "", &out->size) && size.size == 0 &&
           read_time(text_of(n, "LastModified"), &out->written_us);
}

static bool read_page(struct arena *a, xmlNode *root, struct s3_page *out)
{
    slice truncated = text_of(root, "IsTruncated"), token = text_of(root, "NextContinuationToken");

    out->entries = ARENA_ARRAY(a, struct objstore_entry, xmlChildElementCount(root));
    for (xmlNode *n = xmlFirstElementChild(root); n != NULL; n = xmlNextElementSibling(n))
        if (is_named(n, "Contents") && !read_entry(a, n, &out->entries[out->count++]))
            return false;
    if (slice_eq_cstr(truncated, "false"))
        return true;
    out->next = arena_cstr(a, token);
    return slice_eq_cstr(truncated, "true") && token.size > 0 && token.size <= TOKEN_SIZE_MAX;
}

bool s3_read_page(struct arena *a, slice xml, struct s3_page *out)
{
    *out = (struct s3_page){0};
    xmlDoc *doc = parse(xml, "ListBucketResult");
    bool    is_whole = doc != NULL && read_page(a, xmlDocGetRootElement(doc), out);

    xmlFreeDoc(doc);
    return is_whole;
}

slice s3_read_error_code(struct arena *a, slice xml)
{
    xmlDoc *doc = parse(xml, "Error");
    slice   code =
        doc != NULL ? arena_copy(a, text_of(xmlDocGetRootElement(doc), "Code")) : SLICE_EMPTY;

    xmlFreeDoc(doc);
    for (size_t i = 0; i < code.size; i++)
        if (!ascii_is_letter(code.data[i]) && !ascii_is_digit(code.data[i]) && code.data[i] != '.')
            return SLICE_EMPTY;
    return code.size <= CODE_SIZE_MAX ? code : SLICE_EMPTY;
}

bool s3_range_is_whole(slice content_range, uint64_t offset, size_t size, size_t got)
{
    slice    rest = slice_from(content_range, strlen("bytes "));
    uint64_t first, last, total;

    return slice_starts_with(content_range, SLICE_LIT("bytes ")) &&
           take_number(&rest, "-", &first) && take_number(&rest, "/", &last) &&
           take_number(&rest, "", &total) && first == offset && first <= last && last < total &&
           got == last - first + 1 && got == MIN(size, total - first);
}
