/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a stored object under a claim: the caller lists the objects that it knows to have the new
 * object's label or CKA_ID, and the cluster answers ERR_CONFLICT if there is another. Thus a search
 * and the creation that depends on it are one step. In an HA group, the member that creates the
 * object decides. */
#ifndef RINGKEEP_CLIENT_CLAIM_H
#define RINGKEEP_CLIENT_CLAIM_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"

struct client_claim {
    struct Ringkeep__WriteClaim *message; /* NULL claims nothing */
    ringkeep_object_cb cb;                /* receives the new objects */
    void *arg;
};

/* Each is like the public function of its name. */
int client_generate(struct ringkeep_client *c,
                    const uint8_t keyring_id[ID_SIZE],
                    const struct ringkeep_keygen_params *with,
                    struct client_claim claim);
int client_import(struct ringkeep_client *c,
                  const uint8_t keyring_id[ID_SIZE],
                  const struct ringkeep_material *with,
                  struct client_claim claim);
int client_unwrap(struct ringkeep_client *c,
                  const uint8_t keyring_id[ID_SIZE],
                  const struct ringkeep_unwrapping *with,
                  struct client_claim claim);
int client_create_public(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         struct bytes list,
                         struct client_claim claim);

/* Destroys a public certificate that has a successor, which even a CU may do. Returns
 * ERR_NOTFOUND or ERR_CONFLICT if either is gone. Not for HA groups. */
enum err client_supersede(struct ringkeep_client *c,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t object_id[ID_SIZE],
                          const uint8_t successor_id[ID_SIZE]) MUST_USE;

#endif
