import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSigningKey } from "@flotilla/update";
import { parsePublicKey } from "@flotilla/update/internal";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../../test/context.js";
import { trustedKey } from "./trusted-key.js";

function cluster(keys: string[] = []) {
  const HOME = mkdtempSync(join(tmpdir(), "flotilla-key-"));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  const status = { keys, releases: [] };
  const trust = async (pem: string) => keys.push(parsePublicKey(pem).id);
  const { context, printed } = contextOf({ updates: { trust } });
  const get = (given?: string) => trustedKey(context, status, given, { HOME });
  return { get, status, printed, HOME, file: join(HOME, ".config/flotilla/signing.key") };
}

it("creates and trusts a key once, and says where it is", async () => {
  const { get, status, printed, file } = cluster();
  expect(await get()).toBe(await get());
  expect(status.keys).toHaveLength(1);
  expect(printed).toEqual([expect.stringContaining(`keep a copy of ${file}`)]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

it("needs the key that a cluster already trusts, and adds none", async () => {
  const [own, other] = [createSigningKey(), createSigningKey()];
  const { get, status, file, HOME } = cluster([own.publicKey.id]);
  await expect(get()).rejects.toThrow(`trusts only key ${own.publicKey.id}`);
  const given = join(HOME, "given.key");
  writeFileSync(given, other.privateKey);
  await expect(get(given)).rejects.toThrow(`is key ${other.publicKey.id}`);
  writeFileSync(given, own.publicKey.pem);
  await expect(get(given)).rejects.toThrow("is not a private key");
  writeFileSync(given, own.privateKey);
  expect(await get(given)).toBe(own.privateKey);
  expect([status.keys.length, existsSync(file)]).toEqual([1, false]);
});

it("does not trust a key again that was distrusted", async () => {
  const { get, status } = cluster();
  await get();
  status.releases.push({ key: status.keys.pop() });
  await expect(get()).rejects.toThrow("no longer trusts");
});
