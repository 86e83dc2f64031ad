// SPDX-License-Identifier: Apache-2.0
// Turns an Action (types.d.ts) into a form with its preview, confirmation, passwords and command line.
import { stepList } from "./advice.js";
import { asFailure, may, run, session } from "./api.js";
import { Dialog } from "./dialog.js";
import { fill, focus, h, nodes } from "./dom.js";
import { Control } from "./field.js";
import { commandLine, sentence } from "./format.js";
import { live, reload } from "./live.js";
import { passwordsOf } from "./passwords.js";
import { button, copyable, notice, toast } from "./widgets.js";

const UNCERTAIN = ["NO_REPLY", "TIMEOUT", "UNKNOWN_OUTCOME", "CANCELLED", "NO_QUORUM"];
const INVALID = "[aria-invalid=true]";

/** @param {Action} action @param {Json} values */
function lineOf(action, values) {
  const missing = (action.fields || []).filter(({ optional }) => !optional).map(({ name }) => [name, name.toUpperCase()]);
  const all = { ...Object.fromEntries(missing), ...values };
  if (action.line) return action.line(all);
  const positional = Array.from(String(session.commands[action.command].arguments).match(/\w+/g) || []);
  const options = Object.entries(all).filter(([name]) => !positional.includes(name));
  return commandLine(action.command, positional.map((name) => all[name]), Object.fromEntries(options));
}

/** @param {Json} reply */
export const advice = (reply) => [reply.warning && notice("warning", sentence(reply.warning)), stepList(reply)];

/** @param {string} name */
const confirmation = (name) => new Control({
  name: "confirm", label: `Type “${name}” to confirm`, check: (value) => value !== name.trim() && "The name does not match.",
});

class Form {
  /** @param {Action} action @param {import("./passwords.js").Passwords} passwords */
  constructor(action, passwords) {
    this.action = action;
    this.passwords = passwords;
    this.inputs = (action.fields || []).map((field) => new Control(field));
    this.secrets = passwords.fields.map((field) => new Control(field));
    /** @type {Control[]} */
    this.confirmations = [];
    /** @type {Review | null} */
    this.review = null;
    this.target = ""; // of a final loss whose signs of a mistake the form shows
    this.previewed = Promise.resolve();
    this.uncertain = false; // an earlier attempt may have taken effect
    this.preview = h("div", { class: "stack", "aria-live": "polite" });
    this.confirm = h("div");
    this.line = h("div");
    this.outcome = h("div", { role: "alert", tabindex: -1 });
    this.submitter = h("button", { type: "submit" });
    this.fieldset = h("fieldset", { class: "stack" });
    this.dialog = new Dialog(action.title);
  }

  open() {
    const { action, passwords, dialog } = this;
    fill(this.fieldset,
      action.about && h("p", {}, action.about),
      h("div", { class: "stack", input: () => this.setReview(null), change: () => reload(this.preview) }, this.inputs.map(({ element }) => element)),
      this.preview,
      passwords.refusal ? notice("warning", `${sentence(passwords.refusal)}.`) : this.confirm,
      this.secrets.map(({ element }) => element), passwords.note, this.line, this.outcome,
      h("div", { class: "buttons" }, button("Cancel", () => dialog.close()), !passwords.refusal && this.submitter));
    const form = h("form", { novalidate: true }, this.fieldset);
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      if (!passwords.refusal) this.submit();
    });
    dialog.element.addEventListener("cancel", (event) => this.fieldset.disabled && event.preventDefault());
    dialog.closed.then(() => reload());
    fill(dialog.body, form);
    if (action.confirm && session.commands[action.command].destroys) {
      const dryRun = () => {
        const reply = run(action.command, { ...this.values(), dry_run: true }).then((preview) => this.setTarget(preview));
        this.previewed = reply.then(() => {}, () => {});
        return reply;
      };
      fill(this.preview, live(dryRun, ({ would, warning, next_steps, findings }) => [notice("warning", `This would ${would}.`),
        warning && !would.includes(warning) && notice("warning", sentence(warning)), stepList({ next_steps, findings })]));
    }
    this.setReview(null);
    if (!focus(form, "input, select")) focus(form, "[type=submit]");
  }

  /**
   * The arguments of the request. Passwords are not among them.
   * @returns {Json}
   */
  values() {
    const given = this.inputs.filter(({ value }) => value !== "").map(({ field, value }) => [field.name, field.type === "checkbox" || value]);
    return { ...this.action.args, ...Object.fromEntries(given), ...(this.review ? this.review.values : {}) };
  }

  /** @param {Json} preview The member refuses such a loss unless the request has the name, which the user must type. */
  setTarget(preview) {
    const asked = this.target || this.action.confirm;
    this.target = preview.target || "";
    if (asked !== (this.target || this.action.confirm)) {
      this.confirmations = [];
      this.setReview(null);
    }
    return preview;
  }

  /** @param {Review | null} review null after any edit, so that only what was reviewed is applied */
  setReview(review) {
    const { action } = this;
    const name = review ? review.confirm : this.target || action.confirm;
    this.review = review;
    if (action.review) fill(this.preview, review && review.content);
    if (!name || this.confirmations.length === 0) {
      this.confirmations = name ? [confirmation(name)] : [];
      fill(this.confirm, this.confirmations.map(({ element }) => element));
    }
    fill(this.line, copyable("Command line", lineOf(action, this.values())));
    fill(this.submitter, action.review && !review ? "Preview" : action.label);
    this.submitter.className = name ? "primary danger" : "primary";
  }

  async submit() {
    const controls = [...this.inputs, ...this.confirmations, ...this.secrets];
    const typed = Object.fromEntries(controls.map(({ field, value }) => [field.name, value]));
    controls.forEach((control) => control.validate(typed));
    if (focus(this.fieldset, INVALID)) return;
    this.fieldset.disabled = true;
    this.progress("Working…");
    const failure = await this.step((binding, logins, generated) => this.passwords.seal({ ...typed, ...generated }, binding, logins))
      .then(() => null, asFailure);
    this.fieldset.disabled = false;
    fill(this.outcome);
    if (failure) this.fail(failure);
    else focus(this.fieldset, "[name=confirm], [type=submit]");
  }

  /** @param {string} text */
  progress(text) {
    fill(this.outcome, notice("neutral", text));
  }

  /** @param {Seal} seal */
  async step(seal) {
    const { action } = this;
    await this.previewed;
    const named = this.target && this.confirmations.some(({ value }) => value === this.target.trim());
    const values = named ? { ...this.values(), confirm: this.target } : this.values();
    if (action.review && !this.review) this.setReview(await action.review(values, seal));
    else if (action.send) this.succeed(await action.send(values, seal, (text) => this.progress(text)), values);
    else this.succeed(await run(action.command, this.secrets.length > 0 ? { ...values, logins: await seal() } : values), values);
  }

  /** @param {Json} reply @param {Json} values */
  succeed(reply, values) {
    const { title, result, after } = this.action;
    const content = nodes(result ? result(reply, values) : advice(reply));
    // A second Escape closes even a busy dialog, but the result may be a secret that is shown only once.
    const dialog = this.dialog.element.open ? this.dialog : new Dialog(title);
    this.secrets.forEach(({ input }) => { input.value = ""; });
    if (dialog !== this.dialog) reload();
    if (after) dialog.closed.then(() => after(values));
    if (content.length > 0) {
      dialog.show(notice("good", "Done."), content);
    } else {
      dialog.close();
      toast(`${title}: done.`);
    }
  }

  /**
   * The controls that a failure concerns.
   * @param {import("./api.js").Failure} failure
   */
  blamed({ field: name, error, refused }) {
    const controls = [...this.inputs, ...this.secrets];
    const named = controls.filter(({ field }) => field.name === name);
    if (named.length > 0) return named;
    const declared = controls.filter(({ field }) => (field.errors || []).includes(error));
    const wrong = declared.filter(({ field }) => field.name === refused); // every password declares the same errors
    if (wrong.length > 0) return wrong;
    return declared.length === 0 && ["USAGE", "EXISTS", "NOTFOUND"].includes(error)
      ? this.inputs.filter(({ field, value }) => value && !field.choices && field.type !== "checkbox") : declared;
  }

  /** @param {import("./api.js").Failure} failure */
  fail(failure) {
    const text = sentence(failure.message);
    const blamed = this.blamed(failure);
    /** @param {Tone} tone @param {string} [more] */
    const explain = (tone, more) => fill(this.outcome, notice(tone, h("p", {}, text), h("p", {}, more)));
    if (!this.dialog.element.open) {
      toast(`${this.action.title}: ${text}`, true);
    } else if (UNCERTAIN.includes(failure.error)) {
      this.uncertain = true;
      explain("critical", `The action may or may not have taken effect. ${this.action.repeat || "It is safe to repeat."}`);
    } else if (this.uncertain && ["EXISTS", "NOTFOUND"].includes(failure.error)) {
      explain("warning", "Your earlier attempt probably took effect, and this one changed nothing. Close this form and check.");
    } else if (failure.error === "APPROVAL") {
      explain("warning", "The request is listed under Approvals. Repeat this action once it is approved.");
    } else if (failure.error === "CONFIRM" && this.preview.querySelector(".live")) {
      reload(this.preview); // a sign of a mistake has appeared since the preview
      explain("warning");
    } else if (blamed.length > 0) {
      blamed.forEach((control) => control.report(text));
    } else {
      explain("critical");
    }
    if (!focus(this.fieldset, INVALID)) this.outcome.focus();
  }
}

/** @param {Action} action */
export async function openAction(action) {
  const passwords = await passwordsOf(action);
  if (!document.querySelector("dialog[open]")) new Form(action, passwords).open();
}

/**
 * A button for the action, if the account's role allows it.
 * @param {Action} action
 */
export function actionButton(action, primary = false) {
  return may(action.command) && button(action.title, () => openAction(action), { class: primary && "primary" });
}

/**
 * Like actionButton, but with a short label for a table row.
 * @param {Action} action
 */
export function rowButton(action) {
  return may(action.command) && button(action.label, () => openAction(action), { class: action.confirm && "danger", "aria-label": action.title });
}
