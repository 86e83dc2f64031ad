// SPDX-License-Identifier: Apache-2.0
// A keyring's destroyed keys during their grace period.
import { rowButton } from "../action.js";
import { plural, sentence, time } from "../format.js";
import { keyLine } from "../keyring_login.js";
import { list } from "../table.js";
import { below, notice, shortId } from "../widgets.js";

/** @param {string} text */
const date = (text) => time(Date.parse(text) / 1000);

/** @param {Keys} keys @param {Json} row */
function actions(keys, { label, object }) {
  const name = label || object;
  return [
    rowButton({
      title: `Undelete ${name}`,
      label: "Undelete",
      command: "console keys",
      fields: [{ name: "label", label: "New label", optional: true, hint: "Needed only if another key has taken the label." }],
      line: (values) => keyLine(keys, "key undelete", object, values),
      send: (values) => keys.call("undelete", { ...values, name: object }),
      result: ({ warnings }) => warnings.map((/** @type {string} */ text) => notice("warning", sentence(text))),
    }),
    rowButton({
      title: `Purge ${name}`,
      label: "Purge",
      command: "console keys",
      about: "This erases it now. Only a backup can bring it back.",
      confirm: name,
      line: () => keyLine(keys, "key purge", object),
      send: () => keys.call("purge", { name: object, confirm: name }),
    }),
  ];
}

/** @param {Keys} keys */
export const deletedKeys = (keys) => list({
  name: "Deleted keys",
  load: (query) => keys.call("deleted", query),
  empty: "This keyring has no deleted keys. Its policy key_grace_days sets how long it keeps them.",
  columns: [
    { title: "Label", field: "label", cell: ({ label, object }) => label || shortId(object) },
    { title: "Kind", field: "kind", cell: ({ kind, objects }) => [kind, below(objects > 1 && plural(objects, "object"))] },
    { title: "Deleted", field: "deleted", cell: (row) => date(row.deleted) },
    { title: "Recoverable until", field: "until", cell: (row) => date(row.until) },
  ],
  actions: (row) => actions(keys, row),
});
