/* SPDX-License-Identifier: Apache-2.0 */
/* A core reads its MTK only when it starts. If the MTK is kept apart, this regularly tries whether
 * it would still open the core's state, and puts the result into the launcher's report. Only
 * run_tamper.c uses it. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_MTK_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_MTK_H

#include "hsm-sim/launcher/run_setup.h"

enum run_mtk_source { RUN_MTK_UNWATCHED, RUN_MTK_FILE, RUN_MTK_TPM };

/* Call before each start of a key manager. */
void run_mtk_watch(enum run_mtk_source source);
/* Call in each tick while the key manager runs. It never waits. */
void run_mtk_serve(const struct run_setup *s);

#endif
