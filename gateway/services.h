/* SPDX-License-Identifier: Apache-2.0 */
/* The services that the gateway's main function starts. */
#ifndef RINGKEEP_GATEWAY_SERVICES_H
#define RINGKEEP_GATEWAY_SERVICES_H

#include "gateway/gateway.h"

extern const struct gateway_service api_service, monitoring_service, upkeep_service;

/* For load balancers: whether the transit API can serve at least one mount. */
bool gateway_is_ready(struct gateway *g);
/* Whether everything works. Appends a line for each problem to `problems`, which may be NULL. */
bool gateway_is_healthy(struct gateway *g, struct writer *problems);

#endif
