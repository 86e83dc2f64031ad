/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the core's commands in the order of their table. */
#ifndef RINGKEEP_TESTS_LIB_CORE_COMMANDS_H
#define RINGKEEP_TESTS_LIB_CORE_COMMANDS_H

#include "proto/core.h"

static inline const struct core_command_row *core_command_rows(size_t *count)
{
    static const unsigned numbers[] = {
#define COMMAND(number, ...) number,
#include "proto/table/core.def"
#undef COMMAND
    };
    *count = sizeof numbers / sizeof numbers[0];
    return core_command_find(numbers[0]);
}

#endif
