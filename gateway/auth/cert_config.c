/* SPDX-License-Identifier: Apache-2.0 */
/* Reports how the certificate login behaves, in the fields of Vault's configuration. */
#include "gateway/auth/cert_config.h"

#include "gateway/auth/tables.h"

enum err cert_config_read(struct call *c)
{
    json_auto_t *config = json_pack("{sb}", "disable_binding", true);
    TRY(settings_complete(cert_config_settings, config));
    return call_data(c, json_incref(config));
}

enum err cert_config_write(struct call *c)
{
    json_auto_t *config = json_object();
    TRY(settings_apply(c, c->route->settings, c->body, config));
    if (!flag_of(config, "disable_binding")) {
        call_warn(c, "disable_binding stays true: a renewal does not check the certificate again");
    }
    return ERR_OK;
}
