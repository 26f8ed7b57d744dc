import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { privateKey, publicKey, releaseFile, scratch } from "../../test/releases.js";
import { checkRelease, createSigningKey, openRelease } from "../index.js";
import { parsePublicKey } from "./keys.js";

const read = (bytes, keys = [publicKey]) => openRelease(Readable.from([bytes]), keys);

it("stores a verified copy, however the bytes arrive", async () => {
  const bytes = readFileSync(await releaseFile("1.2.3"));
  const chunks = Readable.from([...bytes].map((byte) => Buffer.of(byte)));
  const file = await openRelease(chunks, [createSigningKey().publicKey, publicKey]);
  expect(file.release).toMatchObject({ version: "1.2.3", key: publicKey.id });
  const copy = join(scratch(), "copy");
  await file.saveAs(copy);
  expect(readFileSync(copy)).toEqual(bytes);
});

it("refuses a release without a trusted key or a valid signature", async () => {
  const bytes = readFileSync(await releaseFile("1.2.3"));
  const edited = (from, to) => Buffer.from(bytes.toString("latin1").replace(from, to), "latin1");
  const codeOf = (reading) => reading.catch(({ code }) => code);
  expect(await codeOf(read(bytes, []))).toBe("no-trusted-key");
  expect(await codeOf(read(bytes, [createSigningKey().publicKey]))).toBe("no-trusted-key");
  expect(await codeOf(read(edited(/\[\{"key.*?\]/, "[]")))).toBe("no-trusted-key");
  expect(await codeOf(read(edited("1.2.3", "9.2.3")))).toBe("bad-signature");
  expect(await codeOf(read(bytes.subarray(bytes.indexOf("\n") + 1)))).toBe("invalid-release");
  expect(await codeOf(read(Buffer.alloc(0)))).toBe("invalid-release");
});

it("keeps nothing of a payload that was changed, cut or extended", async () => {
  const bytes = readFileSync(await releaseFile("1.2.3"));
  const directory = scratch();
  const position = fc.integer({ min: bytes.indexOf("\n") + 1, max: bytes.length - 1 });
  const damaged = fc.oneof(
    position.map((at) => bytes.map((byte, i) => (i === at ? byte ^ 1 : byte))),
    position.map((at) => bytes.subarray(0, at)),
    fc.constant(Buffer.concat([bytes, Buffer.of(0)])),
  );
  const isRefused = fc.property(damaged, async (content) => {
    const saving = (await read(content)).saveAs(join(directory, "copy"));
    await expect(saving).rejects.toMatchObject({ code: "bad-signature" });
    expect(readdirSync(directory)).toEqual([]);
  });
  await fc.assert(isRefused, { seed: 1, numRuns: 30 });
});

it("refuses a release that does not fit the machine", () => {
  const machine = { architecture: "amd64", kind: "directory", version: "1.10.0", format: 2 };
  const check = (release, target = {}) => {
    try {
      return checkRelease({ ...machine, ...release }, { ...machine, ...target });
    } catch (error) {
      return error.code;
    }
  };
  expect(check({ version: "1.11.0" })).toBeUndefined();
  expect(check({ architecture: "arm64" })).toBe("wrong-architecture");
  expect(check({ kind: "os" })).toBe("wrong-kind");
  expect(check({ version: "1.9.0" })).toBe("downgrade");
  expect(check({ version: "1.10.0-rc.1" })).toBe("downgrade");
  expect(check({ version: "1.9.0" }, { allowDowngrade: true })).toBeUndefined();
  expect(check({ format: 1 }, { allowDowngrade: true })).toBe("old-format");
});

it("orders releases by their versions, whatever their digests", () => {
  const machine = { architecture: "amd64", kind: "directory", format: 1 };
  const update = (from, to) => () =>
    checkRelease({ ...machine, version: to }, { ...machine, version: from });
  expect(update("0.1.0+ffffffffffff", "0.4.0+000000000000")).not.toThrow();
  expect(update("0.4.0+000000000000", "0.1.0+ffffffffffff")).toThrow("is older than 0.4.0");
  // A digest says nothing about a build's age.
  expect(update("0.1.0+ffffffffffff", "0.1.0+000000000000")).not.toThrow();
  expect(update("0.1.0+000000000000", "0.1.0+ffffffffffff")).not.toThrow();
});

it("reads a public key with a BOM and CRLF, and refuses a private one", () => {
  expect(parsePublicKey(`\uFEFF${publicKey.pem.replaceAll("\n", "\r\n")}`)).toEqual(publicKey);
  expect(() => parsePublicKey(privateKey)).toThrow("this is a private key");
  expect(() => parsePublicKey("ssh-ed25519 AAAA")).toThrow("Ed25519 public key in PEM");
});

it("stores nothing of a payload that was read before", async () => {
  const file = await read(readFileSync(await releaseFile("1.2.3")));
  const directory = scratch();
  await file.saveAs(join(directory, "first"));
  await expect(file.saveAs(join(directory, "second"))).rejects.toThrow("was read already");
  expect(readdirSync(directory)).toEqual(["first"]);
});

it("says that a key in PEM must be parsed, instead of distrusting its release", async () => {
  const reading = read(readFileSync(await releaseFile("1.2.3")), [publicKey.pem]);
  await expect(reading).rejects.toMatchObject({ code: "invalid-key" });
});

it("takes Node's name of an architecture", () => {
  const release = { version: "2.0.0", architecture: "amd64", kind: "directory", format: 1 };
  expect(() => checkRelease(release, { ...release, architecture: "x64" })).not.toThrow();
});
