/* SPDX-License-Identifier: Apache-2.0 */
/* CA rotation constants that the daemon and the core share (docs/internals/ca-rotation.md). */
#ifndef RINGKEEP_PROTO_CA_H
#define RINGKEEP_PROTO_CA_H

enum ca_phase {
    CA_IDLE = 0,
    CA_OVERLAP = 1,  /* the previous CA and ticket key are still accepted */
    CA_FOR_CAUSE = 2 /* the old CA is refused, and exposed secrets are being replaced */
};

/* In CA_EXPOSED's reply, this bit marks an exposed masking key, and bit n role n's password. */
#define CA_EXPOSED_MASKING_KEY 1u

#endif
