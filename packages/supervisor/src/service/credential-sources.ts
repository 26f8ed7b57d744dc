import { execFile } from "node:child_process";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { unescapeText } from "@flotilla/units/internal";
import type { UnitSettings } from "../settings/unit-settings.js";

/** Search directories for credentials without a path (systemd.exec(5), "LoadCredential="). */
const STORES = ["/etc", "/run", "/usr/local/lib", "/usr/lib"].map(
  (folder) => `${folder}/credstore`,
);
/** The maximum total size of a service's credentials, as in systemd. */
const BYTES_MAX = 1 << 20;
/** A TPM can be slow. */
const DECRYPTION_MS_MAX = 30_000;

/** The settings that define credentials. */
export const CREDENTIAL_KEYS: readonly string[] = [
  "LoadCredential",
  "LoadCredentialEncrypted",
  "SetCredential",
  "SetCredentialEncrypted",
];

/**
 * Reads a service's credentials by name. Loaded ones take precedence over set ones. Rejects if an
 * absolute path is missing or decryption fails. A credential that no store has is omitted.
 */
export async function readCredentials(
  settings: UnitSettings,
): Promise<ReadonlyMap<string, Buffer>> {
  const set = new Map(pairs(settings, "SetCredential").map(([name, text]) => [name, textOf(text)]));
  const sealed = new Map(pairs(settings, "SetCredentialEncrypted"));
  const found = new Map<string, Buffer>();
  for (const isSealed of [false, true]) {
    const key = isSealed ? "LoadCredentialEncrypted" : "LoadCredential";
    for (const [name, source] of pairs(settings, key)) {
      const hasDefault = set.has(name) || sealed.has(name);
      for (const [own, content] of await load(name, source || name, isSealed, hasDefault)) {
        if (!found.has(own)) found.set(own, isSealed ? await decrypt(own, content) : content);
      }
    }
  }
  for (const [name, text] of set) if (!found.has(name)) found.set(name, text);
  for (const [name, text] of sealed) {
    if (!found.has(name)) found.set(name, await decrypt(name, text));
  }
  const bytes = [...found].reduce((sum, [name, { length }]) => sum + name.length + length, 0);
  if (bytes > BYTES_MAX)
    throw new Error(`Credentials total ${bytes} bytes; the limit is ${BYTES_MAX}`);
  return found;
}

/** Loads a file, all files in a directory, or the first match in the stores. */
async function load(
  name: string,
  source: string,
  isSealed: boolean,
  hasDefault: boolean,
): Promise<readonly (readonly [name: string, content: Buffer])[]> {
  if (!source.startsWith("/")) {
    const stores = [...(isSealed ? STORES.map((store) => `${store}.encrypted`) : []), ...STORES];
    for (const store of stores) {
      const content = await readFile(join(store, source)).catch(unlessAbsent);
      if (content) return [[name, content]];
    }
    return [];
  }
  if ((await stat(source).catch(unlessAbsent))?.isDirectory()) return loadAll(name, source);
  const content = await readFile(source).catch(unlessAbsent);
  if (content) return [[name, content]];
  if (hasDefault) return [];
  throw new Error(`Credential ${name} was not found: ${source}`);
}

/** Names each file after the credential and its relative path: `name_folder_file`. */
async function loadAll(name: string, directory: string): Promise<[string, Buffer][]> {
  const entries = await readdir(directory, { withFileTypes: true });
  const found = entries
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map(async (entry): Promise<[string, Buffer][]> => {
      const [own, path] = [`${name}_${entry.name}`, join(directory, entry.name)];
      if (entry.isDirectory()) return loadAll(own, path);
      return entry.isFile() ? [[own, await readFile(path)]] : [];
    });
  return (await Promise.all(found)).flat();
}

function unlessAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}

/** Decrypts with the host's systemd-creds(1), which has the keys and TPM support. */
function decrypt(name: string, sealed: string | Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const options = { encoding: "buffer", timeout: DECRYPTION_MS_MAX } as const;
    const given = ["decrypt", `--name=${name}`, "-", "-"];
    const program = execFile("systemd-creds", given, options, (error, content, stderr) => {
      if (!error) return resolve(content);
      const isMissing = error.code === "ENOENT";
      const why = isMissing ? "systemd-creds is not installed" : String(stderr).trim();
      reject(new Error(`Credential ${name} cannot be decrypted: ${why || error.message}`));
    });
    // It may exit before reading all its input.
    program.stdin?.on("error", () => {});
    program.stdin?.end(sealed);
  });
}

function textOf(text: string): Buffer {
  return Buffer.from(unescapeText(text, { nul: true }) ?? text);
}

/** Splits each value of the form `name:rest`. */
function pairs(settings: UnitSettings, key: string): readonly (readonly [string, string])[] {
  return settings
    .typed<readonly string[]>("Service", [key])
    .flat()
    .map((one) => {
      const colon = one.indexOf(":");
      return colon < 0 ? [one, ""] : [one.slice(0, colon), one.slice(colon + 1)];
    });
}
