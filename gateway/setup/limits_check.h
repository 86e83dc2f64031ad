/* SPDX-License-Identifier: Apache-2.0 */
/* The findings of `check` about limits. */
#ifndef RINGKEEP_GATEWAY_SETUP_LIMITS_CHECK_H
#define RINGKEEP_GATEWAY_SETUP_LIMITS_CHECK_H

#include "gateway/gateway.h"

/* Warns of the limits that the running gateway has met, and of those on KMIP applications and key
 * versions that are near. The mounts must be logged in. Blocks, and logs why it fails. */
enum err setup_limits_check(struct gateway *g) MUST_USE;

#endif
