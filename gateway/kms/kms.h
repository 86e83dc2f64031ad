/* SPDX-License-Identifier: Apache-2.0 */
/* The Kubernetes KMS v2 plugin (docs/integrations/kubernetes.md). */
#ifndef RINGKEEP_GATEWAY_KMS_KMS_H
#define RINGKEEP_GATEWAY_KMS_KMS_H

#include "gateway/gateway.h"

extern const struct gateway_service kms_service;

/* Parses a ciphertext in transit's format. `out` receives the nonce, the data and the tag. */
enum err kms_parse_ciphertext(struct bytes text, uint32_t *version, struct buf *out) MUST_USE;

#endif
