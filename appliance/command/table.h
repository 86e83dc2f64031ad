/* SPDX-License-Identifier: Apache-2.0 */
/* The administrative commands of admin.def, and who may run them. Any thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_TABLE_H
#define RINGKEEP_APPLIANCE_COMMAND_TABLE_H

#include "appliance/command/who.h"
#include "appliance/task/appliance.h"
#include "appliance/listener/server.h"
#include "proto/answer.h"

struct admin_request;

struct admin_row {
    const char *command;
    enum core_state state;
    unsigned may; /* built-in roles that may run it (appliance/command/access.h) */
    const struct answer_login *logins;
    const char *help;
    bool read_only; /* it changes nothing */
    bool destroys;  /* it has a dry run */
};
const struct admin_row *admin_listener_rows(size_t *count);
const struct admin_row *admin_listener_find(const char *command); /* NULL if unknown */

struct admin_handler {
    void (*run)(struct admin_request *r);
    void (*preview)(struct admin_request *r); /* dry run of a destructive command, or NULL */
};

#endif
