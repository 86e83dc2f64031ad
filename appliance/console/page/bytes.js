// SPDX-License-Identifier: Apache-2.0
// Byte strings.

/** @param {string} text */
export const utf8 = (text) => new TextEncoder().encode(text);

/** @param {Uint8Array | ArrayBuffer} bytes */
export const toHex = (bytes) => Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {string} hex */
export const fromHex = (hex) => new Uint8Array(hex.length / 2).map((_, i) => parseInt(hex.slice(2 * i, 2 * i + 2), 16));

/** @param {Uint8Array} bytes */
export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

/** @param {string} text returns null unless this is base64 */
export function fromBase64(text) {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    return null;
  }
}

/** @param {number} size in bytes */
export const randomHex = (size) => toHex(crypto.getRandomValues(new Uint8Array(size)));

/** @param {(Uint8Array | ArrayBuffer)[]} parts */
export const concat = (...parts) => Uint8Array.from(parts.flatMap((part) => [...new Uint8Array(part)]));
