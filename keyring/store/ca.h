/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated state of CA rotations (docs/internals/ca-rotation.md). */
#ifndef RINGKEEP_KEYRING_STORE_CA_H
#define RINGKEEP_KEYRING_STORE_CA_H

#include "keyring/store/query.h"
#include "proto/ca.h"

struct Ringkeep__CaRow;

/* Returns the CA rotation state, never NULL. Before any rotation it is idle, at generation 0. */
const struct Ringkeep__CaRow *ca_of(const struct Ringkeep__ClusterRow *c);
/* Returns a number that increases whenever a CA rotation starts or ends. */
uint64_t ca_stage(const struct Ringkeep__ClusterRow *c);
/* Returns the certificate of the current CA (age 0) or an earlier one; empty if there is none. */
struct bytes ca_certificate(const struct Ringkeep__ClusterRow *c, size_t age);
/* Returns the current or earlier CA certificate that signed `certificate`; empty if none did. */
struct bytes ca_issuer(const struct Ringkeep__ClusterRow *c, struct bytes certificate);

#endif
