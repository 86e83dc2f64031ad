// SPDX-License-Identifier: Apache-2.0
// Small parts that the views share.
import { asFailure } from "./api.js";
import { byId, fill, h } from "./dom.js";
import { sentence } from "./format.js";

const TOAST_MS = 8000;

/**
 * Shows a message and announces it to screen readers. A failure stays until it is dismissed.
 * @param {string} text
 */
export function toast(text, failed = false) {
  const message = h("p", { class: failed && "critical" }, text);
  if (failed) message.append(h("button", { click: () => message.remove() }, "Dismiss"));
  else setTimeout(() => message.remove(), TOAST_MS);
  fill(byId("toast"), message);
}

/**
 * A button that ignores clicks while `run` is under way, and reports its failure.
 * @param {Content} label @param {() => unknown} run
 */
export function button(label, run, attributes = {}) {
  let busy = false;
  async function click() {
    if (busy) return;
    busy = true;
    try {
      await run();
    } catch (thrown) {
      toast(sentence(asFailure(thrown).message), true);
    } finally {
      busy = false;
    }
  }
  return h("button", { type: "button", ...attributes, click }, label);
}

/** @param {string} view @param {string[]} names */
export const address = (view, ...names) => ["#", view, ...names.map(encodeURIComponent)].join("/");

/** @param {string} view @param {string} name */
export const link = (view, name, text = name) => h("a", { href: address(view, name) }, text);

/** @param {string} title @param {Content} about @param {Content[]} actions */
export const heading = (title, about, ...actions) => h("div", { class: "heading" },
  h("div", {}, h("h1", { tabindex: -1 }, title), h("p", {}, about)), h("div", { class: "buttons" }, actions));

/** @param {string} title @param {Content} content @param {Content[]} actions */
export const section = (title, content, ...actions) => h("section", {},
  h("div", { class: "heading" }, h("h2", {}, title), h("div", { class: "buttons" }, actions)), content);

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);

/** @param {Tone} tone @param {Content[]} content */
export const notice = (tone, ...content) => h("div", { class: `notice ${tone}` }, content);

/** @param {Content} text a second line of a table cell */
export const below = (text) => text && h("span", { class: "hint below" }, wholeDates(text));

/** @param {string} id */
export const shortId = (id) => h("code", { title: id }, id.slice(0, 16));

/**
 * Renders a list of names and values, omitting empty values.
 * @param {Record<string, Content>} values
 */
export const properties = (values) => h("dl", {}, Object.entries(values).filter(([, value]) => value || value === 0)
  .map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))));

/**
 * Renders the scalar fields of a reply.
 * @param {Json} reply
 */
export const replyProperties = (reply) => properties(Object.fromEntries(Object.entries(reply)
  .filter(([name, value]) => name !== "ok" && typeof value !== "object")
  .map(([name, value]) => [sentence(name.replace(/_/g, " ")), typeof value === "boolean" ? ["no", "yes"][Number(value)] : value])));

/** @param {string} label @param {string} text */
export function copyable(label, text) {
  const code = h("pre", {}, text);
  const copy = button("Copy", async () => {
    const selection = getSelection();
    if (selection) selection.selectAllChildren(code);
    fill(copy, await navigator.clipboard.writeText(text).then(() => "Copied", () => "Press Ctrl+C"));
  }, { class: "quiet", "aria-live": "polite" });
  return h("div", { class: "copyable", role: "group", "aria-label": label }, h("div", {}, h("span", {}, label), copy), code);
}

/**
 * Keeps each date of a text on one line, since browsers break after a hyphen.
 * @param {Content} content @returns {Content}
 */
export function wholeDates(content) {
  if (Array.isArray(content)) return content.map(wholeDates);
  return typeof content === "string" ? content.split(/(\d{4}-\d\d-\d\d)/).map((part, i) => (i % 2 ? h("span", { class: "date" }, part) : part)) : content;
}
