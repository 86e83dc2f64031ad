/* SPDX-License-Identifier: Apache-2.0 */
/* The certificate login's `config`. Vault's setup scripts write it, but it is fixed here. */
#ifndef RINGKEEP_GATEWAY_AUTH_CERT_CONFIG_H
#define RINGKEEP_GATEWAY_AUTH_CERT_CONFIG_H

#include "gateway/api/call.h"

enum err cert_config_read(struct call *c);
enum err cert_config_write(struct call *c);

#endif
