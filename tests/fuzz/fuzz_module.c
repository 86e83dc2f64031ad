/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the host interface of functionality modules: imports with arbitrary arguments, the
 * messages of a hostile module process as a real worker serves them, and the signed file. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/module/imports.h"
#include "hsm-sim/core/worker/module_internal.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct module_pool *pool;
static struct module_call call;
static struct module_packet packet;

static void set_up(void)
{
    static struct buf blob[2], attributes[2];
    worker_fixture_open(&fixture);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, attributes);
    fuzz_must(module_pool_open(fixture.worker, -1, (struct module_replies){ 0 }, &pool) == ERR_OK,
              "the pool opens");
    call.request = (struct core_request){ .handle = FIXTURE_USER,
                                          .section = { buf_bytes(&blob[1]), buf_bytes(&blob[0]) } };
}

static void serve(struct module_message *m)
{
    call.error = ERR_OK;
    *m = module_call_serve(pool, &call, m);
    fuzz_must(m->data.size <= LIMIT_MODULE_DATA, "an answer fits its message");
}

static void run_imports(struct fuzz_input in)
{
    static uint8_t memory[2 * LIMIT_MODULE_DATA];
    static struct module_run run = { .ask = serve, .memory = { memory, sizeof memory } };
    struct module_message m = { .number = LIMIT_MODULE_DATA, .data = bytes_of(in.at, in.left) };
    bool going = true;
    module_run_begin(&run, &m);
    while (going && in.left > 0) {
        uint32_t arguments[INTERPRETER_ARGUMENTS];
        const int import = fuzz_u8(&in) % MODULE_IMPORTS;
        int64_t result = 0;
        for (unsigned i = 0; i < INTERPRETER_ARGUMENTS; i++) {
            arguments[i] = (uint32_t)(int16_t)fuzz_u16(&in);
        }
        going = module_import_call(&run, import, arguments, &result);
    }
    module_run_end(&run, &packet);
    struct bytes rest = bytes_of(packet.data, packet.size);
    fuzz_must(module_message_next(&rest, &m) && going == (m.kind != MODULE_FAILED),
              "the worker can read every result");
    module_packet_wipe(&packet);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes rest = bytes_of(data, size);
    struct module_message m;
    struct module_file file;
    if (pool == NULL) {
        set_up();
    }
    (void)module_file_verify(rest, &file);
    run_imports(fuzz_open(data, size));
    while (module_message_next(&rest, &m)) {
        if (m.kind >= MODULE_SIGN) {
            serve(&m);
        }
    }
    return 0;
}

void fuzz_seeds(void)
{
    struct module_entry e = { .loaded = 1 };
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    module_manifest_init(&e.manifest, bytes_of_text("name"), bytes_of(e.publisher, 8));
    fuzz_seed("file", bytes_of(&e, sizeof e));
    fuzz_seed("import", bytes_of("\x0b\0\0\x44\x10\0\0\0\0\0\0\x20\0\0\1\x40\0", 17));
    for (unsigned kind = 0; kind < MODULE_KINDS; kind++) {
        const struct module_message m = { .kind = (uint8_t)kind,
                                          .number = 8,
                                          .wide = CKM_ECDSA,
                                          .data = bytes_of(e.manifest.hash, DIGEST_SIZE) };
        module_packet_put(&packet, &m);
    }
    fuzz_seed("messages", bytes_of(packet.data, packet.size));
}
