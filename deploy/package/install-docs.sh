#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install-docs.sh TARGET: run in the source tree, installs the tree docs/ and CHANGELOG.md into
# TARGET. The contents of docs/ land at the top of TARGET, so each relative link is rewritten. A link
# to a file that is not installed becomes text that names the file.
set -euo pipefail
target=${1:?usage: install-docs.sh TARGET}
export LC_ALL=C

# Sets `source` to a relative path without "." and "..".
normalize() {
    local part parts
    source=
    IFS=/ read -ra parts <<<"$1"
    for part in "${parts[@]}"; do
        case $part in
        '' | .) ;;
        ..) source=${source%/*} ;;
        *) source+=/$part ;;
        esac
    done
    source=${source#/}
}

rewrite() { # rewrite PAGE LINK: adjusts one link in the installed copy of the page
    local page=$1 link=$2 label path anchor source text new installed=${1#docs/}
    label=${link%%']('*} path=${link#*']('}
    label=${label#'['} path=${path%')'}
    anchor=${path#"${path%%#*}"} path=${path%%#*}
    [[ -n $path && $path != *:* ]] || return 0 # keep same-page anchors and URLs
    normalize "$page/../$path"
    if [[ $page == docs/* && $source == docs/* && $path != *../docs/* ]]; then
        return 0 # a link within docs/ stays valid
    elif [[ $source == docs/* || $source == CHANGELOG.md || $source == NOTICE ]]; then
        path=$(realpath -ms --relative-to="/top/$(dirname "$installed")" "/top/${source#docs/}")
        new="[$label]($path$anchor)"
    elif [ "${label//\`/}" = "$source" ]; then
        new="\`$source\` in the source tree"
    else
        new="$label (\`$source\` in the source tree)"
    fi
    text=$(<"$target/$installed")
    printf '%s\n' "${text//"$link"/"$new"}" >"$target/$installed"
}

umask 022
mkdir -p "$target"
# `make deb` runs this in a tree of symbolic links. A copied link would make `rewrite` edit the source.
cp -rL --no-preserve=mode docs/. CHANGELOG.md NOTICE "$target"
while IFS= read -r -d '' page && IFS= read -r -d '' link; do
    rewrite "$page" "$link"
done < <(grep -rzoHZP --include='*.md' '\[[^][]*\]\([^()\s]+\)' docs CHANGELOG.md)
