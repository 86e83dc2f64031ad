/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `module sign` and `module load`. */
#include <string.h>
#include <sys/stat.h>

#include "base/crypt/sshsig.h"
#include "base/parse.h"
#include "base/text.h"
#include "cli/internal.h"
#include "client/base/limits.h"
#include "cli/module/module.h"
#include "proto/account.h"
#include "proto/module.h"

static enum err read_module(struct cli *s, size_t max_size, struct buf *out)
{
    struct stat st;
    if (stat(s->options.in, &st) == 0 && (size_t)st.st_size > max_size) {
        return cli_error(s, ERR_MODULE_INVALID,
                         "%s is too large: a module has at most %u KiB of code; compile with -Os "
                         "and link with --strip-all",
                         s->options.in, LIMIT_MODULE_CODE / 1024);
    }
    TRY(crypt_init());
    return cli_file_read(s, s->options.in, max_size, out);
}

/* Parses a number from 1 to `max` into a manifest field. A NULL text leaves the field unchanged. */
static enum err take_number(
    struct cli *s, const char *what, const char *text, uint32_t max, uint8_t field[4])
{
    if (text == NULL) {
        return ERR_OK;
    }
    const unsigned long long number = decimal_lenient_or(text, max, 0);
    if (number == 0) {
        return cli_error(s, ERR_USAGE, "%s must be a number from 1 to %u, not '%.64s'", what, max,
                         text);
    }
    put_u32(field, (uint32_t)number);
    return ERR_OK;
}

static enum err make_manifest(struct cli *s, struct bytes code, struct module_manifest *m)
{
    const struct bytes name = bytes_of_text(s->argument[0]);
    if (!module_is_name(name)) {
        return cli_error(s, ERR_USAGE,
                         "a module's name has 1 to %u letters, digits, '.', '_' or '-'",
                         LIMIT_MODULE_NAME);
    }
    if (code.size < 4 || memcmp(code.data, "\0asm", 4) != 0) {
        return cli_error(
            s, ERR_MODULE_INVALID,
            "%s is not WebAssembly: give the .wasm file that the SDK's Makefile builds",
            s->options.in);
    }
    module_manifest_init(m, name, code);
    put_u32(m->fuel, LIMIT_MODULE_FUEL);
    put_u32(m->memory_mib, LIMIT_MODULE_MIB);
    TRY(take_number(s, "the version", s->argument[1], UINT32_MAX, m->version));
    TRY(take_number(s, "--fuel", s->options.fuel, LIMIT_MODULE_FUEL_MAX, m->fuel));
    return take_number(s, "--memory", s->options.memory, LIMIT_MODULE_MIB_MAX, m->memory_mib);
}

enum err module_sign_code(struct cli *s, struct bytes code, struct buf *file)
{
    BUF_SCOPED armored = { 0 };
    BUF_SCOPED signature = { 0 };
    struct module_manifest m = { 0 };
    struct module_file checked;
    TRY(make_manifest(s, code, &m));
    TRY(cli_ssh_sign(s, MODULE_NAMESPACE, bytes_of(&m, sizeof m), &armored));
    TRY(sshsig_decode((const char *)armored.data, &signature, armored.size));
    TRY(buf_append(file, bytes_of(&m, sizeof m), LIMIT_MODULE_FILE));
    TRY(buf_append(file, code, LIMIT_MODULE_FILE));
    TRY(buf_append(file, buf_bytes(&signature), LIMIT_MODULE_FILE));
    if (module_file_verify(buf_bytes(file), &checked) != NULL) {
        return cli_error(
            s, ERR_KEY_TYPE,
            "%s cannot sign modules: use an Ed25519, ECDSA or RSA key, not a certificate",
            s->options.ssh_key);
    }
    return ERR_OK;
}

enum err cli_module_sign(struct cli *s)
{
    BUF_SCOPED code = { 0 };
    BUF_SCOPED file = { 0 };
    if (s->options.in == NULL || s->options.out == NULL || s->options.ssh_key == NULL) {
        return cli_error(s, ERR_USAGE,
                         "module sign requires --in FILE.wasm, --out FILE and --ssh-key FILE");
    }
    TRY(read_module(s, LIMIT_MODULE_CODE, &code));
    TRY(module_sign_code(s, buf_bytes(&code), &file));
    TRY(cli_file_write(s, s->options.out, buf_bytes(&file), 0644, true));
    return output_ok(s);
}

static enum err check_publisher(struct cli *s, const struct module_entry *entry)
{
    BUF_SCOPED text = { 0 };
    char signer[MODULE_PUBLISHER];
    const char *wanted = s->options.publisher, *why = "";
    bool same = strcmp(wanted, module_publisher(entry, signer)) == 0;
    if (strncmp(wanted, "SHA256:", strlen("SHA256:")) != 0) {
        struct account_ssh_key key;
        TRY(cli_file_text(s, wanted, LIMIT_MODULE_DATA, &text));
        if (account_ssh_key_parse(text_trim((char *)text.data), &key, &why) != ERR_OK) {
            return cli_error(s, ERR_USAGE, "--publisher needs an SSH public key; %s: %s", wanted,
                             why);
        }
        same = memcmp(key.id, entry->publisher, DIGEST_SIZE) == 0;
    }
    REQUIRE(same,
            cli_error(s, ERR_MODULE_INVALID, "%s was not loaded: it is signed by another key, %s",
                      s->options.in, signer));
    return ERR_OK;
}

enum err module_load_signed(struct cli *s, struct bytes encoded, struct cli_reply *r)
{
    struct cli_password consent = { .size = MODULE_CONSENT };
    struct module_file file;
    uint8_t id[ID_SIZE] = { 0 };
    const char *why = module_file_verify(encoded, &file);
    if (why != NULL) {
        return cli_error(s, ERR_MODULE_INVALID, "%s was not loaded: %s", s->options.in, why);
    }
    TRY(check_publisher(s, &file.entry));
    TRY(cli_keyring_id(s, "module list", id));
    module_consent(&file.entry, (char *)consent.data);
    const struct cli_ask ask = { .command = s->command,
                                 .argument = s->argument,
                                 .argument_count = s->argument_count,
                                 .extra = { { .name = "file", .data = encoded } },
                                 .extra_count = 1,
                                 .keyring_id = id,
                                 .domain = &consent };
    return admin_command_ask(s, &ask, r);
}

enum err cli_module_load(struct cli *s)
{
    BUF_SCOPED encoded = { 0 };
    REPLY_SCOPED r = { 0 };
    if (s->options.in == NULL || s->options.publisher == NULL) {
        return cli_error(s, ERR_USAGE,
                         "module load requires --in FILE and --publisher FILE; from another "
                         "machine, add --member HOST");
    }
    TRY(read_module(s, LIMIT_MODULE_FILE, &encoded));
    TRY(module_load_signed(s, buf_bytes(&encoded), &r));
    return output_reply(s, &r);
}
