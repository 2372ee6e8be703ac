/* lib/range/pb.h: slices in protobuf-c messages; nothing is copied. */
#ifndef LINERA_RANGE_PB_H
#define LINERA_RANGE_PB_H

#include <protobuf-c/protobuf-c.h>

#include "base/slice.h"

static inline ProtobufCBinaryData pb_bytes(slice s)
{
    return (ProtobufCBinaryData){.len = s.size, .data = (uint8_t *)(uintptr_t)s.data};
}

static inline slice pb_slice(ProtobufCBinaryData b)
{
    return slice_make((const char *)b.data, b.len);
}

#endif
