/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the daemon's tables and small components: a row for every frame type, the configuration,
 * catalog limits, sessions, fair scheduling of logins, and clients that crash workers. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include "appliance/limits.h"
#include "appliance/client_listener/table.h"
#include "appliance/state/catalogue.c" /* NOLINT(bugprone-suspicious-include) */
#include "appliance/task/poison.h"
#include "appliance/task/settings.h"
#include "base/address.h"

Test(dispatch, every_client_frame_has_a_row_and_no_other_number_has_one, .timeout = 60)
{
    bool named[DISPATCH_TYPES] = { false };
#define FRAME(number, name, message)                                                               \
    if ((number) < DISPATCH_TYPES) {                                                               \
        named[(number) % DISPATCH_TYPES] = true;                                                   \
    }
#include "proto/table/frame.def"
#undef FRAME
    for (unsigned i = 0; i < DISPATCH_TYPES; i++) {
        const struct op_row *row = dispatch_find(i);
        cr_expect_eq(row != NULL, named[i], "frame %u", i);
        if (row != NULL) {
            cr_expect(row->deadline_ms > 0 && row->deadline_ms <= LIMIT_CALL_MS);
            cr_expect(row->max_size <= LIMIT_FRAME_CLIENT);
        }
    }
    cr_expect_null(dispatch_find(FRAME_ADMIN));
    cr_expect_null(dispatch_find(FRAME_HELLO | FRAME_REPLY));
}

/* Every error that the caller did not cause must come with advice on what to do. */
Test(advice, every_error_not_caused_by_the_caller_has_advice, .timeout = 60)
{
    for (unsigned n = 1; n < ERR_COUNT; n++) {
        const enum err e = err_from_wire(n);
        if ((unsigned)e == n && err_class_of(e) != ERR_CLASS_CALLER) {
            cr_expect_not_null(appliance_advice(e), "%s", err_name(e));
        }
    }
}

Test(dispatch, key_operations_require_a_user_role_and_an_authorized_core, .timeout = 60)
{
    const unsigned types[] = { FRAME_SIGN,         FRAME_DECRYPT, FRAME_GENERATE,
                               FRAME_IMPORT,       FRAME_DESTROY, FRAME_SET_ATTRIBUTES,
                               FRAME_CREATE_PUBLIC };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        cr_expect_neq(dispatch_find(types[i])->roles, ROLES_ANYONE);
        cr_expect_eq(dispatch_find(types[i])->roles & (ROLES(PUBLIC) | ROLES_KRSO), 0);
        cr_expect_eq(dispatch_find(types[i])->state, CORE_AUTHORIZED);
    }
}

Test(admin_table, commands_are_unique_and_have_help_unless_internal, .timeout = 60)
{
    static const char *const internal_commands[] = {
        "challenge",
        "member arrival",
        "keyring batch",
        "backup progress",
        "backup read",
        "backup put",
        "backup open",
        "backup drilled",
        "audit read",
        "backup try",
        "ped load",
        "console sign-in",
        "console sign-out",
        "console passwords",
        "console login",
        "console passwd",
        "console keys",
        "app password",
        "app user",
        "app passwords",
        "app end-old",
        "status production",
        "status accept",
        "status withdraw",
        "cluster set-unseal-key",
        "cluster use-unseal-key",
    };
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    cr_expect_gt(count, 10);
    for (size_t i = 0; i < count; i++) {
        cr_expect_eq(admin_listener_find(rows[i].command), &rows[i], "%s", rows[i].command);
        bool internal = false;
        for (size_t j = 0; j < sizeof internal_commands / sizeof internal_commands[0]; j++) {
            internal = internal || strcmp(rows[i].command, internal_commands[j]) == 0;
        }
        cr_expect(rows[i].help[0] != '\0' || internal, "%s", rows[i].command);
    }
    cr_expect_null(admin_listener_find("cluster"));
    cr_expect_null(admin_listener_find(""));
}

static enum err read_text(const char *text, struct settings *s, char *error, size_t size)
{
    char path[] = "/tmp/ringkeep-conf-XXXXXX";
    const int fd = mkstemp(path);
    assert(fd >= 0);
    const ssize_t n = write(fd, text, strlen(text));
    assert(n == (ssize_t)strlen(text));
    (void)close(fd);
    const enum err e = settings_read(path, s, error, size);
    (void)unlink(path);
    return e;
}

#define MEMBER                                                                                     \
    "[member]\nname = m1\nclient = 127.0.0.1:1792\npeer = 127.0.0.1:1793\nadmin = "                \
    "127.0.0.1:1795\n"

Test(settings, defaults_fill_what_the_file_leaves_out, .timeout = 60)
{
    struct settings s;
    char error[256] = "";
    cr_assert_eq(read_text(MEMBER "[bind]\nclient = 0.0.0.0:1792\n", &s, error, sizeof error),
                 ERR_OK, "%s", error);
    cr_expect_str_eq(s.bind_client, "0.0.0.0:1792");
    cr_expect_str_eq(s.bind_peer, "127.0.0.1:1793");
    cr_expect_str_eq(s.socket, "admin.sock");
    cr_expect_eq(s.election_ms, LIMIT_ELECTION_MS);
}

Test(settings, a_host_name_is_accepted_with_an_explicit_bind_address, .timeout = 60)
{
    struct settings s;
    char error[256] = "";
    cr_expect_eq(read_text("[member]\nname = m1\nclient = m1.example:1792\npeer = "
                           "[::1]:1793\nadmin = 127.0.0.1:1795\n"
                           "[bind]\nclient = 0.0.0.0:1792\n",
                           &s, error, sizeof error),
                 ERR_OK, "%s", error);
}

Test(settings, a_host_name_other_than_localhost_binds_all_interfaces, .timeout = 60)
{
    struct settings s;
    char error[256] = "";
    cr_assert_eq(read_text("[member]\nname = m1\nclient = localhost:1792\npeer = m1.example:1793\n"
                           "admin = 127.0.0.1:1795\n",
                           &s, error, sizeof error),
                 ERR_OK, "%s", error);
    cr_expect_str_eq(s.bind_client, "127.0.0.1:1792");
    cr_expect(strcmp(s.bind_peer, "[::]:1793") == 0 || strcmp(s.bind_peer, "0.0.0.0:1793") == 0);
}

Test(settings, the_certificate_has_each_name_once, .timeout = 60)
{
    struct settings s;
    struct settings_names names;
    char error[256] = "";
    cr_assert_eq(read_text(MEMBER "[rest]\n"
                                  "names = a.example., A.example *.b.example,::1 127.0.0.1\n",
                           &s, error, sizeof error),
                 ERR_OK, "%s", error);
    cr_assert_eq(settings_names(&s, &names, error, sizeof error), ERR_OK);
    cr_expect_str_eq(names.list, "IP:127.0.0.1,DNS:a.example,DNS:*.b.example,IP:::1");
}

Test(settings, a_backup_interval_of_zero_hours_is_accepted, .timeout = 60)
{
    struct settings s;
    char error[256] = "";
    cr_expect_eq(read_text(MEMBER "[backup]\nevery_hours = 0\n", &s, error, sizeof error), ERR_OK,
                 "%s", error);
    cr_expect_eq(s.backup_every_h, 0);
}

Test(settings, invalid_files_are_refused_with_an_error_message, .timeout = 60)
{
    static const char *const bad[] = {
        "[member]\nname = m1\n",
        MEMBER "[paths]\nstoer = x\n",
        MEMBER "[raft]\nelection_ms = 100\nheartbeat_ms = 90\n",
        MEMBER "[log]\nlevel = loud\n",
        "[member]\nname = m1\nclient = nowhere\npeer = 127.0.0.1:1\nadmin = 127.0.0.1:2\n",
        "[member]\nname = m1\nclient = m1..example:1792\npeer = 127.0.0.1:1\nadmin = 127.0.0.1:2\n",
        "[member]\nname = m1\nclient = 127.0.0.1:1792\npeer = 10.0.0.256:1\nadmin = 127.0.0.1:2\n",
        MEMBER "[bind]\npeer = m1.example:1793\n",
        MEMBER "[rest]\nnames = https://keys.example\n",
        MEMBER "[rest]\nnames = a b c d e f g h i j k l m n o p\n",
        MEMBER "[rest]\ncertificate = site.crt\n",
        "[member]\nname = m1\nclient = 127.0.0.1:0\npeer = 127.0.0.1:1\nadmin = 127.0.0.1:2\n",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct settings s;
        char error[256] = "";
        cr_expect_eq(read_text(bad[i], &s, error, sizeof error), ERR_CONFIG, "file %zu", i);
        cr_expect_gt(strlen(error), 10, "file %zu", i);
    }
}

Test(settings, addresses_are_split_at_the_last_colon, .timeout = 60)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    cr_assert_eq(address_split("[::1]:1792", host, sizeof host, &port), ERR_OK);
    cr_expect_str_eq(host, "::1");
    cr_expect_eq(port, 1792);
    cr_expect_eq(address_split("x:65536", host, sizeof host, &port), ERR_CONFIG);
    cr_expect_eq(address_split(":1", host, sizeof host, &port), ERR_CONFIG);
    cr_expect_eq(address_split("x:1y", host, sizeof host, &port), ERR_CONFIG);
}

/* -- catalogue ------------------------------------------------------------------------- */

static void name(uint8_t id[ID_SIZE], unsigned n)
{
    sample_id(id, 'O', n);
    id[1] = (uint8_t)n; /* spreads the ids over the hash buckets */
}

Test(catalogue, stays_within_its_size_limit_and_evicts_the_least_recently_used, .timeout = 60)
{
    struct catalogue *c = NULL;
    uint8_t keyring[ID_SIZE], id[ID_SIZE], data[1000] = { 1 };
    struct bytes out;
    sample_id(keyring, 'K', 1);
    cr_assert_eq(catalogue_open(20000, &c), ERR_OK);
    for (unsigned i = 0; i < 100; i++) {
        name(id, i);
        cr_assert_eq(catalogue_put(c, keyring, id, 1, bytes_of(data, sizeof data), 5), ERR_OK);
        cr_expect_leq(catalogue_size(c), 20000);
        name(id, 0);
        cr_expect_eq(catalogue_get(c, keyring, id, 1, 5, &out), ERR_OK, "used all the time, at %u",
                     i);
    }
    name(id, 50);
    cr_expect_eq(catalogue_get(c, keyring, id, 1, 5, &out), ERR_NOTFOUND);
    name(id, 99);
    cr_expect_eq(catalogue_get(c, keyring, id, 1, 5, &out), ERR_OK);
    cr_expect_eq(out.size, sizeof data);
    cr_expect_eq(catalogue_put(c, keyring, id, 1, bytes_of(data, 30000), 5), ERR_TOO_LARGE);
    catalogue_close(c);
}

Test(catalogue,
     an_entry_matches_one_generation_and_is_dropped_with_its_keyring_or_when_idle,
     .timeout = 60)
{
    struct catalogue *c = NULL;
    uint8_t one[ID_SIZE], two[ID_SIZE], id[ID_SIZE];
    struct bytes out;
    sample_id(one, 'K', 1);
    sample_id(two, 'K', 2);
    name(id, 1);
    cr_assert_eq(catalogue_open(20000, &c), ERR_OK);
    cr_assert_eq(catalogue_put(c, one, id, 1, bytes_of_text("a"), 5), ERR_OK);
    cr_assert_eq(catalogue_put(c, two, id, 1, bytes_of_text("b"), 5), ERR_OK);
    cr_assert_eq(catalogue_put(c, one, id, 2, bytes_of_text("aa"), 5), ERR_OK);
    cr_expect_eq(c->count, 2);
    cr_expect_eq(catalogue_get(c, one, id, 1, 5, &out), ERR_NOTFOUND);
    cr_expect_eq(catalogue_get(c, one, id, 2, 5, &out), ERR_OK);
    catalogue_drop_keyring(c, one);
    cr_expect_eq(catalogue_get(c, one, id, 2, 5, &out), ERR_NOTFOUND);
    cr_expect_eq(catalogue_get(c, two, id, 1, 5, &out), ERR_OK);
    catalogue_sweep(c, 5 + LIMIT_CATALOGUE_IDLE_S * 1000u);
    cr_expect_eq(c->count, 1);
    catalogue_sweep(c, 6 + LIMIT_CATALOGUE_IDLE_S * 1000u);
    cr_expect_eq(c->count, 0);
    cr_expect_eq(catalogue_size(c), 0);
    catalogue_close(c);
}

/* -- sessions ------------------------------------------------------------------------------ */

static unsigned closes;
static enum err count_close(
    void *impl, const struct core_request *q, unsigned ms, core_reply_cb cb, void *arg)
{
    (void)impl, (void)ms, (void)cb, (void)arg;
    closes += q->command == CORE_CLOSE ? 1 : 0;
    return ERR_BUSY;
}

Test(sessions, sessions_are_limited_per_connection_and_close_their_core_handles, .timeout = 60)
{
    const struct core core = { count_close, NULL };
    struct catalogue *c = NULL;
    struct sessions *s = NULL;
    struct session_table table = { 0 };
    struct bytes out;
    uint8_t keyring[ID_SIZE], object[ID_SIZE];
    uint64_t id = 0, first = 0;
    sample_id(keyring, 'K', 1);
    name(object, 1);
    cr_assert_eq(catalogue_open(20000, &c), ERR_OK);
    cr_assert_eq(sessions_open(&core, random_system(), c, &s), ERR_OK);
    for (unsigned i = 0; i < LIMIT_SESSIONS_PER_CONNECTION; i++) {
        cr_assert_eq(sessions_add(s, &table, keyring, i + 1, i == 0 ? ROLE_KRCO : ROLE_PUBLIC,
                                  i == 0 ? &first : &id),
                     ERR_OK);
    }
    cr_expect_eq(sessions_add(s, &table, keyring, 9999, ROLE_KRCO, &id), ERR_FULL);
    cr_expect_eq(closes, 1, "the handle that found no room");
    cr_assert_eq(catalogue_put(c, keyring, object, 1, bytes_of_text("a"), 5), ERR_OK);
    cr_expect_eq(sessions_find(&table, first)->handle, 1);
    sessions_end(s, &table, first);
    cr_expect_null(sessions_find(&table, first));
    cr_expect_eq(catalogue_get(c, keyring, object, 1, 5, &out), ERR_NOTFOUND, "last login gone");
    sessions_end_all(s, &table);
    cr_expect_eq(closes, 1 + LIMIT_SESSIONS_PER_CONNECTION);
    cr_expect_eq(sessions_count(s), 0);
    sessions_close(s);
    catalogue_close(c);
}

/* -- login queue -- */

struct turn {
    struct logins_turn t;
    unsigned calls;
    enum err last;
};
static void on_turn(void *arg, enum err e)
{
    struct turn *t = arg;
    t->calls++;
    t->last = e;
}
static void set_turn(struct turn *t, unsigned keyring, unsigned role)
{
    memset(t, 0, sizeof *t);
    sample_id(t->t.keyring_id, 'K', keyring);
    t->t.role = role;
    t->t.deadline_ms = 100;
    t->t.cb = on_turn;
    t->t.arg = t;
}

Test(logins, logins_of_one_role_run_one_at_a_time_in_order, .timeout = 60)
{
    struct logins *l = NULL;
    struct turn a, b, c, other;
    set_turn(&a, 1, 6);
    set_turn(&b, 1, 6);
    set_turn(&c, 1, 6);
    set_turn(&other, 1, 5);
    cr_assert_eq(logins_open(&l), ERR_OK);
    cr_assert_eq(logins_enter(l, &a.t), ERR_OK);
    cr_assert_eq(logins_enter(l, &b.t), ERR_OK);
    cr_assert_eq(logins_enter(l, &c.t), ERR_OK);
    cr_assert_eq(logins_enter(l, &other.t), ERR_OK);
    cr_expect_eq(a.calls, 1);
    cr_expect_eq(b.calls, 0);
    cr_expect_eq(other.calls, 1, "another role does not wait");
    logins_leave(l, &a.t);
    cr_expect_eq(b.calls, 1);
    cr_expect_eq(c.calls, 0);
    logins_sweep(l, 100);
    cr_expect_eq(c.last, ERR_TIMEOUT);
    logins_leave(l, &b.t);
    cr_expect_eq(c.calls, 1);
    logins_leave(l, &other.t);
    cr_expect_eq(logins_waiting(l), 0);
    logins_close(l);
}

Test(logins, the_queue_is_bounded, .timeout = 60)
{
    static struct turn turns[LIMIT_LOGIN_WAITING + 2];
    struct logins *l = NULL;
    cr_assert_eq(logins_open(&l), ERR_OK);
    for (unsigned i = 0; i < LIMIT_LOGIN_WAITING + 2; i++) {
        set_turn(&turns[i], 1, 6);
        cr_expect_eq(logins_enter(l, &turns[i].t), i <= LIMIT_LOGIN_WAITING ? ERR_OK : ERR_BUSY);
    }
    for (unsigned i = 0; i <= LIMIT_LOGIN_WAITING; i++) {
        cr_expect_eq(turns[i].calls, 1);
        logins_leave(l, &turns[i].t);
    }
    logins_close(l);
}

Test(poison, three_worker_crashes_pause_the_responsible_client_for_a_minute, .timeout = 60)
{
    static struct poison p;
    uint8_t bad[32] = { 1 }, good[32] = { 2 };
    poison_note(&p, bad, 1, 1000);
    poison_note(&p, bad, 2, 2000);
    cr_expect_not(poison_paused(&p, bad, 2000));
    poison_note(&p, bad, 3, 3000);
    cr_expect(poison_paused(&p, bad, 3000));
    cr_expect_not(poison_paused(&p, good, 3000));
    cr_expect_not(poison_paused(&p, bad, 1001 + LIMIT_QUARANTINE_MS));
}

/* One worker crash fails all of a client's pending calls, and must not lock that client out. */
Test(poison, one_worker_crash_with_many_pending_calls_counts_once, .timeout = 60)
{
    static struct poison p;
    const uint8_t busy[32] = { 1 };
    for (unsigned call = 0; call < 12; call++) {
        poison_note(&p, busy, 1, 1000);
    }
    cr_expect_not(poison_paused(&p, busy, 1000));
    for (uint64_t death = 2; death <= POISON_DEATHS; death++) {
        poison_note(&p, busy, death, 1000 + death);
    }
    cr_expect(poison_paused(&p, busy, 2000));
}
