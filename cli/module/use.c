/* SPDX-License-Identifier: Apache-2.0 */
/* The client command `module call`. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "cli/key/match.h"
#include "cli/key/owner.h"
#include "cli/module/module.h"
#include "cli/staged_file.h"
#include "client/include/ringkeep_module.h"
#include "proto/module.h"

#define FIRST_KEY 2u /* index of the first key argument */

static enum err fail(struct cli *s, enum err e)
{
    if (e == ERR_MODULE_REFUSED || e == ERR_MODULE_FAILED) {
        return cli_error(s, e, "%s", ringkeep_last_text());
    }
    return client_use_fail(s, e, s->command->name);
}

struct target {
    struct ringkeep_client *client;
    uint8_t keyring_id[ID_SIZE], key_ids[LIMIT_MODULE_KEYS * ID_SIZE];
    struct key_owned first;
};

static void target_close(struct target *t)
{
    key_owner_release(t->client, t->keyring_id, &t->first);
    client_use_close(&t->client);
}
#define TARGET_SCOPED __attribute__((cleanup(target_close))) struct target

static enum err target_open(struct cli *s, struct target *t)
{
    const size_t count = s->argument_count - FIRST_KEY;
    if (!module_is_name(bytes_of_text(s->argument[1])) || count > LIMIT_MODULE_KEYS) {
        return cli_error(s, ERR_USAGE,
                         "give a name that ringkeep module list shows, and at most %u keys",
                         LIMIT_MODULE_KEYS);
    }
    TRY(key_use_keyring(s, &t->client, t->keyring_id));
    for (size_t i = 0; i < count; i++) {
        KEY_MATCH_SCOPED m = { .name = s->argument[FIRST_KEY + i],
                               .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY },
                               .or_public = true };
        m.attempts = true;
        TRY(key_match_one(s, t->client, t->keyring_id, &m));
        memcpy(t->key_ids + i * ID_SIZE, m.found[0], ID_SIZE);
    }
    t->first.key.object_id = t->key_ids;
    if (count > 0) {
        return key_owner_authorize(s, t->client, t->keyring_id, &t->first);
    }
    return ERR_OK;
}

/* `output` has LIMIT_MODULE_DATA bytes, of which the module fills *size. */
static enum err invoke(
    struct cli *s, struct target *t, struct bytes input, struct secret *output, size_t *size)
{
    const struct ringkeep_module_request request = { .module = s->argument[1],
                                                     .input = input.data,
                                                     .input_size = input.size,
                                                     .key_ids = t->key_ids,
                                                     .key_count = s->argument_count - FIRST_KEY,
                                                     .authorization = t->first.key.authorization,
                                                     .output_max = LIMIT_MODULE_DATA };
    *size = LIMIT_MODULE_DATA;
    TRY(secret_alloc(output, *size));
    const enum err e =
        (enum err)ringkeep_module_call(t->client, t->keyring_id, &request, output->data, size);
    if (e != ERR_OK) {
        return fail(s, e);
    }
    return ERR_OK;
}

enum err module_call_hex(struct cli *s, struct bytes input, struct secret *hex)
{
    TARGET_SCOPED t = { 0 };
    SECRET_SCOPED output = { 0 };
    size_t size = 0;
    TRY(target_open(s, &t));
    TRY(invoke(s, &t, input, &output, &size));
    TRY(secret_alloc(hex, 2 * size + 1));
    (void)hex_from(bytes_of(output.data, size), (char *)hex->data);
    return ERR_OK;
}

static enum err call_into_file(struct cli *s, struct bytes input)
{
    TARGET_SCOPED t = { 0 };
    SECRET_SCOPED output = { 0 };
    STAGED_SCOPED file = { .writer.fd = -1 };
    size_t size = 0;
    TRY(target_open(s, &t));
    /* Open the output first, so that a bad path fails before the module changes its state. */
    TRY(staged_open(s, s->options.out, &file));
    TRY(invoke(s, &t, input, &output, &size));
    TRY(staged_write(s, &file, bytes_of(output.data, size)));
    return staged_finish(s, &file);
}

enum err cli_module_call(struct cli *s)
{
    BUF_SCOPED input = { 0 };
    SECRET_SCOPED hex = { 0 };
    if (s->options.in != NULL) {
        TRY(cli_file_read(s, s->options.in, LIMIT_MODULE_DATA, &input));
    }
    if (s->options.out != NULL) {
        return call_into_file(s, buf_bytes(&input));
    }
    TRY(module_call_hex(s, buf_bytes(&input), &hex));
    return output_result(s, json_pack("{ss}", "output", (const char *)hex.data), "%s\n",
                         (const char *)hex.data);
}
