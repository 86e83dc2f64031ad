#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rights of other accounts and TCP options, which imitated.c supplies in Wine's place.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
wine_begin
t "connection attempts and unacknowledged data are limited" win "$WINDOWS/imitated.exe" tcp

service=S-1-5-80-1-2-3-4-5 administrator=S-1-5-21-1-2-3-1001 user=S-1-5-21-1-2-3-1002
judged() { # judged DIRECTORY OWNER [ENTRY]
    install -D /dev/null "$DRIVE_C/ProgramData/$1/client.conf"
    win "$WINDOWS/imitated.exe" "C:\\ProgramData\\$1\\client.conf" "O:$2D:(A;;FA;;;SY)(A;;FA;;;BA)(A;;FA;;;$2)${3:-}"
}
t "the entry that Explorer gives an administrator is accepted" refused_text 0 ^private judged shop $service "(A;;FA;;;$administrator)"
t "another user's entry is refused and named" refused_text 1 "^shared.*$user can write its directory.*icacls /remove" judged shop $service "(A;;FA;;;$user)"
t "an inherited entry needs another remedy" refused_text 1 'BUILTIN.Users can write.*/inheritance:d' judged shop $service '(A;ID;FW;;;BU)'
t "another service's entry is refused" refused_text 1 "$service can write" judged shop $user "(A;;FA;;;$service)"
t "a user may own an application's directory" judged shop $user
t "a user may not own the default directory" refused_text 1 "$user can write.*/setowner" judged Ringkeep $user
for owner in $service LS NS $administrator; do
    t "$owner may own it" judged Ringkeep "$owner"
done
rm -r "$DRIVE_C"/ProgramData/{shop,Ringkeep}
e2e_finish
