#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the product's code for banned identifiers. Each is listed with the reason.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
status=0
ban() { # ban REASON PATTERN PATHS...
    local reason=$1 pattern=$2 hits
    shift 2
    if hits=$(git grep -nP -e "$pattern" -- "$@" | grep -vP '^\S+:\d+:\s*(/?\*)'); then
        printf '%s\n' "$hits"
        echo "^ $reason"
        status=1
    fi
}
product=(base host http proto sks keyring raft-glue cluster hsm-sim appliance client cli gateway ':!*.md')
ban "unbounded or unsafe string call" '\b(strcpy|strcat|sprintf|vsprintf|strtok|alloca|gets|rand|srand)\s*\(' "${product[@]}"
ban "memcmp leaks time on secrets: secret_equal or bytes_equal" '\bmemcmp\s*\(' sks hsm-sim base/crypt/crypt.c 'proto/envelope*.c'
ban "output belongs to programs: log.h" '(?<![a-z_])(printf|puts|perror)\s*\(' base host proto sks keyring raft-glue cluster appliance \
    ':!base/about.h' # only main functions call it
ban "no clock or chance in the replicated state" '\b(time|clock_gettime|gettimeofday|RAND_[a-z_]+|getrandom|random_[a-z0-9]+)\s*\(' keyring
ban "time comes from clock.h" '\b(clock_gettime|gettimeofday|uv_now|uv_hrtime)\s*\(' raft-glue cluster appliance
ban "name the section: CORE_IN or CORE_OUT (proto/core.h)" '[.>]section\[\d+\]' "${product[@]}"
renames=(
    ':!keyring/store/directory.c'          # moves a damaged store's directory aside
    ':!appliance/backup/make.c'            # holds a lock on its partial file, and learns the final name last
    ':!appliance/backup/partial_restore.c' # the name of a marker records the state of a restore
    ':!raft-glue/log_repair.c'             # moves a damaged Raft log aside
    ':!cli/app/stage.c'                    # replaces a file by a link
    ':!cli/client/register.c'              # moves an old configuration aside
    ':!cli/setup/draft.c'                  # moves an unused core aside
    ':!gateway/setup/files.c'              # another program uses a restored configuration before it gets its name
)
ban "write files with file_save or file_writer_open (base/file.h)" '\b(rename(at2?)?|linkat|uv_fs_rename)\(' "${product[@]}" ':!base/os/' "${renames[@]}"
ban "a new directory's parent needs a sync: file_make_directory" '\b(mkdir(at)?|uv_fs_mkdir)\(' "${product[@]}" ':!base/os/'
writers=(
    ':!cli/file.c' ':!cli/staged_file.c' ':!cli/earlier_file.c'
    ':!cli/backup/commands.c' ':!cli/audit/export.c'            # stream, after asking cli_file_is_standard
    ':!cli/admin/cores.c' ':!cli/member/tpm.c'                  # --pins and --mtk, which refuse "-"
    ':!cli/app/' ':!cli/client/'                                # fixed names in a client's directory
    ':!cli/apply/dev_cluster.c' ':!cli/scratch.c'               # fixed names in a temporary member
    ':!cli/backup/drill_member.c' ':!cli/setup/setup.c'         # a new log and a marker, which no option names
    ':!cli/member/unseal_store.c' ':!cli/member/unseal_service.c' # fixed names beside the pins
    ':!cli/setup/rsyslog.c'                                     # an empty file for rsyslog's receipt
)
ban "write a command's output with cli_file_write or staged_open, and list it in cli/main/outputs.def" \
    'file_(save|replace|writer_open(_at)?)\(|\bO_(CREAT|TRUNC)\b|\bfopen\(.*"[wa]' cli "${writers[@]}"
printer=(':!cli/result.c' ':!cli/output.c')
ban "hand the result to the printer (cli/output.h)" '(options|\bo)(\.|->)json\b(?! = )' cli "${printer[@]}"
askers=(
    ':!cli/key/list.c' ':!cli/key/match.c' ':!cli/backup/shares.c'        # stream rows
    ':!cli/apply/apply.c' ':!cli/app/add.c' ':!cli/client/renew.c'        # stream their steps
    ':!cli/key/encrypt.c' ':!cli/key/random.c' ':!cli/member/unseal.c'    # refuse --json for some output
    ':!cli/main/manual.c'                                                 # streams a document
    ':!cli/main/shell.c' ':!cli/member/daemon_program.c' ':!cli/output.h' # pass --json on
)
ban "only a command that streams, or that refuses --json or passes it on, asks for it" '\boutput_is_json\(' cli "${printer[@]}" "${askers[@]}"
numbers=(
    ':!*/hsm_main.c'       # keeps the text parsers out of the core
    ':!*/sandbox.c'        # reads hexadecimal addresses
    ':!cli/audit/search.c' # compares signed JSON integers
    ':!http/jwt.c'         # asks which integers jansson's strtoll refuses
)
ban "parse numbers with base/parse.h" '\b(strtou?ll?|strto[ui]max|ato(i|ll?))\(' "${product[@]}" ':!base/parse.c' "${numbers[@]}"
ban "split settings with setting_split (base/parse.h)" 'text_trim\((strsep\([^)]*"="|equals)' "${product[@]}" ':!base/parse.c'
ban "format times with utc_format (base/utc.h)" '\bstrftime\(' "${product[@]}" ':!base/utc.c'
forks=(
    ':!hsm-sim/*child.c'  # the launcher drops privileges before exec
    ':!hsm-sim/*/probe.c' # test hooks that check the sandbox
    ':!cli/scratch.c'     # needs a supervisor and a parent death signal
    ':!cli/apply/dev.c'   # needs a parent death signal, and restores the user's signals
)
ban "start programs with child_start (base/child.h)" '\b(v?fork|posix_spawnp?|popen)\(' "${product[@]}" ':!base/child.c' "${forks[@]}"
ban "find programs with base/child.h" 'readlink\("/proc/self/exe' "${product[@]}" ':!base/child.c' ':!hsm-sim/*setup.c'
ban "read binary fields with base/codec.h" '^static .*\b(take|read)_(u|be)(8|16|32|64)\(' "${product[@]}" ':!base/codec.h'
mapfile -t core < <(grep -v '^#' hsm-sim/core/files.txt)
ban "literal offset in the core: use base/codec.h, or name the offset" \
    '\b(put|get)_u(16|32|64)\((([^(),]|\([^()]*\))*\+ \d+u?( \+|[,)])|&[^(),]*\[\d+u?\][,)])' "${core[@]}"
ban "use base/crypt/scoped.h or base/wipe.h" '#define (BN|KEY|PKEY|PKEY_CTX|KDF)_SCOPED\b' "${product[@]}" ':!base/crypt/scoped.h' ':!base/wipe.h'
ban "asserts stay on, except libraft's" '(?<!RAFT_ASSERTIONS\)\),)-DNDEBUG' Makefile '*.mk' deploy
ban "nonces are drawn singly, never from a pool" '\bRAND_(bytes|pseudo_bytes)\s*\(' sks
exit $status
