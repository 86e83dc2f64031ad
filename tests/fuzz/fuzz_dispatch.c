/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the daemon's listener, dispatch and operations with frame sequences from three clients.
 * Uses the member of tests/lib/fixture/appliance.h: a real store, with a fake core and cluster that
 * answer, refuse or lag. Beyond memory safety, every reply must be a valid message with a known
 * error code, and no connection may use another's session. */
#include "appliance/client_listener/table.h"
#include "appliance/state/transactions.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/core_commands.h"
#include "tests/lib/fixture/appliance.h"
#include "tests/lib/raw_frame.h"

#include <peer.pb-c.h>

#define CLIENTS 3u /* the first two may use keyring 1, the third none */
#define STEPS 24u
#define REQUESTS 64u

static const ProtobufCMessageDescriptor *const descriptors[] = {
#define FRAME(number, name, message) [number] = &ringkeep__##message##__descriptor,
#include "proto/table/frame.def"
#undef FRAME
};

/* Actions that a step can take instead of sending a well-formed request. */
enum act {
    ACT_CORE_ERROR = DISPATCH_TYPES, /* one core operation fails from now on */
    ACT_CORE_WAITS,
    ACT_CORE_GOES_ON,
    ACT_REFUSE, /* the next Raft proposals fail */
    ACT_LATER,  /* advance the clock */
    ACT_ROLE,   /* set the role of tickets opened from now on */
    ACT_RECONNECT,
    ACT_RAW, /* send a frame of any type and payload */
    ACTS
};

struct caller {
    int fd;
    uint64_t session; /* the client's most recent session */
    struct buf in;
};

static struct appliance_fixture fixture;
static struct server *listener;
static struct caller callers[CLIENTS];
static unsigned arriving;      /* the client that is being accepted */
static bool foreign[REQUESTS]; /* the request names another client's session */
static unsigned requests;
static unsigned objects;     /* number of the most recently created object */
static struct buf last_blob; /* blob of the most recent session object */

/* -- the listener: without TLS, `arriving` identifies the client -- */

static enum err on_ready(void *arg, struct server_conn *conn)
{
    struct client *c = calloc(1, sizeof *c);
    (void)arg;
    fuzz_must(c != NULL, "memory");
    c->conn = conn;
    sample_spki(c->spki_hash, 1 + arriving);
    (void)hex_from(bytes_of(c->spki_hash, sizeof c->spki_hash), c->who);
    client_listener_share(fixture.a.clients, c);
    server_set_user(conn, c);
    return server_authenticate(conn);
}

static void on_frame(void *arg, struct server_conn *conn, const struct frame *frame)
{
    (void)arg;
    dispatch_frame(&fixture.a, server_user(conn), frame);
    dispatch_frames_end(conn);
}

static void on_close(void *arg, struct server_conn *conn)
{
    struct client *c = server_user(conn);
    (void)arg;
    transactions_sweep(&fixture.a, c);
    sessions_end_all(fixture.a.sessions, &c->sessions);
}

static void on_free(void *arg, struct server_conn *conn)
{
    on_close(arg, conn);
    free(server_user(conn));
}

static void disconnect(unsigned who)
{
    if (callers[who].fd >= 0) {
        (void)close(callers[who].fd);
    }
    callers[who].fd = -1;
    callers[who].session = 0;
    buf_drop(&callers[who].in);
    fixture_spin(&fixture);
}

static void reconnect(unsigned who)
{
    disconnect(who);
    arriving = who;
    fixture_pair(&fixture, listener);
    callers[who].fd = fixture.fd;
    fixture.fd = -1;
}

static void start(void)
{
    const struct server_options options = { .loop = &fixture.loop,
                                            .clock = &fixture.clock,
                                            .name = "fuzz",
                                            .connections = 2 * CLIENTS,
                                            .max_unauthenticated = CLIENTS,
                                            .frame_limit = LIMIT_FRAME_CLIENT,
                                            .handlers = { on_ready, on_frame, on_close, on_free,
                                                          NULL, NULL } };
    fixture_start(&fixture);
    sample_client_put(&fixture.f.command, &fixture.f.sample, 2, "second");
    fixture_apply_command(&fixture);
    sample_assign(&fixture.f.command, &fixture.f.sample, 1, 2);
    fixture_apply_command(&fixture);
    sample_client_put(&fixture.f.command, &fixture.f.sample, 3, "third");
    fixture_apply_command(&fixture);
    fuzz_must(server_open(&options, &listener) == ERR_OK, "a door");
    requests = objects = 0;
    for (unsigned i = 0; i < CLIENTS; i++) {
        callers[i].fd = -1;
        reconnect(i);
    }
}

/* Shortens an active timer to one millisecond, so that waiting requests do not slow fuzzing. */
static void hurry(uv_handle_t *handle, void *arg)
{
    uv_timer_t *timer = (uv_timer_t *)handle;
    if (handle->type == UV_TIMER && uv_is_active(handle) != 0 && uv_has_ref(handle) != 0) {
        uv_timer_set_repeat(timer, 1);
        *(bool *)arg = uv_timer_again(timer) == 0;
    }
}

static void end_waiting(void)
{
    bool waits = true;
    for (unsigned i = 0; i < 100 && waits; i++) {
        waits = false;
        uv_walk(&fixture.loop, hurry, &waits);
        (void)usleep(waits ? 1500 : 0);
        fixture_spin(&fixture);
    }
}

static void stop(void)
{
    fixture.hold_core = false;
    for (unsigned i = 0; i < CLIENTS; i++) {
        disconnect(i);
    }
    end_waiting();
    buf_drop(&last_blob);
    server_close(listener);
    fixture_stop(&fixture);
}

/* -- a message, field by field ----------------------------------------------------------------- */

/* One input byte selects each field's value: absent (valid, if the field is required), valid, read
 * from the input, or another client's. */
enum choice { CHOICE_ABSENT, CHOICE_GOOD, CHOICE_LITERAL, CHOICE_OTHER };

static const uint8_t zeros[4096];
static const struct {
    const char *name;
    size_t size;
} sizes[] = {
    { "ticket", BLOB_TICKET_SIZE },
    { "challenge", 16 },
    { "authorization", 16 },
    { "continuation", LIMIT_CONTINUATION },
    { "data", 32 },
    { "signature", 64 },
    { "wrapped", 40 },
    { "changes", 5 },
    { "word", 8 },
    { "inputs", (size_t)CHOICE_OTHER *INPUT_HEAD }, /* that choice is also their count */
};

static void put(struct buf *out, const void *data, size_t size)
{
    fuzz_must(buf_append(out, bytes_of(data, size), LIMIT_FRAME_PEER) == ERR_OK, "a request fits");
}

static void put_varint(struct buf *out, uint64_t value)
{
    do {
        const uint8_t byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        put(out, &byte, 1);
        value >>= 7;
    } while (value > 0);
}

static void put_sized(struct buf *out, struct bytes b)
{
    put_varint(out, b.size);
    put(out, b.data, b.size);
}

static uint64_t number(struct fuzz_input *in, const char *name, unsigned choice, unsigned who)
{
    if (choice == CHOICE_LITERAL) {
        return fuzz_u16(in);
    }
    if (strcmp(name, "session") == 0) {
        const unsigned whose = choice <= CHOICE_GOOD ? who : choice % CLIENTS;
        foreign[requests] |= whose != who && callers[whose].session != 0 &&
                             callers[whose].session != callers[who].session;
        return callers[whose].session;
    }
    if (strcmp(name, "role") == 0 && choice <= CHOICE_GOOD) {
        return ROLE_KRCO;
    }
    if (strcmp(name, "base_index") == 0 && choice <= CHOICE_GOOD) {
        return fixture.f.index;
    }
    return strcmp(name, "major") == 0 ? PROTOCOL_MAJOR : choice;
}

static bool has(const ProtobufCMessageDescriptor *m, const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(m, name) != NULL;
}

/* Writes a sample id with the prefix K (keyring), r (request), or O or p (object). A request that
 * creates an object gets a fresh id. */
static void put_id(const ProtobufCMessageDescriptor *m,
                   const char *name,
                   unsigned choice,
                   struct buf *out)
{
    uint8_t id[ID_SIZE];
    const bool is_request = strcmp(name, "request_id") == 0,
               is_keyring = strcmp(name, "keyring_id") == 0;
    unsigned n = is_request ? requests + 1 : is_keyring ? 1 : objects;
    if (strcmp(name, "object_id") == 0 && has(m, "template") && !has(m, "blob")) {
        n = ++objects;
    }
    sample_id(id,
              (char)(is_keyring       ? 'K'
                     : is_request     ? 'r'
                     : name[0] == 'p' ? 'p'
                                      : 'O'),
              choice > CHOICE_GOOD ? choice : n);
    put_sized(out, bytes_of(id, sizeof id));
}

static void value(struct fuzz_input *in,
                  const ProtobufCMessageDescriptor *m,
                  const char *name,
                  unsigned choice,
                  struct buf *out)
{
    BUF_SCOPED list = { 0 };
    if (choice == CHOICE_LITERAL) {
        put_sized(out, fuzz_bytes(in, fuzz_u16(in)));
        return;
    }
    if (strcmp(name, "blob") == 0) {
        put_sized(out, buf_bytes(&last_blob));
        return;
    }
    if (strcmp(name, "key_ids") == 0 && has(m, "inputs")) {
        put_sized(out, bytes_of(zeros, (size_t)CHOICE_OTHER * ID_SIZE));
        return;
    }
    if (strstr(name, "template") != NULL) {
        fixture_list(4, "a label", &list);
        put_sized(out, buf_bytes(&list));
        return;
    }
    if (strcmp(name, "envelope") == 0) { /* holds a password, or key material or data */
        put_sized(out, bytes_of(zeros, has(m, "role") ? ENVELOPE_PIN : 200));
        return;
    }
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        if (strcmp(name, sizes[i].name) == 0) {
            put_sized(out, bytes_of(zeros, sizes[i].size));
            return;
        }
    }
    put_id(m, name, choice, out);
}

/* A blob replaces an object id, a continuation or key ids a key, and inputs the data. A valid
 * request does not have both, so CHOICE_GOOD omits these fields. It also omits a transaction. */
static bool is_alternative_field(const char *name)
{
    return strcmp(name, "blob") == 0 || strcmp(name, "continuation") == 0 ||
           strcmp(name, "inputs") == 0 || strcmp(name, "input_count") == 0 ||
           strcmp(name, "key_ids") == 0 || strcmp(name, "transaction") == 0;
}

static void fill(struct fuzz_input *in,
                 const ProtobufCMessageDescriptor *m,
                 unsigned who,
                 struct buf *out)
{
    for (unsigned i = 0; i < m->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->fields[i];
        const unsigned choice = fuzz_u8(in);
        const bool is_message = f->type == PROTOBUF_C_TYPE_MESSAGE;
        const bool sized =
            is_message || f->type == PROTOBUF_C_TYPE_BYTES || f->type == PROTOBUF_C_TYPE_STRING;
        const bool optional = f->label != PROTOBUF_C_LABEL_REQUIRED;
        if (optional &&
            (choice == CHOICE_ABSENT || (choice == CHOICE_GOOD && is_alternative_field(f->name)))) {
            continue;
        }
        put_varint(out, (uint64_t)f->id << 3 | (sized ? 2u : 0u));
        if (is_message) {
            BUF_SCOPED inner = { 0 };
            fill(in, f->descriptor, who, &inner);
            put_sized(out, buf_bytes(&inner));
        } else if (sized) {
            value(in, m, f->name, choice, out);
        } else {
            put_varint(out, number(in, f->name, choice, who));
        }
    }
}

/* steps */

static void take_reply(unsigned who, const struct frame *frame)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    fuzz_must(message_unpack(&ringkeep__reply__descriptor, frame->payload, &arena, &message) ==
                  ERR_OK,
              "a reply is a message");
    const Ringkeep__Reply *reply = message;
    fuzz_must(reply->error < ERR_COUNT, "a reply has an error of the table");
    fuzz_must(reply->error != ERR_OK || !foreign[frame->request % REQUESTS],
              "a session is of use to its connection alone");
    if (reply->has_session) {
        callers[who].session = reply->session;
    }
    if (reply->n_blobs > 0) {
        buf_clear(&last_blob);
        put(&last_blob, reply->blobs[0].data, reply->blobs[0].len);
    }
}

static void take_replies(unsigned who)
{
    static uint8_t chunk[65536];
    struct caller *c = &callers[who];
    ssize_t n = 0;
    while (c->fd >= 0 && (n = recv(c->fd, chunk, sizeof chunk, 0)) > 0) {
        struct frame frame;
        size_t used = 0;
        fuzz_must(buf_append(&c->in, bytes_of(chunk, (size_t)n), 1 << 24) == ERR_OK, "replies fit");
        while (frame_parse(buf_bytes(&c->in), LIMIT_FRAME_CLIENT, &frame, &used) == ERR_OK &&
               used > 0) {
            take_reply(who, &frame);
            buf_consume(&c->in, used);
        }
    }
    if (n == 0) {
        reconnect(who); /* the daemon closed the connection */
    }
}

static void send_frame(unsigned who, unsigned type, struct bytes payload)
{
    BUF_SCOPED out = { 0 };
    const struct op_row *row = dispatch_find(type);
    foreign[requests] &=
        row != NULL && row->roles != ROLES_ANYONE; /* LOGIN ignores the session field of CONTEXT */
    if (frame_append(&out, type, requests, payload, LIMIT_FRAME_CLIENT) == ERR_OK) {
        (void)send(callers[who].fd, out.data, out.size, MSG_NOSIGNAL);
    }
    requests = (requests + 1) % REQUESTS;
    foreign[requests] = false;
}

static void act(struct fuzz_input *in, unsigned who, unsigned what)
{
    size_t commands = 0;
    const struct core_command_row *rows = core_command_rows(&commands);
    switch (what) {
        case ACT_CORE_ERROR: {
            const unsigned command = rows[fuzz_u8(in) % commands].command;
            fixture.answer[command % CORE_COMMAND_NUMBERS] = err_from_wire(fuzz_u8(in) % ERR_COUNT);
            break;
        }
        case ACT_CORE_WAITS: fixture.hold_core = true; break;
        case ACT_CORE_GOES_ON: fixture.hold_core = false; break;
        case ACT_REFUSE:
            fixture.refusals = fuzz_u8(in) % 4;
            fixture.propose_error = fixture.refusals % 2 == 0 ? ERR_TIMEOUT : ERR_NOT_LEADER;
            fixture.lose_answer = fixture.refusals > 1;
            break;
        case ACT_LATER:
            fixture.now_ms += UINT64_C(500) * fuzz_u8(in);
            end_waiting();
            break;
        case ACT_ROLE: fixture.role = fuzz_u8(in) % 10; break;
        case ACT_RECONNECT: reconnect(who); break;
        default: {
            const unsigned type = fuzz_u16(in);
            send_frame(who, type, fuzz_bytes(in, fuzz_u16(in)));
            break;
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    start();
    for (unsigned i = 0; i < STEPS && in.left > 0; i++) {
        const unsigned who = fuzz_u8(&in) % CLIENTS;
        const unsigned what = fuzz_u8(&in) % ACTS;
        if (what >= DISPATCH_TYPES) {
            act(&in, who, what);
        } else if (descriptors[what] != NULL) {
            BUF_SCOPED payload = { 0 };
            fill(&in, descriptors[what], who, &payload);
            send_frame(who, what, buf_bytes(&payload));
        }
        fixture_spin(&fixture);
        for (unsigned c = 0; c < CLIENTS; c++) {
            take_replies(c);
        }
    }
    stop();
    return 0;
}

/* seeds: each request after a login, with all fields and with only required ones */

static bool staging; /* the seed's writes belong to a transaction */

/* Writes the bytes that fill reads. A sample condition or claim would fail a valid write. */
static void choose(struct buf *out,
                   const ProtobufCMessageDescriptor *m,
                   unsigned what,
                   unsigned choice)
{
    for (unsigned i = 0; i < m->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->fields[i];
        const bool restricts = strcmp(f->name, "condition") == 0 || strcmp(f->name, "claim") == 0;
        const bool omitted = (what != FRAME_VERIFY && strcmp(f->name, "signature") == 0) ||
                             (restricts && choice == CHOICE_GOOD);
        uint8_t byte = (uint8_t)(omitted ? CHOICE_ABSENT : choice);
        if (staging && what != FRAME_TRANSACTION && strcmp(f->name, "transaction") == 0) {
            byte = CHOICE_OTHER; /* which is also its number */
        }
        put(out, &byte, 1);
        if (f->type == PROTOBUF_C_TYPE_MESSAGE &&
            (byte != CHOICE_ABSENT || f->label == PROTOBUF_C_LABEL_REQUIRED)) {
            choose(out, f->descriptor, what, choice);
        }
    }
}

static void step(struct buf *out, unsigned who, unsigned what, unsigned choice)
{
    const uint8_t head[2] = { (uint8_t)who, (uint8_t)what };
    put(out, head, sizeof head);
    choose(out, descriptors[what], what, choice);
}

/* A search takes one filter at a time. */
static void seed_filter(const char *filter)
{
    BUF_SCOPED out = { 0 };
    const ProtobufCMessageDescriptor *m = descriptors[FRAME_FIND];
    const uint8_t head[2] = { 0, FRAME_FIND };
    char name[32];
    step(&out, 0, FRAME_OPEN, CHOICE_GOOD);
    step(&out, 0, FRAME_GENERATE, CHOICE_GOOD);
    put(&out, head, sizeof head);
    for (unsigned i = 0; i < m->n_fields; i++) {
        const uint8_t choice = strcmp(m->fields[i].name, filter) == 0 ? CHOICE_GOOD : CHOICE_ABSENT;
        put(&out, &choice, 1);
    }
    (void)snprintf(name, sizeof name, "FIND_%s", filter);
    fuzz_seed(name, buf_bytes(&out));
}

static void seed_inputs(unsigned type, bool mixed)
{
    BUF_SCOPED out = { 0 };
    const ProtobufCMessageDescriptor *m = descriptors[type];
    char name[32];
    step(&out, 0, FRAME_OPEN, CHOICE_GOOD);
    step(&out, 0, FRAME_GENERATE, CHOICE_GOOD);
    step(&out, 0, type, CHOICE_GOOD);
    for (unsigned i = m->n_fields; strcmp(m->fields[i - 1].name, "signature") != 0; i--) {
        const bool wanted = strstr(m->fields[i - 1].name, "input") != NULL ||
                            (mixed && strcmp(m->fields[i - 1].name, "key_ids") == 0);
        out.data[out.size - m->n_fields + i - 1] = wanted ? CHOICE_OTHER : CHOICE_ABSENT;
    }
    (void)snprintf(name, sizeof name, "%s_%s", frame_name(type), mixed ? "mixed" : "inputs");
    fuzz_seed(name, buf_bytes(&out));
}

static void transaction_step(struct buf *out, uint8_t which)
{
    const uint8_t head[] = { 0, FRAME_TRANSACTION, CHOICE_GOOD, CHOICE_LITERAL, which,
                             0, CHOICE_OTHER,      CHOICE_GOOD };
    const uint8_t tail[] = { CHOICE_GOOD, CHOICE_ABSENT, CHOICE_ABSENT };
    put(out, head, sizeof head);
    choose(out, &ringkeep__write__descriptor, FRAME_TRANSACTION, CHOICE_GOOD);
    put(out, tail, sizeof tail);
}

static void seed_transaction(void)
{
    BUF_SCOPED out = { 0 };
    step(&out, 0, FRAME_OPEN, CHOICE_GOOD);
    step(&out, 0, FRAME_GENERATE, CHOICE_GOOD);
    transaction_step(&out, TRANSACTION_BEGIN);
    staging = true;
    step(&out, 0, FRAME_DESTROY, CHOICE_GOOD);
    step(&out, 0, FRAME_GENERATE, CHOICE_GOOD);
    step(&out, 0, FRAME_SET_ATTRIBUTES, CHOICE_GOOD);
    staging = false;
    transaction_step(&out, TRANSACTION_GUARD);
    transaction_step(&out, TRANSACTION_COMMIT);
    transaction_step(&out, TRANSACTION_RESOLVE);
    fuzz_seed("TRANSACTION_whole", buf_bytes(&out));
}

void fuzz_seeds(void)
{
    BUF_SCOPED all = { 0 };
    for (unsigned type = 0; type < DISPATCH_TYPES; type++) {
        if (dispatch_find(type) == NULL) {
            continue;
        }
        const struct op_row *row = dispatch_find(type);
        const uint8_t krso[3] = { 0, ACT_ROLE, ROLE_KRSO };
        BUF_SCOPED out = { 0 };
        if (row->roles != ROLES_ANYONE && (row->roles & ROLES(KRCO)) == 0) {
            put(&out, krso, sizeof krso);
        }
        step(&out, 0, FRAME_OPEN, CHOICE_GOOD);
        step(&out, 0, FRAME_GENERATE, CHOICE_GOOD);
        step(&out, 0, type, CHOICE_GOOD);
        step(&out, 0, type, CHOICE_ABSENT);
        step(&out, 1, FRAME_OPEN, CHOICE_GOOD);
        step(&out, 1, type, CHOICE_OTHER);
        fuzz_seed(frame_name(type), buf_bytes(&out));
        step(&all, type % CLIENTS, type, CHOICE_GOOD);
    }
    for (unsigned type = FRAME_SIGN; type <= FRAME_DECRYPT; type++) {
        seed_inputs(type, false);
        seed_inputs(type, true);
    }
    seed_transaction();
    seed_filter("template");
    seed_filter("object_id");
    seed_filter("handle");
    fuzz_seed("ALL", buf_bytes(&all));
}
