/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a keyring's objects by name, and prints them. */
#include "cli/key/match.h"

#include <string.h>

#include <jansson.h>
#include <p11-kit/pkcs11.h>

#include "base/utc.h"
#include "cli/format.h"
#include "cli/key/kmip_name.h"
#include "cli/key/type.h"
#include "cli/key/version.h"
#include "cli/screen.h"
#include "client/base/key_id.h"
#include "client/base/limits.h"
#include "proto/key/template.h"
#include "proto/short_id.h"

const char *key_class_name(uint64_t class)
{
    switch (class) {
        case CKO_DATA: return "data";
        case CKO_CERTIFICATE: return "certificate";
        case CKO_PUBLIC_KEY: return "public key";
        case CKO_PRIVATE_KEY: return "private key";
        case CKO_SECRET_KEY: return "secret key";
        default: return "object";
    }
}

static const char *label_of(struct bytes list)
{
    struct bytes value = { NULL, 0 };
    (void)!template_get(list, CKA_LABEL, &value);
    return format_label(value);
}

static struct key_usage usage_of(const struct key_listing *l, const struct ringkeep_object *o)
{
    uint64_t class = UINT64_MAX;
    (void)!template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class);
    struct key_usage k = { .all = l->uses,
                           .is_secret = class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY };
    key_usage_add(&k, o->object_id);
    output_clean(k.use.client);
    return k;
}

static const char *time_or(uint64_t seconds, const char *otherwise, char out[FORMAT_TIME_SIZE])
{
    if (seconds == 0 || !utc_format(seconds, UTC_RFC3339, out, FORMAT_TIME_SIZE)) {
        return otherwise;
    }
    return out;
}

static void print_uses(const struct key_listing *l, const struct ringkeep_object *o)
{
    char last[FORMAT_TIME_SIZE], since[FORMAT_TIME_SIZE];
    if (l->uses == NULL) {
        return;
    }
    const struct key_usage k = usage_of(l, o);
    (void)fputc(' ', l->s->out);
    if (l->uses->counted) {
        (void)fprintf(l->s->out, " uses=%llu", (unsigned long long)k.use.count);
    }
    (void)fprintf(l->s->out, " last=%s known_since=%s",
                  time_or(k.use.last_s, key_usage_state(&k), last),
                  time_or(key_usage_since(&k), "-", since));
    if (k.use.client[0] != '\0') {
        (void)fprintf(l->s->out, " client=%s", k.use.client);
    }
    if (k.use.refused_s != 0) {
        (void)fprintf(l->s->out, " refused=%s", time_or(k.use.refused_s, "-", last));
    }
}

static void put_uses(const struct key_listing *l, const struct ringkeep_object *o, json_t *row)
{
    char last[FORMAT_TIME_SIZE];
    if (l->uses == NULL) {
        return;
    }
    const struct key_usage k = usage_of(l, o);
    if (l->uses->counted) {
        (void)json_object_set_new(row, "uses", json_integer((json_int_t)k.use.count));
    }
    (void)json_object_set_new(row, "last_use", json_pack("s?", time_or(k.use.last_s, NULL, last)));
    key_usage_put(&k, row);
}

/* The widths are fixed so that rows can be printed as they arrive, in constant memory. */
#define LABEL_WIDTH 20u
#define KEY_COLUMNS "  %-11s  %-18s  %4s  %-32s  "
#define USE_COLUMNS "%8s  %-31s  %-16s  "

/* Before the first row: chooses the layout, and prints the header on a terminal. */
static void begin_layout(struct key_listing *l)
{
    if (l->layout != KEY_LAYOUT_UNKNOWN) {
        return;
    }
    if (output_is_brief(l->s)) {
        l->layout = KEY_LAYOUT_BRIEF;
        l->table.with_ids = l->streams;
        return;
    }
    l->layout = output_is_terminal(l->s) ? KEY_LAYOUT_TERMINAL : KEY_LAYOUT_PIPE;
    if (l->layout == KEY_LAYOUT_TERMINAL) {
        screen_put_padded(l->s->out, "LABEL", LABEL_WIDTH);
        (void)fprintf(l->s->out, KEY_COLUMNS, "CLASS", "TYPE", "BITS", "OBJECT ID");
        if (l->uses != NULL) {
            (void)fprintf(l->s->out, USE_COLUMNS, "USES", "LAST USE", "CLIENT");
        }
        (void)fputs("CKA_ID\n", l->s->out);
    }
}

static void show_on_terminal(const struct key_listing *l,
                             const struct ringkeep_object *o,
                             const char *class,
                             const char *label,
                             const char *id)
{
    char object_id[2 * ID_SIZE + 1], number[24] = "-", last[KEY_USAGE_TEXT];
    const struct key_type type = key_type_of(bytes_of(o->attributes, o->attributes_size));
    if (type.bits > 0) {
        (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)type.bits);
    }
    screen_put_padded(l->s->out, label[0] == '\0' ? "-" : label, LABEL_WIDTH);
    (void)fprintf(l->s->out, KEY_COLUMNS, class, type.name, number,
                  hex_from(bytes_of(o->object_id, ID_SIZE), object_id));
    if (l->uses != NULL) {
        const struct key_usage k = usage_of(l, o);
        json_auto_t *fields = json_object();
        key_usage_put(&k, fields);
        key_usage_text(fields, last);
        (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)k.use.count);
        (void)fprintf(l->s->out, USE_COLUMNS, l->uses->counted ? number : "-", last,
                      k.use.client[0] == '\0' ? "-" : k.use.client);
    }
    (void)fputs(id[0] == '\0' ? "-" : id, l->s->out);
}

void key_listing_type(json_t *row, struct key_type type, const char *named, bool derived)
{
    char title[KEY_TYPE_TITLE];
    const bool is_key = strcmp(type.name, "-") != 0;
    (void)json_object_set_new(row, "type", is_key ? json_string(type.name) : json_null());
    (void)json_object_set_new(row, "bits",
                              type.bits == 0 ? json_null() : json_integer((json_int_t)type.bits));
    (void)json_object_set_new(row, "type_title",
                              is_key ? json_string(key_type_title(type, named, derived, title))
                                     : json_null());
}

struct key_listing key_listing_begin(struct cli *s)
{
    return (struct key_listing){ .s = s, .rows = output_is_json(s) ? json_array() : NULL };
}

bool key_listing_add(struct key_listing *l, json_t *row)
{
    (void)json_array_append_new(l->rows, row);
    if (l->streams && json_array_size(l->rows) > (l->s->rows_open ? 0 : LIMIT_LIST_BUFFERED)) {
        output_json_rows(l->s, l->rows);
    }
    return !l->streams || ferror(l->s->out) == 0;
}

bool key_listing_object(void *arg, const struct ringkeep_object *o)
{
    struct key_listing *l = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    const char *label = label_of(list), *id = format_key_id(client_key_id(list));
    char object_id[2 * ID_SIZE + 1];
    uint64_t class = UINT64_MAX;
    (void)!template_get_u64(list, CKA_CLASS, &class);
    (void)hex_from(bytes_of(o->object_id, ID_SIZE), object_id);
    if (l->rows == NULL) {
        begin_layout(l);
    }
    if (l->rows == NULL && l->layout != KEY_LAYOUT_BRIEF) {
        if (l->layout == KEY_LAYOUT_TERMINAL) {
            show_on_terminal(l, o, key_class_name(class), label, id);
        } else {
            (void)fprintf(l->s->out, "%s  %-11s  %-24s  %s", object_id, key_class_name(class),
                          label, id);
            print_uses(l, o);
        }
        (void)fputc('\n', l->s->out);
        return !l->streams || ferror(l->s->out) == 0;
    }
    json_t *row = json_object();
    (void)json_object_set_new(row, "object", json_string(object_id));
    (void)json_object_set_new(row, "handle", json_integer((json_int_t)o->handle));
    (void)json_object_set_new(row, "class", json_string(key_class_name(class)));
    if (json_object_set_new(row, "label", json_string(label)) != 0) {
        (void)json_object_set_new(row, "label", json_null());
    }
    (void)json_object_set_new(row, "id", json_string(id));
    key_listing_type(row, key_type_of(list), "", false);
    if (l->layout == KEY_LAYOUT_BRIEF) {
        (void)json_object_set_new(row, "label", json_string_nocheck(label));
        object_table_add(l->s, &l->table, row);
        return !l->streams || ferror(l->s->out) == 0;
    }
    put_uses(l, o, row);
    return key_listing_add(l, row);
}

void key_listing_flush(struct key_listing *l)
{
    if (l->layout == KEY_LAYOUT_BRIEF) {
        object_table_flush(l->s, &l->table);
    }
}

void key_listing_end(struct key_listing *l, bool succeeded)
{
    if (l->rows == NULL) {
        if (succeeded && l->streams) {
            begin_layout(l); /* an empty keyring still gets the header */
        }
        key_listing_flush(l);
        return;
    }
    json_auto_t *rows = l->rows, *result = json_object();
    (void)json_object_update(result, l->fields);
    if (!l->s->rows_open) {
        (void)json_object_set(result, "rows", rows);
    }
    if (succeeded) {
        (void)output_layout(l->s, json_incref(result), NULL);
    }
}

static void print_note(void *arg, const char *text)
{
    const struct cli *s = arg;
    cli_remark(s, "%s", text);
}

struct entry_store key_entry_store(struct cli *s,
                                   struct ringkeep_client *c,
                                   const uint8_t id[ID_SIZE],
                                   struct key_listing *l)
{
    return (struct entry_store){ c, id, l != NULL ? key_listing_object : NULL, l, print_note, s };
}

enum err key_use_keyring(struct cli *s, struct ringkeep_client **c, uint8_t id[ID_SIZE])
{
    TRY(client_use_open(s, c));
    TRY(client_use_keyring(s, *c, s->argument[0], id));
    return client_use_login(s, *c, id);
}

/* -- lookup by name -- */

static bool take_object(void *arg, const struct ringkeep_object *o)
{
    struct key_match *m = arg;
    struct key_listing l = { .rows = m->rows };
    for (size_t i = 0; i < m->count; i++) {
        if (memcmp(m->found[i], o->object_id, ID_SIZE) == 0) {
            return true; /* already found through another attribute */
        }
    }
    if (m->count == KEY_MATCHES || m->error != ERR_OK) {
        return false;
    }
    (void)(m->rows != NULL && key_listing_object(&l, o));
    memcpy(m->found[m->count++], o->object_id, ID_SIZE);
    buf_clear(&m->attributes);
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    m->error = buf_append(&m->attributes, list, LIMIT_TEMPLATE);
    return true;
}

static bool take_if_wanted(void *arg, const struct ringkeep_object *o)
{
    const struct key_match *m = arg;
    uint64_t class = 0;
    (void)!template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class);
    const bool wanted = m->class[0] == UINT64_MAX || class == m->class[0] || class == m->class[1];
    return !wanted || take_object(arg, o);
}

static bool take_if_displayed_label(void *arg, const struct ringkeep_object *o)
{
    const struct key_match *m = arg;
    const char *label = label_of(bytes_of(o->attributes, o->attributes_size));
    return strcmp(m->name, label) != 0 || take_if_wanted(arg, o);
}

static bool take_if_short_id(void *arg, const struct ringkeep_object *o)
{
    const struct key_match *m = arg;
    return !short_id_matches(m->name, bytes_of(o->object_id, ID_SIZE)) || take_object(arg, o);
}

struct lookup {
    struct ringkeep_client *c;
    const uint8_t *keyring_id;
    struct key_match *m;
};

static enum err by_attribute(const struct lookup *l, uint32_t type, struct bytes value)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, type, value));
    return (enum err)ringkeep_find_matching(l->c, l->keyring_id, list.data, list.size,
                                            take_if_wanted, l->m);
}

/* If the name is hex, looks it up as an object id and, failing that, as a CKA_ID. */
static enum err by_hex(const struct lookup *l, bool *is_object_id)
{
    uint8_t id[LIMIT_SEARCH_VALUE];
    const size_t size = strlen(l->m->name) / 2, before = l->m->count;
    if (size > sizeof id || hex_to(l->m->name, id, size) != ERR_OK) {
        return ERR_OK;
    }
    if (size == ID_SIZE) {
        TRY((enum err)ringkeep_find_object(l->c, l->keyring_id, id, take_object, l->m));
    }
    *is_object_id = l->m->count > before;
    if (*is_object_id) {
        return ERR_OK;
    }
    return by_attribute(l, CKA_ID, bytes_of(id, size));
}

/* Also tries the label with a terminating NUL, which C applications often store. */
static enum err by_label(const struct lookup *l)
{
    const size_t size = strlen(l->m->name);
    TRY(by_attribute(l, CKA_LABEL, bytes_of(l->m->name, size)));
    return by_attribute(l, CKA_LABEL, bytes_of(l->m->name, size + 1));
}

static enum err look_up(const struct lookup *l)
{
    const char *name = l->m->name;
    const size_t size = strlen(name);
    const bool capitals = strpbrk(name, "ABCDEF") != NULL; /* try "CAFE" as a label first */
    bool is_object_id = false;
    if (size == 0 || size > (size_t)2 * LIMIT_SEARCH_VALUE) {
        return ERR_OK;
    }
    if (!capitals) {
        TRY(by_hex(l, &is_object_id));
    }
    if (!is_object_id && size <= LIMIT_SEARCH_VALUE) {
        TRY(by_label(l));
    }
    if (capitals && l->m->count == 0) {
        TRY(by_hex(l, &is_object_id));
    }
    /* `key list` masks control characters. Only a scan finds that form. */
    if (l->m->count == 0 && strchr(name, '?') != NULL) {
        return (enum err)ringkeep_list(l->c, l->keyring_id, false, take_if_displayed_label, l->m);
    }
    return ERR_OK;
}

static enum err by_kmip_name(const struct lookup *l)
{
    struct kmip_holders h;
    TRY(key_kmip_holders(&(struct record_store){ l->c, l->keyring_id }, l->m->name, 0, &h));
    if (h.count == 0) {
        return ERR_OK;
    }
    return (enum err)ringkeep_find_object(l->c, l->keyring_id, h.id[0], take_object, l->m);
}

/* KMIP gives the keys that it labels their object id as CKA_ID, which spares others a request. */
static bool has_id_of_kmip(const struct key_match *m)
{
    const struct bytes id = client_key_id(buf_bytes(&m->attributes));
    return id.size == ID_SIZE && key_kmip_lists(bytes_of(m->found, m->count * ID_SIZE), id.data);
}

/* A public key has the CKA_ID of its private key. */
static bool may_be_of_kmip(const struct key_match *m)
{
    return has_id_of_kmip(m) ||
           template_u64_or_zero(buf_bytes(&m->attributes), CKA_CLASS) == CKO_PUBLIC_KEY;
}

/* An application can give its key a neighbor's object id as a name. */
static bool is_by_object_id(const struct key_match *m)
{
    uint8_t id[ID_SIZE];
    return m->count == 1 && hex_to(m->name, id, ID_SIZE) == ERR_OK && id_equal(id, m->found[0]);
}

static enum err check_kmip_name(struct cli *s, const struct lookup *l)
{
    const struct key_match *m = l->m;
    const struct record_store store = { l->c, l->keyring_id };
    if (is_by_object_id(m) || (m->count == 1 && !may_be_of_kmip(m))) {
        return ERR_OK;
    }
    TRY(key_kmip_check_unique(s, &store, m->name));
    return m->count > 0 ? key_kmip_check_label(s, &store, m->name, m->found[0]) : ERR_OK;
}

static void warn_of_kmip_name(struct cli *s, const struct lookup *l)
{
    const struct key_match *m = l->m;
    const struct bytes found = bytes_of(m->found, m->count * ID_SIZE);
    if (!m->follows_kmip && has_id_of_kmip(m) && !is_by_object_id(m)) {
        key_kmip_warn_of_holder(s, &(struct record_store){ l->c, l->keyring_id }, m->name, found);
    }
}

void key_match_drop(struct key_match *m)
{
    buf_drop(&m->attributes);
    ringkeep_named_free(m->named);
}

static bool take_unlisted(struct key_match *m)
{
    if (!m->unlisted || m->count > 0 || strlen(m->name) != 2 * (size_t)ID_SIZE ||
        hex_to(m->name, m->found[0], ID_SIZE) != ERR_OK) {
        return false;
    }
    json_t *row = json_object();
    (void)json_object_set_new(row, "object", json_string(m->name));
    (void)json_object_set_new(row, "class", json_string("object"));
    (void)json_array_append_new(m->rows, row);
    m->count = 1;
    return true;
}

enum err key_match_none(struct cli *s, const char *name)
{
    return cli_error(s, ERR_NOTFOUND, "no object '%s' in this keyring; see 'ringkeep key list'",
                     name);
}

/* Secret Data has a name in KMIP, but no label. */
static enum err fail_unmatched(struct cli *s, const struct lookup *l)
{
    const struct record_store store = { l->c, l->keyring_id };
    struct kmip_holders h;
    char hex[2 * ID_SIZE + 1];
    if (l->m->class[0] != UINT64_MAX ||
        key_kmip_holders(&store, l->m->name, RECORD_LOCAL, &h) != ERR_OK || h.count == 0) {
        return key_match_none(s, l->m->name);
    }
    return cli_error(s, ERR_NOTFOUND,
                     "no object '%s' in this keyring; to reach the one that KMIP clients find "
                     "under that name, give its id %s",
                     l->m->name, hex_from(bytes_of(h.id[0], ID_SIZE), hex));
}

/* Resolves the key in m->name, or else in the command's second argument. An object id matches only
 * that object; any other name matches by CKA_ID or label. Reports ERR_NOTFOUND. */
static enum err key_match_find(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t id[ID_SIZE],
                               struct key_match *m)
{
    const struct lookup l = { c, id, m };
    if (m->name == NULL) {
        m->name = s->argument[1];
    }
    const uint64_t wanted = m->class[0];
    enum err e = look_up(&l);
    if (e == ERR_OK) {
        TRY(check_kmip_name(s, &l));
    }
    if (e == ERR_OK && m->count == 0 && (m->or_public || m->or_certificate)) {
        m->class[0] = m->or_public ? CKO_PUBLIC_KEY : CKO_CERTIFICATE;
        e = look_up(&l);
    }
    if (e == ERR_OK && m->count == 0 && short_id_is(m->name, ID_SIZE)) {
        e = (enum err)ringkeep_list(c, id, false, take_if_short_id, m);
        if (m->count > 1) {
            return cli_error(s, ERR_USAGE, "several object ids begin with %s; give more digits",
                             m->name);
        }
    }
    if (e == ERR_OK && m->count == 0 && m->or_kmip_name) {
        e = by_kmip_name(&l);
    }
    if (m->or_kmip_name &&
        template_u64_or_zero(buf_bytes(&m->attributes), CKA_CLASS) != CKO_PUBLIC_KEY) {
        m->class[0] = wanted; /* the search for a public key is not what found it */
    }
    if (e == ERR_OK) {
        e = m->error;
    }
    TRY(cli_checked_as(s, e, "find"));
    warn_of_kmip_name(s, &l);
    if (m->count > 0 || take_unlisted(m)) {
        return ERR_OK;
    }
    return fail_unmatched(s, &l);
}

int key_match_name(const json_t *row, char *out, size_t size)
{
    const char *label = json_string_value(json_object_get(row, "label"));
    const bool named = label != NULL && label[0] != '\0';
    return snprintf(out, size, named ? "%s %s '%s'" : "%s %s",
                    json_string_value(json_object_get(row, "class")),
                    json_string_value(json_object_get(row, "object")), label);
}

const char *key_match_names(const json_t *rows, char out[KEY_NAMES])
{
    size_t used = 0;
    out[0] = '\0';
    for (size_t i = 0; i < json_array_size(rows) && used < KEY_NAMES - 2; i++) {
        used += (size_t)snprintf(out + used, KEY_NAMES - used, "%s", i == 0 ? "" : ", ");
        used += (size_t)key_match_name(json_array_get(rows, i), out + used, KEY_NAMES - used);
    }
    return out;
}

enum err key_match_one(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t id[ID_SIZE],
                       struct key_match *m)
{
    char names[KEY_NAMES];
    if (m->name == NULL) {
        m->name = s->argument[1];
    }
    TRY(key_version_find(s, c, id, m));
    if (m->named != NULL) {
        return ERR_OK;
    }
    m->rows = json_array();
    enum err e = ERR_NOMEM;
    if (m->rows != NULL) {
        e = key_match_find(s, c, id, m);
    }
    if (e == ERR_OK && m->count > 1 && m->class[0] == CKO_PUBLIC_KEY) {
        e = key_version_narrow(s, c, id, m);
    }
    if (e == ERR_OK && m->count > 1) {
        e = cli_error(s, ERR_USAGE, "'%s' names several keys; select one by its object id: %s",
                      m->name, key_match_names(m->rows, names));
    }
    json_decref(m->rows);
    m->rows = NULL;
    return e;
}

static size_t count_class(const json_t *rows, const char *class)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        count += strcmp(json_string_value(json_object_get(json_array_get(rows, i), "class")),
                        class) == 0;
    }
    return count;
}

static bool share_their_id(const json_t *rows)
{
    const json_t *first = json_object_get(json_array_get(rows, 0), "id");
    for (size_t i = 1; i < json_array_size(rows); i++) {
        if (!json_equal(first, json_object_get(json_array_get(rows, i), "id"))) {
            return false;
        }
    }
    return true;
}

/* Whether the rows are one key pair or secret key with its certificates. Unrelated objects may
 * share a label, so all must have the same CKA_ID. Without one, only a pair belongs together. */
static bool is_one_key(const json_t *rows)
{
    const size_t count = json_array_size(rows), secret = count_class(rows, "secret key");
    const size_t private = count_class(rows, "private key");
    const size_t public = count_class(rows, "public key");
    const bool has_id = json_string_length(json_object_get(json_array_get(rows, 0), "id")) > 0;
    return secret + private <= 1 && secret + public <= 1 && count < KEY_MATCHES &&
           share_their_id(rows) && (has_id || count == 1 || count == private + public);
}

enum err key_match_with_related(struct cli *s,
                                struct ringkeep_client *c,
                                const uint8_t id[ID_SIZE],
                                struct key_match *m,
                                const char *done)
{
    char list[KEY_NAMES];
    TRY(key_match_find(s, c, id, m));
    bool is_one = is_one_key(m->rows);
    /* keytool gives a private key and its certificate a new CKA_ID, but not the public key. */
    if (!is_one && m->count < KEY_MATCHES) {
        const struct entry_store store = key_entry_store(s, c, id, NULL);
        TRY(cli_checked_as(s, entry_is_one(&store, bytes_of(m->found, m->count * ID_SIZE), &is_one),
                           "find"));
    }
    if (is_one) {
        return ERR_OK;
    }
    return cli_error(s, ERR_USAGE,
                     "%s: '%s' matches several keys, so nothing was %s; select one by its object "
                     "id: %s",
                     s->command->name, m->name, done, key_match_names(m->rows, list));
}
