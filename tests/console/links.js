// SPDX-License-Identifier: Apache-2.0
// links.js ADVICE_JS: prints the links that the console gives each finding of the `status --json` on standard input.
const { readFileSync } = require("fs");

const source = readFileSync(process.argv[2], "utf8").replace(/^import .*/gm, "").replace(/^export /gm, "");
const h = (tag, attributes, ...content) => (tag === "a" ? [attributes.href] : content.flat(Infinity).filter((one) => /^#/.test(one)));
const adviceList = new Function("may", "h", "sentence", "address", `${source}; return adviceList;`)(() => true, h, String, (view) => `#${view}`);
for (const finding of JSON.parse(readFileSync(0, "utf8")).findings) console.log(finding.id, ...adviceList([finding]));
