/* SPDX-License-Identifier: Apache-2.0 */
/* `partition archive backup`, `restore` and `list`, which clone objects via a Backup HSM. */
#include <string.h>
#include <time.h>

#include "base/utc.h"
#include "cli/backup/smk.h"
#include "cli/key/selection.h"
#include "cli/progress.h"
#include "cli/location_warning.h"
#include "client/base/limits.h"
#include "client/guard.h"
#include "client/transfer.h"

struct job {
    struct cli *s;
    struct ringkeep_client *client;
    uint8_t id[ID_SIZE];
    struct buf file, ids;
    struct inventory objects;
    struct key_copy copy;
    struct progress bar; /* progress of a backup */
};

static void job_drop(struct job *j)
{
    client_use_close(&j->client);
    buf_drop(&j->file);
    buf_drop(&j->ids);
    inventory_drop(&j->objects);
    key_copy_drop(&j->copy);
}
#define JOB_SCOPED __attribute__((cleanup(job_drop))) struct job

static enum err begin(struct job *j)
{
    TRY(key_use_keyring(j->s, &j->client, j->id));
    key_copy_init(&j->copy, j->s, STORED_ARCHIVE);
    j->copy.x.from = j->copy.x.to = (struct record_store){ j->client, j->id };
    return ERR_OK;
}

static enum err report(struct job *j, const char *done, uint64_t objects)
{
    const struct named_copy *x = &j->copy.x;
    output_text(j->s, "%s %llu object%s", done, (unsigned long long)objects,
                objects == 1 ? "" : "s");
    if (x->present > 0) {
        output_text(j->s, ": %zu added, %zu already present", x->added, x->present);
    }
    return output_result(
        j->s, key_copy_result(&j->copy, json_pack("{sI}", "objects", (json_int_t)objects)), "\n");
}

static enum err select_objects(struct job *j)
{
    TRY(named_gather_all(&j->copy.x.from, &j->objects));
    TRY(named_copy_filter(&j->copy.x, &j->objects));
    return named_selected_ids(&j->objects, &j->ids);
}

/* Adds as many of the objects as fit in one transfer. Without objects, it adds the masking key. */
static enum err pack(void *arg, const struct ringkeep_key *objects, size_t count, size_t *sent)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    struct job *j = arg;
    struct container_header h;
    const unsigned step = count > 0 ? CONTAINER_SEND : CONTAINER_KEY_SEND;
    TRY(client_transfer_begin(&t, j->client, j->id, step, bytes_of_text(CONTAINER_ARCHIVE)));
    TRY(client_transfer_objects(&t, objects, count));
    TRY(client_transfer_run(&t));
    TRY(archive_transfer(client_transfer_result(&t), &h));
    if (count > 0) {
        REQUIRE(h.count > 0 && h.count <= count, ERR_PROTOCOL);
        *sent = h.count;
        j->copy.x.objects += h.count;
        (void)progress_show(&j->bar, j->copy.x.objects);
    }
    return archive_add(&j->file, client_transfer_result(&t));
}

static enum err pack_masking_key(struct job *j)
{
    struct named_copy *x = &j->copy.x;
    const enum err e = pack(j, NULL, 0, NULL);
    if (e != ERR_KEY_GUARDED) {
        return e;
    }
    x->problems++;
    x->report(x->arg, "left out the masking key: it could open a blob of a guarded key, so only a "
                      "cluster backup holds it");
    return ERR_OK;
}

static enum err pack_all(struct job *j)
{
    struct archive_head head = { 0 };
    struct ringkeep_masking_status masking = { 0 };
    const struct bytes magic = bytes_of_text(ARCHIVE_MAGIC);
    CLIENT_GRANT_SCOPED grant = { 0 };
    TRY(select_objects(j));
    TRY((enum err)ringkeep_masking_status(j->client, j->id, &masking));
    const bool with_masking_key =
        masking.keys > 0 &&
        stored_row(STORED_MASKING_KEY)->action[STORED_ARCHIVE] == STORED_DO_COPY;
    const struct client_intent intent = { .action = APPROVAL_TO_CLONE,
                                          .ids = buf_bytes(&j->ids),
                                          .argument = bytes_of_text(CONTAINER_ARCHIVE),
                                          .masking_key = with_masking_key };
    TRY(client_grant_begin(&grant, j->client, j->id, &intent));
    j->bar = (struct progress){
        .s = j->s, .what = "Backing up", .unit = "objects", .total = j->ids.size / ID_SIZE
    };
    memcpy(head.magic, magic.data, magic.size);
    memcpy(head.keyring_id, j->id, ID_SIZE);
    memcpy(head.label, j->s->argument[0], strnlen(j->s->argument[0], LIMIT_LABEL));
    put_u64(head.made_s, (uint64_t)time(NULL));
    TRY(buf_append(&j->file, bytes_of(&head, sizeof head), LIMIT_ARCHIVE));
    if (with_masking_key) {
        TRY(pack_masking_key(j));
    }
    const enum err e = named_send_unguarded(&j->copy.x, &j->objects, buf_bytes(&j->ids), pack, j);
    progress_end(&j->bar);
    TRY(e);
    put_u64(j->file.data + offsetof(struct archive_head, objects), j->copy.x.objects);
    return archive_end(&j->file);
}

enum err cli_archive_backup(struct cli *s)
{
    JOB_SCOPED j = { .s = s };
    struct smk_location location;
    TRY(smk_location_parse(s, s->argument[1], false, &location));
    if (location.host[0] == '\0') {
        TRY(output_check_location(s, location.directory));
    }
    TRY(begin(&j));
    const enum err e = pack_all(&j);
    if (e == ERR_DOMAIN) {
        return cli_error(s, e,
                         "the partition has no cloning domain to encrypt the archive for; see "
                         "ringkeep help domain add");
    }
    if (e == ERR_NOTFOUND) {
        return cli_error(s, e, "an object was destroyed during the backup; run the command again");
    }
    TRY(cli_checked(s, e));
    TRY(smk_location_archive(s, &location, ARCHIVE_PUT, &j.file));
    return report(&j, "backed up", j.copy.x.objects);
}

/* Restores the archive's masking key, if it has one. That key is always the first transfer. */
static enum err restore_masking_key(struct job *j, struct bytes transfers)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    struct container_header h;
    struct bytes first;
    if (j->s->options.objects_only || !container_list_next(&transfers, &first)) {
        return ERR_OK;
    }
    TRY(archive_transfer(first, &h));
    if (h.purpose == CONTAINER_CLONED) {
        return ERR_OK;
    }
    TRY(client_transfer_begin(&t, j->client, j->id, CONTAINER_KEY_RECEIVE, first));
    client_transfer_writes(&t);
    return client_transfer_run(&t);
}

static void on_progress(void *arg, size_t objects)
{
    (void)progress_show(((struct key_copy *)arg)->arg, objects);
}

enum err cli_archive_restore(struct cli *s)
{
    JOB_SCOPED j = { .s = s };
    struct smk_location location;
    struct archive_head head = { 0 };
    struct bytes transfers = { 0 };
    TRY(smk_location_parse(s, s->argument[1], false, &location));
    TRY(smk_location_archive(s, &location, ARCHIVE_GET, &j.file));
    TRY(archive_slots_check(s, buf_bytes(&j.file), &head, &transfers));
    TRY(begin(&j));
    PROGRESS_SCOPED bar = {
        .s = s, .what = "Restoring", .unit = "objects", .total = get_u64(head.objects)
    };
    enum err e = restore_masking_key(&j, transfers);
    if (e == ERR_EXISTS) {
        return cli_error(s, e,
                         "the partition has a different masking key, which is never "
                         "overwritten; add --objects-only, or restore into a new partition");
    }
    j.copy.arg = &bar;
    j.copy.x.progress = on_progress;
    j.copy.x.lists_target = true;
    j.copy.x.purged = s->options.with_purged ? NAMED_PURGED_RETURN : NAMED_PURGED_STAY_OUT;
    if (e == ERR_OK) {
        e = named_copy_archive(&j.copy.x, transfers);
    }
    progress_end(&bar);
    if (e != ERR_OK) {
        return client_use_fail(s, e,
                               j.copy.x.added == 0
                                   ? s->command->name
                                   : "the restore is incomplete; run the command again to resume");
    }
    return report(&j, "restored", j.copy.x.objects);
}

/* Sanitizes text from an archive's header, which is not authenticated. */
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
    struct smk_location location;
    char text[LIMIT_ARCHIVES][4][LIMIT_SMK_NAME + 1] = { 0 };
    const char *cells[4 * (LIMIT_ARCHIVES + 1)] = { "slot", "partition", "made_at", "objects" };
    size_t n = 0;
    TRY(smk_location_parse(s, s->argument[0], true, &location));
    TRY(smk_location_archive(s, &location, ARCHIVE_LIST, &all));
    json_t *rows = json_array();
    for (; n < all.size / sizeof(struct archive_slot) && n < LIMIT_ARCHIVES; n++) {
        const struct archive_slot *slot = (const struct archive_slot *)all.data + n;
        const json_int_t objects = (json_int_t)get_u64(slot->head.objects);
        const char **cell = &cells[4 * (n + 1)];
        (void)utc_format(get_u64(slot->head.made_s), UTC_RFC3339, text[n][2], sizeof text[n][2]);
        (void)snprintf(text[n][3], sizeof text[n][3], "%lld", objects);
        cell[0] = printable(slot->name, sizeof slot->name, text[n][0]);
        cell[1] = printable(slot->head.label, sizeof slot->head.label, text[n][1]);
        cell[2] = text[n][2];
        const bool damaged = memcmp(slot->head.magic, ARCHIVE_MAGIC, sizeof slot->head.magic) != 0;
        s->problem = s->problem || damaged;
        cell[3] = damaged ? "damaged or incomplete" : text[n][3];
        (void)json_array_append_new(rows, json_pack("{sssssssIsb}", cells[0], cell[0], cells[1],
                                                    cell[1], cells[2], cell[2], cells[3], objects,
                                                    "damaged", damaged));
    }
    output_table(s, cells, 4, n + 1);
    return output_values(s, "{so}", "rows", rows);
}
