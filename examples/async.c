/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps 64 signatures in flight from one thread, using callbacks: submit until the queue is full,
 * poll, repeat. The key is a session object, which the application holds as a blob. */
#include "common.h"

struct work {
    struct ringkeep_queue *queue;
    struct ringkeep_use use;
    unsigned char digest[32], blob[4096];
    size_t submitted, done, failed, wanted;
};

static bool keep_blob(void *arg, const struct ringkeep_object *object)
{
    struct work *w = arg;
    if (w->use.key.blob == NULL && object->blob_size > 0 &&
        object->blob_size <= sizeof w->blob) { /* the private key comes first */
        memcpy(w->blob, object->blob, object->blob_size);
        w->use.key.blob = w->blob;
        w->use.key.blob_size = object->blob_size;
    }
    return true;
}

static void on_signed(void *arg, const struct ringkeep_result *result)
{
    struct work *w = arg;
    w->done++;
    w->failed += result->error != RINGKEEP_OK || result->size != 64;
}

static void submit(struct work *w)
{
    while (w->submitted < w->wanted) {
        const int error = ringkeep_queue_operate(w->queue, &w->use, on_signed, w);
        if (error == RINGKEEP_ERR_BUSY) {
            return;
        }
        if (error != RINGKEEP_OK) {
            give_up("submitting", error);
        }
        w->submitted++;
    }
}

int main(int argc, char **argv)
{
    static struct work w;
    unsigned char keyring[16];
    struct ringkeep_client *c = begin(argc, argv, keyring);
    w.wanted = argc > 3 ? strtoul(argv[3], NULL, 10) : 1000;
    make_key(c, keyring, false, keep_blob, &w);
    w.use.operation = RINGKEEP_SIGN;
    w.use.mechanism = CKM_ECDSA;
    w.use.data = w.digest;
    w.use.data_size = sizeof w.digest;

    const int error = ringkeep_queue_open(c, keyring, 64, 0, &w.queue);
    if (error != RINGKEEP_OK) {
        give_up("queue", error);
    }
    while (w.done < w.wanted) {
        submit(&w);
        ringkeep_queue_poll(w.queue, 1000);
    }
    ringkeep_queue_close(w.queue);
    printf("signed %zu, failed %zu\n", w.done, w.failed);
    ringkeep_close(c);
    return w.failed == 0 ? 0 : 1;
}
