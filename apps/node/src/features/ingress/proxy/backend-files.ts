import { createHash } from "node:crypto";
import { chmod, readdir, rename, rm, writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import type { IngressForwardAuth, IngressRule } from "@flotilla/units";
import { isProtected } from "../protection.js";
import { routeName } from "../route-table.js";

/** The number of addresses in one file name. Four IPv6 addresses with ports fit in 255 bytes. */
export const SLOTS = 4;

/** A request picks a bucket by one random hex digit. */
const BUCKETS = [..."0123456789abcdef"];

/** The start of the folder names of routes with affinity. */
const STICKY = "sticky-";

/** The end of the name of the folder that repeats a route's only backend. */
export const SINGLE = ".single";

/** Reduces a route's name to 16 hex digits. */
export function routeId(routeName: string): string {
  return createHash("sha256").update(routeName).digest("hex").slice(0, 16);
}

/**
 * The name of a route's folder. It changes with the protection, so that a configuration that lacks
 * the current one finds no backends.
 */
export function routeFolder(rule: IngressRule): string {
  const { basicAuth, forwardAuth, allow, affinity } = rule;
  const protection = isProtected(rule) ? JSON.stringify([basicAuth, forwardAuth, allow]) : "";
  return `${affinity ? STICKY : ""}${routeId(routeName(rule) + protection)}`;
}

/** The name of the folder with the instances of an authentication service. */
export function authFolder({ unit, port }: IngressForwardAuth): string {
  return `auth-${routeId(`${unit}:${port}`)}`;
}

/** With affinity, each backend has a file `TOKEN,ADDRESS` for its cookie, and a bucket names one backend. */
function stickyNames(addresses: readonly string[], offset: number): string[] {
  if (addresses.length === 0) return [];
  const pins = addresses.map((address) => `${routeId(address)},${address}`);
  return [...pins, ...BUCKETS.map((digit, i) => `${digit},${pins[(offset + i) % pins.length]}`)];
}

/**
 * Deals addresses round robin into the slots of all buckets, and returns each bucket's file name. If
 * there are more addresses than slots, `offset` decides which ones this machine uses.
 */
export function bucketNames(addresses: readonly string[], offset: number): string[] {
  if (addresses.length === 0) return [];
  const at = (slot: number): string => addresses[(offset + slot) % addresses.length] ?? "";
  return BUCKETS.map((digit, bucket) =>
    [digit, ...Array.from({ length: SLOTS }, (_, slot) => at(bucket * SLOTS + slot))].join(","),
  );
}

/** Tells whether a text is `IP:PORT`. Machines report their own addresses, so they are checked. */
export function isDialable(address: string): boolean {
  const [, v6, v4] = /^(?:\[([0-9a-f:.]+)\]|([\d.]+)):\d{1,5}$/i.exec(address) ?? [];
  return isIP(v6 ?? v4 ?? "") !== 0;
}

/**
 * Gives Caddy the healthy backends without reloading it. A reload closes idle connections and, before
 * Caddy 2.7, all WebSockets, and Caddy's other dynamic source, DNS, would fail while flotillad restarts.
 *
 * So the addresses are the names of empty files on tmpfs, `ROUTE/BUCKET,ADDRESS,ADDRESS,…`, which
 * Caddy's `file` matcher finds for each request. A rename changes a bucket atomically.
 *
 * Most routes have one backend. It is also in `ROUTE.single/ADDRESS`, where Caddy looks first, because
 * that takes less than half the time. The buckets are complete without it.
 */
export class BackendFiles {
  readonly #directory: string;
  readonly #offset: number;
  /** The file names in each route's folder, joined. Undefined if the folder must be read. */
  #written: Map<string, string> | undefined;

  constructor(directory: string, offset: number) {
    this.#directory = directory;
    this.#offset = offset;
  }

  /** Makes the files match the addresses by folder name. Calls must not overlap. */
  async update(routes: ReadonlyMap<string, readonly string[]>): Promise<void> {
    const written = this.#written ?? (await this.#existing());
    this.#written = undefined;
    const write = async (folder: string, names: readonly string[]): Promise<void> => {
      if (written.get(folder) !== names.join("/")) await this.#write(folder, names);
      written.set(folder, names.join("/"));
    };
    const remove = async (folder: string): Promise<void> => {
      if (!written.delete(folder)) return;
      await rm(join(this.#directory, folder), { recursive: true, force: true });
    };

    for (const [id, addresses] of routes) {
      const valid = [...new Set(addresses)].filter(isDialable).sort();
      if (valid.length === 1) await write(`${id}${SINGLE}`, valid);
      else await remove(`${id}${SINGLE}`);
      await write(id, (id.startsWith(STICKY) ? stickyNames : bucketNames)(valid, this.#offset));
    }
    for (const folder of written.keys()) {
      if (!routes.has(ownerOf(folder))) await remove(folder);
    }
    this.#written = written;
  }

  /** Makes the next update read the folder again. */
  forget(): void {
    this.#written = undefined;
  }

  async #existing(): Promise<Map<string, string>> {
    await makeReadable(this.#directory);
    return new Map((await readdir(this.#directory)).map((id) => [id, "unknown"]));
  }

  async #write(id: string, names: readonly string[]): Promise<void> {
    const folder = join(this.#directory, id);
    await makeReadable(folder);
    const [present, wanted] = [byFirstField(await readdir(folder)), byFirstField(names)];
    await Promise.all(
      [...new Set([...present.keys(), ...wanted.keys()])].map(async (key) => {
        const [old, name] = [present.get(key), wanted.get(key)];
        if (old === name) return;
        if (name === undefined) await rm(join(folder, old ?? ""));
        else if (old === undefined) await writeFile(join(folder, name), "");
        else await rename(join(folder, old), join(folder, name));
      }),
    );
  }
}

/** Returns the addresses that {@link BackendFiles} has written, by folder name. */
export async function readBackends(directory: string): Promise<Map<string, string[]>> {
  const folders = new Map<string, string[]>();
  for (const folder of await readdir(directory)) {
    const names = await readdir(join(directory, folder));
    const addresses = names.flatMap((name) => name.split(",")).filter(isDialable);
    const owner = ownerOf(folder);
    folders.set(owner, [...new Set([...(folders.get(owner) ?? []), ...addresses])]);
  }
  return folders;
}

/** Returns the folder with the buckets that a folder belongs to. */
function ownerOf(folder: string): string {
  return folder.endsWith(SINGLE) ? folder.slice(0, -SINGLE.length) : folder;
}

/** A name without a comma has the empty key, so a single backend is also replaced by a rename. */
function byFirstField(names: readonly string[]): Map<string, string> {
  return new Map(names.map((name) => [name.slice(0, name.indexOf(",") + 1), name]));
}

/** Creates a directory that Caddy's user can list, whatever the umask is. */
export async function makeReadable(directory: string): Promise<void> {
  await makeDirectories(directory);
  await chmod(directory, 0o755);
}
