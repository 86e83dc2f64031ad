/* SPDX-License-Identifier: Apache-2.0 */
/* The unseal key's part of `status`. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_UNSEAL_KEY_H
#define RINGKEEP_APPLIANCE_ADMIN_UNSEAL_KEY_H

#include "appliance/command/request.h"

void admin_put_unseal_key(struct admin_request *r);

#endif
