/* src/linera-chaos/seeds.h: the value of sim --seeds. */
#ifndef LINERA_CHAOS_SEEDS_H
#define LINERA_CHAOS_SEEDS_H

#include <stdbool.h>
#include <stdint.h>

/* "1..100". False: not two numbers of 64 bits without a sign, or the first is the larger. */
bool seeds_parse(const char *text, uint64_t *from, uint64_t *to);

#endif
