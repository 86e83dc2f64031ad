/* SPDX-License-Identifier: Apache-2.0 */
/* What neither the module nor libringkeep would send: parameters that no encoder has looked
 * at, and PIN envelopes filled by hand. One thread. */
#ifndef RINGKEEP_TESTS_ATTACKS_RAW_H
#define RINGKEEP_TESTS_ATTACKS_RAW_H

#include "tests/attacks/face.h"

struct ringkeep_client;

/* The layout of proto/key/mechanism.h with the caller's values, whatever they are; a mechanism
 * without a layout gets the caller's bytes. */
void raw_parameter(const CK_MECHANISM *m, struct buf *out);
/* What a member says to this password, also to an empty one and one of up to 500 bytes. No
 * login is kept. */
enum err raw_login(struct ringkeep_client *c,
                   const uint8_t keyring[ID_SIZE],
                   unsigned role,
                   struct face_data pin);

#endif
