// SPDX-License-Identifier: Apache-2.0
// Generates the passwords of applications, in the form of proto/password_form.h.
import { utf8 } from "./bytes.js";

const DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const PREFIX = "rk_", SIZE = 30, CHECK = 5;

/** @param {Uint8Array} bytes */
const toDigits = (bytes) => Array.from(bytes, (byte) => DIGITS[byte % DIGITS.length]).join("");

/** @param {number} size */
function randomDigits(size) {
  const even = 256 - 256 % DIGITS.length; // so that all digits are equally likely
  let text = "";
  while (text.length < size) text += toDigits(crypto.getRandomValues(new Uint8Array(size)).filter((byte) => byte < even));
  return text.slice(0, size);
}

/** Takes the keyring's limits on a password's length. */
export async function generatePassword(min = 0, max = Infinity) {
  const size = Math.min(Math.max(min, SIZE), max);
  if (size < SIZE) return randomDigits(size);
  const front = PREFIX + randomDigits(size - PREFIX.length - CHECK);
  return front + toDigits(new Uint8Array(await crypto.subtle.digest("SHA-256", utf8(front)), 0, CHECK));
}
