/* SPDX-License-Identifier: Apache-2.0 */
/* Routes that describe the policies and report whether a form may accept passwords. */
#include "appliance/console/internal.h"
#include "proto/policy.h"

void console_policies(struct console_task *t)
{
    static const char *const directions[] = { "never", "up", "down", "both" };
    size_t count = 0;
    const struct policy_row *all = policy_rows(&count);
    json_t *rows = json_array();
    for (const struct policy_row *p = all; p < all + count; p++) {
        char name[LIMIT_NAME];
        policy_name(p, name);
        (void)json_array_append_new(
            rows, json_pack("{ss si ss ss sI sI sI ss ss}", "scope",
                            p->scope == POLICY_OF_HSM ? "hsm" : "keyring", "number", p->number,
                            "name", name, "text", p->text, "initial", (json_int_t)policy_first(p),
                            "least", (json_int_t)p->min, "most", (json_int_t)p->max, "destructive",
                            directions[p->destructive], "supported",
                            p->supported && p->min < p->max ? "yes" : "no"));
    }
    console_reply(t, json_pack("{so}", "rows", rows));
}

static void on_reason(struct console_task *t, json_t *result)
{
    console_put(result, "allowed", json_boolean(console_text(result, "reason")[0] == '\0'));
    console_reply(t, json_incref(result));
}

void console_passwords(struct console_task *t)
{
    console_call(t, "console passwords", json_incref(t->in), on_reason);
}
