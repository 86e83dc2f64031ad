/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the cluster's cryptographic suite, as this member's core last saw it. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_SUITE_H
#define RINGKEEP_APPLIANCE_ADMIN_SUITE_H

#include "appliance/command/request.h"

void admin_put_suite(struct admin_request *r);

#endif
