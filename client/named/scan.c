/* SPDX-License-Identifier: Apache-2.0 */
/* Selects records through the search index, and reveals their values a page at a time. */
#include "client/named/scan.h"

#include <string.h>
#include <sys/param.h>

#include "client/base/text.h"
#include "client/batch.h"
#include "client/link/virtual.h"

#define SINGLE_READS 16u /* so few do not repay the opening of a queue */
#define PAGE_RECORDS 64u

static enum err read_page(
    const struct record_store *s, struct bytes ids, size_t first, record_value_cb cb, void *arg)
{
    struct client_value page[PAGE_RECORDS] = { 0 };
    const size_t count = MIN(ids.size / ID_SIZE - first, PAGE_RECORDS);
    for (size_t i = 0; i < count; i++) {
        memcpy(page[i].id, ids.data + (first + i) * ID_SIZE, ID_SIZE);
    }
    enum err e = client_reveal_many(s->client, s->keyring_id, page, count);
    for (size_t i = 0; i < count; i++) {
        struct bytes value = { 0 };
        if (page[i].error == ERR_OK) {
            page[i].error = stored_record_value(page[i].id, buf_bytes(&page[i].value), &value);
        }
        if (e == ERR_OK) {
            e = cb(arg, first + i, page[i].error, value);
        }
        buf_drop(&page[i].value);
    }
    return e;
}

enum err record_read_values(const struct record_store *s,
                            struct bytes ids,
                            record_value_cb cb,
                            void *arg)
{
    const size_t count = ids.size / ID_SIZE;
    if (count > SINGLE_READS && !client_is_virtual(s->client, s->keyring_id)) {
        for (size_t first = 0; first < count; first += PAGE_RECORDS) {
            TRY(read_page(s, ids, first, cb, arg));
        }
        return ERR_OK;
    }
    for (size_t i = 0; i < count; i++) {
        BUF_SCOPED value = { 0 };
        const enum err e = record_read_value(s, ids.data + i * ID_SIZE, bytes_of(NULL, 0), &value);
        TRY(cb(arg, i, e, buf_bytes(&value)));
    }
    return ERR_OK;
}

/* -- scans -- */

struct scanning {
    const struct record_store *store;
    const struct record_scan *scan;
    struct buf rows, ids; /* of the records to read; the rows borrow their names */
    enum err error;
};

static void scanning_drop(struct scanning *x)
{
    buf_drop(&x->rows);
    buf_drop(&x->ids);
}

static enum err pass_on(const struct record_scan *scan,
                        const struct ringkeep_record *record,
                        enum err e,
                        struct bytes value)
{
    if (e == ERR_NOTFOUND) { /* it was deleted after the listing */
        return ERR_OK;
    }
    REQUIRE(e == ERR_OK || e == ERR_BAD_CONTENT, e);
    return scan->cb(scan->arg, record, e, value);
}

static enum err take_value(void *arg, size_t index, enum err e, struct bytes value)
{
    const struct scanning *x = arg;
    return pass_on(x->scan, (const struct ringkeep_record *)(void *)x->rows.data + index, e, value);
}

static enum err take_record(struct scanning *x, struct ringkeep_record record)
{
    const struct record_store *s = x->store;
    uint8_t id[ID_SIZE];
    if (client_is_virtual(s->client, s->keyring_id)) { /* the group chooses the keyring for each */
        BUF_SCOPED value = { 0 };
        const enum err e = (enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0,
                                                         (struct ringkeep_data *)&value);
        return pass_on(x->scan, &record, e, buf_bytes(&value));
    }
    stored_record_id(bytes_of_text(record.space), bytes_of_text(record.name), id);
    TRY(buf_append(&x->ids, bytes_of(id, ID_SIZE), (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE));
    return buf_append(&x->rows, bytes_of(&record, sizeof record),
                      LIMIT_OBJECTS_PER_KEYRING * sizeof record);
}

static bool on_name(void *arg, const struct ringkeep_record *record)
{
    struct scanning *x = arg;
    x->error = take_record(x, *record);
    return x->error == ERR_OK;
}

enum err record_scan_names(const struct record_store *s,
                           const struct record_scan *scan,
                           struct record_names *names)
{
    __attribute__((cleanup(scanning_drop))) struct scanning x = { .store = s, .scan = scan };
    TRY(record_names_each(names, on_name, &x));
    TRY(x.error);
    return record_read_values(s, buf_bytes(&x.ids), take_value, &x);
}

struct selecting {
    const struct record_scan *scan;
    struct record_names *names;
};

static enum err select_in(void *arg, const struct keyring_visit *at)
{
    const struct selecting *x = arg;
    TRY(at->outage);
    return record_names_select(&(struct record_store){ at->client, at->id }, x->scan, SIZE_MAX,
                               x->names);
}

/* Any keyring of a group may have the current record. If one fails, the group's own listing
 * decides whether it can be done without. */
static enum err select_in_group(const struct record_store *s, struct selecting *x)
{
    const struct client_text text = client_text_save();
    if (x->scan->owner != NULL &&
        client_each_keyring(s->client, s->keyring_id, KEYRINGS_ALL, select_in, x) == ERR_OK) {
        return ERR_OK;
    }
    client_text_restore(&text);
    record_names_drop(x->names);
    return record_names_read(s, x->scan->flags, x->names);
}

enum err record_scan(const struct record_store *s, const struct record_scan *scan)
{
    RECORD_NAMES_SCOPED names = { .space = scan->space };
    if (client_is_virtual(s->client, s->keyring_id)) {
        TRY(select_in_group(s, &(struct selecting){ scan, &names }));
    } else {
        TRY(record_names_select(s, scan, SIZE_MAX, &names));
    }
    return record_scan_names(s, scan, &names);
}
