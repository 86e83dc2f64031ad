/* SPDX-License-Identifier: Apache-2.0 */
/* Tests access control for every entry of ops.def and admin.def: role by request on the client
 * listener, and password by command on the admin socket. The fake core accepts everything, so each
 * refusal comes from the daemon. */
#include <criterion/criterion.h>

#include "base/crypt/base64.h"
#include "keyring/store/query.h"
#include "proto/answer.h"
#include "tests/lib/fixture/appliance.h"
#include "tests/lib/module_samples.h"

#include "appliance/client_listener/table.h"

#include <peer.pb-c.h>

#define FILL 2u /* size of every bytes field: too short to be a valid id or envelope */

/* -- messages of any type ------------------------------------------------------------ */

static const ProtobufCMessageDescriptor *const types[] = {
#define FRAME(number, name, message) [number] = &ringkeep__##message##__descriptor,
#include "proto/table/frame.def"
#undef FRAME
};

static void *take(size_t size)
{
    void *at = calloc(1, size);
    cr_assert_not_null(at);
    return at;
}

static ProtobufCMessage *fill(const ProtobufCMessageDescriptor *type, uint64_t session);

/* Fills a field with a dummy value, or with `session` if it is the session field. */
static void fill_field(const ProtobufCFieldDescriptor *f, uint8_t *at, uint64_t session)
{
    const uint64_t wide = strcmp(f->name, "session") == 0 ? session : 1;
    const uint32_t narrow = ROLE_CU;
    const protobuf_c_boolean yes = 1;
    char *text = NULL;
    ProtobufCBinaryData data = { FILL, NULL };
    ProtobufCMessage *sub = NULL;
    switch ((unsigned)f->type) {
        case PROTOBUF_C_TYPE_UINT64: memcpy(at, &wide, sizeof wide); break;
        case PROTOBUF_C_TYPE_UINT32: memcpy(at, &narrow, sizeof narrow); break;
        case PROTOBUF_C_TYPE_BOOL: memcpy(at, &yes, sizeof yes); break;
        case PROTOBUF_C_TYPE_STRING:
            text = strdup("x");
            cr_assert_not_null(text);
            memcpy(at, &text, sizeof text);
            break;
        case PROTOBUF_C_TYPE_BYTES:
            data.data = take(FILL);
            memcpy(at, &data, sizeof data);
            break;
        default: sub = fill(f->descriptor, session); memcpy(at, &sub, sizeof(void *));
    }
}

static ProtobufCMessage *fill(const ProtobufCMessageDescriptor *type, uint64_t session)
{
    ProtobufCMessage *m = take(type->sizeof_message);
    protobuf_c_message_init(type, m);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];
        const bool named = f->label == PROTOBUF_C_LABEL_OPTIONAL && strcmp(f->name, "session") == 0;
        const protobuf_c_boolean yes = 1;
        if (f->label == PROTOBUF_C_LABEL_REQUIRED || named) {
            fill_field(f, (uint8_t *)m + f->offset, session);
        }
        if (named) {
            memcpy((uint8_t *)m + f->quantifier_offset, &yes, sizeof yes);
        }
    }
    return m;
}

/* -- the client listener -- */

static uint64_t open_as(struct appliance_fixture *k, unsigned role)
{
    uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE] = { 0 };
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    sample_id(id, 'K', 1);
    k->role = (uint8_t)role;
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_ticket = role != ROLE_PUBLIC;
    m.ticket = fixture_data(ticket, sizeof ticket);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_OPEN, &m);
    cr_assert_eq(reply->error, ERR_OK);
    return reply->session;
}

static enum err try_cell(struct appliance_fixture *k, unsigned type, uint64_t session)
{
    ProtobufCMessage *m = fill(types[type], session);
    k->now_ms += 1000; /* stays below the log's rate limit */
    const enum err e = err_from_wire(fixture_ask(k, type, m)->error);
    protobuf_c_message_free_unpacked(m, NULL);
    return e;
}

Test(access, every_client_request_admits_exactly_the_roles_in_ops_def, .timeout = 120)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    unsigned allowed = 0, refused = 0;
    fixture_start(k);
    fixture_connect(k, true);
    for (unsigned role = ROLE_PUBLIC; role < ROLE_COUNT; role++) {
        if (role != ROLE_PUBLIC && role < ROLE_KRSO) {
            continue; /* tickets carry only keyring roles */
        }
        for (unsigned type = 0; type < DISPATCH_TYPES; type++) {
            const struct op_row *row = dispatch_find(type);
            if (row == NULL || row->roles == ROLES_ANYONE) {
                continue;
            }
            const uint64_t session = open_as(k, role);
            const uint64_t index = k->f.index;
            const unsigned proposals = k->proposals;
            const enum err e = try_cell(k, type, session);
            if ((row->roles & UINT32_C(1) << role) != 0) {
                cr_expect(e != ERR_ROLE && e != ERR_LOGIN_REQUIRED, "%s by %s: %s",
                          frame_name(type), role_name(role), err_name(e));
                allowed++;
            } else {
                cr_expect_eq(e, role == ROLE_PUBLIC ? ERR_LOGIN_REQUIRED : ERR_ROLE, "%s by %s: %s",
                             frame_name(type), role_name(role), err_name(e));
                cr_expect_eq(k->f.index, index);
                cr_expect_eq(k->proposals, proposals);
                refused++;
            }
            Ringkeep__Close close = RINGKEEP__CLOSE__INIT;
            close.session = session;
            (void)fixture_ask(k, FRAME_CLOSE, &close);
        }
    }
    cr_expect_gt(allowed, 30);
    cr_expect_gt(refused, 15);
    /* No client request may reach an HSM SO login, because wrong SO passwords delay the role. */
    cr_expect_eq(k->calls[CORE_LOGIN_CORE], 0);
    cr_expect_eq(k->calls[CORE_ROLE_PASSWORD], 0);
    cr_expect_eq(k->calls[CORE_ZEROIZE], 0);
    cr_expect_eq(k->calls[CORE_AUDITOR_INIT], 0);
}

/* -- the admin listener -- */

/* The role of the first password that is checked, or 0. */
static unsigned first_login(const struct answer_login *logins)
{
    for (const struct answer_login *l = logins; l->purpose != NULL; l++) {
        if (!l->set) {
            return l->role;
        }
    }
    return 0;
}

struct admin_ask {
    Ringkeep__AdminRequest m;
    Ringkeep__AdminEnvelope envelope[6], *envelopes[6];
    Ringkeep__AdminArgument argument[12], *arguments[12];
    char purpose[6][16];
};
static const uint8_t filler[ENVELOPE_PIN];

static void add_envelopes(struct admin_ask *a, const char *logins)
{
    for (const char *at = logins; *at != '\0'; at += strcspn(at, " "), at += strspn(at, " ")) {
        const size_t i = a->m.n_envelopes++;
        (void)snprintf(a->purpose[i], sizeof a->purpose[i], "%.*s", (int)strcspn(at, ":"), at);
        ringkeep__admin_envelope__init(&a->envelope[i]);
        a->envelope[i].purpose = a->purpose[i];
        a->envelope[i].challenge = fixture_data(filler, 16);
        a->envelope[i].envelope = fixture_data(filler, ENVELOPE_PIN);
        a->envelopes[i] = &a->envelope[i];
    }
}

static void add_argument(struct admin_ask *a, const char *name, const char *value)
{
    const size_t i = a->m.n_arguments++;
    ringkeep__admin_argument__init(&a->argument[i]);
    a->argument[i].name = (char *)(uintptr_t)name;
    a->argument[i].text = (char *)(uintptr_t)value;
    a->arguments[i] = &a->argument[i];
}

static void add_data(struct admin_ask *a, const char *name, struct bytes data)
{
    add_argument(a, name, NULL);
    a->argument[a->m.n_arguments - 1].has_data = 1;
    a->argument[a->m.n_arguments - 1].data = fixture_data(data.data, data.size);
}

static struct bytes sample_module(void)
{
    static struct buf file;
    buf_clear(&file);
    cr_assert_eq(base64_to(module_sample_1, strlen(module_sample_1), &file, sizeof module_sample_1),
                 ERR_OK);
    return buf_bytes(&file);
}

/* The extra argument and core state (0 for authorized) that a command needs to reach its login. */
static const struct need {
    const char *command;
    const char *name, *value;
    enum core_state state;
} needs[] = {
    { "cluster create", NULL, NULL, CORE_INITIALISED },
    { "cluster authorize", NULL, NULL, CORE_MEMBER },
    { "cluster suite", "suite", "2", 0 },
    { "po allow-reset", "allow", "off", 0 },
    { "status accept", "checks", "gateways", 0 },
    { "status withdraw", "checks", "gateways", 0 },
    { "member join", "token", NULL, CORE_INITIALISED },
    { "member remove", "member", "m2", 0 },
    { "member delete", "member", "m3", 0 },
    { "member promote", "member", "m2", 0 },
    { "member demote", "member", "m2", 0 },
    { "smk rollover schedule", "interval", "90d", 0 },
    { "ped enroll", "role", "krco", 0 },
    { "ped remove", "role", "krco", 0 },
    { "ped login", "role", "krco", 0 },
    { "role activate", "role", "krco", 0 },
    { "app add", "spki", "3059", 0 },
    { "app replace", "spki", "3059", 0 },
    { "audit encryption", "encryption", "off", 0 },
    { "client register", "spki", "3059", 0 },
    { "client affinity", "group", "team", 0 },
    { "affinity create", "group", "fresh", 0 },
    { "affinity rename", "group", "team", 0 },
    { "affinity delete", "group", "team", 0 },
    { "affinity add", "group", "team", 0 },
    { "affinity remove", "group", "team", 0 },
};

static const struct need *need_of(const char *command)
{
    static const struct need none = { 0 };
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        if (strcmp(needs[i].command, command) == 0) {
            return &needs[i];
        }
    }
    return &none;
}

static const char *sample_token(void)
{
    static char text[ENVELOPE_TOKEN_TEXT];
    const struct envelope_token t = { .cluster_id = { 1 },
                                      .domain_id = { 2 },
                                      .invite_id = { 3 },
                                      .secret = { 4 },
                                      .count = 1,
                                      .address = { "127.0.0.1:1795" } };
    cr_assert_eq(envelope_token_encode(&t, text), ERR_OK);
    return text;
}

/* Returns the confirmation word that a destructive command requires. */
static const char *word_of(const char *command)
{
    return strstr(command, "factory") != NULL   ? "factory-reset"
           : strstr(command, " delete") != NULL ? "delete"
                                                : "zeroize";
}

/* A command refuses arguments that it does not declare. */
static void drop_undeclared(struct admin_ask *a)
{
    struct answer_command row;
    struct answer_name name;
    size_t kept = 0;
    cr_assert(answer_find(a->m.command, ' ', &row));
    for (size_t i = 0; i < a->m.n_arguments; i++) {
        if (answer_takes(&row, a->arguments[i]->name, &name)) {
            a->arguments[kept++] = a->arguments[i];
        }
    }
    a->m.n_arguments = kept;
}

static void begin(struct admin_ask *a,
                  const char *command,
                  const char *logins,
                  const struct need *need)
{
    memset(a, 0, sizeof *a);
    ringkeep__admin_request__init(&a->m);
    a->m.command = (char *)(uintptr_t)command;
    a->m.envelopes = a->envelopes;
    a->m.arguments = a->arguments;
    add_envelopes(a, logins);
    add_argument(a, "label", "new");
    add_argument(a, "keyring", "one");
    add_argument(a, "keyring_id", "000102030405060708090a0b0c0d0e0f");
    add_argument(a, "client", "web");
    add_argument(a, "name", "other");
    add_argument(a, "word", word_of(command));
    if (strcmp(command, "keyring batch") == 0) {
        a->argument[1].has_data = 1;
        a->argument[1].data = fixture_data(filler, ID_SIZE);
    }
    if (strcmp(command, "policy set") == 0) {
        add_data(a, "changes", bytes_of(filler, 8));
    }
    if (strcmp(command, "ped enroll") == 0) {
        add_data(a, "plan", bytes_of(filler, 8));
    }
    if (strcmp(command, "module load") == 0) {
        add_data(a, "file", sample_module());
    }
    if (strncmp(command, "affinity ", 9) == 0) {
        add_argument(a, "member", "m1");
    }
    if (strncmp(command, "account ", 8) == 0 || strstr(command, " lend") != NULL) {
        add_argument(a, "account", "alice");
        add_argument(a, "role", "monitor");
        add_argument(a, "key", "ab00112233445566778899aabbccddeeff00112233445566778899aabbccddee");
        add_argument(a, "verbs", "status");
        add_argument(a, "id", "ab");
    }
    if (strncmp(command, "approval ", 9) == 0) {
        add_argument(a, "operation", "key");
        add_argument(a, "need", "1");
        add_argument(a, "approvers", "a=SHA256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA");
    }
    if (strncmp(command, "partition ", 10) == 0) {
        add_argument(a, "size", "4K");
    }
    if (strcmp(command, "audit classes") == 0) {
        add_argument(a, "classes", "access");
    }
    if (strcmp(command, "backup key") == 0) {
        add_argument(a, "needed", "1");
        add_argument(a, "holders", "alice");
    }
    if (need->name != NULL) {
        add_argument(a, need->name, need->value != NULL ? need->value : sample_token());
    }
    drop_undeclared(a);
}

static enum err ask_admin(struct appliance_fixture *k, struct admin_ask *a)
{
    fixture_send(k, FRAME_ADMIN, &a->m);
    const Ringkeep__AdminReply *reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
    while (reply == NULL) { /* some commands answer after a timer; the test has a timeout */
        (void)uv_run(&k->loop, UV_RUN_ONCE);
        reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
    }
    return err_from_wire(reply->error);
}

/* Sets the fake core's state, and runs "status" so that the daemon refreshes its cached copy. */
static void set_core_state(struct appliance_fixture *k, enum core_state state)
{
    struct admin_ask a;
    k->state = state;
    k->fresh = state == CORE_INITIALISED;
    begin(&a, "status", "", need_of("status"));
    cr_assert_eq(ask_admin(k, &a), ERR_OK);
}

/* Creates the affinity group "team" unless it exists, since an earlier command may have deleted
 * it. */
static void make_group(struct appliance_fixture *k)
{
    static const struct need team = { "affinity create", "group", "team", 0 };
    struct admin_ask a;
    set_core_state(k, CORE_AUTHORIZED);
    k->right_role = ROLE_PO;
    begin(&a, "affinity create", "po:3:login", &team);
    const enum err e = ask_admin(k, &a);
    cr_assert(e == ERR_OK || e == ERR_EXISTS, "%s", err_name(e));
}

/* Runs a command with the password of `role`, which must be refused unless that role is `own`. */
static void try_password(struct appliance_fixture *k,
                         const struct admin_row *row,
                         unsigned own,
                         unsigned role)
{
    const struct need *need = need_of(row->command);
    struct admin_ask a;
    make_group(k);
    set_core_state(k, need->state != 0 ? need->state : CORE_AUTHORIZED);
    char logins[ANSWER_LOGINS_TEXT];
    begin(&a, row->command, answer_logins_text(row->logins, logins), need);
    k->right_role = role;
    k->calls[CORE_PED_CHANGE] = 0;
    k->calls[CORE_LOGIN_CORE] = 0;
    k->calls[CORE_ROLE_PASSWORD] = 0;
    const unsigned proposals = k->proposals;
    const enum err e = ask_admin(k, &a);
    cr_expect_gt(
        k->calls[CORE_LOGIN_CORE] + k->calls[CORE_ROLE_PASSWORD] + k->calls[CORE_PED_CHANGE], 0,
        "%s by %s never asked for a password: %s", row->command, role_name(role), err_name(e));
    if (role == own &&
        strcmp(logins, "po:3:login co:4:login") != 0) { /* one of two passwords is not enough */
        cr_expect_neq(e, ERR_PIN_INCORRECT, "%s by %s", row->command, role_name(role));
    } else {
        cr_expect_eq(e, ERR_PIN_INCORRECT, "%s by %s: %s", row->command, role_name(role),
                     err_name(e));
        cr_expect_eq(k->proposals, proposals);
    }
}

/* Gives the fixture's keyring a quota, which makes it a partition. */
static void make_partition(struct appliance_fixture *k)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct store_txn *t = NULL;
    uint8_t id[ID_SIZE], packed[LIMIT_BLOB];
    sample_id(id, 'K', 1);
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(query_keyring(view, id, &row), ERR_OK);
    row->has_quota = 1;
    row->quota = 4096;
    const size_t size = ringkeep__keyring_row__pack(row, packed);
    cr_assert_eq(store_begin(k->f.store, &t), ERR_OK);
    cr_assert_eq(store_txn_put(t, STORE_KEYRINGS, bytes_of(id, ID_SIZE), bytes_of(packed, size)),
                 ERR_OK);
    cr_assert_eq(store_commit(&t), ERR_OK);
}

/* Each command gets a new member, and its own role comes last, since it may delete something. */
static void try_roles(const struct admin_row *row, unsigned own)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    fixture_start(k);
    fixture_pair(k, k->a.admins->root);
    k->peers = true;
    k->m3_alive = strcmp(row->command, "member remove") == 0; /* it must leave a majority */
    if (strncmp(row->command, "partition ", 10) == 0) {
        make_partition(k);
    }
    for (unsigned role = ROLE_HSM_SO; role <= ROLE_CU; role++) {
        if (role != own) {
            try_password(k, row, own, role);
        }
    }
    try_password(k, row, own, own);
}

/* These commands reach their login only with a real backup file, console session or empty keyring.
 * The named script must have the check instead. */
static bool is_tested_end_to_end(const char *command)
{
    static const char *const scripts[][2] = {
        { "backup open", "tests/e2e/backup/backup_and_restore.sh" },
        { "smk restore", "tests/e2e/backup/smk_backup.sh" },
        { "keyring import", "tests/e2e/backup/keyring_migration.sh" },
        { "app password", "tests/e2e/app/app_rest_long.sh" },
        { "app user", "tests/e2e/app/app_rest_long.sh" },
        { "console login", "tests/e2e/console/console_api.py" },
        { "console passwd", "tests/e2e/console/console_api.py" },
    };
    static char text[1u << 17];
    char name[96];
    (void)snprintf(name, sizeof name, "%s refuses another role's password", command);
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        if (strcmp(command, scripts[i][0]) == 0) {
            FILE *script = fopen(scripts[i][1], "re");
            cr_assert_not_null(script, "%s", scripts[i][1]);
            const size_t size = fread(text, 1, sizeof text, script);
            (void)fclose(script);
            return memmem(text, size, name, strlen(name)) != NULL;
        }
    }
    return false;
}

Test(access, every_admin_command_accepts_only_the_password_of_its_declared_role, .timeout = 120)
{
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const unsigned own = first_login(rows[i].logins);
        if (own != 0 && !is_tested_end_to_end(rows[i].command)) {
            try_roles(&rows[i], own);
        }
    }
}

Test(access, set_attributes_without_a_write_field_is_refused_as_malformed, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    fixture_start(k);
    fixture_connect(k, true);
    const uint64_t session = open_as(k, ROLE_KRCO);
    cr_expect_eq(try_cell(k, FRAME_SET_ATTRIBUTES, session), ERR_MALFORMED);
    cr_expect_eq(try_cell(k, FRAME_SLOTS, session), ERR_OK);
}

/* Overwrites an object's row so that it cannot be unpacked. */
static void damage(struct appliance_fixture *k, const uint8_t object_id[ID_SIZE])
{
    static const uint8_t nothing[] = { 0xff };
    uint8_t key[2 * ID_SIZE];
    struct store_txn *t = NULL;
    sample_id(key, 'K', 1);
    memcpy(key + ID_SIZE, object_id, ID_SIZE);
    cr_assert_eq(store_begin(k->f.store, &t), ERR_OK);
    cr_assert_eq(store_txn_put(t, STORE_OBJECTS, bytes_of(key, sizeof key),
                               bytes_of(nothing, sizeof nothing)),
                 ERR_OK);
    cr_assert_eq(store_commit(&t), ERR_OK);
}

/* A store error must not bypass the core's check of whether the object may be destroyed. */
Test(access, destroying_an_object_with_a_corrupt_row_is_refused, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    uint8_t request[ID_SIZE], object[ID_SIZE];
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    fixture_start(k);
    fixture_connect(k, true);
    sample_no_request(&k->f.sample);
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 1);
    fixture_apply_command(k);
    sample_id(object, 'O', 1);
    damage(k, object);
    sample_id(request, 'R', 9);
    write.request_id = fixture_data(request, ID_SIZE);
    write.base_index = k->f.index;
    m.session = open_as(k, ROLE_KRCO);
    m.object_id = fixture_data(object, ID_SIZE);
    m.write = &write;
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &m)->error, ERR_CORRUPT);
    cr_expect_eq(k->proposals, 0);
}
