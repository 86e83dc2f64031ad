// SPDX-License-Identifier: Apache-2.0
// A modal dialog. The browser confines the focus to it, closes it on Escape and then restores the focus.
import { fill, focus, h } from "./dom.js";
import { button } from "./widgets.js";

export class Dialog {
  /** @param {string} title */
  constructor(title) {
    this.body = h("div");
    this.element = h("dialog", { "aria-label": title }, h("h2", {}, title), this.body);
    /** @type {Promise<void>} */
    this.closed = new Promise((resolve) => this.element.addEventListener("close", () => {
      this.element.querySelectorAll("input").forEach((input) => { input.value = ""; });
      this.element.remove();
      resolve();
    }));
    document.body.append(this.element);
    this.element.showModal();
  }

  close() {
    this.element.close();
  }

  /**
   * Replaces the dialog's body with the content and a Close button.
   * @param {Content[]} content
   */
  show(...content) {
    fill(this.body, h("div", { class: "stack result", tabindex: -1 }, content,
      h("div", { class: "buttons" }, button("Close", () => this.close()))));
    focus(this.body, ".result");
  }
}
