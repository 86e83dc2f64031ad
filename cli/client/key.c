/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a client's directory and its private key, which never leaves it. */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "base/crypt/crypt.h"
#include "base/crypt/x509_chain.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "base/text.h"
#include "client/base/owned_file.h"
#include "cli/client/register.h"

enum err client_setup_path(struct cli *s,
                           const char *directory,
                           const char *name,
                           char out[CLI_PATH])
{
    const int n = snprintf(out, CLI_PATH, "%s/%s", directory, name);
    REQUIRE(n > 0 && n < (int)CLI_PATH,
            cli_error(s, ERR_USAGE, "the directory path is too long: %.200s", directory));
    return ERR_OK;
}

enum err client_setup_write(struct cli *s, const char *path, struct bytes content, unsigned mode)
{
    const enum err e = owned_file_save(path, content, (mode_t)mode, OWNED_FOLLOW);
    REQUIRE(e == ERR_OK, cli_error(s, e, "%s", syserr_text(e)));
    return ERR_OK;
}

/* -- the key --------------------------------------------------------------------------- */

/* Validates a client name. It becomes the certificate's common name, which X.509 limits to 64
 * characters. */
enum err client_setup_check_name(struct cli *s, const char *name)
{
    const size_t size = strlen(name);
    if (text_has_control(bytes_of(name, size))) {
        return cli_error(s, ERR_USAGE,
                         "the client name contains a control character: type it again");
    }
    REQUIRE(size > 0 && size <= LIMIT_NAME,
            cli_error(s, ERR_USAGE, "a client name must have 1 to %u bytes, not %zu", LIMIT_NAME,
                      size));
    return ERR_OK;
}

/* Explains why a file in the client directory cannot be read or written. */
static enum err report_file_error(struct cli *s, const char *path, enum err e)
{
    struct stat info;
    if (e != ERR_IO) {
        return cli_error(s, e, "%s: cannot create or read the client key: %s", path,
                         e == ERR_MALFORMED ? "it is not a PEM key" : err_text(e));
    }
    if (stat(path, &info) == 0 && access(path, R_OK) != 0) {
        return cli_error(s, ERR_USAGE,
                         "%s belongs to user %u and you may not read it: run this as that user, or "
                         "choose another directory",
                         path, (unsigned)info.st_uid);
    }
    e = syserr_classify(e);
    return cli_error(s, e, "%s", syserr_text(ERR_IO));
}

static enum err save_identity(const char *path, struct bytes pem, mode_t mode)
{
    return owned_file_save(path, pem, mode, 0);
}

/* Generates a P-256 key unless one exists, and writes its SubjectPublicKeyInfo to *spki and to
 * client.spki. */
enum err client_setup_key(struct cli *s, const char *directory, const char *name, struct buf *spki)
{
    char key[CLI_PATH], certificate[CLI_PATH], hash_file[CLI_PATH];
    uint8_t hash[X509_SPKI_HASH];
    TRY(client_setup_check_name(s, name));
    TRY(cli_file_directory(s, directory));
    TRY(client_setup_path(s, directory, "client.key", key));
    TRY(client_setup_path(s, directory, "client.crt", certificate));
    TRY(client_setup_path(s, directory, "client.spki", hash_file));
    enum err e = crypt_init();
    if (e == ERR_OK) {
        e = x509_make_identity_with(save_identity, key, certificate, name);
    }
    if (e == ERR_OK) {
        e = x509_key_spki(key, spki, hash);
    }
    if (e != ERR_OK) {
        return report_file_error(s, key, e);
    }
    return client_setup_write(s, hash_file, buf_bytes(spki), 0644);
}

enum err cli_client_init(struct cli *s)
{
    BUF_SCOPED spki = { 0 };
    char hex[2 * X509_SPKI_HASH + 1];
    uint8_t hash[X509_SPKI_HASH];
    TRY(client_setup_key(s, s->argument[0], "client", &spki));
    x509_spki_hash(buf_bytes(&spki), hash);
    (void)hex_from(bytes_of(hash, sizeof(hash)), hex);
    json_t *result = json_pack("{ss}", "spki_sha256", hex);
    if (!cli_administers) {
        return output_result(
            s, result,
            "key hash  %s\n"
            "next      copy client.spki to a member, and there: ringkeep app add NAME "
            "client.spki --windows DIR\n",
            hex);
    }
    char key[CLI_PATH];
    (void)snprintf(key, sizeof key, "%s/client.spki", s->argument[0]);
    return output_result(s, result,
                         "key hash  %s\n"
                         "next      on a member: ringkeep client register NAME %s --out %s\n"
                         "next      or remotely, by adding --via 'ssh HOST ringkeep relay'\n",
                         hex, SHELL_WORD_QUOTED(key, "DIRECTORY/client.spki"),
                         SHELL_WORD_QUOTED(s->argument[0], "DIRECTORY"));
}
