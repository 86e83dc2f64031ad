/* SPDX-License-Identifier: Apache-2.0 */
/* Passes quorum requests and the holders' answers between administrators and this member's core. */
#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/request.h"
#include "proto/ped/quorum.h"

#include <admin.pb-c.h>

static void put_summary(struct admin_request *r, const uint8_t *encoded)
{
    struct ped_summary s;
    memcpy(&s, encoded, sizeof s);
    s.command[sizeof s.command - 1] = '\0';
    admin_hex(r, "request", bytes_of(s.id, ID_SIZE));
    admin_text(r, "role", s.role == PED_DOMAIN ? "domain" : role_name(s.role));
    admin_text(r, "command", s.command);
    admin_number(r, "presented", s.presented);
    admin_number(r, "need", s.need);
    admin_number(r, "left_s", get_u32(s.left_s));
}

static void on_list(struct admin_request *r, const struct core_reply *core)
{
    const struct bytes all = core->section[CORE_OUT(PED_LIST, summaries)];
    for (size_t at = 0; at + sizeof(struct ped_summary) <= all.size;
         at += sizeof(struct ped_summary)) {
        admin_row_begin(r);
        put_summary(r, all.data + at);
    }
    admin_done(r);
}

void admin_ped_list(struct admin_request *r)
{
    admin_core(r, &(struct core_request){ .command = CORE_PED_LIST }, "listing the requests",
               on_list);
}

static void ask_about(struct admin_request *r,
                      unsigned command,
                      struct bytes more,
                      admin_core_cb cb)
{
    const char *text = admin_argument(r, "request");
    uint8_t id[ID_SIZE];
    if (text == NULL || hex_to(text, id, sizeof id) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "give the request's 32 hex digits, as its requester tells them");
        return;
    }
    const struct core_request q = { .command = command,
                                    .section = { bytes_of(id, sizeof id), more } };
    admin_core(r, &q, NULL, cb);
}

static void on_shown(struct admin_request *r, const struct core_reply *core)
{
    static const char *const marks[] = { "awaited", "presented", "sent a wrong share" };
    const struct bytes summary = core->section[CORE_OUT(PED_SHOW, summary)];
    struct ped_request request;
    if (summary.size != sizeof(struct ped_summary) ||
        ped_request_decode(core->section[CORE_OUT(PED_SHOW, request)], &request) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    put_summary(r, summary.data);
    admin_text(r, "text", request.text);
    admin_data(r, "signed", core->section[CORE_OUT(PED_SHOW, request)]);
    for (unsigned i = 0; i < request.quorum.count; i++) {
        admin_row_begin(r);
        admin_text(r, "holder", request.quorum.holder[i].name);
        admin_text(r, "state", marks[summary.data[offsetof(struct ped_summary, mark) + i] % 3]);
    }
    admin_done(r);
}

void admin_ped_show(struct admin_request *r)
{
    ask_about(r, CORE_PED_SHOW, bytes_of(NULL, 0), on_shown);
}

static void on_presented(struct admin_request *r, const struct core_reply *core)
{
    if (core->section[CORE_OUT(PED_PRESENT, summary)].size == sizeof(struct ped_summary)) {
        put_summary(r, core->section[CORE_OUT(PED_PRESENT, summary)].data);
    }
    admin_done(r);
}

void admin_ped_present(struct admin_request *r)
{
    struct bytes answer;
    if (!admin_argument_data(r, "answer", &answer) || answer.size != sizeof(struct ped_answer)) {
        admin_fail(
            r, ERR_USAGE,
            "the answer is missing or has the wrong size: make it with ringkeep seal ped present");
        return;
    }
    ask_about(r, CORE_PED_PRESENT, answer, on_presented);
}

void admin_ped_cancel(struct admin_request *r)
{
    ask_about(r, CORE_PED_CANCEL, bytes_of(NULL, 0), admin_done_after_core);
}

void admin_ped_load(struct admin_request *r)
{
    struct core_request q = { .command = CORE_PED_LOAD };
    if (!admin_argument_data(r, "quorum", &q.section[CORE_IN(PED_LOAD, quorum)])) {
        admin_fail(r, ERR_USAGE, "the quorum is missing: give its file, as in --ped domain=FILE");
        return;
    }
    admin_core(r, &q, "loading the quorum file", admin_done_after_core);
}

static void preview_cancel(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_preview(r, "close request %s and discard its shares, if your account opened it",
                  admin_argument(r, "request"));
}

void admin_ped_cancel_preview(struct admin_request *r)
{
    ask_about(r, CORE_PED_SHOW, bytes_of(NULL, 0), preview_cancel);
}
