/* SPDX-License-Identifier: Apache-2.0 */
/* The answer of a dry run, and the refusal of a final loss that looks like a mistake. */
#include "appliance/command/preview.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/shell_word.h"
#include "proto/loss.h"

void admin_preview(struct admin_request *r, const char *format, ...)
{
    char text[LIMIT_PREVIEW];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    admin_text(r, "would", text);
    admin_done(r);
}

bool admin_loss_proceeds(struct admin_request *r, const struct admin_loss *l)
{
    char text[LIMIT_PREVIEW];
    const bool has_signs = l->signs != NULL && l->signs[0] != '\0';
    const bool suspect = has_signs && !l->recoverable;
    const enum loss_verdict verdict =
        loss_judge(suspect && !r->dry_run, admin_argument(r, "confirm"), l->name, l->given);
    if (verdict == LOSS_MISNAMED) {
        (void)snprintf(text, sizeof text, LOSS_MISNAMED_TEXT, l->kind, SHELL_WORD(l->name, "NAME"));
    } else if (suspect && verdict == LOSS_UNCONFIRMED) {
        (void)snprintf(text, sizeof text, LOSS_UNCONFIRMED_TEXT, l->signs,
                       SHELL_WORD(l->name, "NAME"));
    }
    if (verdict != LOSS_PROCEEDS) {
        admin_fail(r, ERR_CONFIRM, text);
        return false;
    }
    if (!r->dry_run) {
        return true;
    }
    admin_text(r, "confirm", l->name);
    if (has_signs) {
        admin_text(r, "warning", l->signs);
    }
    if (suspect) {
        admin_text(r, "target", l->name);
    }
    return true;
}
