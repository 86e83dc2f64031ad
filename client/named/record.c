/* SPDX-License-Identifier: Apache-2.0 */
/* Records: private, unmodifiable data objects whose id is a hash of their name, which makes the
 * name unique, and whose handle is their revision.
 *
 *   Field            Value
 *   Object id        `id("ringkeep/1/named-record" 00 space 00 name)`
 *   CKA_LABEL        `ringkeep/` and the space
 *   CKA_APPLICATION  The name
 *   CKA_VALUE        The object id, then the value
 *
 * id(x) is the first 16 bytes of SHA-256(x). */
#include "client/named/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "base/string_copy.h"
#include "client/named/scan.h"
#include "client/search.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/cluster_version.h"
#include "client/link/internal.h"
#include "client/link/staging.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/slow.h"
#include "proto/stored/kind.h"

#define STORED_MAX (ID_SIZE + RINGKEEP_RECORD_MAX)

_Static_assert(RINGKEEP_ERR_CONFLICT == ERR_CONFLICT && RINGKEEP_ERR_KEY_VERSION == ERR_KEY_VERSION,
               "the public numbers are those of base/err.h");

static bool fits(const char *text, size_t max_length)
{
    return text != NULL && text[0] != '\0' && strnlen(text, max_length + 1) <= max_length;
}

static enum err id_of(const struct ringkeep_record *r, uint8_t out[ID_SIZE])
{
    if (!fits(r->space, STORED_SPACE_MAX) || !fits(r->name, RINGKEEP_NAME_MAX)) {
        client_text_set("a name must have 1 to %u bytes, and a record's space 1 to %u",
                        RINGKEEP_NAME_MAX, STORED_SPACE_MAX);
        return ERR_USAGE;
    }
    stored_record_id(bytes_of_text(r->space), bytes_of_text(r->name), out);
    return ERR_OK;
}

/* All records of a space share one label, so the search index can list them. */
static enum err space_template(const char *space, struct buf *out)
{
    char label[sizeof STORED_LABEL_PREFIX + STORED_SPACE_MAX];
    (void)snprintf(label, sizeof label, STORED_LABEL_PREFIX "%.32s", space);
    TRY(template_put_u64(out, CKA_CLASS, CKO_DATA));
    TRY(template_put_bool(out, CKA_PRIVATE, true));
    return template_put(out, CKA_LABEL, bytes_of_text(label));
}

/* -- reading --------------------------------------------------------------------------------- */

/* Requires a user's login, because without one, private objects would appear not to exist. */
static enum err check_login(const struct record_store *s)
{
    const unsigned role = ringkeep_login_role(s->client, s->keyring_id);
    REQUIRE(role != 0, ERR_LOGIN_REQUIRED);
    REQUIRE(role != RINGKEEP_ROLE_KRSO, ERR_ROLE);
    return ERR_OK;
}

enum err record_check_majority(const struct record_store *s, const char *space)
{
    if (client_is_virtual(s->client, s->keyring_id)) {
        struct ringkeep_record any = { .space = space };
        return (enum err)VIRTUAL_CALL(s->client, s->keyring_id, VIRTUAL_MAJORITY, .record = &any);
    }
    REQUIRE(!client_call_lacks_majority(client_route(s->client, s->keyring_id)), ERR_NO_QUORUM);
    return ERR_OK;
}

static struct ringkeep_filter filter_of(const uint8_t *id, unsigned flags)
{
    return (struct ringkeep_filter){ .object_id = id,
                                     .linearizable = (flags & RINGKEEP_LINEARIZABLE) != 0,
                                     .confirm = (flags & RECORD_CONFIRM) != 0,
                                     .local = (flags & RECORD_LOCAL) != 0 };
}

struct finding {
    struct buf *attributes;
    struct ringkeep_object *out;
    enum err error;
};

static bool take_found(void *arg, const struct ringkeep_object *o)
{
    struct finding *f = arg;
    buf_clear(f->attributes);
    f->error = buf_append(f->attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB);
    *f->out = *o;
    f->out->attributes = f->attributes->data;
    return true;
}

static enum err find(const struct record_store *s,
                     const struct ringkeep_filter *filter,
                     struct buf *attributes,
                     struct ringkeep_object *out)
{
    struct finding f = { attributes, out, ERR_NOTFOUND };
    *out = (struct ringkeep_object){ .handle = 0 };
    TRY((enum err)ringkeep_find_filtered(s->client, s->keyring_id, filter, take_found, &f));
    TRY(check_login(s));
    return f.error;
}

enum err record_find(const struct record_store *s,
                     const uint8_t id[ID_SIZE],
                     unsigned flags,
                     struct buf *attributes,
                     struct ringkeep_object *out)
{
    const struct ringkeep_filter filter = filter_of(id, flags);
    const struct client_staging *staging =
        client_staging_of(client_route(s->client, s->keyring_id), s->keyring_id);
    struct ringkeep_object staged;
    if (staging != NULL && client_staging_find(staging, id, &staged)) {
        struct finding f = { attributes, out, ERR_OK };
        (void)take_found(&f, &staged);
        REQUIRE(staged.handle != 0, ERR_NOTFOUND);
        return f.error;
    }
    return find(s, &filter, attributes, out);
}

enum err record_read_state(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct restriction *out)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    const enum err e = record_find(s, id, 0, &attributes, &o);
    *out = restriction_of(buf_bytes(&attributes));
    return e;
}

/* A record that cannot be opened is not absent, or the restrictions that it holds would lapse. */
static enum err find_record(const struct record_store *s,
                            const uint8_t id[ID_SIZE],
                            unsigned flags,
                            struct buf *attributes,
                            struct ringkeep_object *out)
{
    char hex[2 * ID_SIZE + 1];
    struct ringkeep_filter filter = filter_of(id, flags);
    filter.must_open = true;
    const enum err e = find(s, &filter, attributes, out);
    if (e == ERR_CORRUPT) {
        client_text_set("the settings or record in object %s cannot be read: see the member's log",
                        hex_from(bytes_of(id, ID_SIZE), hex));
    }
    return e;
}

/* The stored value starts with the record's id, so one record cannot pass for another. */
enum err record_read_value(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct bytes blob,
                           struct buf *out)
{
    BUF_SCOPED stored = { 0 };
    const struct ringkeep_key key = { .object_id = blob.size > 0 ? NULL : id,
                                      .blob = blob.data,
                                      .blob_size = blob.size };
    struct bytes value;
    size_t size = STORED_MAX;
    uint8_t *at = NULL;
    TRY(buf_reserve(&stored, size, size, &at));
    TRY((enum err)ringkeep_reveal(s->client, s->keyring_id, &key, at, &size));
    stored.size = size;
    TRY(stored_record_value(id, buf_bytes(&stored), &value));
    buf_clear(out);
    return buf_append(out, value, RINGKEEP_RECORD_MAX);
}

int ringkeep_record_get(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        struct ringkeep_record *record,
                        unsigned flags,
                        struct ringkeep_data *value)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store s = { c, keyring_id };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    record->revision = 0;
    TRY(id_of(record, id));
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_RECORD_GET, .record = record, .get = { flags, value });
    TRY(find_record(&s, id, flags, &attributes, &o));
    if (!o.is_private) {
        return ERR_NOTFOUND; /* not a record: even a CU can create a public object with this id */
    }
    if (value != NULL) {
        TRY(record_read_value(&s, id, bytes_of(NULL, 0), (struct buf *)value));
    }
    record->revision = o.handle;
    return ERR_OK;
}

/* -- writing --------------------------------------------------------------------------------- */

struct guarded {
    struct ringkeep_client *client;
    struct client_ids ids;
    uint8_t record_id[ID_SIZE];
    Ringkeep__WriteCondition condition;
    Ringkeep__Write write;
};

static void begin_on(const struct record_store *s,
                     const uint8_t id[ID_SIZE],
                     uint64_t handle,
                     struct guarded *g)
{
    g->client = client_route(s->client, s->keyring_id);
    client_ops_begin_write(g->client, &g->ids, &g->write);
    ringkeep__write_condition__init(&g->condition);
    g->condition.object_id = wire_array(g->record_id, ID_SIZE);
    g->condition.handle = handle;
    g->write.condition = &g->condition;
    memcpy(g->record_id, id, ID_SIZE);
}

static enum err begin(const struct record_store *s,
                      const struct ringkeep_record *guard,
                      struct guarded *g)
{
    uint8_t id[ID_SIZE];
    TRY(id_of(guard, id));
    begin_on(s, id, guard->revision, g);
    return ERR_OK;
}

static enum err write_virtual(const struct record_store *s,
                              struct ringkeep_record guard,
                              struct virtual_call call)
{
    call.record = &guard;
    call.token = true;
    return (enum err)s->client->groups->call(s->client, s->keyring_id, &call);
}

enum err record_generate(const struct record_store *s,
                         const struct ringkeep_record *guard,
                         const struct ringkeep_keygen_params *params,
                         const uint8_t id[ID_SIZE],
                         const uint8_t public_id[ID_SIZE])
{
    Ringkeep__Generate m;
    struct guarded g = { 0 };
    struct client_request r = { .keyring_id = s->keyring_id };
    TRY(begin(s, guard, &g));
    if (client_is_virtual(s->client, s->keyring_id)) {
        const struct ringkeep_key key = { .object_id = id }, other = { .object_id = public_id };
        return write_virtual(
            s, *guard,
            (struct virtual_call){
                .op = VIRTUAL_RECORD_GENERATE, .generate = params, .key = &key, .other = &other });
    }
    memcpy(g.ids.object, id, ID_SIZE);
    memcpy(g.ids.public_object, public_id, ID_SIZE);
    TRY(client_ops_generate(params, &g.ids, &g.write, &m, &r));
    return client_call_run_discard(g.client, &r);
}

enum err record_destroy(const struct record_store *s,
                        const struct ringkeep_record *guard,
                        const uint8_t id[ID_SIZE])
{
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    struct guarded g = { 0 };
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, DESTROY, m), .write = &g.write };
    DESTROYING_BY_SETTINGS();
    TRY(begin(s, guard, &g));
    if (client_is_virtual(s->client, s->keyring_id)) {
        const struct ringkeep_key key = { .object_id = id };
        return write_virtual(s, *guard,
                             (struct virtual_call){ .op = VIRTUAL_RECORD_DESTROY, .key = &key });
    }
    m.object_id = wire_array(id, ID_SIZE);
    TRY(client_ops_by_settings_put(s->client, s->keyring_id, &m));
    m.write = &g.write;
    if (s->client->groups != NULL) {
        return s->client->groups->destroy(s->client, &r, id);
    }
    return client_call_run_discard(g.client, &r);
}

enum err record_evict(const struct record_store *s, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    struct guarded g = { 0 };
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, DESTROY, m), .write = &g.write };
    struct ringkeep_object o;
    TRY(record_find(s, id, 0, &attributes, &o));
    const bool generated = template_bool_or(buf_bytes(&attributes), CKA_LOCAL, false);
    if (o.is_private || generated) {
        return ERR_NOTFOUND;
    }
    begin_on(s, id, o.handle, &g);
    m.object_id = g.condition.object_id;
    TRY(client_ops_by_settings_put(s->client, s->keyring_id, &m));
    m.write = &g.write;
    const enum err e = client_call_run_discard(g.client, &r);
    /* another caller evicted it first */
    if (e == ERR_CONFLICT) {
        return ERR_OK;
    }
    return e;
}

struct put_request {
    const uint8_t *keyring_id;
    Ringkeep__Import message;
    uint8_t challenge[ID_SIZE];
    struct buf list, value, envelope;
};
static void put_request_drop(struct put_request *p)
{
    buf_drop(&p->list);
    buf_drop(&p->value);
    buf_drop(&p->envelope);
}
#define PUT_REQUEST_SCOPED __attribute__((cleanup(put_request_drop))) struct put_request

static enum err seal_value(struct client_call *call, void *arg)
{
    struct put_request *p = arg;
    TRY(client_ops_envelope(call, p->keyring_id, buf_bytes(&p->list), buf_bytes(&p->value),
                            p->challenge, &p->envelope));
    p->message.challenge = wire_array(p->challenge, ID_SIZE);
    p->message.envelope = wire_array(p->envelope.data, p->envelope.size);
    return ERR_OK;
}

bool record_take_revision(void *arg, const struct ringkeep_object *o)
{
    if (o->handle != TRANSACTION_STAGED) {
        *(uint64_t *)arg = o->handle;
    }
    return true;
}

static enum err add_rules(const struct record_store *s, struct restriction rules, struct buf *list)
{
    uint64_t since_s = 0;
    rules = restriction_only(rules, RESTRICTION_RULES);
    rules.flags = 0;
    if (restriction_is_set(rules)) {
        TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    }
    if (since_s == 0) {
        return ERR_OK;
    }
    return restriction_put(list, rules);
}

enum err record_put(const struct record_store *s,
                    struct ringkeep_record *record,
                    struct bytes value,
                    struct restriction rules)
{
    PUT_REQUEST_SCOPED p = { .keyring_id = s->keyring_id, .message = RINGKEEP__IMPORT__INIT };
    struct guarded g = { 0 };
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, IMPORT, p.message), .write = &g.write,
                                .prepare = seal_value, .arg = &p };
    client_text_clear();
    TRY(begin(s, record, &g));
    if (client_is_virtual(s->client, s->keyring_id)) {
        return (enum err)VIRTUAL_CALL(s->client, s->keyring_id, VIRTUAL_RECORD_PUT,
                                      .record = record, .token = true, .rules = &rules,
                                      .value = value);
    }
    TRY(space_template(record->space, &p.list));
    TRY(add_rules(s, rules, &p.list));
    TRY(template_put(&p.list, CKA_APPLICATION, bytes_of_text(record->name)));
    TRY(template_put_bool(&p.list, CKA_MODIFIABLE, false));
    TRY(buf_append(&p.value, bytes_of(g.record_id, ID_SIZE), STORED_MAX));
    TRY(buf_append(&p.value, value, STORED_MAX));
    p.message.template_ = wire_array(p.list.data, p.list.size);
    p.message.object_id = g.condition.object_id;
    p.message.token = true;
    p.message.write = &g.write;
    struct client_request again = r;
    const enum err e =
        client_ops_make(g.client, &r, 1, g.record_id, record_take_revision, &record->revision);
    if (e != ERR_CONFLICT || record->revision != 0 || record_evict(s, g.record_id) != ERR_OK) {
        return e;
    }
    TRY(begin(s, record, &g));
    return client_ops_make(g.client, &again, 1, g.record_id, record_take_revision,
                           &record->revision);
}

int ringkeep_record_put(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        struct ringkeep_record *record,
                        const void *value,
                        size_t size)
{
    return (int)record_put(&(struct record_store){ c, keyring_id }, record, bytes_of(value, size),
                           (struct restriction){ 0 });
}

int ringkeep_record_delete(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const struct ringkeep_record *record)
{
    const struct record_store s = { c, keyring_id };
    uint8_t id[ID_SIZE];
    DESTROYING_BY_SETTINGS();
    TRY(id_of(record, id));
    if (client_is_virtual(c, keyring_id)) {
        return (int)write_virtual(&s, *record,
                                  (struct virtual_call){ .op = VIRTUAL_RECORD_DESTROY });
    }
    if (record->revision == 0) {
        return ringkeep_destroy(c, keyring_id, id);
    }
    return (int)record_destroy(&s, record, id);
}

/* -- keys from elsewhere --------------------------------------------------------------------- */

static enum err run_creation(struct guarded *g, struct client_request r)
{
    r.write = &g->write;
    return client_call_run_discard(g->client, &r);
}

static enum err create_imported(const struct record_store *s,
                                const struct record_object *o,
                                struct guarded *g)
{
    PUT_REQUEST_SCOPED p = { .keyring_id = s->keyring_id, .message = RINGKEEP__IMPORT__INIT };
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, IMPORT, p.message),
                                .prepare = seal_value, .arg = &p };
    TRY(buf_append(&p.list, o->list, LIMIT_TEMPLATE));
    TRY(buf_append(&p.value, o->material, LIMIT_IMPORT_MATERIAL));
    p.message.template_ = wire_data(o->list);
    p.message.object_id = wire_array(g->ids.object, ID_SIZE);
    p.message.token = true;
    p.message.write = &g->write;
    if (slow_import(o->list, o->material.size)) {
        r.min_timeout_ms = LIMIT_KEYGEN_TOTAL_MS;
    } else {
        r.min_timeout_ms = 0;
    }
    return run_creation(g, r);
}

static enum err create_unwrapped(const struct record_store *s,
                                 const struct record_object *o,
                                 struct guarded *g)
{
    Ringkeep__Unwrap m = RINGKEEP__UNWRAP__INIT;
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    struct client_request r = { CLIENT_REQUEST(s->keyring_id, UNWRAP, m) };
    REQUIRE(o->material.size <= LIMIT_WRAPPED, ERR_WRAPPED_KEY);
    TRY(client_ops_ref(&o->wrapping->by, &key));
    m.key = &key;
    m.mechanism = o->wrapping->mechanism;
    m.has_parameter = true;
    m.parameter = wire_array(o->wrapping->parameter, o->wrapping->parameter_size);
    m.wrapped = wire_data(o->material);
    m.template_ = wire_data(o->list);
    m.object_id = wire_array(g->ids.object, ID_SIZE);
    m.token = true;
    m.write = &g->write;
    if (slow_unwrap(o->list, o->material.size)) {
        r.min_timeout_ms = LIMIT_KEYGEN_TOTAL_MS;
    } else {
        r.min_timeout_ms = 0;
    }
    return run_creation(g, r);
}

enum err record_create(const struct record_store *s,
                       const struct ringkeep_record *guard,
                       const struct record_object *object,
                       const uint8_t id[ID_SIZE])
{
    Ringkeep__CreatePublic m = RINGKEEP__CREATE_PUBLIC__INIT;
    struct guarded g = { 0 };
    bool is_private = object->material.size > 0;
    TRY(begin(s, guard, &g));
    if (client_is_virtual(s->client, s->keyring_id)) {
        const struct ringkeep_key key = { .object_id = id };
        return write_virtual(
            s, *guard,
            (struct virtual_call){
                .op = VIRTUAL_RECORD_CREATE, .create = object, .key = &key, .other = &key });
    }
    memcpy(g.ids.object, id, ID_SIZE);
    (void)!template_get_bool(object->list, CKA_PRIVATE, &is_private);
    if (object->wrapping != NULL || is_private) {
        return (object->wrapping != NULL ? create_unwrapped : create_imported)(s, object, &g);
    }
    m.template_ = wire_data(object->list);
    m.object_id = wire_array(id, ID_SIZE);
    m.write = &g.write;
    return run_creation(&g,
                        (struct client_request){ CLIENT_REQUEST(s->keyring_id, CREATE_PUBLIC, m) });
}

/* -- listing --------------------------------------------------------------------------------- */

enum err record_list_objects(const struct record_store *s,
                             bool linearizable,
                             ringkeep_object_cb cb,
                             void *arg)
{
    struct client_catalogue *all = NULL;
    if (!client_is_virtual(s->client, s->keyring_id)) {
        return (enum err)ringkeep_list(s->client, s->keyring_id, linearizable, cb, arg);
    }
    TRY((enum err)VIRTUAL_CALL(
        s->client, s->keyring_id, VIRTUAL_CHECK,
        .search = { .out = &all, .linearizable = linearizable, .with_records = true }));
    client_catalogue_each(all, cb, arg);
    client_catalogue_drop(all);
    return ERR_OK;
}

static struct ringkeep_record *rows_of(const struct record_names *n, size_t *count)
{
    *count = n->rows.size / sizeof(struct ringkeep_record);
    return (void *)n->rows.data;
}

void record_names_drop(struct record_names *n)
{
    size_t count = 0;
    const struct ringkeep_record *rows = rows_of(n, &count);
    for (size_t i = 0; i < count; i++) {
        free((void *)(uintptr_t)rows[i].name);
    }
    buf_drop(&n->rows);
}

bool record_name_of(const struct ringkeep_object *o,
                    uint32_t attribute,
                    char out[RINGKEEP_NAME_MAX + 1])
{
    const uint8_t *value = NULL;
    size_t size = 0;
    if (ringkeep_get(o, attribute, &value, &size) != 0 || size == 0 || size > RINGKEEP_NAME_MAX) {
        return false;
    }
    memcpy(out, value, size);
    out[size] = '\0';
    return out[0] != '\0' && strlen(out) + 1 >= size; /* allows a terminating NUL */
}

bool record_names_add(struct record_names *n, const char *name, uint64_t revision)
{
    struct ringkeep_record row = { n->space, NULL, revision };
    uint8_t *at = NULL;
    n->error = buf_reserve(&n->rows, sizeof row, sizeof row * LIMIT_OBJECTS_PER_KEYRING, &at);
    if (n->error != ERR_OK) {
        return false;
    }
    row.name = string_copy(name, strlen(name));
    memcpy(at, &row, sizeof row);
    n->rows.size += sizeof row;
    if (row.name == NULL) {
        n->error = ERR_NOMEM;
    } else {
        n->error = ERR_OK;
    }
    return n->error == ERR_OK;
}

static bool take_name(void *arg, const struct ringkeep_object *o)
{
    struct record_names *n = arg;
    char name[RINGKEEP_NAME_MAX + 1] = "";
    uint8_t id[ID_SIZE];
    const struct ringkeep_record record = { n->space, name, 0 };
    const bool genuine = record_name_of(o, CKA_APPLICATION, name) && id_of(&record, id) == ERR_OK &&
                         memcmp(id, o->object_id, ID_SIZE) == 0;
    return !genuine || record_names_add(n, name, o->handle);
}

enum err record_names_read(const struct record_store *s, unsigned flags, struct record_names *n)
{
    BUF_SCOPED list = { 0 };
    REQUIRE(fits(n->space, STORED_SPACE_MAX), ERR_USAGE);
    TRY(space_template(n->space, &list));
    if (client_is_virtual(s->client, s->keyring_id)) {
        struct ringkeep_record all = { .space = n->space };
        return (enum err)VIRTUAL_CALL(s->client, s->keyring_id, VIRTUAL_RECORD_LIST, .record = &all,
                                      .list = { flags, n });
    }
    struct ringkeep_filter filter = filter_of(NULL, flags);
    filter.attributes = list.data;
    filter.attributes_size = list.size;
    filter.confirm = !filter.local;
    TRY((enum err)ringkeep_find_filtered(s->client, s->keyring_id, &filter, take_name, n));
    TRY(n->error);
    return check_login(s);
}

struct selection {
    struct record_names *names;
    size_t max;
};

static bool take_selected(void *arg, const struct ringkeep_object *o)
{
    const struct selection *x = arg;
    return take_name(x->names, o) && x->names->rows.size / sizeof(struct ringkeep_record) < x->max;
}

enum err record_names_select(const struct record_store *s,
                             const struct record_scan *scan,
                             size_t max,
                             struct record_names *n)
{
    BUF_SCOPED list = { 0 };
    TRY(space_template(n->space, &list));
    const struct client_search search = {
        .attributes = buf_bytes(&list),
        .owner = bytes_of_text(scan->owner != NULL ? scan->owner : ""),
        .after = scan->after,
        .linearizable = (scan->flags & RINGKEEP_LINEARIZABLE) != 0,
    };
    TRY(client_search_pages(s->client, s->keyring_id, &search, take_selected,
                            &(struct selection){ n, max }));
    TRY(n->error);
    return check_login(s);
}

static int by_name_newest_first(const void *a, const void *b)
{
    const struct ringkeep_record *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    if (order != 0) {
        return order;
    }
    return (x->revision < y->revision) - (x->revision > y->revision);
}

enum err record_names_each(struct record_names *n, ringkeep_record_cb cb, void *arg)
{
    size_t count = 0;
    struct ringkeep_record *rows = rows_of(n, &count);
    bool going = true;
    if (n->error != ERR_OK || count == 0) {
        return n->error;
    }
    qsort(rows, count, sizeof *rows, by_name_newest_first);
    for (size_t i = 0; i < count && going; i++) {
        going = (i > 0 && strcmp(rows[i - 1].name, rows[i].name) == 0) || cb(arg, &rows[i]);
    }
    return ERR_OK;
}

int ringkeep_record_list(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const char *space,
                         unsigned flags,
                         ringkeep_record_cb cb,
                         void *arg)
{
    RECORD_NAMES_SCOPED names = { .space = space };
    const struct record_store s = { c, keyring_id };
    TRY(record_names_read(&s, flags, &names));
    return (int)record_names_each(&names, cb, arg);
}
