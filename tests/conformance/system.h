/* SPDX-License-Identifier: Apache-2.0 */
/* What a test application needs from Linux (system.c) or Windows (tests/windows/system.c). */
#ifndef RINGKEEP_TESTS_CONFORMANCE_SYSTEM_H
#define RINGKEEP_TESTS_CONFORMANCE_SYSTEM_H

#include <stdbool.h>

void *system_load(const char *path); /* prints the reason if it returns NULL */
void *system_symbol(void *library, const char *name);
bool system_unload(void *library);
unsigned system_thread_count(void);

#endif
