/* SPDX-License-Identifier: Apache-2.0 */
/* How wide a terminal shows a character, by the system's Unicode tables. For one thread. */
#ifndef RINGKEEP_BASE_OS_WIDTH_H
#define RINGKEEP_BASE_OS_WIDTH_H

#include <stddef.h>
#include <stdint.h>

/* Returns 0, 1 or 2 columns, and 1 for a character that the system does not know. */
size_t os_character_width(uint32_t code);

#endif
