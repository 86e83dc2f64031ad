// SPDX-License-Identifier: Apache-2.0
// Runs in the page for page.py. It finds things as a user does: by their visible or accessible names.
window.probe = {
  scope: () => document.querySelector("dialog[open]") || document.body,
  all: (selector) => [...probe.scope().querySelectorAll(selector)].filter((element) => element.checkVisibility()),
  name: (element) => element.ariaLabel || (element.labels?.[0]?.firstChild ?? element).textContent,
  find: (selector, name) => probe.all(selector).find((element) => probe.name(element) === name),
  settled: () => document.querySelector("h1") && !document.querySelector("[aria-busy], fieldset:disabled, dialog:not([open])"),

  focus(selector, name) {
    const element = probe.find(selector, name);
    element?.focus();
    element?.select?.();
    return element === document.activeElement && element.localName;
  },

  choose(text) {
    const menu = document.activeElement;
    menu.value = [...menu.options].find((option) => option.text.includes(text)).value;
    for (const type of ["input", "change"]) menu.dispatchEvent(new Event(type, { bubbles: true }));
  },

  errors: () => Object.fromEntries(probe.all("[aria-invalid=true]").map((input) =>
    [probe.name(input), document.getElementById(input.getAttribute("aria-describedby").split(" ")[0]).textContent])),

  cutOff: () => probe.all("*").filter((element) => element.getBoundingClientRect().right > innerWidth + 1).map((element) => element.outerHTML.slice(0, 60)),

  // Returns the elements whose text contrast is below WCAG AA.
  faint() {
    const luminance = (color) => color.match(/[\d.]+/g).slice(0, 3).map((value) => value / 255)
      .reduce((sum, value, i) => sum + [0.2126, 0.7152, 0.0722][i] * (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4), 0.05);
    function behind(element) {
      const color = getComputedStyle(element).backgroundColor;
      return color.startsWith("rgba") ? behind(element.parentElement) : color;
    }
    return probe.all("*").filter((element) => {
      const ratio = luminance(getComputedStyle(element).color) / luminance(behind(element));
      return element.textContent && Math.max(ratio, 1 / ratio) < 4.5;
    }).map((element) => element.outerHTML.slice(0, 60));
  },
};
