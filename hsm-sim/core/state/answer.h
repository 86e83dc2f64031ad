/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the key manager's reply to a request, and writes the related security log lines. Key
 * manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_ANSWER_H
#define RINGKEEP_HSM_SIM_CORE_STATE_ANSWER_H

#include "proto/core.h"
#include "proto/policy.h"

struct keymgr;
struct keymgr_act;
typedef void (*keymgr_reply_cb)(void *arg, const struct core_reply *reply);

/* A reply under construction. It may hold keys, so it is wiped after sending. */
struct keymgr_out {
    uint64_t number;
    unsigned count;
    size_t used;
    struct bytes section[CORE_SECTIONS];
    uint8_t buffer[LIMIT_KEYMGR_FRAME - 256u];
};
void keymgr_out_begin(struct keymgr_out *out);
void keymgr_out_put(struct keymgr_out *out, const void *data, size_t size);
/* Reserves a section that the caller must fill at once. */
uint8_t *keymgr_out_space(struct keymgr_out *out, size_t size);
/* Sends the reply, after the event's audit record is on disk if that is required. Logs a refusal
 * under the operation's name unless it has been logged already. Sections are sent only with
 * ERR_OK. */
void keymgr_out_send(struct keymgr_out *out,
                     struct keymgr *k,
                     struct keymgr_act *act,
                     enum err e,
                     keymgr_reply_cb cb,
                     void *arg);

struct keymgr_call {
    struct keymgr *k;
    const struct core_request *request;
    struct keymgr_act *act; /* the request's audit record */
    keymgr_reply_cb cb;
    void *arg;
    bool deferred; /* a job will send the reply */
};
/* Returns ERR_MALFORMED unless request section i has exactly this size. */
enum err keymgr_section(const struct core_request *q, unsigned i, size_t size) MUST_USE;

/* Logs the cause and returns a generic ERR_REFUSED. System errors and ERR_SUITE pass unchanged. */
enum err keymgr_refuse(struct keymgr *k, const char *class_name, const char *what, enum err cause);
void keymgr_note(struct keymgr *k, const char *class_name, const char *what, enum err code);
/* Returns ERR_POLICY, and makes the reply identify the policy. */
enum err keymgr_deny(struct keymgr *k, enum policy_scope scope, enum policy policy) MUST_USE;

/* Declares the handlers of all operations that the key manager answers. */
typedef enum err (*keymgr_handler)(struct keymgr_call *call, struct keymgr_out *out);
#define DECLARE_KEYMGR(handler) enum err handler(struct keymgr_call *call, struct keymgr_out *out);
#define DECLARE_INTERNAL(handler) DECLARE_KEYMGR(handler)
#define DECLARE_WORKER(handler)
#define COMMAND(number, name, runs, handler, ...) DECLARE_##runs(handler)
#include "proto/table/core.def"
#undef COMMAND
#undef DECLARE_KEYMGR
#undef DECLARE_INTERNAL
#undef DECLARE_WORKER

#endif
