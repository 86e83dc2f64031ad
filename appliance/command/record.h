/* SPDX-License-Identifier: Apache-2.0 */
/* The audit record of an administrative command (docs/operations/audit.md). The dispatch makes one
 * for every command that changes something, so handlers need not: the core reserves space before
 * the handler runs, and has the outcome on disk before the answer is sent. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_RECORD_H
#define RINGKEEP_APPLIANCE_COMMAND_RECORD_H

#include "appliance/task/task.h"

struct admin_request;

/* e: why the core did not admit the command, or did not write its record. */
typedef void (*command_record_cb)(void *arg, enum err e);

struct command_record {
    struct task task;
    const char *command; /* NULL: not described yet */
    uint8_t id[ID_SIZE], keyring[ID_SIZE], client[32], object[ID_SIZE];
    char note[LIMIT_AUDIT_TEXT + 1];
    unsigned flags; /* enum audit_command_flag */
    bool admitted;
    uint64_t handle;
    enum err result;
    command_record_cb cb;
};

/* Before the handler. These three may call back at once. */
void command_record_admit(struct admin_request *r, command_record_cb cb);
/* At the end of the request, with its error. The argument of both callbacks is r. */
void command_record_finish(struct admin_request *r, enum err e, command_record_cb cb);

/* For a command that answers while its job goes on: call this before admin_done. Its own record
 * then says "job=started", and command_record_end_job writes a second one with the job's outcome
 * and frees the copy. NULL if there is no memory; that is accepted below. */
struct command_record *command_record_start_job(struct admin_request *r);
void command_record_end_job(struct command_record *job, enum err e);

#endif
