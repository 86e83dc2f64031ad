/* SPDX-License-Identifier: Apache-2.0 */
/* The completion scripts. Each only passes the line to complete.c and quotes the candidates, which
 * include labels that other people chose. */
#include "cli/main/help.h"

enum err manual_bash(struct cli *s)
{
    (void)fputs("# bash completion for ringkeep\n"
                "_ringkeep()\n"
                "{\n"
                "    local line=${COMP_LINE:0:COMP_POINT} found word\n"
                "    # Bash replaces only $2, which starts after a quote, '=' or ':'.\n"
                "    local before=${line%\"$2\"}\n"
                "    COMPREPLY=()\n"
                "    if ! found=$(\"${1/#\\~/$HOME}\" " COMPLETE_COMMAND
                " \"$line\" 2>/dev/null); then\n"
                "        compopt -o default\n"
                "        return\n"
                "    fi\n"
                "    while IFS= read -r word; do\n"
                "        word=${word#\"${before##* }\"}\n"
                "        if [[ -z $word ]]; then\n"
                "            continue\n"
                "        elif [[ $before != *[\\\"\\'] ]]; then\n"
                "            printf -v word %q \"$word\"\n"
                "        elif [[ $word == *[\\\"\\'\\$\\`\\\\!]* ]]; then\n"
                "            continue\n"
                "        fi\n"
                "        COMPREPLY+=(\"$word\")\n"
                "    done <<<\"$found\"\n"
                "}\n"
                "complete -F _ringkeep ringkeep\n",
                s->out);
    return ERR_OK;
}

enum err manual_zsh(struct cli *s)
{
    (void)fputs("#compdef ringkeep\n"
                "_ringkeep()\n"
                "{\n"
                "    local found line=\"${words[1,CURRENT-1]} $QIPREFIX$PREFIX\"\n"
                "    if found=$(${~words[1]} " COMPLETE_COMMAND " \"$line\" 2>/dev/null); then\n"
                "        compadd -- ${(f)found}\n"
                "    else\n"
                "        compset -P '--*='\n"
                "        _files\n"
                "    fi\n"
                "}\n"
                "if [[ $funcstack[1] == _ringkeep ]]; then\n"
                "    _ringkeep\n"
                "else\n"
                "    compdef _ringkeep ringkeep\n"
                "fi\n",
                s->out);
    return ERR_OK;
}

enum err manual_fish(struct cli *s)
{
    (void)fputs("# fish completion for ringkeep\n"
                "function __ringkeep_complete\n"
                "    set -l line (commandline -cp | string collect)\n"
                "    ringkeep " COMPLETE_COMMAND " \"$line\" 2>/dev/null\n"
                "    and return\n"
                "    set -l word (string match -r -- '^(--.*?=|)(.*)' (commandline -ct))\n"
                "    printf '%s\\n' \"$word[2]\"(__fish_complete_path \"$word[3]\")\n"
                "end\n"
                "complete -c ringkeep -f -a '(__ringkeep_complete)'\n",
                s->out);
    return ERR_OK;
}
