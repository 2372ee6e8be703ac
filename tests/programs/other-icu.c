/* Makes ICU behave as after an update (LD_PRELOAD). By default, every collator reports version 1.2.
 * With -DMOVED="'@'", the versions stay, and that ASCII character sorts as "z". With
 * -DLOWERED="'@'", its lower case is "z". */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <unicode/ucasemap.h>
#include <unicode/uchar.h>
#include <unicode/ucol.h>

#define QUOTE(name) #name
#define REAL(name)  ((__typeof__(&name))dlsym(RTLD_NEXT, QUOTE(name)))

#if defined MOVED
int32_t ucol_getSortKey(const UCollator *collator, const UChar *text, int32_t length, uint8_t *key,
                        int32_t capacity)
{
    UChar *copy = malloc(sizeof *copy * (length + 1));

    for (int32_t i = 0; i < length; i++)
        copy[i] = text[i] == MOVED ? 'z' : text[i];
    int32_t size = REAL(ucol_getSortKey)(collator, copy, length, key, capacity);

    free(copy);
    return size;
}

static char *moved(const char *text, int32_t size)
{
    char *copy = malloc(size + 1);

    for (int32_t i = 0; i < size; i++)
        copy[i] = text[i] == MOVED ? 'z' : text[i];
    return copy;
}

UCollationResult ucol_strcollUTF8(const UCollator *collator, const char *a, int32_t a_size,
                                  const char *b, int32_t b_size, UErrorCode *error)
{
    char            *x = moved(a, a_size), *y = moved(b, b_size);
    UCollationResult order = REAL(ucol_strcollUTF8)(collator, x, a_size, y, b_size, error);

    free(x);
    free(y);
    return order;
}
#elif defined LOWERED
UChar32 u_tolower(UChar32 c)
{
    static __typeof__(&u_tolower) real;

    real = real != NULL ? real : REAL(u_tolower);
    return c == LOWERED ? 'z' : real(c);
}

int32_t ucasemap_utf8ToLower(const UCaseMap *map, char *to, int32_t capacity, const char *text,
                             int32_t size, UErrorCode *error)
{
    size = REAL(ucasemap_utf8ToLower)(map, to, capacity, text, size, error);
    for (int32_t i = 0; i < size && i < capacity; i++)
        to[i] = to[i] == LOWERED ? 'z' : to[i];
    return size;
}
#else
void ucol_getVersion(const UCollator *collator, UVersionInfo version)
{
    (void)collator;
    memcpy(version, (UVersionInfo){1, 2}, sizeof(UVersionInfo));
}
#endif
