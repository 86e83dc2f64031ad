/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an object that is registered or imported. It blocks. */
#ifndef RINGKEEP_GATEWAY_KMIP_CREATE_H
#define RINGKEEP_GATEWAY_KMIP_CREATE_H

#include "gateway/kmip/publish.h"

/* Completes a draft that has its attributes, from a structure such as Symmetric Key. */
enum err kmip_draft_prepare(struct kmip_call *c, struct ttlv object, struct kmip_draft *d) MUST_USE;

#endif
