/* SPDX-License-Identifier: Apache-2.0 */
/* Writes security log entries for client requests. Names are looked up only for entries that are
 * actually written. */
#include "appliance/request/security.h"

#include <stdio.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/request/dispatch.h"
#include "base/log.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#define KEYS_TEXT (2u * (2u * ID_SIZE + 1u)) /* two hexadecimal ids, for a key pair */

static bool may_log(struct client *c, uint64_t now_ms)
{
    const uint64_t second = now_ms / 1000;
    if (c->log_s != second) {
        c->log_s = second;
        c->log_lines = 0;
    }
    if (c->log_lines == LIMIT_CLIENT_LINES) {
        c->log_unreported++;
        return false;
    }
    c->log_lines++;
    return true;
}

/* Gets the label of the session's keyring, or of the one that the request names; "" if none. */
static void find_keyring(const struct request *r, char out[LIMIT_LABEL + 1])
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct bytes id = bytes_of(r->session.keyring_id, ID_SIZE);
    const bool named = r->session.id != 0 || dispatch_bytes(r, "keyring_id", &id);
    out[0] = '\0';
    if (named && id.size == ID_SIZE && query_keyring_now(r->a->store, id.data, &row) == ERR_OK) {
        (void)snprintf(out, LIMIT_LABEL + 1, "%s", row->label);
    }
}

static void find_keys(const struct request *r, char out[KEYS_TEXT])
{
    static const char *const fields[] = { "object_id", "public_object_id" };
    size_t used = 0;
    struct bytes id;
    out[0] = '\0';
    for (unsigned i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (dispatch_bytes(r, fields[i], &id) && id.size == ID_SIZE) {
            out[used] = ' ';
            if (used > 0) {
                used++;
            }
            (void)hex_from(id, out + used);
            used += 2 * (size_t)ID_SIZE;
        }
    }
}

static const char *or_none(const char *text)
{
    return text[0] == '\0' ? NULL : text;
}

void security_log(const struct request *r, const char *what, enum err e)
{
    struct client *c = r->client;
    char keyring[LIMIT_LABEL + 1], keys[KEYS_TEXT];
    if (!may_log(c, clock_mono_ms(r->a->clock))) {
        return;
    }
    find_keyring(r, keyring);
    find_keys(r, keys);
    log_event(&(struct log_event){ .op = r->number,
                                   .class_name = r->row->audit,
                                   .who = c->who,
                                   .client = or_none(c->name),
                                   .keyring = or_none(keyring),
                                   .key = or_none(keys),
                                   .unreported = c->log_unreported,
                                   .code = err_name(e),
                                   .what = what });
    c->log_unreported = 0;
}

void security_log_frame(
    const struct appliance *a, struct client *c, uint64_t number, const char *what, enum err e)
{
    if (may_log(c, clock_mono_ms(a->clock))) {
        log_event(&(struct log_event){ .op = number,
                                       .class_name = "session",
                                       .who = c->who,
                                       .client = or_none(c->name),
                                       .unreported = c->log_unreported,
                                       .code = err_name(e),
                                       .what = what });
        c->log_unreported = 0;
    }
}

/* Whether the request may have changed stored keys. Session keys are not logged. An unknown outcome
 * is, because the command may have committed. */
static bool changes_keys(const struct request *r, enum err e)
{
    return (e == ERR_OK || e == ERR_UNKNOWN_OUTCOME) && strcmp(r->row->audit, "key") == 0 &&
           dispatch_writes(r);
}

void security_note(const struct request *r, enum err e)
{
    if (r->client->too_old) {
        return; /* refused_clients_add limits its lines across connections */
    }
    const bool login = r->type == FRAME_LOGIN || r->type == FRAME_PASSWORD;
    if (login || err_is_refusal(e) || changes_keys(r, e)) {
        security_log(r, frame_name(r->type), e);
    }
}

void security_report_unreported(struct client *c)
{
    if (c->log_unreported > 0) {
        log_event(&(struct log_event){ .class_name = "session",
                                       .who = c->who,
                                       .client = or_none(c->name),
                                       .unreported = c->log_unreported,
                                       .code = err_name(ERR_OK),
                                       .what = "client exceeded its log rate limit" });
        c->log_unreported = 0;
    }
}
