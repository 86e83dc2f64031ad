// SPDX-License-Identifier: Apache-2.0
// Searching the audit logs of all members.
import { actionButton } from "../action.js";
import { asFailure, post } from "../api.js";
import { Dialog } from "../dialog.js";
import { fill, h } from "../dom.js";
import { Control } from "../field.js";
import { commandLine, sentence } from "../format.js";
import { list } from "../table.js";
import { badge, button, copyable, heading, replyProperties } from "../widgets.js";

/** @type {Table} */
const RECORDS = {
  name: "Audit records",
  empty: "No record matches.",
  columns: [
    { title: "Event", cell: ({ what, note }) => [what, h("span", { class: "hint below" }, note)] },
    { title: "Result", cell: ({ result }) => result && badge(result === "OK" ? "good" : "critical", result) },
    { title: "By", cell: ({ account, role }) => [account, role].filter(Boolean).join("\u00a0as\u00a0") },
    { title: "Member", field: "member" },
    { title: "Time (UTC)", cell: ({ time = "" }) => h("time", {}, time.replace("T", " ").replace("Z", "")) },
  ],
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
    fill(results,
      list({ ...RECORDS, fixed: true, load: ({ offset, limit }) => post("/console/audit", { terms, offset, limit }).catch(blameTerms) }),
      copyable("Command line", commandLine("audit search", terms, { all_members: true })));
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
