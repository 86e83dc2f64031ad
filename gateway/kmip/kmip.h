/* SPDX-License-Identifier: Apache-2.0 */
/* The KMIP 1.0 to 1.4 server (docs/integrations/kmip.md). */
#ifndef RINGKEEP_GATEWAY_KMIP_KMIP_H
#define RINGKEEP_GATEWAY_KMIP_KMIP_H

#include "gateway/gateway.h"

extern const struct gateway_service kmip_service;

#endif
