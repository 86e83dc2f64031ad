/* SPDX-License-Identifier: Apache-2.0 */
/* The first eight bytes of backup and migration files: "RK", format 1, suite, kind and three zeros.
 */
#ifndef RINGKEEP_PROTO_BACKUP_PREFIX_H
#define RINGKEEP_PROTO_BACKUP_PREFIX_H

#include "base/codec.h"

enum backup_kind {
    KIND_BACKUP = 40,
    KIND_SMK_BACKUP = 41,
    KIND_MIGRATION_REQUEST = 44,
    KIND_MIGRATION = 45
};
#define PREFIX_AT_KIND 4u

static inline void write_prefix(struct byte_writer *w, enum backup_kind kind, bool hybrid)
{
    const uint8_t prefix[8] = { 'R', 'K', 1, hybrid ? 2 : 1, (uint8_t)kind };
    write_bytes(w, prefix, sizeof prefix);
}

/* Returns ERR_MALFORMED for another kind of file, and ERR_UNSUPPORTED for an unknown version of
 * this kind. */
static inline enum err read_prefix(struct byte_reader *r, enum backup_kind kind, bool *hybrid)
{
    uint8_t p[8];
    read_bytes(r, p, sizeof p);
    *hybrid = p[3] == 2;
    if (p[0] != 'R' || p[1] != 'K' || p[PREFIX_AT_KIND] != kind) {
        return ERR_MALFORMED;
    }
    REQUIRE(p[2] == 1 && (p[3] == 1 || *hybrid) && bytes_all_zero(bytes_of(p + 5, 3)),
            ERR_UNSUPPORTED);
    return ERR_OK;
}

#endif
