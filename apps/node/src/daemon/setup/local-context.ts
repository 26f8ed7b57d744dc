import { createPublicKey, X509Certificate } from "node:crypto";
import { existsSync, readdirSync, rmdirSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import * as v from "valibot";
import { generateKey } from "../../pki/authority.js";
import { readIfPresent, readJsonFile, writeDurably, writeJsonFile } from "../../pki/files.js";
import { authorityFingerprint } from "../../pki/fingerprint.js";
import { isRenewalDue } from "../../pki/renewal-time.js";
import type { Environment } from "../arguments.js";

/** The file in which the `flotilla` command keeps its contexts. */
const ContextsSchema = v.looseObject({
  current: v.optional(v.string()),
  contexts: v.optional(v.record(v.string(), v.record(v.string(), v.string())), {}),
});

/** The user's `flotilla` context for the daemon on this machine. It is recognized by its socket. */
export class LocalContext {
  readonly directory: string;
  readonly #file: string;
  readonly #socket: string;

  constructor(environment: Environment, socket: string) {
    const home =
      environment["XDG_CONFIG_HOME"] || join(environment["HOME"] || homedir(), ".config");
    this.directory = join(home, "flotilla");
    this.#file = join(this.directory, "contexts.json");
    this.#socket = `unix://${socket}`;
  }

  /** Saves the context under `name`, or a similar name if another cluster has that. Returns the name. */
  save(
    name: string,
    files: { readonly caFile: string; readonly certFile: string; readonly keyFile: string },
    options: { readonly api?: string; readonly use: boolean },
  ): { readonly name: string; readonly isCurrent: boolean } {
    const all = readJsonFile(this.#file, ContextsSchema) ?? { contexts: {} };
    const isFree = (each: string): boolean =>
      !Object.hasOwn(all.contexts, each) ||
      all.contexts[each]?.["endpoint"]?.split(",")[0] === this.#socket;
    let chosen = name;
    for (let number = 2; !isFree(chosen); number++) chosen = `${name}-${number}`;
    const known = all.contexts[chosen];
    const own = options.api === undefined ? [this.#socket] : [this.#socket, options.api];
    // A repeated set-up keeps the endpoints that were added after its own.
    const added = known?.["endpoint"]?.split(",").slice(own.length) ?? [];
    const endpoint = [...new Set([...own, ...added])].join();
    const { caFile, certFile, keyFile } = files;
    const current = options.use ? chosen : (all.current ?? chosen);
    const contexts = {
      ...all.contexts,
      [chosen]: { ...known, endpoint, caFile, certFile, keyFile },
    };
    writeJsonFile(this.#file, { ...all, current, contexts });
    return { name: chosen, isCurrent: current === chosen };
  }

  /** Removes the context, if it exists, and the files that only it has used. */
  remove(): void {
    const all = readJsonFile(this.#file, ContextsSchema);
    if (all === undefined) return;
    const others = Object.entries(all.contexts).filter(
      ([, { endpoint }]) => endpoint?.split(",")[0] !== this.#socket,
    );
    const current = others.some(([name]) => name === all.current) ? all.current : undefined;
    writeJsonFile(this.#file, { ...all, current, contexts: Object.fromEntries(others) });
    if (others.length === 0) rmSync(this.#file);
    const certificates = join(this.directory, "certificates");
    const folders = Object.values(all.contexts).map(({ certFile = "" }) => dirname(certFile));
    for (const folder of folders.filter((each) => dirname(each) === certificates)) {
      if (JSON.stringify(others).includes(folder)) continue;
      rmSync(folder, { recursive: true, force: true });
    }
    for (const folder of [certificates, this.directory]) {
      if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
    }
  }

  /** Returns the files of a cluster's admin certificate. Gets one from `issue` if there is no fresh one. */
  async adminFiles(
    ca: string,
    issue: (publicKey: string) => Promise<string>,
  ): Promise<{ readonly caFile: string; readonly certFile: string; readonly keyFile: string }> {
    const directory = join(
      this.directory,
      "certificates",
      `admin-${authorityFingerprint(ca).slice(0, 16)}`,
    );
    // One file, so that an interruption cannot leave a certificate with another key.
    const certFile = join(directory, "client.pem");
    const caFile = join(directory, "ca.crt");
    writeDurably(caFile, ca);
    const old = readIfPresent(certFile);
    if (old === undefined || isRenewalDue(new X509Certificate(old), Date.now())) {
      const key = generateKey();
      const publicKey = createPublicKey(key).export({ type: "spki", format: "pem" }).toString();
      writeDurably(certFile, (await issue(publicKey)) + key);
    }
    return { caFile, certFile, keyFile: certFile };
  }
}
