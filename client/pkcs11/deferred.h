/* SPDX-License-Identifier: Apache-2.0 */
/* After fork, libp11 repeats C_Login once, and never again if that fails. With `relogin = yes`, a
 * child's login with its parent's password is therefore deferred while the cluster cannot check it.
 * It has no ticket until a core has. These functions require the lock. */
#ifndef RINGKEEP_CLIENT_PKCS11_DEFERRED_H
#define RINGKEEP_CLIENT_PKCS11_DEFERRED_H

#include "client/login.h"
#include "client/pkcs11/p11.h"

/* Lets forked children recognize a password that a core has accepted. */
void p11_deferred_allow(const struct p11_slot *slot,
                        const struct client_credentials *with,
                        struct client_rotation rotation);
/* Whether this is that password, so that the library may take it as a pending login. If so, sets
 * with->rotation. */
bool p11_deferred_recognize(const struct p11_slot *slot, struct client_credentials *with);
/* Undoes p11_deferred_allow, and clears slot->deferred. */
void p11_deferred_forget(struct p11_slot *slot);
/* Restores the memory locks, which a child does not inherit. */
void p11_deferred_forked(void);
/* Undoes p11_deferred_allow for all slots. */
void p11_deferred_drop(void);

#endif
