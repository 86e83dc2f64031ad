/* SPDX-License-Identifier: Apache-2.0 */
/* The form of a password that Ringkeep generates for an application (docs/internals/formats.md 3):
 * a prefix, at least 22 random letters and digits, which are 130 bits, and a checksum. Nobody
 * chooses such a password by accident, so the core knows that it needs no slow hash.
 * appliance/console/page/password_form.js makes the same form. Thread-safe. */
#ifndef RINGKEEP_PROTO_PASSWORD_FORM_H
#define RINGKEEP_PROTO_PASSWORD_FORM_H

#include "base/bytes.h"
#include "base/limits.h"

/* The usual size, and the least. OpenSSL's engine, libp11, reads at most 31 characters. */
#define PASSWORD_FORM_SIZE 30u

bool password_form_matches(struct bytes password);
/* Generates a password of the size from `min` to `max` that is nearest to PASSWORD_FORM_SIZE. If
 * that is too short for the form, all its characters are random. */
enum err password_form_generate(size_t min,
                                size_t max,
                                uint8_t out[LIMIT_PASSWORD],
                                size_t *size) MUST_USE;

#endif
