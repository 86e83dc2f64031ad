/* SPDX-License-Identifier: Apache-2.0 */
/* Declares the handlers that admin.def names. Only destructive commands define a preview.
 *
 * The handlers of appliance/admin/ share no state of their own, and so no header. Each gets a
 * request that has passed its row's checks, asks the core for what needs a secret or an officer's
 * login, and proposes a command for what every member must know. It then returns fields, which
 * serve the command line, REST and the console alike. Long work is only started there: an SMK
 * rollover or a change of voters continues from the replicated state, and so outlasts the request.
 */
#ifndef RINGKEEP_APPLIANCE_COMMAND_HANDLERS_H
#define RINGKEEP_APPLIANCE_COMMAND_HANDLERS_H

struct admin_request;
#define ADMIN(command, handler, ...)                                                               \
    void handler(struct admin_request *r);                                                         \
    void handler##_preview(struct admin_request *r);
#include "proto/table/admin.def"

#endif
