/* SPDX-License-Identifier: Apache-2.0 */
/* The networks to which a role, secret id or token is bound: a JSON list of addresses and CIDR
 * blocks. A missing or empty list allows every address. Pure functions. */
#ifndef RINGKEEP_GATEWAY_AUTH_NETWORKS_H
#define RINGKEEP_GATEWAY_AUTH_NETWORKS_H

#include "gateway/api/json_values.h"
#include "http/proxy.h"

bool networks_are_valid(const json_t *list);
bool networks_allow(const json_t *list, const uint8_t address[NET_ADDRESS]);
/* Whether `outer` allows each network that `inner` names. */
bool networks_cover(const json_t *outer, const json_t *inner);
/* Returns a list that allows only this address. */
json_t *networks_of_address(const uint8_t address[NET_ADDRESS]);

#endif
