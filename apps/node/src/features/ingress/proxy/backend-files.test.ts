import { mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { BackendFiles, bucketNames, readBackends } from "./backend-files.js";

const addressesIn = (names) => names.flatMap((name) => name.split(",").slice(1));

it.each([1, 2, 3, 5, 30, 64])(
  "gives %d backends shares that differ by one slot at most",
  (count) => {
    const addresses = Array.from({ length: count }, (_, i) => `10.0.0.${i}:80`);
    const slots = addressesIn(bucketNames(addresses, 7));
    const shares = addresses.map((address) => slots.filter((slot) => slot === address).length);
    expect(Math.min(...shares)).toBe(Math.floor(64 / count));
    expect(Math.max(...shares)).toBe(Math.ceil(64 / count));
  },
);

it("follows the routes, also from what another process left, and skips invalid addresses", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-backends-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stored = (id) => [...new Set(addressesIn(readdirSync(join(directory, id))))];
  const longest = `[${Array(8).fill("fdff").join(":")}]:65535`;
  await new BackendFiles(directory, 0).update(
    new Map(Object.entries({ a: ["10.0.0.1:80"], b: ["10.0.0.2:80"] })),
  );
  const files = new BackendFiles(directory, 0);
  await files.update(new Map([["a", [longest, "../x:80", "{env.HOME}:80"]]]));
  expect([readdirSync(directory), stored("a")]).toEqual([["a", "a.single"], [longest]]);
  await files.update(new Map([["a", []]]));
  expect([readdirSync(directory), stored("a")]).toEqual([["a"], []]);
});

it("repeats a backend only while its route has no other", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-backends-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const single = join(directory, "a.single");
  const files = new BackendFiles(directory, 0);
  for (const address of ["10.0.0.1:80", "10.0.0.2:80"]) {
    await files.update(new Map([["a", [address]]]));
    expect(readdirSync(single)).toEqual([address]);
  }

  // A daemon that dies between the two folders leaves them different. Caddy may use both.
  renameSync(join(single, "10.0.0.2:80"), join(single, "10.0.0.3:80"));
  expect(await readBackends(directory)).toEqual(new Map([["a", ["10.0.0.2:80", "10.0.0.3:80"]]]));

  await new BackendFiles(directory, 0).update(new Map([["a", ["10.0.0.1:80", "10.0.0.2:80"]]]));
  expect(readdirSync(directory)).toEqual(["a"]);
});
