/* SPDX-License-Identifier: Apache-2.0 */
/* Guards against keys that Get can never return. A client typically encrypts data with a key before
 * it first fetches the key back, so such a key is accepted only with consent from the client or the
 * configuration. These functions block. */
#ifndef RINGKEEP_GATEWAY_KMIP_UNREADABLE_H
#define RINGKEEP_GATEWAY_KMIP_UNREADABLE_H

#include "gateway/kmip/object.h"

/* These check whether an unreadable key is acceptable. Registration also records the consent. */
enum err kmip_unreadable_may_create(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
enum err kmip_unreadable_may_register(struct kmip_call *c, struct kmip_object *o) MUST_USE;
/* For a key that would be readable: fails if an approval rule would keep Get from returning it. */
enum err kmip_unreadable_check_rules(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Whether the key was registered as unreadable without consent. */
bool kmip_unreadable_is_at_risk(const struct kmip_object *o);
/* Fails with an explanation if the key was registered as unreadable without consent. */
enum err kmip_unreadable_explain(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Logs a warning for each key in the keyring that was registered as unreadable without consent. */
enum err kmip_unreadable_warn(struct ringkeep_client *client, const uint8_t *keyring) MUST_USE;

#endif
