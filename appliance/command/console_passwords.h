/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a browser may supply a command's passwords. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_CONSOLE_PASSWORDS_H
#define RINGKEEP_APPLIANCE_COMMAND_CONSOLE_PASSWORDS_H

#include "appliance/command/request.h"

/* Runs the request's handler if its passwords are allowed, or else fails the request. Tail call. */
void console_passwords_admit(struct admin_request *r);

#endif
