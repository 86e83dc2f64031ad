/* SPDX-License-Identifier: Apache-2.0 */
/* `partition archive backup`, `restore` and `list`: cloning, with a Backup HSM in between. */
#include <string.h>
#include <time.h>

#include "client/cli/backup/smk.h"
#include "client/cli/key/match.h"
#include "client/cli/progress.h"
#include "client/base/limits.h"
#include "client/transfer.h"
#include "proto/key/pkcs11_numbers.h"

struct job {
    struct cli *s;
    struct ringkeep_client *client;
    uint8_t id[ID_SIZE];
    struct buf file, ids;
    enum err error;
};

static void job_drop(struct job *j)
{
    client_use_close(&j->client);
    buf_drop(&j->file);
    buf_drop(&j->ids);
}
#define JOB_SCOPED __attribute__((cleanup(job_drop))) struct job

static enum err report(struct cli *s, const char *done, uint64_t objects)
{
    if (s->options.json) {
        output_json(s, json_pack("{sbsI}", "ok", 1, "objects", (json_int_t)objects));
    } else {
        (void)fprintf(s->out, "%s %llu object%s\n", done, (unsigned long long)objects,
                      objects == 1 ? "" : "s");
    }
    return ERR_OK;
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct job *j = arg;
    struct bytes module = { 0 };
    char id[2 * ID_SIZE + 1];
    if (ringkeep_get(o, CKA_RINGKEEP_MODULE, &module.data, &module.size) == ERR_OK &&
        module.size > 0) {
        (void)fprintf(
            j->s->err,
            "ringkeep: warning: key %s is bound to a module, so only a cluster backup holds it\n",
            hex_from(bytes_of(o->object_id, ID_SIZE), id));
        j->s->problem = true;
        return true;
    }
    j->error = buf_append(&j->ids, bytes_of(o->object_id, ID_SIZE),
                          (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    return j->error == ERR_OK;
}

/* Adds the objects from *done on that fit in one transfer. done NULL: the masking key. */
static enum err pack(struct job *j, size_t *done)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    struct ringkeep_key keys[LIMIT_CONTAINER_OBJECTS] = { 0 };
    struct container_header h;
    size_t n = 0;
    for (; done != NULL && n < LIMIT_CONTAINER_OBJECTS && (*done + n) * ID_SIZE < j->ids.size;
         n++) {
        keys[n].object_id = j->ids.data + (*done + n) * ID_SIZE;
    }
    TRY(client_transfer_begin(&t, j->client, j->id,
                              done != NULL ? CONTAINER_SEND : CONTAINER_KEY_SEND,
                              bytes_of_text(CONTAINER_ARCHIVE)));
    TRY(client_transfer_objects(&t, keys, n));
    TRY(client_transfer_run(&t));
    TRY(archive_transfer(client_transfer_result(&t), &h));
    if (done != NULL) {
        TRY(h.count > 0 && h.count <= n ? ERR_OK : ERR_PROTOCOL);
        *done += h.count;
    }
    return archive_add(&j->file, client_transfer_result(&t));
}

static enum err pack_all(struct job *j)
{
    struct archive_head head = { 0 };
    struct ringkeep_masking_status masking = { 0 };
    const struct bytes magic = bytes_of_text(ARCHIVE_MAGIC);
    TRY((enum err)ringkeep_list(j->client, j->id, true, on_listed, j));
    TRY(j->error);
    PROGRESS_SCOPED bar = {
        .s = j->s, .what = "Backing up", .unit = "objects", .total = j->ids.size / ID_SIZE
    };
    memcpy(head.magic, magic.data, magic.size);
    memcpy(head.keyring_id, j->id, ID_SIZE);
    memcpy(head.label, j->s->argument[0], strnlen(j->s->argument[0], LIMIT_LABEL));
    put_u64(head.made_s, (uint64_t)time(NULL));
    put_u64(head.objects, bar.total);
    TRY(buf_append(&j->file, bytes_of(&head, sizeof head), LIMIT_ARCHIVE));
    TRY((enum err)ringkeep_masking_status(j->client, j->id, &masking));
    TRY(masking.keys > 0 ? pack(j, NULL) : ERR_OK);
    for (size_t done = 0; done < bar.total;) {
        (void)progress_show(&bar, done);
        TRY(pack(j, &done));
    }
    return archive_end(&j->file);
}

enum err cli_archive_backup(struct cli *s)
{
    JOB_SCOPED j = { .s = s };
    struct smk_location place;
    TRY(smk_location_parse(s, s->argument[1], false, &place));
    TRY(key_use_keyring(s, &j.client, j.id));
    const enum err e = pack_all(&j);
    if (e == ERR_DOMAIN) {
        return cli_error(s, e,
                         "the partition has no cloning domain to encrypt the archive for; see "
                         "ringkeep help domain add");
    }
    if (e == ERR_NOTFOUND) {
        return cli_error(s, e, "an object was destroyed during the backup; run the command again");
    }
    TRY(e == ERR_OK ? e : client_use_fail(s, e, s->command->name));
    TRY(smk_location_archive(s, &place, ARCHIVE_PUT, &j.file));
    return report(s, "backed up", j.ids.size / ID_SIZE);
}

static enum err unpack(struct job *j, struct bytes transfer, uint64_t *done)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    struct container_header h;
    TRY(archive_transfer(transfer, &h));
    const bool objects = h.purpose == CONTAINER_CLONED;
    if (!objects && j->s->options.objects_only) {
        return ERR_OK;
    }
    TRY(client_transfer_begin(&t, j->client, j->id,
                              objects ? CONTAINER_RECEIVE : CONTAINER_KEY_RECEIVE, transfer));
    client_transfer_writes(&t);
    TRY(client_transfer_run(&t));
    *done += objects ? h.count : 0;
    return ERR_OK;
}

enum err cli_archive_restore(struct cli *s)
{
    JOB_SCOPED j = { .s = s };
    struct smk_location place;
    struct archive_head head = { 0 };
    struct bytes transfers = { 0 }, one;
    uint64_t done = 0;
    TRY(smk_location_parse(s, s->argument[1], false, &place));
    TRY(smk_location_archive(s, &place, ARCHIVE_GET, &j.file));
    TRY(archive_slots_check(s, buf_bytes(&j.file), &head, &transfers));
    TRY(key_use_keyring(s, &j.client, j.id));
    PROGRESS_SCOPED bar = {
        .s = s, .what = "Restoring", .unit = "objects", .total = get_u64(head.objects)
    };
    while (container_list_next(&transfers, &one)) {
        (void)progress_show(&bar, done);
        const enum err e = unpack(&j, one, &done);
        if (e == ERR_EXISTS) {
            return cli_error(s, e,
                             "the partition has a different masking key, which is never "
                             "overwritten; add --objects-only, or restore into a new partition");
        }
        if (e != ERR_OK) {
            return client_use_fail(
                s, e,
                done == 0 ? s->command->name
                          : "only some objects were restored; run the command again to resume");
        }
    }
    progress_end(&bar);
    return report(s, "restored", done);
}

/* The head is not authenticated. */
static const char *printable(const uint8_t *in, size_t size, char *out)
{
    memcpy(out, in, size);
    out[size] = '\0';
    output_clean(out);
    json_t *valid = json_string(out);
    const char *text = valid != NULL ? out : "?";
    json_decref(valid);
    return text;
}

enum err cli_archive_list(struct cli *s)
{
    BUF_SCOPED all = { 0 };
    struct smk_location place;
    char text[LIMIT_ARCHIVES][4][LIMIT_SMK_NAME + 1] = { 0 };
    const char *cells[4 * (LIMIT_ARCHIVES + 1)] = { "slot", "partition", "made_at", "objects" };
    size_t n = 0;
    TRY(smk_location_parse(s, s->argument[0], true, &place));
    TRY(smk_location_archive(s, &place, ARCHIVE_LIST, &all));
    json_t *rows = json_array();
    for (; n < all.size / sizeof(struct archive_slot) && n < LIMIT_ARCHIVES; n++) {
        const struct archive_slot *slot = (const struct archive_slot *)all.data + n;
        const time_t made = (time_t)get_u64(slot->head.made_s);
        const json_int_t objects = (json_int_t)get_u64(slot->head.objects);
        const char **cell = &cells[4 * (n + 1)];
        struct tm date;
        if (gmtime_r(&made, &date) != NULL) {
            (void)strftime(text[n][2], sizeof text[n][2], "%Y-%m-%dT%H:%M:%SZ", &date);
        }
        (void)snprintf(text[n][3], sizeof text[n][3], "%lld", objects);
        cell[0] = printable(slot->name, sizeof slot->name, text[n][0]);
        cell[1] = printable(slot->head.label, sizeof slot->head.label, text[n][1]);
        cell[2] = text[n][2];
        cell[3] = text[n][3];
        (void)json_array_append_new(rows, json_pack("{sssssssI}", cells[0], cell[0], cells[1],
                                                    cell[1], cells[2], cell[2], cells[3], objects));
    }
    if (s->options.json) {
        output_json(s, json_pack("{sbsO}", "ok", 1, "rows", rows));
    } else {
        output_table(s, cells, 4, n + 1);
    }
    json_decref(rows);
    return ERR_OK;
}
