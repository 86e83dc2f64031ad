/* SPDX-License-Identifier: Apache-2.0 */
/* What the cryptographic operations share: the rules for using a key, and the call to a core. */
#ifndef RINGKEEP_GATEWAY_KMIP_USE_H
#define RINGKEEP_GATEWAY_KMIP_USE_H

#include "gateway/kmip/material.h"
#include "proto/key/mechanism.h"

enum { KMIP_PAD_NONE = 1, KMIP_PAD_OAEP, KMIP_PAD_PKCS5, KMIP_PAD_PKCS1 = 8, KMIP_PAD_PSS = 10 };

struct kmip_use {
    struct kmip_object key;
    unsigned usage;        /* one bit of the usage mask */
    uint64_t algorithm;    /* the key's, with KMIP_ECDSA for KMIP_EC */
    struct ttlv how;       /* the Cryptographic Parameters; invalid after kmip_use_run */
    struct key_der parsed; /* set if the key is a stored value */
    struct ringkeep_data parameter;
    struct buf input, output;
};
void kmip_use_drop(struct kmip_use *u);
#define KMIP_USE_SCOPED __attribute__((cleanup(kmip_use_drop))) struct kmip_use

/* Checks that the object's type, state, dates and mask allow one bit of the usage mask. No I/O. */
enum err kmip_may_use(struct kmip_call *c, const struct kmip_object *o, unsigned usage) MUST_USE;
/* Loads the request's key and parameters, and checks that the key allows the usage now. */
enum err kmip_use_begin(struct kmip_call *c, unsigned usage, struct kmip_use *u) MUST_USE;
/* Runs the mechanism on u->input with u->parameter, and charges the key's Usage Limits. */
enum err kmip_use_run(struct kmip_call *c,
                      struct kmip_use *u,
                      uint64_t mechanism,
                      struct bytes signature) MUST_USE;
/* Maps a Hashing Algorithm to an enum mechanism_hash, or to HASH_NONE. */
unsigned kmip_hash_of(uint64_t algorithm);

#endif
