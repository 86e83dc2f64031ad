/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes a file that cannot be made again, by its content or else by its name, and copies it.
 */
#include "cli/earlier_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "host/kit.h"
#include "base/os/command.h"
#include "base/os/os.h"
#include "base/text.h"
#include "cli/secrets_file.h"
#include "proto/backup/backup.h"
#include "proto/backup/prefix.h"
#include "proto/backup/share.h"
#include "proto/envelope.h"
#include "proto/key/container.h"
#include "proto/ped/key_file.h"

#define COPY_STEP 16384u

enum err earlier_file_note(struct buf *start, struct bytes data)
{
    const size_t free_space = EARLIER_FILE_START - start->size;
    data.size = data.size < free_space ? data.size : free_space;
    return buf_append(start, data, EARLIER_FILE_START);
}

/* -- Each of these returns what the file is, or NULL if it may be replaced. -- */

/* A backup takes the place of an earlier one only if the same shares open both. */
static const char *judge_backup(const struct backup_head *old, struct bytes next)
{
    struct backup_head head;
    if (backup_head_parse(next, &head) != ERR_OK || head.migration != old->migration) {
        return old->migration ? "an exported keyring" : "a backup";
    }
    if (memcmp(head.cluster_id, old->cluster_id, ID_SIZE) != 0) {
        return old->migration ? "another cluster's keyring" : "another cluster's backup";
    }
    if (!old->migration &&
        memcmp(head.recovery_pub, old->recovery_pub, sizeof head.recovery_pub) != 0) {
        return "a backup that other shares open";
    }
    return NULL;
}

static const char *judge_binary(struct bytes start)
{
    if (bytes_start_with(start, "RKARCHV1") || bytes_start_with(start, "RKPART01")) {
        return "an archive of keys";
    }
    const bool sealed = bytes_start_with(start, "RK\1") || container_is(start);
    if (start.size <= PREFIX_AT_KIND || !sealed ||
        start.data[PREFIX_AT_KIND] == KIND_MIGRATION_REQUEST) {
        return NULL;
    }
    return start.data[PREFIX_AT_KIND] == KIND_SMK_BACKUP ? "an SMK backup"
                                                         : "a file of sealed keys";
}

static bool is_cluster_secret(const char *text)
{
    char words[ENVELOPE_DOMAIN_TEXT];
    uint8_t secret[ENVELOPE_DOMAIN_SECRET];
    (void)snprintf(words, sizeof words, "%s", text);
    const bool found = strcspn(text, "\n") == sizeof words - 1 &&
                       envelope_words_parse(words, secret, sizeof secret) == ERR_OK;
    bytes_wipe(words, sizeof words);
    bytes_wipe(secret, sizeof secret);
    return found;
}

static const char *judge_text(struct buf *text)
{
    static const struct {
        const char *mark, *what;
    } marks[] = {
        { BACKUP_SHARE_TITLE, "a recovery share" }, { PED_KIND_KEY, "a key holder's key" },
        { PED_KIND_QUORUM, "a quorum file" },       { "rkdomain-", "a cloning domain's secret" },
        { "PRIVATE KEY-----", "a private key" },
    };
    BACKUP_SHARE_SCOPED share = { .x = 0 };
    const char *why = NULL;
    const size_t limit = (size_t)2 * EARLIER_FILE_START;
    /* UTF-16 without a mark is not read, but may still be the only copy of a secret. */
    if (text_clean(text, limit, &why) != ERR_OK &&
        (text_drop_zeros(text) == 0 || text_clean(text, limit, &why) != ERR_OK)) {
        return NULL;
    }
    char *content = (char *)text->data;
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (strstr(content, marks[i].mark) != NULL) {
            return marks[i].what;
        }
    }
    if (backup_share_read(content, &share) != ERR_MALFORMED) {
        return "a recovery share";
    }
    if (is_cluster_secret(content)) {
        return "a cluster secret";
    }
    return secrets_file_recognize(content) ? "a secrets file" : NULL;
}

/* Nothing in a password, an MTK or a wrapped key shows what it is. */
static const char *judge_name(const char *path)
{
    static const struct {
        const char *ending, *what;
    } endings[] = {
        { "pin", "a password file" },    { "secret", "a secret" },
        { "secrets", "a secrets file" }, { "mtk", "an MTK" },
        { "wrapped", "a wrapped key" },
    };
    char name[CLI_PATH];
    (void)snprintf(name, sizeof name, "%s", path + os_path_directory_size(path));
    char *dot = strrchr(name, '.');
    if (dot != NULL && dot[1 + strspn(dot + 1, "0123456789")] == '\0') { /* a kept copy */
        *dot = '\0';
        dot = strrchr(name, '.');
    }
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        if (strcmp(dot != NULL ? dot + 1 : name, endings[i].ending) == 0) {
            return endings[i].what;
        }
    }
    return NULL;
}

static const char *judge(const char *path, struct buf *start, struct bytes next)
{
    struct backup_head head;
    if (backup_head_parse(buf_bytes(start), &head) == ERR_OK) {
        return judge_backup(&head, next);
    }
    const bool expires = bytes_start_with(buf_bytes(start), "rkl_"); /* a delegation token */
    const char *what = judge_binary(buf_bytes(start));
    if (what == NULL) {
        what = judge_text(start);
    }
    return what != NULL || expires ? what : judge_name(path);
}

/* -- copying -- */

struct chunk {
    uint8_t data[COPY_STEP];
    size_t size;
};
WIPE_FUNCTION(chunk_wipe, struct chunk)
#define CHUNK_SCOPED __attribute__((cleanup(chunk_wipe))) struct chunk

static enum err read_start(int fd, struct buf *start)
{
    CHUNK_SCOPED c = { .size = 0 };
    do {
        TRY(file_read(fd, c.data, sizeof c.data, &c.size));
        TRY(earlier_file_note(start, bytes_of(c.data, c.size)));
    } while (c.size > 0 && start->size < EARLIER_FILE_START);
    return ERR_OK;
}

static enum err copy_to(int fd, const char *path, unsigned flags)
{
    CHUNK_SCOPED c = { .size = 0 };
    FILE_WRITER_SCOPED w = { .fd = -1 };
    REQUIRE(os_file_seek(fd, 0, SEEK_SET) == 0, ERR_IO);
    TRY(file_writer_open(&w, path, 0600, flags | FILE_UNNAMED));
    do {
        TRY(file_read(fd, c.data, sizeof c.data, &c.size));
        TRY(file_write(w.fd, bytes_of(c.data, c.size)));
    } while (c.size > 0);
    return file_writer_commit(&w);
}

/* `otherwise` describes a file that is not recognized, or is NULL if such a file may go. */
static enum err keep(struct cli *s, const char *path, struct bytes next, const char *otherwise)
{
    BUF_SCOPED start = { 0 };
    char copy[KIT_VERSION_PATH];
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || read_start(fd, &start) != ERR_OK) {
        return ERR_OK; /* there is none, or none that could be copied */
    }
    next.size = next.size < EARLIER_FILE_START ? next.size : EARLIER_FILE_START;
    if (start.size == 0 || secret_equal(buf_bytes(&start), next)) {
        return ERR_OK;
    }
    const char *what = judge(path, &start, next);
    what = what != NULL ? what : otherwise;
    if (what == NULL) {
        return ERR_OK;
    }
    /* A job that has used up all numbers must keep working, so the last copy gives way. */
    const bool is_free = kit_version_path(path, copy) == ERR_OK;
    if (copy_to(fd, copy, is_free ? FILE_EXCLUSIVE : 0) != ERR_OK) {
        return cli_error(s, ERR_IO,
                         "%s is %s, and was not replaced, because it cannot be kept as %s: %s; "
                         "choose another path",
                         path, what, copy, strerror(errno));
    }
    cli_warning(s, "%s was %s; the earlier file is kept as %s", path, what, copy);
    return ERR_OK;
}

enum err earlier_file_keep(struct cli *s, const char *path, struct bytes next)
{
    /* An earlier result of this command is raw ciphertext, which nothing tells from other data. */
    const bool wraps = s->command != NULL && command_is(s->command, "key wrap");
    return keep(s, path, next, wraps ? "possibly a wrapped key" : NULL);
}

enum err earlier_file_keep_as(struct cli *s, const char *path, struct bytes next, const char *what)
{
    struct os_file_id id;
    struct os_output output;
    if (!os_path_id(path, &id) || !id.regular || !os_output_find(path, s->out, &output)) {
        return ERR_OK;
    }
    FD_SCOPED descriptor = output.fd; /* no copy can be named after it */
    return descriptor >= 0 ? ERR_OK : keep(s, output.target, next, what);
}
