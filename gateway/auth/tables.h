/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of fields for the sys/ and auth/ routes. */
#ifndef RINGKEEP_GATEWAY_AUTH_TABLES_H
#define RINGKEEP_GATEWAY_AUTH_TABLES_H

#include "gateway/auth/auth.h"

extern const struct setting policy_settings[];
extern const struct setting capabilities_settings[];
extern const struct setting mount_settings[];  /* a stored mount */
extern const struct setting tuning_settings[]; /* its `config` */
extern const struct setting enable_settings[];
extern const struct setting tune_settings[];
extern const struct setting token_create_settings[];
extern const struct setting token_renew_settings[];
extern const struct setting token_settings[];
extern const struct setting accessor_settings[];
extern const struct setting approle_settings[];
extern const struct setting role_id_settings[];
extern const struct setting secret_create_settings[];
extern const struct setting secret_custom_settings[];
extern const struct setting secret_settings[];
extern const struct setting secret_accessor_settings[];
extern const struct setting approle_login_settings[];
extern const struct setting cert_settings[];
extern const struct setting cert_config_settings[];
extern const struct setting cert_login_settings[];
extern const struct setting jwt_settings[];
extern const struct setting jwt_config_settings[];
extern const struct setting jwt_login_settings[];
extern const struct setting kubernetes_settings[];
extern const struct setting kubernetes_config_settings[];

#endif
