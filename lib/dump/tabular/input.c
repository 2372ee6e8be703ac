#include "dump/tabular/input.h"

#include <iconv.h>
#include <unicode/ucnv.h>

#include "dump/tabular/unpack.h"

#define CHARSET_UTF8 "UTF-8"

enum { WINDOW_SIZE = 256 << 10, FLUSH_SIZE = 64, GROWTH_MAX = 4 };
enum { TAR_MAGIC_AT = 257 };

struct input {
    struct unpacker *unpacker;
    const char      *encoding;
    bool             converts;
    iconv_t          converter;
    bool             at_end; /* the window has the rest of the file */
    size_t           size;
    char             window[WINDOW_SIZE];
};

static bool open_converter(const char *name, iconv_t *out)
{
    /* Suffixes such as //IGNORE would drop characters, and "" is the locale's encoding. */
    if (*name == '\0' || strchr(name, '/') != NULL)
        return false;
    *out = iconv_open(CHARSET_UTF8, name);
    return (intptr_t)*out != -1;
}

bool input_knows_encoding(const char *name)
{
    iconv_t converter;

    return open_converter(name, &converter) && iconv_close(converter) == 0;
}

static status use_encoding(struct input *in, const char *name)
{
    in->encoding = name;
    if (strcasecmp(name, CHARSET_UTF8) == 0 || strcasecmp(name, "utf8") == 0)
        return STATUS_OK;
    in->converts = open_converter(name, &in->converter);
    return in->converts
               ? STATUS_OK
               : status_new(ST_FEATURE_NOT_SUPPORTED, "iconv does not support encoding %s", name);
}

static slice window_of(const struct input *in)
{
    return slice_make(in->window, in->size);
}

static status fill(struct input *in)
{
    size_t got;

    if (in->at_end)
        return STATUS_OK;
    TRY_RETURN(unpacker_read(in->unpacker, in->window + in->size, WINDOW_SIZE - in->size, &got));
    in->size += got;
    in->at_end = in->size < WINDOW_SIZE;
    return STATUS_OK;
}

static void consume(struct input *in, size_t size)
{
    in->size -= size;
    memmove(in->window, in->window + size, in->size);
}

static status refuse_other_formats(slice start)
{
    static const char *const formats[][3] = {
        {"PK\x03\x04", "a zip archive or a workbook", "unpack it, or save the sheet as CSV"},
        {"\xd0\xcf\x11\xe0", "an Excel workbook", "save the sheet as CSV"},
        {"\xfd\x37zXZ", "compressed with xz", "pipe it through \"xz -dc\""},
        {"BZh91AY&SY", "compressed with bzip2", "pipe it through \"bzip2 -dc\""},
        {"\x1f\x8b", "compressed twice", "pipe it through \"gzip -dc\""},
        {"PAR1\x15", "a Parquet file", "convert it to CSV"},
        {"PGDMP\x01", "a pg_dump archive", "load it with pg_restore"},
        {"%PDF-", "a PDF document", "export its table as CSV"},
    };

    for (size_t i = 0; i < ARRAY_LEN(formats); i++)
        if (slice_starts_with(start, slice_cstr(formats[i][0])))
            return status_hint(status_new(ST_BAD_COPY_FILE, "the file is %s", formats[i][1]), "%s",
                               formats[i][2]);
    if (slice_starts_with(slice_from(start, TAR_MAGIC_AT), SLICE_LIT("ustar")) &&
        start.data[TAR_MAGIC_AT - 1] == '\0')
        return status_hint(status_new(ST_BAD_COPY_FILE, "the file is a tar archive"), "unpack it");
    return STATUS_OK;
}

static status read_start(struct input *in, struct byte_source *source, const char *encoding)
{
    UErrorCode error = U_ZERO_ERROR;
    int32_t    mark_size = 0;

    TRY_RETURN(unpacker_open(source, &in->unpacker));
    TRY_RETURN(fill(in));
    TRY_RETURN(refuse_other_formats(window_of(in)));
    const char *marked =
        ucnv_detectUnicodeSignature(in->window, (int32_t)in->size, &mark_size, &error);
    if (marked == NULL || strcmp(marked, "UTF-7") == 0) /* whose mark is ordinary ASCII text */
        return use_encoding(in, encoding != NULL ? encoding : CHARSET_UTF8);
    consume(in, (size_t)mark_size);
    return use_encoding(in, marked);
}

status input_open(struct byte_source *source, const char *encoding, struct input **out)
{
    struct input *in = heap_must_alloc(NULL, 1, sizeof *in);
    status        st = read_start(in, source, encoding);

    if (st_ok(st))
        *out = in;
    else
        input_close(in);
    return st;
}

void input_close(struct input *in)
{
    if (in == NULL)
        return;
    if (in->converts)
        iconv_close(in->converter);
    unpacker_close(in->unpacker);
    heap_free(in);
}

struct input_form input_form(const struct input *in)
{
    return (struct input_form){unpacker_format(in->unpacker), in->encoding};
}

static status convert(struct input *in, struct buf *text)
{
    size_t left = in->size, capacity = GROWTH_MAX * in->size + FLUSH_SIZE;
    char  *from = in->window, *start = buf_reserve(text, capacity), *to = start;

    iconv(in->converter, &from, &left, &to, &capacity);
    if (in->at_end && left == 0)
        iconv(in->converter, NULL, NULL, &to, &capacity); /* flush a letter awaiting its accent */
    if (left == in->size)
        return status_hint(
            status_new(ST_CHARACTER_NOT_IN_REPERTOIRE, "the text is not %s", in->encoding),
            "specify the encoding with --encoding");
    buf_advance(text, (size_t)(to - start));
    consume(in, in->size - left);
    return STATUS_OK;
}

status input_read(struct input *in, struct buf *text)
{
    TRY_RETURN(fill(in));
    if (in->size == 0)
        return STATUS_NO_DATA;
    if (in->converts)
        return convert(in, text);
    buf_append_slice(text, window_of(in));
    in->size = 0;
    return STATUS_OK;
}
