/* SPDX-License-Identifier: Apache-2.0 */
/* `approval show`, `approve` and `reject`. The member is not trusted: the text must hash to the id
 * that the user typed. ssh-keygen makes the signature, so this process never sees a private key. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "cli/backup/backup.h"
#include "cli/key/hash.h"
#include "proto/approval.h"
#include "proto/short_id.h"

#define ARMORED ((size_t)4 * LIMIT_SSH_SIGNATURE)
#define NOT_STARTED 127

/* -- matching a request against --in -- */

static bool names_mechanism(const char *text, uint64_t mechanism)
{
    char end[32];
    (void)snprintf(end, sizeof end, " (0x%" PRIx64 ")\n", mechanism);
    return strstr(text, end) != NULL;
}

static bool names_data(const char *text, const uint8_t hash[DIGEST_SIZE])
{
    char line[96], hex[2 * DIGEST_SIZE + 1];
    (void)snprintf(line, sizeof line, "\nData SHA-256: %s\n",
                   hex_from(bytes_of(hash, DIGEST_SIZE), hex));
    return strstr(text, line) != NULL;
}

/* Checks that the request's data hash corresponds to the file. If the mechanism signs a digest, the
 * data must be the file's digest and never the file itself, whose first bytes could be the digest
 * of something else. */
static enum err match_file(int fd, const char *text)
{
    uint8_t digest[DIGEST_KIND_SIZE];
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    const bool signs = strstr(text, "\nOperation: sign\n") != NULL;
    bool takes_digest = false;
    for (size_t i = 0; signs && i < count; i++) {
        BUF_SCOPED input = { 0 };
        struct key_hash h;
        if (!key_hash_find(rows[i].number, &h) || !names_mechanism(text, h.raw) ||
            h.hash->size < DIGEST_SIZE) {
            continue;
        }
        takes_digest = true;
        TRY(key_hash_file(fd, h.hash->kind, digest));
        TRY(key_hash_input(&h, digest, &input));
        const struct bytes data = buf_bytes(&input);
        digest_sha256(&data, 1, digest);
        if (names_data(text, digest)) {
            return ERR_OK;
        }
    }
    REQUIRE(!takes_digest, ERR_DATA_INVALID);
    TRY(key_hash_file(fd, DIGEST_SHA256, digest));
    REQUIRE(names_data(text, digest), ERR_DATA_INVALID);
    return ERR_OK;
}

static enum err check_file(struct cli *s, const char *text)
{
    FD_SCOPED fd = open(s->options.in, O_RDONLY | O_CLOEXEC);
    enum err e = ERR_IO;
    if (fd >= 0) {
        e = match_file(fd, text);
    }
    if (e == ERR_DATA_INVALID) {
        return cli_error(s, e, "the request is not for the content of %s", s->options.in);
    }
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "cannot read %s: %s", s->options.in, strerror(errno));
}

/* -- the request -- */

static enum err fetch(struct cli *s, struct cli_reply *r)
{
    const struct cli_ask ask = { .command = command_admin("approval show"),
                                 .argument = s->argument,
                                 .argument_count = 1 };
    char id[APPROVAL_ID_TEXT];
    TRY(crypt_init());
    TRY(admin_command_ask(s, &ask, r));
    const char *text = admin_socket_text(r, "text");
    bool intact = short_id_matches_request(s->argument[0], approval_id(bytes_of_text(text), id));
    for (const char *at = text; *at != '\0'; at++) {
        intact = intact && (*at == '\n' || (*at >= ' ' && *at <= '~'));
    }
    if (!intact) {
        return cli_error(s, ERR_APPROVAL_INVALID,
                         "the member sent an altered request, which does not match its id: do not "
                         "trust this member");
    }
    /* The id is the hash that authenticates the text, and a member could forge a short one. */
    if ((s->options.ssh_key != NULL || s->options.out != NULL) &&
        strlen(s->argument[0]) < strlen(id)) {
        return cli_error(s, ERR_USAGE,
                         "signing requires the complete id, which proves that the text is "
                         "unaltered: get it from the requester");
    }
    if (s->options.in == NULL) {
        return ERR_OK;
    }
    return check_file(s, text);
}

static bool is_text(const Ringkeep__AdminField *f)
{
    return strcmp(f->name, "text") == 0;
}

enum err cli_approval_show(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(fetch(s, &r));
    const char *text = admin_socket_text(&r, "text");
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, bytes_of_text(text), 0644, true));
    }
    output_text(s, "%s\nReported by the member, and not signed:\n", text);
    return output_reply_without(s, &r, is_text);
}

/* -- voting -- */

/* Signs with ssh-keygen, which may ask for a passphrase or a touch, and returns its exit code. */
static int run_signer(const char *key, const char *name_space, int in, int out)
{
    const char *const argv[] = {
        "ssh-keygen", "-q", "-Y", "sign", "-n", name_space, "-f", key, NULL
    };
    const struct child_options child = { .argv = argv, .stdio = { in, out, -1 } };
    pid_t pid = 0;
    int status = -1;
    if (child_start(&child, &pid) != 0) {
        return NOT_STARTED;
    }
    if (child_wait(pid, CHILD_NO_TIMEOUT, &status) && WIFEXITED(status)) {
        return WEXITSTATUS(status);
    }
    return 1;
}

enum err cli_ssh_sign(struct cli *s,
                      const char *name_space,
                      struct bytes message,
                      struct buf *signature)
{
    FD_SCOPED in = memfd_create("request", MFD_CLOEXEC);
    FD_SCOPED out = memfd_create("signature", MFD_CLOEXEC);
    if (in < 0 || out < 0 || pwrite(in, message.data, message.size, 0) != (ssize_t)message.size) {
        return ERR_NOMEM;
    }
    (void)fflush(s->err);
    const int code = run_signer(s->options.ssh_key, name_space, in, out);
    if (code != 0 || lseek(out, 0, SEEK_SET) != 0) {
        return cli_error(s, ERR_APPROVAL_INVALID, "ssh-keygen did not sign with %s%s",
                         s->options.ssh_key,
                         code == NOT_STARTED ? ": install the package openssh-client" : "");
    }
    TRY(buf_read(signature, out, ARMORED));
    return buf_append(signature, bytes_of("", 1), ARMORED + 1);
}

enum err cli_approval_vote(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED signature = { 0 };
    const bool approves = strcmp(s->command->name, "approval approve") == 0;
    if ((s->options.ssh_key != NULL) + (s->options.signature != NULL) + (s->argument_count > 1) !=
        1) {
        return cli_error(
            s, ERR_USAGE,
            "give one of --ssh-key FILE, --signature FILE and the signature as an argument");
    }
    if (s->options.ssh_key != NULL || s->options.in != NULL) {
        TRY(fetch(s, &r));
    }
    if (s->options.ssh_key != NULL) {
        const char *text = admin_socket_text(&r, "text");
        (void)fprintf(s->err, "%s\n", text);
        const char *vote = approves ? APPROVAL_APPROVE : APPROVAL_REJECT;
        TRY(cli_ssh_sign(s, vote, bytes_of_text(text), &signature));
    } else if (s->options.signature != NULL) {
        TRY(cli_file_text(s, s->options.signature, ARMORED, &signature));
    }
    const char *argument[] = { s->argument[0], s->argument_count > 1
                                                   ? s->argument[1]
                                                   : (const char *)signature.data };
    const struct cli_ask ask = { .command = command_admin(s->command->name),
                                 .argument = argument,
                                 .argument_count = 2 };
    TRY(admin_command_ask(s, &ask, &r));
    return output_reply(s, &r);
}
