import { expect, it } from "vitest";
import { versionNames } from "./image-versions.js";

const at = (day, hour = 12) => new Date(2030, 0, day, hour).getTime();

it.for([
  ["versions", { label: "1.0", createdAt: at(1) }, { label: "1.1", createdAt: at(2) }, /^1\.1$/],
  [
    "dates",
    { label: "24.04", createdAt: at(1) },
    { label: "24.04", createdAt: at(2) },
    /^[^:]*2030[^:]*$/,
  ],
  ["times", { createdAt: at(1, 9) }, { label: "2", createdAt: at(1, 15) }, /15:00/],
  ["digests", { createdAt: 0 }, { createdAt: at(1) }, /^b{12}$/],
])("tells two images apart by their %s", ([, from, to, expected]) => {
  const digests = { from: `sha256:${"a".repeat(64)}`, to: `sha256:${"b".repeat(64)}` };
  expect(versionNames({ ...digests, versions: { from, to } })[1]).toMatch(expected);
});
