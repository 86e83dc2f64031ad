/* SPDX-License-Identifier: Apache-2.0 */
/* Rotates a key in transactions: a record names the newest of several AES keys.
 *
 * transaction_client CONF SLOT PIN_FILE NAME MODE
 *   rules    checks what client/transaction.h promises, with a second client beside the first
 *   rotate   rotates once, and prints how many versions there are and how often it built the change
 *   pause    the same, but prints its member's name before the first commit, and waits for a line
 *   deaf     the same as rotate, but the reply to the first commit is lost
 *   watch    encrypts with the newest version and decrypts older data, until its input ends */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "client/ha/group.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kind.h"

static struct record_store own, other;
static const char *name;

#define EXPECT(result, wanted) expect((int)(result), (int)(wanted), __LINE__)
#define MUST(result) EXPECT(result, 0)
static void expect(int result, int wanted, int line)
{
    if (result != wanted) {
        (void)printf("line %d: %d (%s), not %d; %s\n", line, result, ringkeep_error_text(result),
                     wanted, ringkeep_last_text());
        exit(1);
    }
}

static struct record_store open_store(char **argv)
{
    static struct ringkeep_slot slots[16];
    struct record_store s = { 0 };
    uint8_t pin[LIMIT_PASSWORD];
    const char *text = NULL;
    size_t size = 0, count = 0;
    FD_SCOPED fd = open(argv[3], O_RDONLY | O_CLOEXEC);
    MUST(file_read(fd, pin, sizeof pin, &size));
    MUST(ringkeep_open(argv[1], &s.client, &text));
    MUST(ringkeep_slots(s.client, slots, 16, &count));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(slots[i].label, argv[2]) == 0) {
            s.keyring_id = slots[i].keyring_id;
        }
    }
    MUST(s.keyring_id == NULL);
    MUST(ringkeep_login(s.client, s.keyring_id, RINGKEEP_ROLE_KRCO, pin, size));
    return s;
}

static const uint8_t *id_of(uint8_t version)
{
    static uint8_t ids[UINT8_MAX + 1][ID_SIZE];
    stored_record_id(bytes_of_text("version"), bytes_of_text(name), ids[version]);
    ids[version][ID_SIZE - 1] = version;
    return ids[version];
}

static enum err find(const struct record_store *s, uint8_t version)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    return record_find(s, id_of(version), RINGKEEP_LINEARIZABLE, &attributes, &o);
}

static uint8_t newest(const struct record_store *s, struct ringkeep_record *record)
{
    BUF_SCOPED value = { 0 };
    *record = (struct ringkeep_record){ "test", name, 0 };
    const int e = ringkeep_record_get(s->client, s->keyring_id, record, RINGKEEP_LINEARIZABLE,
                                      (struct ringkeep_data *)&value);
    if (e == ERR_NOTFOUND) {
        return 0;
    }
    MUST(e);
    return value.data[0];
}

static enum err relabel(const struct record_store *s, uint8_t version)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, CKA_LABEL, bytes_of_text(name)));
    return (enum err)ringkeep_set_attributes(s->client, s->keyring_id, id_of(version), list.data,
                                             list.size, NULL, NULL);
}

/* -- a rotation -- */

struct rotation {
    const struct record_store *store;
    enum err (*then)(struct rotation *r); /* runs at the end of the first build */
    enum transaction_excess if_large;
    struct ringkeep_record record;
    uint8_t version;
    unsigned builds, marks;
};

static enum err generate(struct rotation *r)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put_u64(&list, CKA_VALUE_LEN, 32));
    TRY(template_put_bool(&list, CKA_ENCRYPT, true));
    TRY(template_put_bool(&list, CKA_DECRYPT, true));
    const struct ringkeep_keygen_params aes = {
        CKM_AES_KEY_GEN, list.data, list.size, NULL, 0, true
    };
    return record_generate(r->store, &r->record, &aes, id_of(r->version), id_of(r->version));
}

static enum err build(void *arg)
{
    struct rotation *r = arg;
    const struct record_store *s = r->store;
    r->builds++;
    /* The record comes first, so that a reader would notice single writes. */
    TRY((enum err)ringkeep_record_put(s->client, s->keyring_id, &r->record, &r->version, 1));
    TRY(generate(r));
    TRY(relabel(s, r->version));
    return r->then != NULL && r->builds == 1 ? r->then(r) : ERR_OK;
}

static enum err mark(void *arg)
{
    ((struct rotation *)arg)->marks++;
    return ERR_OK;
}

static enum err rotate(struct rotation *r)
{
    struct ringkeep_record stored;
    r->version = (uint8_t)(newest(r->store, &r->record) + 1);
    TRY(transaction_run(&(struct transaction){ .store = *r->store,
                                               .build = build,
                                               .mark = mark,
                                               .arg = r,
                                               .record = &r->record,
                                               .if_large = r->if_large }));
    EXPECT(newest(r->store, &stored), r->version);
    MUST(stored.revision != r->record.revision);
    return find(r->store, r->version);
}
#define ROTATE(...) rotate(&(struct rotation){ .store = __VA_ARGS__ })

/* -- what happens before the commit -- */

static enum err look(struct rotation *r)
{
    MUST(find(&own, r->version));
    EXPECT(ringkeep_record_put(own.client, own.keyring_id, &r->record, "", 0), ERR_CONFLICT);
    EXPECT(generate(r), ERR_EXISTS);
    STAGING_SUSPENDED();
    EXPECT(find(&other, r->version), ERR_NOTFOUND);
    return ERR_OK;
}

static enum err trim(struct rotation *r)
{
    TRY(record_destroy(&own, &r->record, id_of(1)));
    EXPECT(find(&own, 1), ERR_NOTFOUND);
    return ERR_OK;
}

static enum err give_up(struct rotation *r)
{
    MUST(trim(r));
    return ERR_USAGE;
}

static void rotate_meanwhile(void)
{
    STAGING_SUSPENDED();
    MUST(ROTATE(&other));
}

static enum err lose_race(struct rotation *r)
{
    MUST(trim(r));
    rotate_meanwhile();
    /* The staging member may be a follower, which learns of the other rotation a moment later. */
    enum err e = generate(r);
    for (unsigned waits = 0; waits < 200 && e == ERR_EXISTS; waits++) {
        (void)poll(NULL, 0, 50);
        e = generate(r);
    }
    EXPECT(e, ERR_CONFLICT);
    return ERR_OK;
}

static enum err depend(struct rotation *r)
{
    (void)r;
    EXPECT(transaction_require(&own, id_of(1), false), ERR_CONFLICT);
    MUST(transaction_require(&own, id_of(2), true));
    STAGING_SUSPENDED();
    MUST(relabel(&other, 2));
    return ERR_OK;
}

static enum err overflow(struct rotation *r)
{
    static const uint8_t filler[RINGKEEP_RECORD_MAX];
    char text[16];
    for (unsigned i = 0; i <= LIMIT_COMMAND / sizeof filler; i++) {
        (void)snprintf(text, sizeof text, "%u", i);
        TRY((enum err)ringkeep_record_put(r->store->client, r->store->keyring_id,
                                          &(struct ringkeep_record){ "filler", text, 0 }, filler,
                                          sizeof filler));
    }
    return ERR_OK;
}

static enum err wait_for_script(struct rotation *r)
{
    const struct client_staging *s = client_staging_of(r->store->client, r->store->keyring_id);
    (void)puts(s->client->members[s->conn->member].name);
    MUST(getchar() == EOF);
    return ERR_OK;
}

static enum err stop_listening(struct rotation *r)
{
    MUST(shutdown(client_staging_of(r->store->client, r->store->keyring_id)->conn->fd, SHUT_RD));
    return ERR_OK;
}

/* -- the modes -- */

static void check_rules(void)
{
    struct rotation large = { .store = &own, .then = overflow, .if_large = TRANSACTION_SINGLY };
    MUST(ROTATE(&own, .then = look));
    EXPECT(ROTATE(&own, .then = give_up), ERR_USAGE);
    EXPECT(find(&other, 2), ERR_NOTFOUND);
    EXPECT(ROTATE(&own, .then = lose_race), ERR_CONFLICT);
    EXPECT(ROTATE(&own, .then = depend), ERR_CONFLICT);
    EXPECT(ROTATE(&own, .then = overflow, .if_large = TRANSACTION_DIVIDE), ERR_TOO_LARGE);
    EXPECT(ROTATE(&own, .then = overflow), ERR_TOO_LARGE);
    MUST(strstr(ringkeep_last_text(), "none of it was stored") == NULL);
    EXPECT(find(&other, 3), ERR_NOTFOUND);
    MUST(find(&other, 1));
    MUST(ROTATE(&own, .then = trim));
    EXPECT(find(&other, 1), ERR_NOTFOUND);
    MUST(rotate(&large));
    EXPECT(large.marks, 1);
    EXPECT(large.version, 4);
}

static void use(enum ringkeep_operation operation, uint8_t version, const void *in, uint8_t *out)
{
    const struct ringkeep_key key = { .object_id = id_of(version) };
    size_t size = 16;
    MUST(ringkeep_operate(own.client, own.keyring_id, operation, &key, CKM_AES_ECB, NULL, 0, in, 16,
                          NULL, 0, out, &size));
}

static void watch(void)
{
    static const char plain[] = "sixteen letters.";
    uint8_t encrypted[UINT8_MAX + 1][16], back[16], seen = 0;
    struct ringkeep_record record;
    do {
        for (const uint8_t version = newest(&own, &record); seen < version; seen++) {
            use(RINGKEEP_ENCRYPT, (uint8_t)(seen + 1), plain, encrypted[seen]);
            (void)printf("%u\n", seen + 1u);
        }
        for (uint8_t i = 0; i < seen; i++) {
            use(RINGKEEP_DECRYPT, (uint8_t)(i + 1), encrypted[i], back);
            MUST(memcmp(back, plain, sizeof back));
        }
    } while (poll(&(struct pollfd){ .events = POLLIN }, 1, 20) == 0);
}

int main(int argc, char **argv)
{
    struct rotation r = { .store = &own };
    EXPECT(argc, 6);
    (void)alarm(300);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    name = argv[4];
    own = open_store(argv);
    if (strcmp(argv[5], "rules") == 0) {
        other = open_store(argv);
        check_rules();
        ringkeep_close(other.client);
    } else if (strcmp(argv[5], "watch") == 0) {
        watch();
    } else {
        if (strcmp(argv[5], "rotate") != 0) {
            r.then = strcmp(argv[5], "pause") == 0 ? wait_for_script : stop_listening;
        }
        MUST(rotate(&r));
        (void)printf("version=%u marks=%u builds=%u\n", r.version, r.marks, r.builds);
    }
    ringkeep_close(own.client);
    return 0;
}
