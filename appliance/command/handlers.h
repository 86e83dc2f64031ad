/* SPDX-License-Identifier: Apache-2.0 */
/* Declares the handlers that admin.def names. Only destructive commands define a preview. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_HANDLERS_H
#define RINGKEEP_APPLIANCE_COMMAND_HANDLERS_H

struct admin_request;
#define ADMIN(command, handler, ...)                                                               \
    void handler(struct admin_request *r);                                                         \
    void handler##_preview(struct admin_request *r);
#include "proto/table/admin.def"

#endif
