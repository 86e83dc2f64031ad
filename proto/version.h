/* SPDX-License-Identifier: Apache-2.0 */
/* The first cluster version or protocol version of each feature (proto/table/version.def). */
#ifndef RINGKEEP_PROTO_VERSION_H
#define RINGKEEP_PROTO_VERSION_H

enum {
#define SINCE(name, kind, number, release, reader, feature, below) name = (number),
#include "proto/table/version.def"
#undef SINCE
};

#endif
