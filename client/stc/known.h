/* SPDX-License-Identifier: Apache-2.0 */
/* What a login has learned through its channels about stored objects. A daemon can then neither
 * present an older generation, nor move a handle to another object. Initialize to {0}. */
#ifndef RINGKEEP_CLIENT_STC_KNOWN_H
#define RINGKEEP_CLIENT_STC_KNOWN_H

#include "base/bytes.h"

struct stc_known_row;
struct stc_known {
    struct stc_known_row *rows;
    size_t count, capacity;
    size_t objects; /* at LIMIT_STC_OBJECTS, all are forgotten */
};
void stc_known_drop(struct stc_known *k);
/* The highest generation seen; 0: none. */
uint64_t stc_known_generation(const struct stc_known *k, const uint8_t id[ID_SIZE]);
/* is_new: the core has just sealed this blob, possibly for an id that was destroyed before.
 * ERR_STC_CHANNEL: the handle belongs to another object. */
enum err stc_known_add(struct stc_known *k,
                       const uint8_t id[ID_SIZE],
                       uint64_t handle,
                       uint64_t generation,
                       bool is_new) MUST_USE;

#endif
