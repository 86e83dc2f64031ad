/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the group file (docs/reference/configuration.md). */
#include "client/ha/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/os/os.h"
#include "base/parse.h"
#include "base/text.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "proto/client_files.h"

void ha_file_drop(struct ha_file *f)
{
    for (unsigned i = 0; i < LIMIT_HA_GROUPS; i++) {
        secret_drop(&f->group[i].secret);
    }
}

bool ha_label_is_valid(const char *label)
{
    const size_t size =
        strspn(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return size > 0 && size <= LIMIT_LABEL && label[size] == '\0';
}

/* Removes a comment from text that cannot contain '#' or ';', and trims the rest. */
static char *cut_comment(char *text)
{
    text[strcspn(text, "#;")] = '\0';
    return text_trim(text);
}

static void cut_section_comment(void *arg, char *line)
{
    (void)arg;
    if (line[0] == '[') {
        (void)cut_comment(line);
    }
}

static char *next_word(char **rest)
{
    char *word = *rest, *end = word + strcspn(word, " \t");
    *rest = *end == '\0' ? end : end + 1;
    *end = '\0';
    return word;
}

/* A keyring's label may contain '#' and ';', so a comment must follow a blank, and "ca #2" has
 * none. "a # b" may be either, so text that fits a label is also kept as it was written. */
static bool read_label(char *text, struct ha_keyring *k)
{
    const size_t size = strlen(text);
    const bool fits = size <= LIMIT_LABEL;
    memcpy(k->written, text, fits ? size : 0);
    for (size_t i = strspn(text, " \t") + 1; i < size; i++) {
        const bool numbered = text[i + 1] >= '0' && text[i + 1] <= '9';
        if ((text[i] == '#' || text[i] == ';') && text_is_blank(text[i - 1]) && !numbered) {
            text[i] = '\0';
            break;
        }
    }
    const char *label = text_trim(text);
    if (label[0] == '\0' || strlen(label) > LIMIT_LABEL) {
        return false;
    }
    memcpy(k->label, label, strlen(label));
    return true;
}

/* The read_ functions return an error message, or NULL on success. */
static const char *read_flag(const char *value, bool *out)
{
    if (switch_parse(value, out)) {
        return NULL;
    }
    return "expected yes or no";
}

static const char *read_member(char *value, bool standby, struct ha_definition *d)
{
    struct ha_keyring k = { .standby = standby };
    const char *cluster = next_word(&value);
    value = text_trim(value);
    const char *keyring = next_word(&value);
    if (!read_label(value, &k) || hex_to(cluster, k.cluster_id, ID_SIZE) != ERR_OK ||
        hex_to(keyring, k.id, ID_SIZE) != ERR_OK) {
        return "expected a cluster id, a keyring id and a label";
    }
    for (unsigned i = 0; i < d->count; i++) {
        if (memcmp(d->member[i].id, k.id, ID_SIZE) == 0) {
            return "the keyring is listed twice";
        }
    }
    if (d->count == RINGKEEP_HA_MEMBERS) {
        return "a group has at most 10 members";
    }
    d->member[d->count++] = k;
    return NULL;
}

static const char *read_section(const struct ini *ini, struct ha_file *f, struct ha_definition **d)
{
    char *label = NULL;
    const uint64_t number = decimal_prefix(ini->name, &label);
    const bool separated = text_is_blank(*label);
    label = text_trim(label);
    if (ini->kind != INI_SECTION || !separated || number >= LIMIT_HA_GROUPS ||
        !ha_label_is_valid(label)) {
        return "expected [NUMBER LABEL] with a number from 0 to 15";
    }
    for (unsigned i = 0; i < LIMIT_HA_GROUPS; i++) {
        if (strcmp(f->group[i].label, label) == 0 || f->group[number].label[0] != '\0') {
            return "another group has this number or label";
        }
    }
    *d = &f->group[number];
    memcpy((*d)->label, label, strlen(label) + 1);
    return NULL;
}

static const char *read_setting(const char *name,
                                char *value,
                                struct ha_file *f,
                                struct ha_definition *d)
{
    const bool standby = strcasecmp(name, "standby") == 0;
    if (d != NULL && (standby || strcasecmp(name, "member") == 0)) {
        return read_member(text_unquote(value), standby, d);
    }
    value = text_unquote(cut_comment(value));
    if (d == NULL) {
        if (strcasecmp(name, "only") != 0) {
            return "expected a group's section";
        }
        return read_flag(value, &f->only);
    }
    if (strcasecmp(name, "secret") == 0) {
        const bool good = d->secret.data == NULL && secret_alloc(&d->secret, HA_SECRET) == ERR_OK &&
                          hex_to(value, d->secret.data, HA_SECRET) == ERR_OK;
        if (good) {
            return NULL;
        }
        return "expected one secret of 64 hex digits";
    }
    if (strcasecmp(name, "manual") == 0) {
        return read_flag(value, &d->manual);
    }
    if (strcasecmp(name, "keep_password") != 0) {
        return "unknown setting";
    }
    return read_flag(value, &d->keep_password);
}

static enum err check_complete(const char *path, const struct ha_file *f)
{
    for (const struct ha_definition *d = f->group; d < f->group + LIMIT_HA_GROUPS; d++) {
        if (d->label[0] != '\0' && (d->count == 0 || d->secret.data == NULL)) {
            client_text_set("%s: group '%s' lacks its secret or members; copy the file again", path,
                            d->label);
            return ERR_CONFIG;
        }
    }
    return ERR_OK;
}

enum err ha_file_parse(const char *path, struct buf *text, struct ha_file *out)
{
    struct ha_definition *d = NULL;
    const char *why = "contains a zero byte: save it as UTF-8";
    const enum err e = text_clean(text, LIMIT_HA_FILE, &why);
    if (e != ERR_OK || memchr(text->data, 0, text->size) != NULL) {
        client_text_set("%s %s", path, e == ERR_OK || e == ERR_DATA_INVALID ? why : "is too large");
        return ERR_CONFIG;
    }
    struct ini ini = { .rest = (char *)text->data, .cut_comment = cut_section_comment };
    while (ini_next(&ini)) {
        if (ini.kind == INI_SETTING) {
            why = read_setting(ini.name, ini.value, out, d);
        } else {
            why = ini.kind == INI_OTHER ? "expected NAME = VALUE" : read_section(&ini, out, &d);
        }
        if (why != NULL) {
            client_text_set("%s:%u: %s", path, ini.line, why);
            return ERR_CONFIG;
        }
    }
    return check_complete(path, out);
}

bool ha_file_is_exposed(const char *config, char path[HA_PATH])
{
    (void)snprintf(path, HA_PATH, "%s" CLIENT_HA_SUFFIX, config);
    return os_file_is_public(path);
}

enum err ha_file_read(const char *config, char path[HA_PATH], struct ha_file *out)
{
    BUF_SCOPED text = { 0 };
    (void)snprintf(path, HA_PATH, "%s" CLIENT_HA_SUFFIX, config);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        return ERR_OK;
    }
    enum err e = ERR_IO;
    if (fd >= 0) {
        e = buf_read(&text, fd, LIMIT_HA_FILE);
    }
    if (e != ERR_OK) {
        client_text_set("%s: %s; the application's user must be able to read this group file", path,
                        e == ERR_IO ? client_text_errno(errno) : err_text(e));
        return ERR_CONFIG;
    }
    return ha_file_parse(path, &text, out);
}

static enum err format_group(unsigned number, const struct ha_definition *d, struct buf *out)
{
    char line[256], hex[2][2 * HA_SECRET + 1];
    (void)snprintf(line, sizeof line, "\n[%u %s]\nsecret = %s\nmanual = %s\nkeep_password = %s\n",
                   number, d->label, hex_from(secret_bytes(&d->secret), hex[0]),
                   d->manual ? "yes" : "no", d->keep_password ? "yes" : "no");
    enum err e = buf_append(out, bytes_of_text(line), LIMIT_HA_FILE);
    bytes_wipe(line, sizeof line);
    bytes_wipe(hex, sizeof hex);
    for (const struct ha_keyring *k = d->member; k < d->member + d->count && e == ERR_OK; k++) {
        (void)snprintf(line, sizeof line, "%s = %s %s %.32s\n", k->standby ? "standby" : "member",
                       hex_from(bytes_of(k->cluster_id, ID_SIZE), hex[0]),
                       hex_from(bytes_of(k->id, ID_SIZE), hex[1]),
                       k->written[0] != '\0' ? k->written : k->label);
        e = buf_append(out, bytes_of_text(line), LIMIT_HA_FILE);
    }
    return e;
}

enum err ha_file_format(const struct ha_file *f, struct buf *out)
{
    const char *only = f->only ? "only = yes\n" : "only = no\n";
    TRY(buf_append(out, bytes_of_text(only), LIMIT_HA_FILE));
    for (unsigned i = 0; i < LIMIT_HA_GROUPS; i++) {
        if (f->group[i].label[0] != '\0') {
            TRY(format_group(i, &f->group[i], out));
        }
    }
    return ERR_OK;
}
