/* What an S3 server may send, and any file of credentials. A page that was cut is never taken for a
 * whole one, and nothing that goes into a header or an error has a line break. */
#include "base/assert.h"
#include "objstore/s3_response.h"
#include "objstore/s3_settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char  end[] = "</";
    struct heap       *heap = heap_new();
    struct arena      *a = arena_new(heap, NULL);
    slice              text = slice_make(data, size), code = s3_read_error_code(a, text);
    struct s3_page     page;
    struct s3_settings settings;
    status             st;

    ASSERT(code.size == 0 || memchr(code.data, '\n', code.size) == NULL);
    if (s3_read_page(a, text, &page)) {
        ASSERT(memchr(data, '\0', size) != NULL /* UTF-16 */ ||
               memmem(data, size, end, sizeof end - 1) != NULL);
        for (size_t i = 0; i < page.count; i++)
            ASSERT(page.entries[i].name[0] != '\0');
        ASSERT(page.next == NULL || page.next[0] != '\0');
    }
    ASSERT(!s3_range_is_whole(text, 5, 10, 11));
    (void)s3_range_is_whole(text, 5, 10, 10);
    st =
        s3_settings_parse(a, text, size % 2 == 0 ? OBJSTORE_WRITER : OBJSTORE_RETENTION, &settings);
    if (st_ok(st)) {
        ASSERT(settings.key_id != NULL ? strpbrk(settings.key_id, "\r\n") == NULL
                                       : settings.process != NULL);
        ASSERT(settings.token == NULL || strpbrk(settings.token, "\r\n") == NULL);
        ASSERT(settings.endpoint == NULL || strpbrk(settings.endpoint, "@\r\n") == NULL);
    }
    st_clear(st);
    arena_free(a);
    heap_destroy(heap);
    return 0;
}
