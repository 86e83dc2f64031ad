/* SPDX-License-Identifier: Apache-2.0 */
/* The services that the gateway's main function starts. */
#ifndef RINGKEEP_GATEWAY_SERVICES_H
#define RINGKEEP_GATEWAY_SERVICES_H

#include "gateway/gateway.h"

extern const struct gateway_service api_service, monitoring_service, upkeep_service;

/* Whether every mount is logged in and the access log works. */
bool gateway_is_ready(const struct gateway *g);
/* Opens the listening socket of a configuration section. Logs why it fails. */
enum err gateway_listen(const char *section, const char *address, int *fd) MUST_USE;

#endif
