/* SPDX-License-Identifier: Apache-2.0 */
/* Builds and sends the key manager's replies, and writes security log lines. */
#include "hsm-sim/core/state/answer.h"

#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "hsm-sim/core/state/memory.h"

void keymgr_out_begin(struct keymgr_out *out)
{
    out->number = 0;
    out->count = 0;
    out->used = 0;
    memset(out->section, 0, sizeof out->section);
}

uint8_t *keymgr_out_space(struct keymgr_out *out, size_t size)
{
    assert(out->count < CORE_SECTIONS && size <= sizeof out->buffer - out->used);
    uint8_t *at = out->buffer + out->used;
    out->section[out->count++] = bytes_of(at, size);
    out->used += size;
    return at;
}

void keymgr_out_put(struct keymgr_out *out, const void *data, size_t size)
{
    uint8_t *at = keymgr_out_space(out, size);
    bytes_copy(at, bytes_of(data, size));
}

enum err keymgr_section(const struct core_request *q, unsigned i, size_t size)
{
    REQUIRE(q->section[i].size == size, ERR_MALFORMED);
    return ERR_OK;
}

void keymgr_note(struct keymgr *k, const char *class_name, const char *what, enum err code)
{
    char who[2 * ID_SIZE + 1];
    k->noted = true;
    k->notes++;
    if (code != ERR_OK) {
        k->refusals++;
    }
    log_event(&(struct log_event){ .op = k->op,
                                   .class_name = class_name,
                                   .who = hex_from(bytes_of(k->state.core_id, ID_SIZE), who),
                                   .what = what,
                                   .code = err_name(code) });
}

enum err keymgr_refuse(struct keymgr *k, const char *class_name, const char *what, enum err cause)
{
    keymgr_note(k, class_name, what, cause);
    REQUIRE(cause == ERR_IO || cause == ERR_NOMEM || cause == ERR_CRYPTO || cause == ERR_SUITE,
            ERR_REFUSED);
    return cause;
}

enum err keymgr_deny(struct keymgr *k, enum policy_scope scope, enum policy policy)
{
    k->denial = policy_denial(scope, policy);
    return ERR_POLICY;
}

void keymgr_out_send(struct keymgr_out *out,
                     struct keymgr *k,
                     struct keymgr_act *act,
                     enum err e,
                     keymgr_reply_cb cb,
                     void *arg)
{
    const struct core_command_row *row = core_command_find(act->command);
    e = keymgr_act_end(k, act, e);
    const bool has_number = e == ERR_OK || e == ERR_PIN_WAIT || e == ERR_PIN_INCORRECT;
    struct core_reply reply = { .error = e, .number = has_number ? out->number : 0 };
    if (e == ERR_POLICY || e == ERR_APPROVAL) {
        reply.number = k->denial;
    }
    k->denial = 0;
    if (keymgr_is_refusal(e) && !k->noted) {
        keymgr_note(k, "refused", row == NULL ? "unknown operation" : row->name, e);
    }
    if (e == ERR_OK) {
        memcpy(reply.section, out->section, sizeof reply.section);
    }
    cb(arg, &reply);
}
