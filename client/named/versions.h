/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the attributes of a named key's versions with few requests. Any thread. */
#ifndef RINGKEEP_CLIENT_NAMED_VERSIONS_H
#define RINGKEEP_CLIENT_NAMED_VERSIONS_H

#include "client/named/record.h"

struct named_versions {
    struct record_store store;
    struct named_version_row *rows; /* sorted by object id */
    size_t count;
};
void named_versions_drop(struct named_versions *x);
#define NAMED_VERSIONS_SCOPED __attribute__((cleanup(named_versions_drop))) struct named_versions

/* Reads ahead the private or secret keys of the versions from `first` to `last`, as far as that is
 * cheaper than a request for each. *x has only its store. */
void named_versions_prepare(struct named_versions *x,
                            const struct ringkeep_named *key,
                            uint32_t first,
                            uint32_t last);
/* Like record_find. It asks a member about any object that was not read ahead. */
enum err named_versions_find(const struct named_versions *x,
                             const uint8_t id[ID_SIZE],
                             struct buf *attributes) MUST_USE;

#endif
