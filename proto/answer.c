/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up admin commands, their arguments and their reply fields in the tables generated from
 * admin.def. */
#include "proto/answer.h"

#include <stdio.h>
#include <string.h>

struct field {
    const char *meaning;
    enum answer_type type;
    const char *text;
};

static const struct answer_command commands[] = {
#define ADMIN(command, handler, state, may, logins, help, arguments, example, does, ...)           \
    { command, ANSWER_LOGINS(logins), help, arguments, ANSWER_##does == ANSWER_READS, __VA_ARGS__ },
#include "proto/table/admin.def"
};
static const struct field fields[] = {
#define FIELD(meaning, type, text) { #meaning, ANSWER_##type, text },
#include "proto/table/admin_field.def"
};

static const struct {
    const char *one, *all;
} lists[] = { { "next", "next_steps" },
              { "damaged_row", "damaged_rows" },
              { "repair", "recent_repairs" } };

static const struct {
    const char *wire_name, *public_name;
} renamed[] = { { "po lend", "po delegate" },
                { "co lend", "co delegate" },
                { "cluster authorize", "cluster unseal" },
                { "cluster inherit", "cluster unseal-from-peer" } };

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

/* -- commands -------------------------------------------------------------------------- */

bool answer_command(size_t n, struct answer_command *out)
{
    if (n >= COUNT(commands)) {
        return false;
    }
    *out = commands[n];
    return true;
}

const char *answer_public_name(const char *wire_name)
{
    for (size_t i = 0; i < COUNT(renamed); i++) {
        if (strcmp(renamed[i].wire_name, wire_name) == 0) {
            return renamed[i].public_name;
        }
    }
    return wire_name;
}

const char *answer_wire_name(const char *public_name)
{
    for (size_t i = 0; i < COUNT(renamed); i++) {
        if (strcmp(renamed[i].public_name, public_name) == 0) {
            return renamed[i].wire_name;
        }
    }
    return public_name;
}

static bool same_words(const char *command, const char *words, char between)
{
    while (*command != '\0' && (*command == ' ' ? between : *command) == *words) {
        command++;
        words++;
    }
    return *command == '\0' && *words == '\0';
}

bool answer_find(const char *words, char between, struct answer_command *out)
{
    for (size_t n = 0; n < COUNT(commands); n++) {
        if (same_words(commands[n].command, words, between)) {
            return answer_command(n, out);
        }
    }
    return false;
}

/* -- argument and field names -- */

static bool is(const char *text, const char *word, size_t size)
{
    return strncmp(text, word, size) == 0 && text[size] == '\0';
}

static void take_meaning(const char *meaning, size_t size, struct answer_name *out)
{
    for (size_t i = 0; i < COUNT(fields); i++) {
        if (is(fields[i].meaning, meaning, size)) {
            out->type = fields[i].type;
            out->text = fields[i].text;
        }
    }
}

bool answer_next(const char **list, struct answer_name *out)
{
    const char *word = *list + strspn(*list, " ");
    const bool needed = *word == '!';
    if (needed) {
        word++;
    }
    const size_t size = strcspn(word, " "), name = strcspn(word, " =");
    if (size == 0 || name >= sizeof out->name) {
        return false;
    }
    *out = (struct answer_name){ .text = "", .needed = needed };
    memcpy(out->name, word, name);
    const size_t skip = name < size ? name + 1 : 0;
    take_meaning(word + skip, size - skip, out);
    *list = word + size;
    return true;
}

enum err answer_argument(const char **list, struct answer_name *out)
{
    const char *at = strpbrk(*list, "<[");
    if (at == NULL) {
        return ERR_NOTFOUND;
    }
    const char *end = strchr(at, *at == '<' ? '>' : ']');
    const size_t size = end == NULL ? 0 : (size_t)(end - at - 1);
    if (size == 0 || size >= sizeof out->name) {
        return ERR_MALFORMED;
    }
    *out = (struct answer_name){ .text = "", .needed = *at == '<' };
    memcpy(out->name, at + 1, size);
    char *again = strstr(out->name, " ..");
    if (again != NULL) {
        *again = '\0';
        out->repeats = true;
    }
    *list = end + 1;
    return ERR_OK;
}

bool answer_takes(const struct answer_command *v, const char *name, struct answer_name *out)
{
    const char *list = v->arguments, *takes = v->takes;
    while (answer_argument(&list, out) == ERR_OK) {
        if (strcmp(out->name, name) == 0) {
            struct answer_name field = { .type = ANSWER_SECRET };
            take_meaning(name, strlen(name), &field);
            out->type = field.type == ANSWER_SECRET ? ANSWER_SECRET : ANSWER_TEXT;
            return true;
        }
    }
    while (answer_next(&takes, out)) {
        if (strcmp(out->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static const struct {
    const char *command, *key; /* key is the field by which the rows are sorted */
} paged[] = {
    { "objects", "handle" },          { "keyring list", "keyring" },
    { "client list", "client" },      { "keyring clients", "client" },
    { "client keyrings", "keyring" }, { "partition list", "keyring" },
    { "keyring show", "client" },     { "client show", "keyring" },
    { "app list", "client" },         { "app show", "keyring" },
    { "cert expiry", "position" },    { "app passwords", "client" },
    { "backup list", "backup" },
};

const char *answer_page_key(const char *command)
{
    for (size_t i = 0; i < COUNT(paged); i++) {
        if (strcmp(paged[i].command, command) == 0) {
            return paged[i].key;
        }
    }
    return NULL;
}

const char *answer_list(const char *name)
{
    for (size_t i = 0; i < COUNT(lists); i++) {
        if (strcmp(lists[i].one, name) == 0) {
            return lists[i].all;
        }
    }
    return NULL;
}

/* -- passwords -- */

size_t answer_login_count(const struct answer_login *logins)
{
    size_t count = 0;
    while (logins[count].purpose != NULL) {
        count++;
    }
    return count;
}

static const char *act_of(const struct answer_login *login)
{
    if (login->set) {
        return "set";
    }
    if (login->change && login->envelope != 0) {
        return login->envelope == ENVELOPE_ROTATE ? "rotate" : "replace";
    }
    return login->change ? "change" : "login";
}

const char *answer_logins_text(const struct answer_login *logins, char out[ANSWER_LOGINS_TEXT])
{
    out[0] = '\0';
    for (const struct answer_login *l = logins; l->purpose != NULL; l++) {
        const size_t used = strlen(out);
        (void)snprintf(out + used, ANSWER_LOGINS_TEXT - used, "%s%s:%u:%s", used > 0 ? " " : "",
                       l->purpose, l->role, act_of(l));
    }
    return out;
}
