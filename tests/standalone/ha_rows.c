/* SPDX-License-Identifier: Apache-2.0 */
/* Runs every row of client/link/virtual.def on a group of two keyrings, under three faults.
 *
 * ha_rows CONF PIN_FILE
 * It prints `end_logins` and later `kill_cluster` to descriptor 3, and each time waits for a line.
 * The fault is renewed before each row and the periodic check is held off, so that the row's own
 * call meets it. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/random.h"
#include "client/ha/group.h"
#include "client/link/session.h"
#include "client/login.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

enum fault { ENDED, PENDING, DOWN, FAULTS };
enum { AES, WRAPPER, MAC, BASE, DATA, ASSIGNED, ALWAYS, OBJECTS };

static enum fault fault;
static struct ringkeep_client *c;
static const uint8_t *slot;
static struct ha_group *group;
static struct record_store store;
static struct client_credentials user = { .role = RINGKEEP_ROLE_KRCO };
static struct buf ended_ticket[2];
static uint8_t ids[OBJECTS][ID_SIZE], made[ID_SIZE], part_id[ID_SIZE];
static uint8_t out[2048], wrapped[40];
static size_t size;
static struct ringkeep_key key[OBJECTS];
static struct ringkeep_data aes, imported, data, label, hkdf;
static struct ringkeep_parts parts;
static struct ringkeep_record record = { .space = "rows", .name = "one" };
static const char block[] = "thirty-two letters, or two block";

#define MUST(error) must((int)(error), __LINE__)
static void must(int error, int line)
{
    if (error != 0) {
        (void)printf("line %d: %s; %s\n", line, ringkeep_error_text(error), ringkeep_last_text());
        exit(1);
    }
}

static bool keep_id(void *id, const struct ringkeep_object *o)
{
    memcpy(id, o->object_id, ID_SIZE);
    return false;
}

/* -- the rows -- */

static int case_OPERATE(void)
{
    return ringkeep_operate(c, slot, RINGKEEP_ENCRYPT, &key[AES], CKM_AES_ECB, NULL, 0, block, 32,
                            NULL, 0, out, &size);
}

static int case_FINISH(void)
{
    const struct ringkeep_use use = {
        .key = key[MAC], .mechanism = CKM_SHA256_HMAC, .data = block, .data_size = 32
    };
    parts.size = 0;
    return ringkeep_finish(c, slot, &use, &parts, out, &size);
}

static int case_PART(void)
{
    return ringkeep_part(c, slot, RINGKEEP_SIGN, &key[MAC], CKM_SHA256_HMAC, block, 32, &parts);
}

static int case_DIGEST(void)
{
    parts.size = 0;
    return ringkeep_digest(c, slot, CKM_SHA256, NULL, block, 32, &parts, out, &size);
}

static int case_WRAP(void)
{
    size = sizeof wrapped;
    return ringkeep_wrap(c, slot, &key[WRAPPER], &key[AES], CKM_AES_KEY_WRAP, NULL, 0, wrapped,
                         &size);
}

static int case_REVEAL(void)
{
    MUST(ringkeep_reveal(c, slot, &key[DATA], out, &size));
    return size != 32 || memcmp(out, block, 32) != 0;
}

static int case_RANDOM(void)
{
    return ringkeep_random(c, out, 32);
}

static int case_POLICIES(void)
{
    struct ringkeep_policies policies;
    return ringkeep_policies(c, slot, &policies);
}

static int case_ROLES(void)
{
    struct ringkeep_role roles[8];
    return ringkeep_roles(c, slot, roles, 8, &size);
}

static int case_AUDIT_NOTE(void)
{
    return ringkeep_audit_note(c, slot, block, 32);
}

static int case_KEY_RELEASE(void)
{
    static const uint8_t unknown[ID_SIZE];
    return ringkeep_key_release(c, slot, unknown);
}

static int case_KEY_AUTHORIZE(void)
{
    return ringkeep_key_authorize(c, slot, ids[ASSIGNED], block, 32, out);
}

static int case_CONTEXT_LOGIN(void)
{
    return ringkeep_context_login(c, slot, ids[ALWAYS], user.password.data, user.password.size,
                                  out);
}

static int case_CHECK(void)
{
    uint8_t found[ID_SIZE] = { 0 };
    MUST(ringkeep_find_object(c, slot, ids[AES], keep_id, found));
    return id_equal(found, ids[AES]) ? ERR_OK : ERR_NOTFOUND;
}

static int case_RECORD_GET(void)
{
    return ringkeep_record_get(c, slot, &record, 0, NULL);
}

static int case_RECORD_LIST(void)
{
    RECORD_NAMES_SCOPED names = { .space = record.space };
    MUST(record_names_read(&store, 0, &names));
    return names.rows.size > 0 ? ERR_OK : ERR_NOTFOUND;
}

static int case_RECORD_PUT(void)
{
    return ringkeep_record_put(c, slot, &record, block, 32);
}

static int case_RECORD_GENERATE(void)
{
    const struct ringkeep_keygen_params with = {
        CKM_AES_KEY_GEN, aes.data, aes.size, NULL, 0, true
    };
    random_fill(random_system(), made, ID_SIZE);
    return (int)record_generate(&store, &record, &with, made, made);
}

static int case_RECORD_CREATE(void)
{
    const struct record_object object = { bytes_of(imported.data, imported.size),
                                          bytes_of(block, 32), NULL };
    random_fill(random_system(), made, ID_SIZE);
    memcpy(part_id, made, ID_SIZE);
    return (int)record_create(&store, &record, &object, made);
}

static int case_RECORD_DESTROY(void)
{
    return (int)record_destroy(&store, &record, part_id);
}

static int case_GENERATE(void)
{
    return ringkeep_generate(c, slot, CKM_AES_KEY_GEN, aes.data, aes.size, NULL, 0, true, keep_id,
                             made);
}

static int case_IMPORT(void)
{
    return ringkeep_import(c, slot, imported.data, imported.size, block, 32, true, keep_id, made);
}

static int case_CREATE_PUBLIC(void)
{
    return ringkeep_create_public(c, slot, data.data, data.size, keep_id, made);
}

static int case_UNWRAP(void)
{
    const struct ringkeep_unwrapping with = { key[WRAPPER], CKM_AES_KEY_WRAP, NULL,     0,
                                              wrapped,      sizeof wrapped,   aes.data, aes.size,
                                              true };
    return ringkeep_unwrap_with(c, slot, &with, keep_id, made);
}

static int case_DERIVE(void)
{
    return ringkeep_derive(c, slot, &key[BASE], CKM_HKDF_DERIVE, hkdf.data, hkdf.size, aes.data,
                           aes.size, true, keep_id, made);
}

static int case_COPY(void)
{
    MUST(ringkeep_copy(c, slot, &key[AES], NULL, 0, true, keep_id, made));
    memcpy(part_id, made, ID_SIZE);
    return ERR_OK;
}

static int case_ENCAPSULATE(void)
{
    const struct ringkeep_derivation with = { key[WRAPPER], CKM_ML_KEM, NULL, 0,
                                              aes.data,     aes.size,   true };
    return ringkeep_encapsulate(c, slot, &with, out, &size, keep_id, made);
}

static int case_DECAPSULATE(void)
{
    const struct ringkeep_unwrapping with = { key[WRAPPER],   CKM_ML_KEM, NULL,     0,   wrapped,
                                              sizeof wrapped, aes.data,   aes.size, true };
    return ringkeep_decapsulate(c, slot, &with, keep_id, made);
}

static int case_CHANGE(void)
{
    return ringkeep_set_attributes(c, slot, part_id, label.data, label.size, keep_id, made);
}

static int case_RESTRICT(void)
{
    memcpy(made, part_id, ID_SIZE);
    return ringkeep_restrict(c, slot, part_id, RINGKEEP_STATE_DISABLED, RINGKEEP_PROTECTION_OFF);
}

static int case_DESTROY(void)
{
    return ringkeep_destroy(c, slot, part_id);
}

static int case_GUARDS(void)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    return (int)client_guards_read(c, slot, &guards);
}

static int case_GRANT(void)
{
    CLIENT_GRANT_SCOPED grant = { 0 };
    const struct client_intent intent = { .action = APPROVAL_TO_DESTROY,
                                          .ids = bytes_of(ids[AES], ID_SIZE) };
    return (int)client_grant_begin(&grant, c, slot, &intent);
}

static int case_LOGIN(void)
{
    return ringkeep_login(c, slot, user.role, user.password.data, user.password.size);
}

static int case_LOGIN_DEFER(void)
{
    MUST(client_login_defer(c, slot, &user));
    MUST(ringkeep_logged_in(c, slot));
    return (int)client_login_complete(c, slot);
}

static int case_LOGIN_COMPLETE(void)
{
    MUST(client_login_complete(c, slot));
    return !ringkeep_logged_in(c, slot);
}

static int case_LOGIN_STATUS(void)
{
    return ringkeep_login_role(c, slot) != (fault == PENDING ? 0 : user.role);
}

static int case_MAJORITY(void)
{
    return (int)record_check_majority(&(struct record_store){ c, slot }, RECORD_SPACE_KEYS);
}

static int case_LOGOUT(void)
{
    MUST(ringkeep_logout(c, slot));
    return client_login_status(c, slot).has_source || case_OPERATE() == ERR_OK;
}

static const struct {
    const char *name;
    int (*run)(void);
} rows[VIRTUAL_OPS] = {
#define VIRTUAL(name, ...) { #name, case_##name },
#define VIRTUAL_GROUP(name, ...) { #name, case_##name },
#include "client/link/virtual.def"
};

/* -- the objects -- */

static void describe(struct ringkeep_data *list, uint64_t type, uint32_t usage)
{
    MUST(ringkeep_put_number(list, CKA_CLASS, CKO_SECRET_KEY));
    MUST(ringkeep_put_number(list, CKA_KEY_TYPE, type));
    MUST(ringkeep_put_flag(list, usage, true));
}

static void generate(unsigned index, uint64_t type, uint32_t usage, uint32_t flag)
{
    struct ringkeep_data list = { 0 };
    describe(&list, type, usage);
    MUST(ringkeep_put_flag(&list, flag, true));
    MUST(ringkeep_put_flag(&list, CKA_EXTRACTABLE, index == AES));
    MUST(ringkeep_put_number(&list, CKA_VALUE_LEN, 32));
    MUST(ringkeep_generate(c, slot, type == CKK_AES ? CKM_AES_KEY_GEN : CKM_GENERIC_SECRET_KEY_GEN,
                           list.data, list.size, NULL, 0, true, keep_id, ids[index]));
    ringkeep_data_free(&list);
}

static void create_objects(void)
{
    static struct ringkeep_data private, public;
    for (unsigned i = 0; i < OBJECTS; i++) {
        key[i].object_id = ids[i];
    }
    generate(AES, CKK_AES, CKA_ENCRYPT, CKA_DECRYPT);
    generate(WRAPPER, CKK_AES, CKA_WRAP, CKA_UNWRAP);
    generate(MAC, CKK_GENERIC_SECRET, CKA_SIGN, CKA_VERIFY);
    generate(BASE, CKK_GENERIC_SECRET, CKA_DERIVE, CKA_SENSITIVE);
    generate(ASSIGNED, CKK_AES, CKA_ENCRYPT, CKA_SENSITIVE);
    HA_EACH (group, m) {
        MUST(ringkeep_key_assign(m->client, m->id, &key[ASSIGNED], block, 32));
    }
    MUST(ringkeep_put_flag(&private, CKA_SIGN, true));
    MUST(ringkeep_put_flag(&private, CKA_ALWAYS_AUTHENTICATE, true));
    MUST(ringkeep_put(&public, CKA_EC_PARAMS, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10));
    MUST(ringkeep_generate(c, slot, CKM_EC_KEY_PAIR_GEN, private.data, private.size, public.data,
                           public.size, true, keep_id, ids[ALWAYS]));
    MUST(ringkeep_put_number(&data, CKA_CLASS, CKO_DATA));
    MUST(ringkeep_put_flag(&data, CKA_PRIVATE, true));
    MUST(ringkeep_import(c, slot, data.data, data.size, block, 32, true, keep_id, ids[DATA]));
    MUST(ringkeep_put_flag(&data, CKA_PRIVATE, false));
    describe(&imported, CKK_AES, CKA_ENCRYPT);
    describe(&aes, CKK_AES, CKA_ENCRYPT);
    MUST(ringkeep_put_number(&aes, CKA_VALUE_LEN, 32));
    MUST(ringkeep_put(&label, CKA_LABEL, "changed", 7));
    MUST(ringkeep_parameter_hkdf(&hkdf, CKM_SHA256, NULL, 0, NULL, 0));
    MUST(case_RECORD_PUT());
}

/* -- the faults -- */

static void ask_script(const char *step)
{
    char answer[8];
    MUST(dprintf(3, "%s\n", step) < 0 || fgets(answer, sizeof answer, stdin) == NULL ||
         answer[0] != '0');
}

static struct buf *ticket_at(const struct ha_member *m)
{
    return &client_keyring_find(m->client, m->id, false)->login.ticket;
}

static void inject_fault(void)
{
    HA_EACH (group, m) {
        m->error = 0;
        m->ahead_of = 0;
        if (fault == ENDED) {
            client_lock(m->client);
            buf_clear(ticket_at(m));
            MUST(buf_append(ticket_at(m), buf_bytes(&ended_ticket[ha_index(m)]), CLIENT_TICKET));
            client_session_logout(m->client, m->id, true);
            client_unlock(m->client);
        }
    }
    if (fault == PENDING) {
        MUST(client_login_defer(c, slot, &user));
    }
    group->stale = 0;
    group->check_at_ms = UINT64_MAX;
}

/* Whether the first member has a new ticket, or was found to be down. */
static bool met_fault(void)
{
    const struct bytes ticket = buf_bytes(ticket_at(group->member));
    if (fault == DOWN) {
        return group->member->error != 0;
    }
    return ticket.size > 0 && !bytes_equal(ticket, buf_bytes(ended_ticket));
}

static bool is_replicated(enum virtual_op op)
{
    BUF_SCOPED attributes = { 0 };
    const bool destroys = op == VIRTUAL_DESTROY || op == VIRTUAL_RECORD_DESTROY;
    HA_EACH_OF (group, fault == DOWN ? 2 : 3, m) {
        if (ha_fetch(m, made, &attributes) != (destroys ? ERR_NOTFOUND : ERR_OK)) {
            return false;
        }
    }
    return true;
}

static bool passes(enum virtual_op op, int wanted)
{
    static const char *const faults[] = { "ended logins", "pending logins", "a member down" };
    const struct ha_operation *row = ha_operation_of(&(struct virtual_call){ .op = op });
    const bool needs_member =
        row->at_member != NULL && (fault == DOWN || row->access == HA_PRIVATE);
    const bool writes_object = row->replication != HA_REPLICATE_NONE && op != VIRTUAL_RECORD_PUT;
    if (fault == DOWN && row->replication == HA_REPLICATE_RECORD) {
        wanted = ERR_UNREACHABLE; /* a record's change needs every member */
    }
    inject_fault();
    size = sizeof out;
    const int e = rows[op].run();
    const bool ok = e == wanted && (!needs_member || met_fault()) &&
                    (e != ERR_OK || !writes_object || is_replicated(op));
    (void)printf("%s %s with %s: %s\n", ok ? "passed" : "FAILED", rows[op].name, faults[fault],
                 ringkeep_error_text(e));
    return ok;
}

int main(int argc, char **argv)
{
    static uint8_t pin[LIMIT_PASSWORD];
    int wanted[VIRTUAL_OPS] = { [VIRTUAL_KEY_RELEASE] = ERR_KEY_AUTH_ELSEWHERE };
    const char *text = NULL;
    bool ok = true;
    MUST(argc != 3);
    (void)alarm(300);
    FD_SCOPED fd = open(argv[2], O_RDONLY | O_CLOEXEC);
    MUST(file_read(fd, pin, sizeof pin, &size));
    user.password = bytes_of(pin, size);
    MUST(ringkeep_open(argv[1], &c, &text));
    slot = c->groups->slot->keyring_id;
    group = ha_find(c, slot);
    store = (struct record_store){ c, slot };
    MUST(case_LOGIN());
    create_objects();
    /* ML-KEM needs OpenSSL 3.5, so these rows use an AES key, and must bring a member's refusal. */
    wanted[VIRTUAL_ENCAPSULATE] = case_ENCAPSULATE();
    wanted[VIRTUAL_DECAPSULATE] = case_DECAPSULATE();
    HA_EACH (group, m) {
        MUST(buf_append(&ended_ticket[ha_index(m)], buf_bytes(ticket_at(m)), CLIENT_TICKET));
    }
    ask_script("end_logins");
    for (fault = 0; fault < FAULTS; fault++) {
        MUST(case_LOGIN());
        if (fault == DOWN) {
            ask_script("kill_cluster");
        }
        for (enum virtual_op op = 0; op < VIRTUAL_OPS; op++) {
            ok = passes(op, wanted[op]) && ok;
        }
    }
    ringkeep_close(c);
    return ok ? 0 : 1;
}
