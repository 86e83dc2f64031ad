/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a module call that the blocking function and the queue share. */
#ifndef RINGKEEP_CLIENT_MODULE_H
#define RINGKEEP_CLIENT_MODULE_H

#include "client/ops.h"
#include "client/include/ringkeep_module.h"

struct Ringkeep__ModuleCall;

/* Builds the message `m` and the request `r` for a module call. Returns ERR_USAGE or
 * ERR_DATA_LENGTH for invalid arguments. */
enum err client_module_request(const struct ringkeep_module_request *with,
                               struct Ringkeep__ModuleCall *m,
                               struct client_request *r) MUST_USE;
/* Turns a module's refusal or failure into an error and its text. */
enum err client_module_verdict(const struct Ringkeep__Reply *reply) MUST_USE;

#endif
