/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens envelopes of suite 1, whose recipient has only an X25519 key. */
#ifndef RINGKEEP_TESTS_LIB_CLASSICAL_ENVELOPE_H
#define RINGKEEP_TESTS_LIB_CLASSICAL_ENVELOPE_H

#include "proto/envelope.h"

static inline enum err envelope_pin_seal(const uint8_t recipient_pub[32],
                                         const uint8_t context[ENVELOPE_PIN_CONTEXT],
                                         const struct envelope_pin *pin,
                                         uint8_t out[ENVELOPE_PIN])
{
    return envelope_pin_seal_to((struct hybrid_public){ recipient_pub, NULL }, context, pin, out);
}

static inline enum err envelope_pin_open(struct bytes envelope,
                                         const uint8_t recipient_private[32],
                                         const uint8_t context[ENVELOPE_PIN_CONTEXT],
                                         struct envelope_pin *out)
{
    return envelope_pin_open_as(envelope, (struct hybrid_private){ recipient_private, NULL },
                                context, out);
}

static inline enum err envelope_import_seal(const uint8_t recipient_pub[32],
                                            const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                            struct bytes material,
                                            uint8_t *out)
{
    return envelope_import_seal_to((struct hybrid_public){ recipient_pub, NULL }, context, material,
                                   out);
}

static inline enum err envelope_import_key(const uint8_t e_pub[32],
                                           const uint8_t recipient_private[32],
                                           const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                           uint8_t k[CRYPT_KEY])
{
    return envelope_import_key_as(e_pub, (struct hybrid_private){ recipient_private, NULL },
                                  context, k);
}

#endif
