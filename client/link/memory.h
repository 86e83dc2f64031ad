/* SPDX-License-Identifier: Apache-2.0 */
/* Saves the member map's addresses for the next start, so that a client configured with one member
 * can reach the others while that one is down. Only addresses are saved; a member must still
 * present the cluster's certificate and id. */
#ifndef RINGKEEP_CLIENT_LINK_MEMORY_H
#define RINGKEEP_CLIENT_LINK_MEMORY_H

#include "client/link/state.h"

/* Calls cb for each address in the file, at most LIMIT_MEMBERS. Invalid lines are ignored. */
void client_memory_load(const char *path, void (*cb)(void *arg, const char *address), void *arg);
/* Replaces the file atomically. An unwritable directory is not an error. */
void client_memory_save(const char *path, char (*addresses)[LIMIT_ADDRESS], size_t count);

#endif
