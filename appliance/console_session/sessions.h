/* SPDX-License-Identifier: Apache-2.0 */
/* A member's console sessions and unused sign-in links. They exist only in memory, by the hashes of
 * their secrets. Any thread. */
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
    char id[CONSOLE_ID + 1]; /* public; "": a free slot */
    uint8_t hash[DIGEST_SIZE];
    enum console_method method;
    struct admin_who who;         /* the session ends with its account or its key */
    uint64_t started_s;           /* Unix time */
    uint64_t started_ms, used_ms; /* clock_boot_ms */
};

/* Set and clear a->browsers. */
enum err console_sessions_open(struct appliance *a) MUST_USE;
void console_sessions_close(struct appliance *a);

/* Completes and stores *s, of which the caller sets `method` and `who`. ERR_NOTFOUND: no such
 * account. */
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
/* Copies the valid session in a slot below LIMIT_CONSOLE_SESSIONS, if there is one. */
bool console_session_at(const struct appliance *a, size_t slot, struct console_session *out);
void console_session_end(const struct appliance *a, const char *id);
/* The Unix time at which it expires unless it is used. */
uint64_t console_session_expiry(const struct appliance *a, const struct console_session *s);

#endif
