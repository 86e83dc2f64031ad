/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that Get can never return. A client that registers a key has already encrypted with it when
 * it first needs it back, so such a key is accepted only if someone has said that it may stay in
 * the HSM. These functions block. */
#ifndef RINGKEEP_GATEWAY_KMIP_UNREADABLE_H
#define RINGKEEP_GATEWAY_KMIP_UNREADABLE_H

#include "gateway/kmip/object.h"

/* Both check the template of a key that would be unreadable. The second also notes the consent. */
enum err kmip_unreadable_may_create(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
enum err kmip_unreadable_may_register(struct kmip_call *c, struct kmip_object *o) MUST_USE;
/* For a key that would be readable: fails if an approval rule would keep Get from returning it. */
enum err kmip_unreadable_check_rules(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Fails with an explanation if the key was registered as unreadable without that consent. */
enum err kmip_unreadable_explain(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Logs a warning for each such key of the keyring. */
enum err kmip_unreadable_warn(struct ringkeep_client *client, const uint8_t *keyring) MUST_USE;

#endif
