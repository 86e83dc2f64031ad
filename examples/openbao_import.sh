# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Moves the output of ringkeep-export into the transit engine of OpenBao or Vault (docs/operations/leaving.md).
# Source this file in bash. It needs bao, jq and python3.

# Imports the versions of the key NAME as NEW_NAME. PART is `key`, `hmac`, or `derived` with a CONTEXT in base64.
# A ciphertext names its key's version, and OpenBao numbers the versions in the order in which they arrive. This function
# therefore imports them in order, and fills the place of a trimmed or destroyed version with the next one.
to_openbao() { # to_openbao DIRECTORY NEW_NAME NAME [PART [CONTEXT]]
  local steps route file fields
  steps=$(jq -r --arg name "$3" --arg part "${4:-key}" --arg context "${5:-}" '
    "hash_function=\(.recipient.hash | ascii_upcase)" as $hash | (.selection == [] or any(.selection[]; . == $name)) as $by_name
    | .recipient.mechanism as $form | [.objects[] | select((.name // .label) == $name and (.deleted | not))
      | select(.left_out or (.file and (.part // "key") == $part and (.context // "") == $context)) | .version //= 1] | sort_by(.version)
    | (if $part == "key" then .[0].named_key.derived else false end) as $derived
    | if length == 0 or any(.left_out) then error("the export lacks this key, or some of its versions")
      elif $form != "CKM_RSA_AES_KEY_WRAP" then error("repeat the export without --mechanism")
      elif .[0].name and ($by_name | not) then error("the export may lack versions: select the key by its name")
      elif length > (unique_by(.version) | length) then error("several keys have this label")
      elif any(.transit_type | not) then error("OpenBao cannot import this key") else . end
    | (range(1; last.version + 1) as $v | first(.[] | select(.version >= $v))
       | if $v > 1 then "import_version \(.file) \($hash)"
         else "import \(.file) \($hash) type=\(.transit_type) allow_rotation=true derived=\($derived == "counter")" end),
      "config - min_decryption_version=\([.[0].named_key.min_decryption_version, .[0].version] | max)"
    ' "$1/manifest.json") || return
  while read -r route file fields; do
    [ "$file" = - ] || fields+=" ciphertext=$(base64 -w0 "$1/$file")" || return
    bao write "transit/keys/$2/$route" $fields >/dev/null || return
  done <<<"$steps"
}

# Prints the associated_data with which OpenBao decrypts what Ringkeep encrypted with both a context and associated data.
both() { # both CONTEXT ASSOCIATED_DATA, each in base64
  python3 -c 'import base64, sys
context, data = map(base64.b64decode, sys.argv[1:])
print(base64.b64encode(b"ringkeep/1/context\0" + len(context).to_bytes(4, "big") + context + data).decode())' "$1" "$2"
}
