/* SPDX-License-Identifier: Apache-2.0 */
/* A member's console sessions and unused sign-in links. They are kept only in memory, and only the
 * hashes of their secrets are stored. Any thread. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_SESSION_SESSIONS_H
#define RINGKEEP_APPLIANCE_CONSOLE_SESSION_SESSIONS_H

#include "appliance/command/who.h"
#include "appliance/task/appliance.h"
#include "base/crypt/digest.h"

#define CONSOLE_SECRET 64u /* hexadecimal digits */
#define CONSOLE_ID 12u

enum console_method { CONSOLE_UNUSED_LINK, CONSOLE_LINK, CONSOLE_CERTIFICATE, CONSOLE_OIDC };
const char *console_method_name(enum console_method method);

struct console_session {
    char id[CONSOLE_ID + 1]; /* not secret; empty in a free slot */
    uint8_t hash[DIGEST_SIZE];
    enum console_method method;
    struct admin_who who;         /* removing its account or key ends the session */
    uint64_t started_s;           /* Unix time */
    uint64_t started_ms, used_ms; /* clock_boot_ms */
};

/* Create and destroy the session table, a->browsers. */
enum err console_sessions_open(struct appliance *a) MUST_USE;
void console_sessions_close(struct appliance *a);

/* Stores a new session and generates its secret. The caller sets s->method and s->who, and this
 * fills in the rest. Returns ERR_NOTFOUND if the account or its credential is gone. */
enum err console_session_add(const struct appliance *a,
                             struct console_session *s,
                             char secret[CONSOLE_SECRET + 1]) MUST_USE;
enum console_use {
    CONSOLE_REDEEM, /* finds only links, and removes the one found */
    CONSOLE_READ,
    CONSOLE_TOUCH /* postpones the idle expiry */
};
bool console_session_find(const struct appliance *a,
                          const char *secret,
                          enum console_use use,
                          struct console_session *out);
/* Copies the session in `slot` (< LIMIT_CONSOLE_SESSIONS), and returns whether it is valid. */
bool console_session_at(const struct appliance *a, size_t slot, struct console_session *out);
void console_session_end(const struct appliance *a, const char *id);
/* Returns the Unix time at which the session expires if it stays idle. */
uint64_t console_session_expiry(const struct appliance *a, const struct console_session *s);

#endif
