/* SPDX-License-Identifier: Apache-2.0 */
/* The failure of a command whose officer's password the core has refused. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_WRONG_PASSWORD_H
#define RINGKEEP_APPLIANCE_COMMAND_WRONG_PASSWORD_H

#include "appliance/command/request.h"

/* e is ERR_PIN_INCORRECT or ERR_PIN_WAIT, and `number` is that of the core's reply. */
void admin_fail_password(struct admin_request *r, enum err e, uint64_t number);

#endif
