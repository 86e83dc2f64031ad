/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a browser may supply a command's passwords. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_CONSOLE_PASSWORDS_H
#define RINGKEEP_APPLIANCE_COMMAND_CONSOLE_PASSWORDS_H

#include "appliance/command/request.h"

/* A tail call: runs the request's handler if it may, and otherwise fails with the reason. */
void console_passwords_admit(struct admin_request *r);

#endif
