// SPDX-License-Identifier: Apache-2.0
// Tries a key on a short text. The results are those of the command line, in base64.
import { asFailure } from "../api.js";
import { fromBase64, fromHex, toBase64, toHex, utf8 } from "../bytes.js";
import { fill, focus, h } from "../dom.js";
import { Control } from "../field.js";
import { count, sentence } from "../format.js";
import { keyLine } from "../keyring_login.js";
import { button, copyable, notice, section } from "../widgets.js";

const TEXT_BYTES = 4096;

/** @typedef {{make: string, check: string, product: string, fits: (key: Json) => boolean}} Trial `make` and `check` are commands */

/** @type {Trial[]} */
const TRIALS = [
  { make: "sign", check: "verify", product: "signature", fits: (key) => key.usage.includes("sign") && !/^(AES|ChaCha|CKK)/.test(key.algorithm) },
  { make: "encrypt", check: "decrypt", product: "ciphertext", fits: (key) => key.usage.includes("decrypt") && /aes|chacha|rsa/i.test(key.algorithm) },
];

/** @param {Uint8Array} bytes */
function plaintext(bytes) {
  try {
    return copyable("Plaintext", new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes));
  } catch {
    return copyable("Plaintext in base64, because it is not text", toBase64(bytes));
  }
}

/**
 * Removes what only makes sense in a terminal from a command's error.
 * @param {string} message @param {string} product
 */
const reword = (message, product) => sentence(message.replace(/^\w+: |; see 'ringkeep key show .*/g, "").replace(/\/proc\/self\/fd\/\d/g, `the ${product}`));

/** @param {Keys} keys @param {string} name @param {Trial} trial */
function panel(keys, name, { make, check, product }) {
  const text = new Control({ name: "text", label: `Text to ${make}`, type: "textarea",
    check: (value) => utf8(value).length > TEXT_BYTES && `Use the command line for more than ${count(TEXT_BYTES)} bytes.` });
  const result = new Control({ name: product, label: `${sentence(product)} in base64`, type: "textarea",
    check: (value) => !fromBase64(value) && "This is not base64. Check that it was copied completely." });
  const outcome = h("div", { class: "stack", role: "status" });
  const fieldset = h("fieldset", { class: "card stack", input: () => fill(outcome) }); // a verdict must not outlive its input
  const textHex = () => toHex(utf8(text.value));
  const resultHex = () => toHex(fromBase64(result.value) || new Uint8Array());

  /** @param {string} command @param {Control[]} inputs @param {Json} files for the command line @param {() => Promise<Content>} run */
  function step(command, inputs, files, run) {
    const control = button(sentence(command), async () => {
      [text, result].forEach((one) => (inputs.includes(one) ? one.validate({}) : one.report("")));
      fill(outcome);
      if (focus(fieldset, "[aria-invalid=true]")) return;
      fieldset.disabled = true;
      const content = await run().catch((thrown) => notice("critical", reword(asFailure(thrown).message, product)));
      fieldset.disabled = false;
      fill(outcome, content, copyable("Command line", keyLine(keys, command, name, files)));
      control.focus();
    });
    return control;
  }

  async function produce() {
    result.input.value = "";
    result.input.value = toBase64(fromHex((await keys.call(make, { name, in: textHex() })).out));
    return notice("good", `The key's latest version made this ${product}.`);
  }
  const verify = () => keys.call(check, { name, in: textHex(), signature: resultHex() }).then(() => notice("good", "The signature is valid."));
  const decrypt = () => keys.call(check, { name, in: resultHex() }).then(({ out }) => plaintext(fromHex(out)));

  fill(fieldset, h("div", { class: "columns" }, text.element, result.element), h("div", { class: "buttons" },
    step(make, [text], { in: "text", out: product }, produce),
    check === "verify" ? step(check, [text, result], { in: "text", signature: product }, verify) : step(check, [result], { in: product }, decrypt)),
  outcome);
  return fieldset;
}

/** @param {Keys} keys @param {Json} key as `key show` describes it */
export function trials(keys, key) {
  const panels = TRIALS.filter(({ fits }) => !key.derived && fits(key)).map((trial) => panel(keys, key.name || key.object, trial));
  return section("Try it", panels.length > 0
    ? [h("p", { class: "hint" }, "These are real uses of the key. The member sees the text, and the audit log records the action without it."), panels]
    : h("p", { class: "card empty" }, "The console can try only keys that sign or decrypt and are not derived."));
}
