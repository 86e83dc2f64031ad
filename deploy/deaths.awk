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
$2 == "death" && $3 == "of" { note($4, $6, $8, substr($0, index($0, " in ") + 4)); noted[FILENAME, $4] }
# The launchers of releases up to 0.4.0 log only these two lines.
$2 == "started" { started[FILENAME, $3] = $4; delete noted[FILENAME, $3] }
$2 == "died" && $4 == "signal" && !((FILENAME, $5) in noted) {
    note($5, started[FILENAME, $5], signal_name($6), FILENAME)
}
END { for (death in deaths) if (!(death in expected)) print deaths[death] }
