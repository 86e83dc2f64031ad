/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, duplicates, checks and unlocks a holder's key file. */
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "cli/ped/ped.h"
#include "proto/password.h"

static const char *const protections[] = {
    [PED_PASSPHRASE] = "passphrase", [PED_TOKEN] = "token", [PED_FIDO2] = "fido2"
};

/* Obtains the secret that protects a key file. `purpose` is "new" to lock it, or "" to unlock. */
static enum err get_factor(struct cli *s,
                           struct ped_key_file *f,
                           const char *purpose,
                           const char *device,
                           struct secret *factor)
{
    static const char *const prompts[] = { [PED_PASSPHRASE] = "PED key passphrase",
                                           [PED_TOKEN] = "token PIN",
                                           [PED_FIDO2] = "FIDO2 PIN" };
    PASSWORD_SCOPED given = { .size = 0 };
    PASSWORD_SCOPED pin = { .size = 0 };
    if (f->protection == PED_TOKEN && s->options.module == NULL) {
        return cli_error(s, ERR_USAGE,
                         "a PKCS#11 token protects this key: add --module with its library");
    }
    TRY(password_get(s, purpose, prompts[f->protection],
                     purpose[0] != '\0' && f->protection == PED_PASSPHRASE, &given));
    pin.size = password_text(bytes_of(given.data, given.size), pin.data);
    pin.data[pin.size] = 0;
    TRY(secret_alloc(factor, CRYPT_KEY));
    const struct ped_device d = { f->protection == PED_TOKEN ? s->options.module : device,
                                  (const char *)pin.data, f };
    switch (f->protection) {
        case PED_TOKEN: return ped_token_factor(s, &d, factor->data);
        case PED_FIDO2: return ped_fido2_factor(s, &d, factor->data);
        default:
            return crypt_scrypt(bytes_of(pin.data, pin.size), bytes_of(f->salt, sizeof f->salt),
                                PED_PASSPHRASE_LOG_N, factor->data, CRYPT_KEY);
    }
}

enum err ped_key_read(struct cli *s, const char *path, struct ped_key_file *out)
{
    BUF_SCOPED content = { 0 };
    if (access(path, F_OK) != 0) {
        return cli_error(s, ERR_NOTFOUND,
                         "cannot find the key file %s; if it is lost, use a duplicate, or have the "
                         "other holders replace it with ringkeep ped enroll",
                         path);
    }
    TRY(crypt_init());
    TRY(ped_read_file(s, path, PED_KIND_KEY, &content));
    REQUIRE(ped_key_decode(buf_bytes(&content), out) == ERR_OK,
            cli_error(s, ERR_MALFORMED, "%s has an unknown format: use the release that created it",
                      path));
    return ERR_OK;
}

enum err ped_key_open(struct cli *s, const struct ped_key_file *f, struct secret *private_key)
{
    SECRET_SCOPED factor = { 0 };
    struct ped_key_file copy = *f;
    TRY(get_factor(s, &copy, "", s->options.device, &factor));
    TRY(secret_alloc(private_key, 32));
    REQUIRE(ped_key_unlock(f, factor.data, private_key->data) == ERR_OK,
            cli_error(s, ERR_PIN_INCORRECT, "wrong %s for the key of %s: try again",
                      f->protection == PED_PASSPHRASE ? "passphrase" : "device", f->name));
    return ERR_OK;
}

/* Reads --protect into a new file's header. */
static enum err choose_protection(struct cli *s, struct ped_key_file *f, const char **device)
{
    const char *how = "passphrase";
    if (s->options.protect != NULL) {
        how = s->options.protect;
    }
    f->format = PED_FORMAT;
    if (s->options.out == NULL || access(s->options.out, F_OK) == 0) {
        return cli_error(s, ERR_USAGE, "give --out with a file that does not exist yet");
    }
    if (strcmp(how, "passphrase") == 0) {
        f->protection = PED_PASSPHRASE;
    } else if (strcmp(how, "fido2") == 0 || strncmp(how, "fido2:", 6) == 0) {
        f->protection = PED_FIDO2;
        *device = how[5] == ':' ? how + 6 : NULL;
    } else if (strncmp(how, "token:", 6) == 0 && strchr(how, '/') != NULL &&
               strlen(how + 6) < sizeof f->label) {
        f->protection = PED_TOKEN;
        memcpy(f->label, how + 6, strlen(how + 6) + 1);
    } else {
        return cli_error(s, ERR_USAGE,
                         "--protect takes passphrase, token:TOKEN/KEY, fido2 or fido2:DEVICE");
    }
    TRY(crypt_init());
    return crypt_random(f->salt, sizeof f->salt);
}

static enum err write_key(struct cli *s,
                          struct ped_key_file *f,
                          const char *device,
                          const struct secret *private_key)
{
    SECRET_SCOPED factor = { 0 };
    TRY(get_factor(s, f, "new", device, &factor));
    TRY(ped_key_lock(f, factor.data, private_key->data));
    return ped_write_file(s, s->options.out, PED_KIND_KEY, ped_key_bytes(f));
}

/* Prints the holder's name, key and protection. Also saves the public key unless path is NULL. */
static enum err report(struct cli *s, const struct ped_key_file *f, const char *path)
{
    uint8_t content[PED_PUBLIC];
    char key[2 * ID_SIZE + 1];
    memcpy(content, f->name, PED_NAME);
    memcpy(content + PED_NAME, f->key, sizeof f->key);
    if (path != NULL) {
        TRY(ped_write_file(s, path, PED_KIND_PUBLIC, bytes_of(content, sizeof content)));
    }
    (void)hex_from(bytes_of(f->key, ID_SIZE), key);
    return output_result(s,
                         json_pack("{ssssss}", "holder", f->name, "key", key, "protection",
                                   protections[f->protection]),
                         "%s %s (%s)\n", f->name, key, protections[f->protection]);
}

enum err cli_ped_key_create(struct cli *s)
{
    SECRET_SCOPED private_key = { 0 };
    struct ped_key_file f = { 0 };
    char public_path[CLI_PATH];
    const char *device = NULL;
    (void)snprintf(f.name, sizeof f.name, "%s", s->argument[0]);
    if (strlen(s->argument[0]) >= PED_NAME || !ped_name_is_valid(f.name)) {
        return cli_error(
            s, ERR_USAGE,
            "a holder's name must have 1 to %u ASCII letters, digits or the characters ._@-",
            PED_NAME - 1);
    }
    TRY(choose_protection(s, &f, &device));
    (void)snprintf(public_path, sizeof public_path, "%s.pub", s->options.out);
    if (access(public_path, F_OK) == 0) {
        return cli_error(s, ERR_EXISTS, "%s belongs to another key: choose another --out",
                         public_path);
    }
    TRY(secret_alloc(&private_key, 32));
    TRY(crypt_random(private_key.data, private_key.size));
    TRY(write_key(s, &f, device, &private_key));
    return report(s, &f, public_path);
}

enum err cli_ped_key_duplicate(struct cli *s)
{
    SECRET_SCOPED private_key = { 0 };
    struct ped_key_file original = { 0 }, copy = { 0 };
    const char *device = NULL;
    TRY(choose_protection(s, &copy, &device));
    TRY(ped_key_read(s, s->argument[0], &original));
    TRY(ped_key_open(s, &original, &private_key));
    memcpy(copy.name, original.name, PED_NAME);
    TRY(write_key(s, &copy, device, &private_key));
    return report(s, &copy, NULL);
}

enum err cli_ped_key_check(struct cli *s)
{
    SECRET_SCOPED private_key = { 0 };
    struct ped_key_file f = { 0 };
    TRY(ped_key_read(s, s->argument[0], &f));
    TRY(ped_key_open(s, &f, &private_key));
    return report(s, &f, s->options.out);
}
