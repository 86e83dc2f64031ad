/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated state of CA rotations (docs/internals/ca-rotation.md). */
#ifndef RINGKEEP_KEYRING_STORE_CA_H
#define RINGKEEP_KEYRING_STORE_CA_H

#include "keyring/store/query.h"
#include "proto/ca.h"

struct Ringkeep__CaRow;

/* Never NULL: a cluster with its first CA has an idle one of generation 0. */
const struct Ringkeep__CaRow *ca_of(const struct Ringkeep__ClusterRow *c);
/* Counts the starts and ends of rotations. */
uint64_t ca_stage(const struct Ringkeep__ClusterRow *c);
/* The certificate of the CA (age 0) or of an earlier one; empty if there is none. */
struct bytes ca_certificate(const struct Ringkeep__ClusterRow *c, size_t age);
/* The one of those that signed this certificate, or empty. */
struct bytes ca_issuer(const struct Ringkeep__ClusterRow *c, struct bytes certificate);

#endif
