// `restic init` tunes its keys so that opening them takes half a second, and one seed runs restic well over
// a hundred times. This writes an empty repository whose keys cost nothing to open.
// The format is in restic's doc/design.rst, "Keys, Encryption and MAC".
import { createCipheriv, createHash, randomBytes, scryptSync } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { deriveKey } from "../../../node/src/features/backups/cluster-state.js";

const COST = { N: 2, r: 1, p: 1 };

const littleEndian = (bytes: Buffer) => BigInt(`0x${Buffer.from(bytes).reverse().toString("hex")}`);

/** Encrypts with AES-256-CTR and Poly1305-AES. `key` has 64 bytes: the cipher's key, k and r. */
function seal(key: Buffer, value: object): Buffer {
  const iv = randomBytes(16);
  const text = createCipheriv("aes-256-ctr", key.subarray(0, 32), iv).update(JSON.stringify(value));
  const r = littleEndian(key.subarray(48)) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let i = 0; i < text.length; i += 16) {
    const block = Buffer.concat([text.subarray(i, i + 16), Buffer.of(1)]);
    sum = ((sum + littleEndian(block)) * r) % (2n ** 130n - 5n);
  }
  sum += littleEndian(createCipheriv("aes-128-ecb", key.subarray(32, 48), null).update(iv));
  const mac = Buffer.from(BigInt.asUintN(128, sum).toString(16).padStart(32, "0"), "hex").reverse();
  return Buffer.concat([iv, text, mac]);
}

/** Creates a repository with the owner's key, and the one that `backup configure` would add. */
export async function createRepository(directory: string, password: string): Promise<void> {
  for (const name of ["data", "index", "keys", "locks", "snapshots"]) {
    mkdirSync(join(directory, name), { recursive: true });
  }
  const [master, id] = [randomBytes(64), randomBytes(32).toString("hex")];
  const config = { version: 2, id, chunker_polynomial: "25b468838dcb75" };
  writeFileSync(join(directory, "config"), seal(master, config));
  const part = (start: number, end: number) => master.toString("base64", start, end);
  const keys = { encrypt: part(0, 32), mac: { k: part(32, 48), r: part(48, 64) } };
  const machines = (await deriveKey(password, `flotilla machines ${id}`)).toString("hex");
  for (const each of [password, machines]) {
    const salt = randomBytes(64);
    const data = seal(scryptSync(each, salt, 64, COST), keys).toString("base64");
    const file = JSON.stringify({ kdf: "scrypt", ...COST, salt: salt.toString("base64"), data });
    writeFileSync(join(directory, "keys", createHash("sha256").update(file).digest("hex")), file);
  }
}
