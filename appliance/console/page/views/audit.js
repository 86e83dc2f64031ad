// SPDX-License-Identifier: Apache-2.0
// Searching the audit logs of all members.
import { actionButton } from "../action.js";
import { asFailure, post } from "../api.js";
import { Dialog } from "../dialog.js";
import { fill, h } from "../dom.js";
import { Control } from "../field.js";
import { commandLine, sentence } from "../format.js";
import { list } from "../table.js";
import { button, copyable, heading, notice, replyProperties } from "../widgets.js";
import { RECORD_COLUMNS, labelKeys } from "./audit_record.js";

/** @type {Table} */
const RECORDS = {
  name: "Audit records",
  empty: "No record matches.",
  columns: RECORD_COLUMNS,
  actions(row) {
    const title = `Details of record ${row.n} of ${row.member}`;
    return button("Details", () => new Dialog(title).show(replyProperties(row)), { "aria-label": title });
  },
};

/**
 * Splits at blanks outside double quotes.
 * @param {string} text
 */
const termsOf = (text) => Array.from(text.match(/(?:"[^"]*"|\S)+/g) || [], (term) => term.replace(/"([^"]*)"/g, "$1"));

export function auditView() {
  const input = new Control({ name: "terms", label: "Search terms", optional: true,
    hint: "Any text, or account=, keyring=, client=, member=, result=, after=DATE, before=DATE. Put phrases in double quotes." });
  const labels = new Map();
  const results = h("div", { class: "stack" });
  const form = h("form", { class: "search", role: "search" }, input.element, h("button", { type: "submit", class: "primary" }, "Search"));

  /** @param {unknown} thrown */
  function blameTerms(thrown) {
    const failure = asFailure(thrown);
    if (!["USAGE", "NOTFOUND"].includes(failure.error)) throw failure;
    input.report(sentence(failure.message));
    return { rows: [], total: 0 };
  }

  function search() {
    const terms = termsOf(input.value);
    const line = h("div", { class: "stack" });
    /** @type {List["load"]} */
    async function load({ offset, limit }) {
      /** @type {Json} */
      const page = await post("/console/audit", { terms, offset, limit }).catch(blameTerms);
      fill(line, page.unrecorded && notice("warning", `${page.unrecorded} A key’s page shows its last use.`),
        copyable("Command line", commandLine("audit search", terms, { all_members: true, decrypt_key: page.encrypted && "auditor.key" })));
      return labelKeys(page, labels);
    }
    fill(results, list({ ...RECORDS, fixed: true, load }), line);
  }

  form.addEventListener("submit", (event) => {
    event.preventDefault();
    search();
  });
  search();
  return [
    heading("Audit log", "The records of all members, newest first. Only “ringkeep audit verify” checks their signatures.", actionButton({
      title: "Add note", label: "Add", command: "audit note", fields: [{ name: "text", label: "Note" }], repeat: "Repeating it may add the note twice.",
    })),
    form,
    results,
  ];
}
