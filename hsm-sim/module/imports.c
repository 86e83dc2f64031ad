/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the imports. Each takes its arguments in the order of client/sdk/ringkeep_fm.h. */
#include "hsm-sim/module/imports.h"
#include "hsm-sim/limits.h"

#include <string.h>

static bool has_failed(const struct module_run *run)
{
    return run->result.kind == MODULE_FAILED;
}

static void drop(struct bytes *kept, uint8_t *buffer)
{
    if (kept->data == buffer) {
        bytes_wipe(buffer, kept->size);
    }
    *kept = bytes_of("", 0);
}

void module_run_fail(struct module_run *run, const char *why)
{
    if (!has_failed(run)) {
        drop(&run->result.data, run->data);
        run->result.kind = MODULE_FAILED;
        run->result.data = bytes_of(why, strnlen(why, LIMIT_MODULE_TEXT));
    }
}

/* Bounds-checks the module's pointer a[0] and size a[1]. The range is empty after any failure. */
static struct bytes range(struct module_run *run, const uint32_t *a, size_t max_size)
{
    if ((uint64_t)a[0] + a[1] > run->memory.size) {
        module_run_fail(run, "it passed a buffer outside its memory");
    } else if (a[1] > max_size) {
        module_run_fail(run, "its output or another argument exceeds the size limit");
    }
    if (has_failed(run) || a[1] == 0) {
        return bytes_of("", 0);
    }
    return bytes_of(run->memory.data + a[0], a[1]);
}

static int64_t copy_to_module(struct module_run *run, const uint32_t *a, struct bytes value)
{
    if (value.size > range(run, a, SIZE_MAX).size) {
        return -(int64_t)ERR_TOO_LARGE;
    }
    if (value.size > 0) {
        memcpy(run->memory.data + a[0], value.data, value.size);
    }
    return (int64_t)value.size;
}

static void keep(struct bytes *kept, uint8_t *buffer, struct bytes value)
{
    drop(kept, buffer);
    memcpy(buffer, value.data, value.size);
    *kept = bytes_of(buffer, value.size);
}

/* A refusal is final, so a module that forgets to return after one does not sign. */
static int64_t set_result(struct module_run *run, uint8_t kind, struct bytes data)
{
    if (run->result.kind < MODULE_REFUSED) {
        run->result.kind = kind;
        keep(&run->result.data, run->data, data);
    }
    return 0;
}

static uint8_t key_of(uint32_t handle)
{
    return (uint8_t)(handle < LIMIT_MODULE_KEYS ? handle : LIMIT_MODULE_KEYS);
}

/* Sends a request to the worker. `out` is the pointer and size for the answer, or NULL. */
static int64_t request(struct module_run *run, struct module_message m, const uint32_t *out)
{
    if (++run->requests > LIMIT_MODULE_REQUESTS) {
        module_run_fail(run, "it made too many requests to the core in one call");
    }
    if (has_failed(run)) {
        return 0;
    }
    run->ask(&m);
    if (m.number != 0 || out == NULL) {
        return -(int64_t)m.number;
    }
    return copy_to_module(run, out, m.data);
}

static int64_t use_key(struct module_run *run, uint8_t kind, const uint32_t *a)
{
    struct module_message m = { .kind = kind, .key = key_of(a[0]), .wide = a[1] };
    m.parameter = range(run, a + 2, LIMIT_MODULE_DATA);
    m.data = range(run, a + 4, LIMIT_MODULE_DATA);
    if (kind == MODULE_VERIFY) {
        m.extra = range(run, a + 6, LIMIT_MODULE_DATA);
    }
    return request(run, m, kind == MODULE_VERIFY ? NULL : a + 6);
}

static int64_t rk_input(struct module_run *run, const uint32_t *a)
{
    return copy_to_module(run, a, run->call.data);
}

static int64_t rk_output(struct module_run *run, const uint32_t *a)
{
    return set_result(
        run, MODULE_DONE,
        range(run, a, run->call.number < LIMIT_MODULE_DATA ? run->call.number : LIMIT_MODULE_DATA));
}

static int64_t rk_refuse(struct module_run *run, const uint32_t *a)
{
    return set_result(run, MODULE_REFUSED, range(run, a, LIMIT_MODULE_TEXT));
}

static int64_t rk_sign_result(struct module_run *run, const uint32_t *a)
{
    run->result.key = key_of(a[0]);
    run->result.wide = a[1];
    keep(&run->result.parameter, run->parameter, range(run, a + 2, LIMIT_MODULE_DATA));
    return set_result(run, MODULE_SIGN_RESULT, range(run, a + 4, LIMIT_MODULE_DATA));
}

static int64_t rk_state_get(struct module_run *run, const uint32_t *a)
{
    run->result.flags |= MODULE_READS;
    return copy_to_module(
        run, a, (run->result.flags & MODULE_WRITES) != 0 ? run->result.extra : run->call.extra);
}

static int64_t rk_state_set(struct module_run *run, const uint32_t *a)
{
    _Static_assert(LIMIT_MODULE_STATE == 16384, "the message names the limit");
    if (a[1] > LIMIT_MODULE_STATE) {
        module_run_fail(run, "its new state exceeds the size limit of 16384 bytes");
    }
    run->result.flags |= MODULE_WRITES;
    keep(&run->result.extra, run->state, range(run, a, LIMIT_MODULE_STATE));
    return 0;
}

static int64_t rk_time(struct module_run *run, const uint32_t *a)
{
    (void)a;
    return (int64_t)run->call.wide;
}

static int64_t rk_key_count(struct module_run *run, const uint32_t *a)
{
    (void)a;
    return run->call.key;
}

static int64_t rk_digest(struct module_run *run, const uint32_t *a)
{
    const struct module_message m = { .kind = MODULE_DIGEST,
                                      .wide = a[0],
                                      .data = range(run, a + 1, LIMIT_MODULE_DATA) };
    return request(run, m, a + 3);
}

static int64_t rk_random(struct module_run *run, const uint32_t *a)
{
    const struct module_message m = { .kind = MODULE_RANDOM,
                                      .number = (uint32_t)range(run, a, LIMIT_MODULE_DATA).size };
    return request(run, m, a);
}

static int64_t rk_audit(struct module_run *run, const uint32_t *a)
{
    const struct module_message m = { .kind = MODULE_AUDIT,
                                      .data = range(run, a, LIMIT_MODULE_TEXT) };
    return request(run, m, NULL);
}

static const struct {
    const char *name, *type;
    int64_t (*run)(struct module_run *run, const uint32_t *a); /* if NULL, use_key runs */
    uint8_t kind;
} imports[] = {
    { "input", "ii:i", rk_input, 0 },
    { "output", "ii:", rk_output, 0 },
    { "refuse", "ii:", rk_refuse, 0 },
    { "sign_result", "iiiiii:", rk_sign_result, 0 },
    { "state_get", "ii:i", rk_state_get, 0 },
    { "state_set", "ii:", rk_state_set, 0 },
    { "time", ":I", rk_time, 0 },
    { "key_count", ":i", rk_key_count, 0 },
    { "digest", "iiiii:i", rk_digest, 0 },
    { "random", "ii:i", rk_random, 0 },
    { "audit", "ii:i", rk_audit, 0 },
    { "sign", "iiiiiiii:i", NULL, MODULE_SIGN },
    { "verify", "iiiiiiii:i", NULL, MODULE_VERIFY },
    { "encrypt", "iiiiiiii:i", NULL, MODULE_ENCRYPT },
    { "decrypt", "iiiiiiii:i", NULL, MODULE_DECRYPT },
};
_Static_assert(sizeof imports / sizeof imports[0] == MODULE_IMPORTS, "one row each");

int module_import_find(const char *name, const char *type)
{
    for (int i = 0; i < MODULE_IMPORTS; i++) {
        if (strcmp(imports[i].name, name) == 0 && strcmp(imports[i].type, type) == 0) {
            return i;
        }
    }
    return -1;
}

bool module_import_call(struct module_run *run,
                        int import,
                        const uint32_t *arguments,
                        int64_t *result)
{
    if (imports[import].run != NULL) {
        *result = imports[import].run(run, arguments);
    } else {
        *result = use_key(run, imports[import].kind, arguments);
    }
    return !has_failed(run);
}

void module_run_begin(struct module_run *run, const struct module_message *call)
{
    run->call = *call;
    run->result = (struct module_message){ .kind = MODULE_DONE };
    run->requests = 0;
}

void module_run_end(struct module_run *run, struct module_packet *out)
{
    module_packet_put(out, &run->result);
    drop(&run->result.parameter, run->parameter);
    drop(&run->result.data, run->data);
    drop(&run->result.extra, run->state);
}
