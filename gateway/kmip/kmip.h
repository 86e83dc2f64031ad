/* SPDX-License-Identifier: Apache-2.0 */
/* The KMIP 1.0 to 1.4 server (docs/integrations/kmip.md).
 *
 * kmip.c authenticates a client and hands each message to a pool thread, since the operations
 * block. There call.c runs the batch items by its table of operations. A KMIP object is an ordinary
 * object with a record of attributes (object.c), so every gateway sees the same ones. New objects
 * are written by publish.c, and a cryptographic operation passes use.c, which checks the key's
 * state before a core runs it. No member can search the sealed records, so Locate uses the
 * gateway's own index (index.c). */
#ifndef RINGKEEP_GATEWAY_KMIP_KMIP_H
#define RINGKEEP_GATEWAY_KMIP_KMIP_H

#include "gateway/gateway.h"

extern const struct gateway_service kmip_service;

#endif
