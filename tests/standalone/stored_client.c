/* SPDX-License-Identifier: Apache-2.0 */
/* Library calls that the command line lacks: stored_client CONFIG PIN_FILE KEYRING ACTION, with
 *   put SPACE NAME, get SPACE NAME  a record whose value is its name
 *   replace SPACE NAME=HEX          gives a record a value of 16 bytes
 *   rotate NAME COUNT
 *   wrapper LABEL OBJECT_ID         generates an AES wrapping key with this id
 *   kinds                           prints each object's kind and id
 *   wipe                            destroys every object */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/named/gather.h"
#include "client/ops.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define SLOTS 32u

static enum err log_in(struct ringkeep_client *c,
                       const char *path,
                       const char *label,
                       uint8_t id[ID_SIZE])
{
    struct ringkeep_slot slots[SLOTS];
    char password[256] = "";
    size_t count = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return ERR_IO;
    }
    (void)!fgets(password, sizeof password, file);
    (void)fclose(file);
    TRY((enum err)ringkeep_slots(c, slots, SLOTS, &count));
    for (size_t i = 0; i < count && i < SLOTS; i++) {
        if (strcmp(slots[i].label, label) == 0) {
            memcpy(id, slots[i].keyring_id, ID_SIZE);
            return (enum err)ringkeep_login(c, id, RINGKEEP_ROLE_KRCO, password,
                                            strcspn(password, "\n"));
        }
    }
    return ERR_NOTFOUND;
}

static enum err each_object(const struct record_store *s, bool destroy)
{
    static const char *const kinds[] = {
#define STORED(name, ...) #name,
#include "proto/table/stored.def"
    };
    INVENTORY_SCOPED v = { 0 };
    char hex[2 * ID_SIZE + 1];
    DESTROYING_BY_SETTINGS();
    TRY(named_gather_index(s, &v));
    for (size_t i = 0; i < v.count; i++) {
        printf("%s %s\n", kinds[v.item[i].kind], hex_from(bytes_of(v.item[i].id, ID_SIZE), hex));
        TRY(destroy ? (enum err)ringkeep_destroy(s->client, s->keyring_id, v.item[i].id) : ERR_OK);
    }
    return ERR_OK;
}

static enum err generate_wrapper(const struct record_store *s, const char *label, const char *hex)
{
    BUF_SCOPED t = { 0 };
    uint8_t id[ID_SIZE];
    const struct ringkeep_record absent = { "test", "absent", 0 };
    TRY(hex_to(hex, id, sizeof id));
    TRY(template_put(&t, CKA_LABEL, bytes_of_text(label)));
    TRY(template_put_u64(&t, CKA_VALUE_LEN, 32));
    TRY(template_put_bool(&t, CKA_WRAP, true));
    const struct ringkeep_keygen_params params = { CKM_AES_KEY_GEN, t.data, t.size, NULL, 0, true };
    return record_generate(s, &absent, &params, id, id);
}

static enum err act(const struct record_store *s, char **word)
{
    BUF_SCOPED value = { 0 };
    if (word[1] == NULL) {
        return each_object(s, strcmp(word[0], "wipe") == 0);
    }
    if (strcmp(word[0], "wrapper") == 0) {
        return generate_wrapper(s, word[1], word[2]);
    }
    struct ringkeep_record record = { word[1], word[2], 0 };
    if (strcmp(word[0], "put") == 0) {
        return (enum err)ringkeep_record_put(s->client, s->keyring_id, &record, record.name,
                                             strlen(record.name));
    }
    if (strcmp(word[0], "replace") == 0) {
        uint8_t id[ID_SIZE];
        char *hex = strchr(word[2], '=');
        REQUIRE(hex != NULL && hex_to(hex + 1, id, ID_SIZE) == ERR_OK, ERR_USAGE);
        *hex = '\0';
        TRY((enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0, NULL));
        return (enum err)ringkeep_record_put(s->client, s->keyring_id, &record, id, ID_SIZE);
    }
    if (strcmp(word[0], "get") == 0) {
        TRY((enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0,
                                          (struct ringkeep_data *)&value));
        return bytes_equal(buf_bytes(&value), bytes_of_text(record.name)) ? ERR_OK
                                                                          : ERR_BAD_CONTENT;
    }
    for (unsigned long n = strtoul(word[2], NULL, 10); n > 0; n--) {
        TRY((enum err)ringkeep_named_rotate(s->client, s->keyring_id, word[1], 0, NULL));
    }
    return ERR_OK;
}

int main(int argc, char **argv)
{
    struct ringkeep_client *c = NULL;
    const char *why = NULL;
    uint8_t id[ID_SIZE];
    if ((argc != 5 && argc != 7) || ringkeep_open(argv[1], &c, &why) != 0) {
        return 2;
    }
    enum err e = log_in(c, argv[2], argv[3], id);
    e = e == ERR_OK ? act(&(struct record_store){ c, id }, argv + 4) : e;
    if (e != ERR_OK) {
        (void)fprintf(stderr, "%s: %s\n", err_text(e), ringkeep_last_text());
    }
    ringkeep_close(c);
    return e == ERR_OK ? 0 : 1;
}
