/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the stored objects that a login has seen through STC, so that a daemon can neither
 * present an older generation nor move a handle to another object. Initialize to {0}. */
#ifndef RINGKEEP_CLIENT_STC_KNOWN_H
#define RINGKEEP_CLIENT_STC_KNOWN_H

#include "base/bytes.h"

struct stc_known_row;
struct stc_known {
    struct stc_known_row *rows;
    size_t count, capacity;
    size_t objects; /* the table is cleared at LIMIT_STC_OBJECTS */
};
void stc_known_drop(struct stc_known *k);
/* Returns the highest generation seen for the object, or 0. */
uint64_t stc_known_generation(const struct stc_known *k, const uint8_t id[ID_SIZE]);
/* Records an object. `is_new` marks a blob just sealed by the core, which may reuse a destroyed id
 * at a lower generation. Returns ERR_STC_CHANNEL if the handle belongs to another object. */
enum err stc_known_add(struct stc_known *k,
                       const uint8_t id[ID_SIZE],
                       uint64_t handle,
                       uint64_t generation,
                       bool is_new) MUST_USE;

#endif
