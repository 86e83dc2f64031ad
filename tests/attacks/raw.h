/* SPDX-License-Identifier: Apache-2.0 */
/* Sends what neither the module nor libringkeep would: unvalidated parameters and hand-built PIN
 * envelopes. Single-threaded. */
#ifndef RINGKEEP_TESTS_ATTACKS_RAW_H
#define RINGKEEP_TESTS_ATTACKS_RAW_H

#include "tests/attacks/face.h"

struct ringkeep_client;

/* Encodes the caller's values, unchecked, in the layout of proto/key/mechanism.h. For a mechanism
 * without a layout, copies the caller's bytes. */
void raw_parameter(const CK_MECHANISM *m, struct buf *out);
/* Returns a member's reply to a login with this password, which may be empty or up to 500 bytes
 * long. The login is not kept. */
enum err raw_login(struct ringkeep_client *c,
                   const uint8_t keyring[ID_SIZE],
                   unsigned role,
                   struct face_data pin);

#endif
