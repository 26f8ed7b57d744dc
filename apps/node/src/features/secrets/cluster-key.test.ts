import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import {
  formatClusterKey,
  newClusterKey,
  parseClusterKey,
  readClusterKeys,
  seal,
  unseal,
  writeClusterKey,
} from "./cluster-key.js";
import { TransportKey } from "./transport-key.js";

const key = newClusterKey();
const value = Buffer.of(0, 1, 255);

it("unseals only with the same key and label", () => {
  const sealed = seal(key, "secret:a/1-00", value);
  expect(unseal(key, "secret:a/1-00", sealed)).toEqual(value);
  expect(seal(key, "secret:a/1-00", value)).not.toEqual(sealed);
  expect(() => unseal(key, "secret:a/2-00", sealed)).toThrow("damaged");
  expect(() => unseal(newClusterKey(), "secret:a/1-00", sealed)).toThrow(`with key ${key.id}`);
});

it("detects every changed byte and every truncation", () => {
  const sealed = seal(key, "label", value);
  for (let at = 0; at < sealed.length; at++) {
    const changed = Buffer.from(sealed);
    changed[at] ^= 1;
    expect(() => unseal(key, "label", changed)).toThrow("cannot decrypt");
    expect(() => unseal(key, "label", sealed.subarray(0, at))).toThrow("cannot decrypt");
  }
});

it("reads a key file with a BOM, CRLF and comments, but not one with a typing error", () => {
  const text = formatClusterKey(key);
  expect(parseClusterKey(`\uFEFF# production\r\n${text.replace("\n", "\r\n")}`)).toEqual(key);
  const mistyped = text.replace(
    /:(.)(.{42})$/m,
    (_, a, rest) => `:${a === "A" ? "B" : "A"}${rest}`,
  );
  expect(parseClusterKey(mistyped)).toBeUndefined();
  expect(parseClusterKey("")).toBeUndefined();
});

it("keeps a key that it replaces", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-key-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "secrets.key");
  const next = newClusterKey();
  await writeClusterKey(file, key);
  await writeClusterKey(file, next);
  expect(await readClusterKeys(file)).toEqual([next]);
  expect(await readClusterKeys(`${file}.${key.id}`)).toEqual([key]);
});

it("wraps a value for one recipient, from one sender", () => {
  const [manager, worker, other] = [new TransportKey(), new TransportKey(), new TransportKey()];
  const wrapped = manager.wrap(worker.publicKey, "label", value);
  expect(worker.unwrap(manager.publicKey, "label", wrapped)).toEqual(value);
  expect(worker.unwrap(manager.publicKey, "other", wrapped)).toBeUndefined();
  expect(worker.unwrap(other.publicKey, "label", wrapped)).toBeUndefined();
  expect(other.unwrap(manager.publicKey, "label", wrapped)).toBeUndefined();
});
