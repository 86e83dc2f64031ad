// SPDX-License-Identifier: Apache-2.0
// Generates a client's private key and packs its directory as a tar file. The key is never sent to the member.
import { fromHex, toBase64, toHex, utf8 } from "./bytes.js";

const BLOCK = 512;
/** Offsets in a ustar header. */
const AT = { name: 0, mode: 100, uid: 108, gid: 116, size: 124, mtime: 136, checksum: 148, type: 156, magic: 257 };

export async function generateClientKey() {
  const pair = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign"]);
  const base64 = toBase64(new Uint8Array(await crypto.subtle.exportKey("pkcs8", pair.privateKey)));
  return {
    spki: toHex(await crypto.subtle.exportKey("spki", pair.publicKey)),
    pem: `-----BEGIN PRIVATE KEY-----\n${base64.replace(/.{1,64}/g, "$&\n")}-----END PRIVATE KEY-----\n`,
  };
}

/** @param {string} path ends with a slash for a directory @param {number} mode */
function entry(path, mode, data = new Uint8Array()) {
  const header = new Uint8Array(BLOCK);
  /** @param {number} at @param {number} digits @param {number} value */
  const octal = (at, digits, value) => header.set(utf8(`${value.toString(8).padStart(digits, "0")}\0`), at);
  header.set(utf8(path), AT.name);
  octal(AT.mode, 7, mode);
  octal(AT.uid, 7, 0);
  octal(AT.gid, 7, 0);
  octal(AT.size, 11, data.length);
  octal(AT.mtime, 11, Math.floor(Date.now() / 1000));
  header.set(utf8(" ".repeat(8)), AT.checksum);
  header.set(utf8(path.endsWith("/") ? "5" : "0"), AT.type);
  header.set(utf8("ustar\u000000"), AT.magic);
  octal(AT.checksum, 6, header.reduce((sum, byte) => sum + byte, 0));
  return [header, data, new Uint8Array((BLOCK - data.length % BLOCK) % BLOCK)];
}

/** @param {string} directory @param {string} keyPem @param {Json[]} files from the member */
export function packBundle(directory, keyPem, files) {
  return [
    ...entry(`${directory}/`, 0o700),
    ...entry(`${directory}/client.key`, 0o600, utf8(keyPem)),
    ...files.flatMap((file) => entry(`${directory}/${file.name}`, file.mode, fromHex(file.data))),
    new Uint8Array(2 * BLOCK),
  ];
}
