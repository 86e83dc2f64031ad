/* SPDX-License-Identifier: Apache-2.0 */
/* Searches the verified logs for a purge, which any member may have served. */
#include "cli/audit/receipt.h"

#include <string.h>

#include "admin.pb-c.h"
#include "cli/ask.h"
#include "cli/audit/evidence.h"
#include "cli/audit/names.h"
#include "cli/audit/uses.h"
#include "cli/format.h"
#include "client/named/record.h"
#include "proto/status.h"

struct search {
    const char *key, *id; /* the id is the key in lower case, or NULL */
    struct audit_name keyring;
    json_t *purges;
};

static bool is_by_id(const struct search *x, const json_t *record)
{
    return x->id != NULL && format_is(record, "object", x->id);
}

static enum err on_record(void *arg, json_t *record)
{
    struct search *x = arg;
    TRY(audit_name_learn(&x->keyring, record)); /* the keyring may have been deleted */
    if (format_is(record, "what", "object purged") && format_is(record, "result", "OK") &&
        (is_by_id(x, record) || audit_uses_is_of_key(record, x->key, NULL))) {
        REQUIRE(json_array_append(x->purges, record) == 0, ERR_NOMEM);
    }
    return ERR_OK;
}

/* A receipt would mislead while the cluster has the key. */
static enum err require_erased(struct cli *s,
                               const struct search *x,
                               const json_t *record,
                               uint64_t number)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("audit read") };
    char hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    record_id_of_key(x->key, id);
    ask_text(&ask, "keyring", format_field(record, "keyring"));
    ask_text(&ask, "object", is_by_id(x, record) ? x->id : hex_from(bytes_of(id, ID_SIZE), hex));
    TRY(admin_command_send(s, &ask, &r));
    REQUIRE(admin_socket_number(&r, "purge_undone") == 0,
            cli_error(s, ERR_CONFLICT,
                      "the key was brought back after its purge (record %llu of member %s), or "
                      "another took its name: purge that too, or prove the record by its number",
                      (unsigned long long)number, format_field(record, "member")));
    REQUIRE(r.reply->n_rows == 0,
            cli_error(s, ERR_CONFLICT,
                      "the key was purged (record %llu of member %s), but the keyring %s has a "
                      "copy of it: purge it there, or destroy that keyring",
                      (unsigned long long)number, format_field(record, "member"),
                      status_row_text(r.reply->rows[0], "label")));
    return ERR_OK;
}

enum err audit_receipt_find(struct cli *s, const char *key, struct audit_receipt *out)
{
    AUDIT_SOURCE_SCOPED from = { .s = s, .in = s->options.in };
    json_auto_t *purges = json_array(), *gaps = json_array();
    struct search x = { key, NULL, { .field = "keyring", .name = s->options.keyring }, purges };
    const char *latest = "";
    const json_t *found = NULL;
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    REQUIRE(key[0] != '\0', cli_error(s, ERR_USAGE, "purged= needs a key's name or id"));
    if (s->options.keyring == NULL || (from.in != NULL && strcmp(from.in, "-") == 0)) {
        return cli_error(s, ERR_USAGE, "purged=KEY needs --keyring, and cannot read a pipe");
    }
    if (hex_to(key, id, ID_SIZE) == ERR_OK) {
        x.id = hex_from(bytes_of(id, ID_SIZE), hex);
    }
    (void)!audit_name_ask(s, &x.keyring);
    TRY(audit_evidence_read(&(struct audit_evidence){
        .from = &from, .record = on_record, .arg = &x, .after = "", .gaps = gaps }));
    for (size_t i = 0; i < json_array_size(purges); i++) {
        const json_t *r = json_array_get(purges, i);
        if ((audit_name_matches(&x.keyring, r) || format_is(r, "keyring", x.keyring.name)) &&
            strcmp(format_field(r, "time"), latest) >= 0) {
            latest = format_field(r, "time");
            found = r;
            out->number = (uint64_t)json_integer_value(json_object_get(r, "n"));
            (void)snprintf(out->member, sizeof out->member, "%s", format_field(r, "member"));
        }
    }
    for (size_t i = 0; latest[0] == '\0' && i < json_array_size(gaps); i++) {
        const json_t *gap = json_array_get(gaps, i);
        if (format_is(gap, "reason", "unreachable")) {
            return cli_error(s, ERR_UNREACHABLE,
                             "member %s may have logged the purge: repeat this when it answers",
                             format_field(gap, "member"));
        }
    }
    if (found == NULL && x.keyring.ids == 0) {
        return cli_error(s, ERR_NOTFOUND,
                         "neither the cluster nor its logs know the keyring '%s': see 'ringkeep "
                         "keyring list'",
                         x.keyring.name);
    }
    if (found == NULL) {
        return cli_error(s, ERR_NOTFOUND,
                         "the logs show no purge of this key: give an ordinary key by its object "
                         "id, and check the logs with 'ringkeep audit verify'");
    }
    if (from.in != NULL) {
        cli_warning(s, "a log's file cannot show whether the key has stayed erased; without --in, "
                       "the cluster is asked");
        return ERR_OK;
    }
    return require_erased(s, &x, found, out->number);
}
