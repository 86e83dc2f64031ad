/* SPDX-License-Identifier: Apache-2.0 */
/* Searches through libringkeep and the PKCS#11 module, for tests/e2e/keys/search_index.sh and
 * bench/index_scale.sh.
 *
 * index_client CONF KEYRING PIN_FILE WHAT ARGUMENT
 *   fill COUNT     makes P-256 pairs; pair N has the label "label-of-key-N" and the id "id-N"
 *   churn COUNT    renames, copies and destroys some of the first COUNT pairs
 *   agree MODULE   every filtered search gives what the full list gives, and uses the index
 *   follow MODULE  the module's partial table follows changes that another client makes
 *   sign LABEL     finds the private key and signs */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <p11-kit/pkcs11.h>

#include "client/link/internal.h"
#include "proto/key/template.h"
#include "tests/lib/fixture/client.h"

enum { THREADS = 64, MAX_FOUND = 2048, NAME = 32 };

static struct client_fixture fixture;
static const char *pin_file;
static CK_FUNCTION_LIST_PTR p11;
static CK_SESSION_HANDLE session;

#define MUST(condition) must((condition), #condition, __LINE__)
static void must(bool holds, const char *what, int line)
{
    if (!holds) {
        (void)fprintf(stderr, "line %d: %s (%s)\n", line, what, ringkeep_last_text());
        exit(1);
    }
}

/* A search filter. An empty label or id, and the class CKO_DATA, match everything. */
struct query {
    CK_ULONG class;
    char label[NAME], id[NAME];
};
struct found {
    size_t count;
    struct {
        uint64_t handle;
        uint8_t object_id[16];
        struct query is;
    } row[MAX_FOUND];
};

static struct query query_of(CK_ULONG class, unsigned n)
{
    struct query q = { .class = class };
    (void)snprintf(q.label, NAME, "label-of-key-%u", n);
    (void)snprintf(q.id, NAME, "id-%u", n);
    return q;
}

static void template_of(const struct query *q, struct buf *out)
{
    MUST(q->class == CKO_DATA || template_put_u64(out, CKA_CLASS, q->class) == ERR_OK);
    MUST(q->label[0] == 0 || template_put(out, CKA_LABEL, bytes_of_text(q->label)) == ERR_OK);
    MUST(q->id[0] == 0 || template_put(out, CKA_ID, bytes_of_text(q->id)) == ERR_OK);
}

static void text_of(struct bytes list, uint32_t type, char out[NAME])
{
    struct bytes value = { NULL, 0 };
    memset(out, 0, NAME);
    if (template_get(list, type, &value) == ERR_OK && value.size > 0 && value.size < NAME) {
        memcpy(out, value.data, value.size);
    }
}

static bool note(void *arg, const struct ringkeep_object *o)
{
    struct found *f = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    uint64_t class = 0;
    if (f == NULL) {
        return true;
    }
    MUST(f->count < MAX_FOUND && template_get_u64(list, CKA_CLASS, &class) == ERR_OK);
    f->row[f->count].handle = o->handle;
    memcpy(f->row[f->count].object_id, o->object_id, 16);
    f->row[f->count].is.class = class;
    text_of(list, CKA_LABEL, f->row[f->count].is.label);
    text_of(list, CKA_ID, f->row[f->count++].is.id);
    return true;
}

static const struct found *matching(struct query q)
{
    static struct found f;
    BUF_SCOPED list = { 0 };
    template_of(&q, &list);
    f.count = 0;
    MUST(ringkeep_find_matching(fixture.client, fixture.keyring_id, list.data, list.size, note,
                                &f) == 0);
    return &f;
}

/* -- writing --------------------------------------------------------------------------------- */

static atomic_uint next_pair;

static void *fill_some(void *count)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    for (unsigned n = next_pair++; n < *(const unsigned *)count; n = next_pair++) {
        BUF_SCOPED private = { 0 };
        BUF_SCOPED public = { 0 };
        const struct query q = query_of(CKO_DATA, n);
        template_of(&q, &private);
        template_of(&q, &public);
        MUST(template_put(&public, CKA_EC_PARAMS, bytes_of(p256, sizeof p256)) == ERR_OK);
        MUST(ringkeep_generate(fixture.client, fixture.keyring_id, CKM_EC_KEY_PAIR_GEN,
                               private.data, private.size, public.data, public.size, true, note,
                               NULL) == 0);
    }
    return NULL;
}

static void fill(unsigned count)
{
    pthread_t threads[THREADS];
    for (unsigned i = 0; i < THREADS; i++) {
        MUST(pthread_create(&threads[i], NULL, fill_some, &count) == 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
}

static const uint8_t *the_one(struct query q)
{
    const struct found *f = matching(q);
    MUST(f->count == 1);
    return f->row[0].object_id;
}

static void set_text(struct query of, uint32_t type, const char *text)
{
    BUF_SCOPED list = { 0 };
    MUST(template_put(&list, type, bytes_of_text(text)) == ERR_OK);
    MUST(ringkeep_set_attributes(fixture.client, fixture.keyring_id, the_one(of), list.data,
                                 list.size, note, NULL) == 0);
}

static void destroy(struct query q)
{
    MUST(ringkeep_destroy(fixture.client, fixture.keyring_id, the_one(q)) == 0);
}

static void copy(struct query q)
{
    BUF_SCOPED list = { 0 };
    const struct ringkeep_key key = { .object_id = the_one(q) };
    MUST(template_put(&list, CKA_LABEL, bytes_of_text("label-of-copy")) == ERR_OK);
    MUST(ringkeep_copy(fixture.client, fixture.keyring_id, &key, list.data, list.size, true, note,
                       NULL) == 0);
}

static void churn(unsigned count)
{
    for (unsigned n = 0; n < count; n++) {
        const struct query q = query_of(n % 2 == 0 ? CKO_PRIVATE_KEY : CKO_PUBLIC_KEY, n);
        switch (n % 5) {
            case 0: set_text(q, CKA_LABEL, "label-of-many"); break;
            case 1: set_text(q, CKA_ID, "id-of-many"); break;
            case 2: set_text(q, CKA_LABEL, ""); break;
            case 3: copy(q); break;
            default: destroy(q); break;
        }
    }
}

/* -- the module ------------------------------------------------------------------------------ */

static void open_module(const char *path, const char *keyring)
{
    CK_RV (*list)(CK_FUNCTION_LIST_PTR_PTR) = NULL;
    CK_SLOT_ID slots[16];
    CK_ULONG count = 16;
    CK_TOKEN_INFO info;
    char pin[256] = "";
    void *module = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    FILE *file = fopen(pin_file, "r");
    MUST(module != NULL && file != NULL && fgets(pin, sizeof pin, file) != NULL);
    (void)fclose(file);
    *(void **)&list = dlsym(module, "C_GetFunctionList");
    MUST(list != NULL && list(&p11) == CKR_OK && p11->C_Initialize(NULL) == CKR_OK);
    MUST(p11->C_GetSlotList(CK_TRUE, slots, &count) == CKR_OK);
    for (CK_ULONG i = 0; i < count && session == 0; i++) {
        MUST(p11->C_GetTokenInfo(slots[i], &info) == CKR_OK);
        if (memcmp(info.label, keyring, strlen(keyring)) == 0) {
            MUST(p11->C_OpenSession(slots[i], CKF_SERIAL_SESSION, NULL, NULL, &session) == CKR_OK);
        }
    }
    MUST(p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strcspn(pin, "\n")) == CKR_OK);
}

static CK_ULONG module_search(struct query q, CK_OBJECT_HANDLE out[MAX_FOUND])
{
    CK_ATTRIBUTE list[3];
    CK_ULONG size = 0, count = 0;
    if (q.class != CKO_DATA) {
        list[size++] = (CK_ATTRIBUTE){ CKA_CLASS, &q.class, sizeof q.class };
    }
    if (q.label[0] != 0) {
        list[size++] = (CK_ATTRIBUTE){ CKA_LABEL, q.label, strlen(q.label) };
    }
    if (q.id[0] != 0) {
        list[size++] = (CK_ATTRIBUTE){ CKA_ID, q.id, strlen(q.id) };
    }
    MUST(p11->C_FindObjectsInit(session, list, size) == CKR_OK);
    MUST(p11->C_FindObjects(session, out, MAX_FOUND, &count) == CKR_OK);
    MUST(p11->C_FindObjectsFinal(session) == CKR_OK);
    return count;
}

/* Returns an object's label through the PKCS#11 module, or "" if the handle is invalid. */
static const char *module_label(CK_OBJECT_HANDLE handle)
{
    static char label[NAME];
    CK_ATTRIBUTE a = { CKA_LABEL, memset(label, 0, NAME), NAME - 1 };
    const CK_RV rv = p11->C_GetAttributeValue(session, handle, &a, 1);
    MUST(rv == CKR_OK || rv == CKR_OBJECT_HANDLE_INVALID);
    return label;
}

/* -- comparing ------------------------------------------------------------------------------- */

static struct found all;

static void agree_on(struct query q)
{
    static CK_OBJECT_HANDLE handles[MAX_FOUND];
    size_t count = 0;
    if (q.class == CKO_DATA && q.label[0] == 0 && q.id[0] == 0) {
        return; /* no filter */
    }
    const struct found *f = matching(q);
    MUST(module_search(q, handles) == f->count);
    for (size_t i = 0; i < all.count; i++) {
        const struct query *is = &all.row[i].is;
        if ((q.class == CKO_DATA || q.class == is->class) &&
            (q.label[0] == 0 || strcmp(q.label, is->label) == 0) &&
            (q.id[0] == 0 || strcmp(q.id, is->id) == 0)) {
            MUST(count < f->count && f->row[count].handle == all.row[i].handle);
            MUST(handles[count++] == all.row[i].handle);
        }
    }
    MUST(count == f->count);
}

static void agree(void)
{
    static struct found listed, one;
    struct client_catalogue *answer = NULL;
    BUF_SCOPED list = { 0 };
    MUST(template_put(&list, CKA_LABEL, bytes_of_text("none")) == ERR_OK);
    const struct ringkeep_filter filter = { .attributes = list.data, .attributes_size = list.size };
    MUST(ringkeep_look_up(fixture.client, fixture.keyring_id, &filter, &answer) == 0);
    ringkeep_check_end(answer);
    MUST(ringkeep_find(fixture.client, fixture.keyring_id, note, &all) == 0 && all.count > 0);
    MUST(ringkeep_list(fixture.client, fixture.keyring_id, false, note, &listed) == 0);
    MUST(memcmp(&all, &listed, sizeof all) == 0);
    for (size_t i = 0; i < all.count; i++) {
        /* Alternates filters: class, label and id; class and label; class and id; an original
         * label. */
        struct query q = i % 4 == 3 ? query_of(CKO_DATA, (unsigned)i / 4) : all.row[i].is;
        if (i % 4 != 0) {
            (i % 4 == 2 ? q.label : q.id)[0] = 0;
        }
        agree_on(q);
        one.count = 0;
        MUST(ringkeep_find_object(fixture.client, fixture.keyring_id, all.row[i].object_id, note,
                                  &one) == 0);
        MUST(one.count == 1 && one.row[0].handle == all.row[i].handle);
    }
    agree_on((struct query){ .label = "label-of-many" });
    agree_on((struct query){ .id = "id-of-many" });
    agree_on((struct query){ .class = CKO_PRIVATE_KEY });
    printf("%zu objects\n", all.count);
}

/* Checks that the module sees another client's rename and destroy. Uses pairs first to first +
 * 2. */
static void follow(unsigned first)
{
    static CK_OBJECT_HANDLE renamed[MAX_FOUND], destroyed[MAX_FOUND], other[MAX_FOUND];
    const struct query a = query_of(CKO_PRIVATE_KEY, first),
                       b = query_of(CKO_PRIVATE_KEY, first + 1),
                       c = query_of(CKO_PRIVATE_KEY, first + 2);
    MUST(strcmp(module_label(matching(c)->row[0].handle), c.label) ==
         0); /* a handle that the module has not seen yet */
    MUST(module_search(a, renamed) == 1 && module_search(b, destroyed) == 1);
    set_text(a, CKA_LABEL, "label-of-follower");
    destroy(b);
    MUST(module_search(c, other) == 1);
    MUST(strcmp(module_label(renamed[0]), "label-of-follower") == 0);
    MUST(module_label(destroyed[0])[0] == 0 && module_label(1000000)[0] == 0);
    MUST(module_search(a, other) == 0 && module_search(b, other) == 0);
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        return 2;
    }
    const char *what = argv[4];
    const unsigned count = (unsigned)strtoul(argv[5], NULL, 10);
    pin_file = argv[3];
    MUST(client_fixture_open(&fixture, argv[1], argv[2], pin_file) == 0);
    if (strcmp(what, "agree") == 0 || strcmp(what, "follow") == 0) {
        MUST(setenv("RINGKEEP_CONF", argv[1], 1) == 0);
        open_module(argv[5], argv[2]);
    }
    if (strcmp(what, "fill") == 0) {
        fill(count);
    } else if (strcmp(what, "churn") == 0) {
        churn(count);
    } else if (strcmp(what, "agree") == 0) {
        agree();
    } else if (strcmp(what, "follow") == 0) {
        static CK_OBJECT_HANDLE handles[MAX_FOUND];
        follow(50);
        MUST(module_search((struct query){ .class = CKO_DATA }, handles) >
             0); /* lists everything */
        follow(53);
    } else {
        struct query q = { .class = CKO_PRIVATE_KEY };
        (void)snprintf(q.label, NAME, "%s", argv[5]);
        MUST(strcmp(what, "sign") == 0 && client_fixture_sign(&fixture, the_one(q)) == 0);
    }
    MUST(p11 == NULL || p11->C_Finalize(NULL) == CKR_OK);
    ringkeep_close(fixture.client);
    return 0;
}
