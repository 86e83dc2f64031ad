/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the rows from admin.def. */
#include "appliance/command/table.h"

#include <string.h>

#include "appliance/command/access.h"

/* The minimum states that admin.def can require. */
enum needs {
    NEEDS_ANY = CORE_UNINITIALISED,
    NEEDS_INITIALISED = CORE_INITIALISED,
    NEEDS_MEMBER = CORE_MEMBER,
    NEEDS_AUTHORIZED = CORE_AUTHORIZED
};

#define READS true, false
#define ACTS false, false
#define DESTROYS false, true
static const struct admin_row rows[] = {
#define ADMIN(command, handler, state, may, logins, help, arguments, example, does, ...)           \
    { command, (enum core_state)NEEDS_##state, ACCESS_##may, ANSWER_LOGINS(logins), help, does },
#include "proto/table/admin.def"
};

const struct admin_row *admin_listener_rows(size_t *count)
{
    *count = sizeof rows / sizeof rows[0];
    return rows;
}

const struct admin_row *admin_listener_find(const char *command)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(rows[i].command, command) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}
