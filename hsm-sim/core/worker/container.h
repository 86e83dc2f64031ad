/* SPDX-License-Identifier: Apache-2.0 */
/* Moves whole objects between a keyring and a container, and enforces the policies on them. The
 * caller chooses the container's key: masking.c for applications' blobs, cloning.c for domains. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_CONTAINER_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_CONTAINER_H

#include "hsm-sim/core/worker/internal.h"
#include "proto/key/gate.h"

/* ERR_POLICY unless the gate lets an object of this SEAL_CLASS pass. */
enum err worker_container_gate(struct worker *w,
                               const struct session_keys *keys,
                               struct container_gate gate,
                               unsigned class) MUST_USE;

/* One pack or unpack operation. The caller sets the first four fields. */
struct container_job {
    struct worker *w;
    const struct core_request *request;
    struct container_gate gate;
    bool key_only;                   /* unpack only the container's one key, as a session object */
    struct restriction stored_state; /* with key_only: the state of that key in the store */
    struct container_header header;
    size_t size; /* size of the body in w->container */
    struct seal_opened object;
    unsigned count;
    uint8_t ids[LIMIT_CONTAINER_OBJECTS * ID_SIZE];
};
void worker_container_end(struct container_job *job);
#define CONTAINER_JOB_SCOPED __attribute__((cleanup(worker_container_end))) struct container_job

/* Unseals a list of objects and appends them to the container's body. */
enum err worker_container_pack(struct container_job *job, struct bytes blobs) MUST_USE;
/* Seals the body, and answers with `head` and the container in one section. */
enum err worker_container_seal(struct container_job *job,
                               const struct container_key *key,
                               const struct container_passwords *passwords,
                               struct bytes head,
                               struct answer *a) MUST_USE;
/* Opens a container whose header is in the job, seals its objects for the login's keyring, and
 * answers with their blobs, attributes and search tags. If it renames any, the ids that all had in
 * the container follow the tags, where no Secure Trusted Channel hides them from the daemon. */
enum err worker_container_unpack(struct container_job *job,
                                 const struct container_key *key,
                                 const struct container_passwords *passwords,
                                 struct bytes sealed,
                                 struct answer *a) MUST_USE;
/* Finds the only private or secret key of an opened body. ERR_BLOB_KEYS. */
enum err worker_container_key(struct bytes body, struct seal_opened *out) MUST_USE;

#endif
