/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that a module can import (client/sdk/ringkeep_fm.h). They run in the module
 * process, and check every pointer against the module's memory. The worker decides what is allowed.
 */
#ifndef RINGKEEP_HSM_SIM_MODULE_IMPORTS_H
#define RINGKEEP_HSM_SIM_MODULE_IMPORTS_H

#include "hsm-sim/limits.h"
#include "hsm-sim/module/interpreter.h"
#include "hsm-sim/boundary/module_message.h"

/* One call of a module. */
struct module_run {
    /* Replaces a request with the worker's answer. */
    void (*ask)(struct module_message *m);
    struct module_message call, result;
    struct interpreter_memory memory;
    unsigned requests;
    uint8_t parameter[LIMIT_MODULE_DATA], data[LIMIT_MODULE_DATA], state[LIMIT_MODULE_STATE];
};

void module_run_begin(struct module_run *run, const struct module_message *call);
/* Only the first failure counts. `why` is borrowed. */
void module_run_fail(struct module_run *run, const char *why);
/* Appends the result, and wipes the call's data. */
void module_run_end(struct module_run *run, struct module_packet *out);

/* These implement `find` and `call` of struct interpreter_options. Set run->memory first. */
#define MODULE_IMPORTS 15
int module_import_find(const char *name, const char *type);
bool module_import_call(struct module_run *run,
                        int import,
                        const uint32_t *arguments,
                        int64_t *result);

#endif
