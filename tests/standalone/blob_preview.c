/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the key in a blob's preview has the state of the stored key, which it destroys.
 *
 *   blob_preview CONF KEYRING PIN-FILE LABEL BLOB */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/named/target.h"
#include "client/transfer.h"
#include "proto/key/pkcs11_numbers.h"

#define EXPECT(call, wanted) expect((int)(call), wanted, __LINE__)

static struct ringkeep_client *c;
static uint8_t ring[ID_SIZE], blob[LIMIT_BLOB];
static struct ringkeep_insertion insertion = { .blob = blob };
static struct ringkeep_named_version stored;

static void expect(int got, int wanted, int line)
{
    if (got != wanted) {
        printf("line %d: %s instead of %s\n", line, err_name((enum err)got),
               err_name((enum err)wanted));
        exit(1);
    }
}

static size_t read_file(const char *path, void *out, size_t capacity)
{
    FILE *file = fopen(path, "re");
    EXPECT(file == NULL ? ERR_IO : ERR_OK, ERR_OK);
    const size_t size = fread(out, 1, capacity, file);
    (void)fclose(file);
    return size;
}

static void log_in(const char *conf, const char *keyring, const char *pin_file)
{
    struct ringkeep_slot slots[8];
    char pin[LIMIT_PASSWORD + 2] = "";
    const char *why = NULL;
    size_t count = 0;
    (void)read_file(pin_file, pin, sizeof pin - 1);
    EXPECT(ringkeep_open(conf, &c, &why), ERR_OK);
    EXPECT(ringkeep_slots(c, slots, sizeof slots / sizeof slots[0], &count), ERR_OK);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(slots[i].label, keyring) == 0) {
            memcpy(ring, slots[i].keyring_id, ID_SIZE);
        }
    }
    EXPECT(ringkeep_login(c, ring, RINGKEEP_ROLE_KRCO, pin, strcspn(pin, "\n")), ERR_OK);
}

static void preview(struct buf *key)
{
    BUF_SCOPED choices = { 0 };
    EXPECT(key_choices_add(&choices, (struct key_choice){ .id = stored.key_id }), ERR_OK);
    const struct client_unpacking how = {
        .preview = true, .choices = buf_bytes(&choices), .cb = named_take_blob, .arg = key
    };
    EXPECT(client_insert(c, ring, &insertion, &how), ERR_OK);
}

static int use(const struct buf *key, unsigned operation)
{
    uint8_t block[16] = { 0 }, result[32];
    size_t size = sizeof result;
    const struct ringkeep_use with = { .key = { .blob = key->data, .blob_size = key->size },
                                       .operation = operation,
                                       .mechanism = CKM_AES_ECB,
                                       .data = block,
                                       .data_size = sizeof block };
    return ringkeep_operate_with(c, ring, &with, result, &size);
}

static void set_state(enum ringkeep_key_state state)
{
    EXPECT(ringkeep_restrict(c, ring, stored.key_id, state, RINGKEEP_PROTECTION_UNCHANGED), ERR_OK);
}

int main(int argc, char **argv)
{
    BUF_SCOPED early = { 0 };
    BUF_SCOPED late = { 0 };
    struct ringkeep_named *key = NULL;
    if (argc != 6) {
        return 2;
    }
    log_in(argv[1], argv[2], argv[3]);
    insertion.blob_size = read_file(argv[5], blob, sizeof blob);
    EXPECT(ringkeep_named_get(c, ring, argv[4], 0, &key), ERR_OK);
    EXPECT(ringkeep_named_select(key, 1, RINGKEEP_DECRYPT, &stored), ERR_OK);
    ringkeep_named_free(key);

    preview(&early);
    EXPECT(use(&early, RINGKEEP_ENCRYPT), ERR_OK);
    set_state(RINGKEEP_STATE_DISABLED);
    preview(&late);
    EXPECT(use(&late, RINGKEEP_DECRYPT), ERR_KEY_DISABLED);
    EXPECT(use(&early, RINGKEEP_DECRYPT), ERR_KEY_DISABLED);
    set_state(RINGKEEP_STATE_ENABLED);
    EXPECT(use(&late, RINGKEEP_ENCRYPT), ERR_OK);
    set_state(RINGKEEP_STATE_DECRYPT_ONLY);
    EXPECT(ringkeep_destroy(c, ring, stored.key_id), ERR_OK);
    EXPECT(use(&late, RINGKEEP_ENCRYPT), ERR_KEY_DISABLED);
    EXPECT(use(&late, RINGKEEP_DECRYPT), ERR_OK);
    ringkeep_close(c);
    return 0;
}
