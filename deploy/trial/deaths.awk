# SPDX-License-Identifier: Apache-2.0
# Reads logs, and prints each death (hsm-sim/launcher/run_deaths.h) that no line "expected PID SIGNAL" explains.
BEGIN { split("HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM", signals); signals[31] = "SYS" }
function signal_name(text) {
    sub(/^SIG/, "", text)
    return "SIG" (text in signals ? signals[text] : text)
}
function note(name, pid, cause, where) {
    if (!((pid, cause) in deaths)) deaths[pid, cause] = name " (pid " pid ") died of " cause " in " where
}
$1 == "expected" { expected[$2, signal_name($3)] }
$2 == "death" && $3 == "of" { note($4, $6, $8, substr($0, index($0, " in ") + 4)) }
END { for (death in deaths) if (!(death in expected)) print deaths[death] }
