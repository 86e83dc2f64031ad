// SPDX-License-Identifier: Apache-2.0
// A labeled input with its hint and its error.
import { may, rowsOf } from "./api.js";
import { debounced, fill, h } from "./dom.js";

const SUGGESTIONS = 20;
let serial = 0;

/** @param {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} input @param {[string, string]} source */
function suggestions(input, [command, column]) {
  const options = h("datalist", { id: `${input.id}-options` });
  const search = debounced(() => input.isConnected && rowsOf(command)({ search: input.value, sort: column, limit: SUGGESTIONS }, false).then(
    ({ rows }) => fill(options, rows.map((/** @type {Json} */ row) => h("option", { value: row[column] }))),
    () => fill(options))); // on failure, suggest nothing; the user can still type the name
  input.setAttribute("list", options.id);
  input.addEventListener("focus", search);
  input.addEventListener("input", search);
  return options;
}

export class Control {
  /** @param {Field} field */
  constructor(field) {
    const id = `field-${++serial}`;
    const common = { id, name: field.name, required: !field.optional, "aria-describedby": `${id}-error ${id}-hint` };
    this.field = field;
    this.input = field.choices
      ? h("select", common, Object.entries(field.choices).map(([value, text]) => h("option", { value, selected: value === field.value }, text)))
      : h(field.type === "textarea" ? "textarea" : "input", { ...common, ...(field.type === "number" ? { inputmode: "numeric" } : { type: field.type }),
        value: field.value, autocomplete: "off", autocapitalize: "none", spellcheck: "false" });
    this.error = h("p", { id: `${id}-error`, class: "error", "aria-live": "polite" });
    this.element = h("div", { class: `field ${field.type || ""}`, input: () => this.report("") },
      h("label", { for: id }, field.label, field.optional && field.type !== "checkbox" && h("span", { class: "hint" }, " (optional)")),
      this.input, this.error, h("p", { id: `${id}-hint`, class: "hint" }, field.hint),
      field.suggest && may(field.suggest[0]) && suggestions(this.input, field.suggest));
  }

  get value() {
    if (this.field.type === "checkbox") return this.input.matches(":checked") ? "yes" : "";
    return this.field.type === "password" || this.field.type === "textarea" ? this.input.value : this.input.value.trim();
  }

  /** @param {string} problem empty if there is none */
  report(problem) {
    fill(this.error, problem);
    this.input.setAttribute("aria-invalid", String(problem !== ""));
  }

  /** @param {Values} all */
  validate(all) {
    const { optional, type, check } = this.field;
    if (this.value === "") this.report(optional ? "" : "This is required.");
    else if (type === "number" && !/^\d+$/.test(this.value)) this.report("Enter a whole number.");
    else this.report(check && check(this.value, all) || "");
  }
}
