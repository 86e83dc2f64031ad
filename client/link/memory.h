/* SPDX-License-Identifier: Apache-2.0 */
/* Members that a map named, remembered for the next start: a client that was registered
 * with one entry member finds the others when that one is away. Addresses alone; whoever
 * answers there must show the cluster's certificate and id. */
#ifndef RINGKEEP_CLIENT_LINK_MEMORY_H
#define RINGKEEP_CLIENT_LINK_MEMORY_H

#include "client/link/state.h"

/* Calls see for each address of the file, at most LIMIT_MEMBERS. What is no such file is
 * passed over. */
void client_memory_load(const char *path, void (*see)(void *arg, const char *address), void *arg);
/* Replaces the file, whole or not at all; a folder that cannot be written is no error. */
void client_memory_save(const char *path, char (*addresses)[LIMIT_ADDRESS], size_t count);

#endif
