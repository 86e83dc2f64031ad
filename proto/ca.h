/* SPDX-License-Identifier: Apache-2.0 */
/* What daemon and core share about a rotation of the CA (docs/internals/ca-rotation.md). */
#ifndef RINGKEEP_PROTO_CA_H
#define RINGKEEP_PROTO_CA_H

enum ca_phase {
    CA_IDLE = 0,
    CA_OVERLAP = 1,  /* the previous CA and ticket key are still accepted */
    CA_FOR_CAUSE = 2 /* they are not, and exposed secrets are being replaced */
};

/* CA_EXPOSED returns a set with bit `role` for each password, and this one. */
#define CA_EXPOSED_MASKING_KEY 1u

#endif
