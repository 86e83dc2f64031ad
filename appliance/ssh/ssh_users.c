/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the daemon's list of SSH users and converts it to passwd(5) lines. No I/O. */
#include "appliance/ssh/ssh_users.h"
#include "appliance/limits.h"
#include "base/parse.h"

#include <stdio.h>
#include <string.h>

#define PASSWD_START "%s:*:%u:%u:" SSH_USERS_COMMENT ":/:" /* the shell follows */
#define LINE (LIMIT_ACCOUNT_KEY + 64u)

static enum err put_line(struct buf *out, struct bytes line)
{
    TRY(buf_append(out, line, LIMIT_SSH_USERS_FILE));
    return buf_append(out, bytes_of_text("\n"), LIMIT_SSH_USERS_FILE);
}

/* Parses a number that consists only of decimal digits and is below `limit`. */
static bool take_number(const char *text, unsigned limit, unsigned *out)
{
    *out = (unsigned)decimal_or(text, limit, limit);
    return strlen(text) <= 9 && *out < limit;
}

static bool is_duplicate(const struct ssh_users *p, const struct ssh_users_row *row)
{
    for (size_t i = 0; i < p->count; i++) {
        if (strcmp(p->row[i].name, row->name) == 0 || p->row[i].number == row->number) {
            return true;
        }
    }
    return false;
}

static enum err take_account(struct ssh_users *p, char *rest)
{
    struct ssh_users_row row = { .number = 0 };
    char *blank = strchr(rest, ' ');
    if (blank == NULL || p->count == LIMIT_ACCOUNTS) {
        return ERR_DATA_INVALID;
    }
    *blank = '\0';
    if (!account_name_valid(rest) || !take_number(blank + 1, LIMIT_ACCOUNT_NUMBERS, &row.number)) {
        return ERR_DATA_INVALID;
    }
    (void)snprintf(row.name, sizeof row.name, "%.*s", (int)LIMIT_ACCOUNT, rest);
    if (is_duplicate(p, &row)) {
        return ERR_DATA_INVALID;
    }
    p->row[p->count++] = row;
    return ERR_OK;
}

static enum err take_line(struct ssh_users *p, char *line)
{
    static const char account[] = "account ", key[] = "key ";
    if (strncmp(line, account, sizeof account - 1) == 0) {
        return take_account(p, line + sizeof account - 1);
    }
    REQUIRE(strncmp(line, key, sizeof key - 1) == 0, ERR_DATA_INVALID);
    return ERR_OK;
}

/* Copies the next line without its newline. False if it is too long, unterminated or has a NUL. */
static bool next_line(struct bytes *text, char out[LINE])
{
    const uint8_t *end = memchr(text->data, '\n', text->size);
    const size_t size = end == NULL ? 0 : (size_t)(end - text->data);
    if (end == NULL || size >= LINE || memchr(text->data, '\0', size) != NULL) {
        return false;
    }
    memcpy(out, text->data, size);
    out[size] = '\0';
    *text = bytes_of(end + 1, text->size - size - 1);
    return true;
}

enum err ssh_users_read(struct bytes text, struct ssh_users *p, unsigned *line)
{
    static const char head[] = SSH_USERS_HEAD;
    char copy[LINE];
    enum err e = ERR_OK;
    *line = 1;
    memset(p, 0, sizeof *p);
    if (text.size < sizeof head - 1 || memcmp(text.data, head, sizeof head - 1) != 0) {
        return ERR_DATA_INVALID;
    }
    text = bytes_of(text.data + sizeof head - 1, text.size - (sizeof head - 1));
    while (text.size > 0 && e == ERR_OK) {
        (*line)++;
        if (next_line(&text, copy)) {
            e = take_line(p, copy);
        } else {
            e = ERR_DATA_INVALID;
        }
    }
    if (e != ERR_OK) {
        p->count = 0;
    }
    return e;
}

/* -- passwd(5) --------------------------------------------------------------------------- */

/* Whether ringkeep-people wrote this passwd line: it has an account uid and the marker comment. */
static bool is_ours(const uint8_t *line, size_t size)
{
    const uint8_t *at = memchr(line, ':', size), *end = line + size;
    if (at == NULL) {
        at = NULL;
    } else {
        at = memchr(at + 1, ':', (size_t)(end - at - 1));
    }
    static const char comment[] = ":" SSH_USERS_COMMENT ":";
    unsigned long uid = 0;
    for (at = at == NULL ? end : at + 1; at < end && *at >= '0' && *at <= '9' && uid < UINT32_MAX;
         at++) {
        uid = 10 * uid + (unsigned long)(*at - '0');
    }
    return uid >= ACCOUNT_UID_FIRST && uid < ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS &&
           memmem(line, size, comment, sizeof comment - 1) != NULL;
}

/* Returns the first line without its newline, and sets *rest to the remaining text. */
static struct bytes first_line(struct bytes text, struct bytes *rest)
{
    const uint8_t *end = memchr(text.data, '\n', text.size);
    const size_t size = end == NULL ? text.size : (size_t)(end - text.data);
    const size_t used = size + (end == NULL ? 0 : 1);
    *rest = bytes_of(text.data + used, text.size - used);
    return bytes_of(text.data, size);
}

static enum err copy_others(struct bytes before, struct buf *out)
{
    while (before.size > 0) {
        const struct bytes line = first_line(before, &before);
        if (!is_ours(line.data, line.size)) {
            TRY(put_line(out, line));
        }
    }
    return ERR_OK;
}

enum err ssh_users_passwd(struct bytes before,
                          const struct ssh_users *p,
                          const struct ssh_users_how *how,
                          struct buf *out)
{
    char line[512];
    TRY(copy_others(before, out));
    for (size_t i = 0; i < p->count; i++) {
        const struct ssh_users_row *row = &p->row[i];
        const unsigned uid = ACCOUNT_UID_FIRST + row->number;
        if (how->taken(how->arg, row->name, uid)) {
            continue;
        }
        const int n =
            snprintf(line, sizeof line, PASSWD_START "%s\n", row->name, uid, how->gid, how->shell);
        if (n < 0 || (size_t)n >= sizeof line) {
            return ERR_TOO_LARGE;
        }
        TRY(buf_append(out, bytes_of(line, (size_t)n), LIMIT_SSH_USERS_FILE));
    }
    return ERR_OK;
}

bool ssh_users_passwd_has(struct bytes passwd, const char *name, unsigned uid, unsigned gid)
{
    char start[LIMIT_ACCOUNT + 64];
    const int size = snprintf(start, sizeof start, PASSWD_START, name, uid, gid);
    while (passwd.size > 0 && size > 0 && (size_t)size < sizeof start) {
        const struct bytes line = first_line(passwd, &passwd);
        if (line.size > (size_t)size && memcmp(line.data, start, (size_t)size) == 0) {
            return true;
        }
    }
    return false;
}
