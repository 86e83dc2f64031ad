/* SPDX-License-Identifier: Apache-2.0 */
/* Disables a key on behalf of a service, so that the service can lift this and nothing else.
 *
 * A record notes the counter with which the key was disabled (proto/key/restriction.h), and its use
 * before. To lift it, that use is merged in with the next counter. In the core, any change by an
 * officer is thus newer or wins the tie, in every version and every keyring of an HA group. */
#ifndef RINGKEEP_CLIENT_NAMED_SOFT_DELETE_H
#define RINGKEEP_CLIENT_NAMED_SOFT_DELETE_H

#include "client/named/record.h"

/* ERR_EXISTS if an officer has disabled the key already. */
enum err named_soft_delete(const struct record_store *s, const char *name) MUST_USE;
/* ERR_PROHIBITED if an officer has disabled the key, and ERR_EXISTS if it is not disabled. */
enum err named_soft_restore(const struct record_store *s, const char *name) MUST_USE;
/* Removes the record, once no key has this name. */
void named_soft_forget(const struct record_store *s, const char *name);

#endif
