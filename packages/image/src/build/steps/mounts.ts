import { existsSync } from "node:fs";
import { mkdtemp, rename, utimes } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { ImageError } from "../../errors.js";
import { toBytes } from "../../system/bytes.js";
import type { CacheClaim } from "../cache-mounts.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import type { MountFlag } from "../dockerfile/mount.js";
import type { RunMount } from "../executor.js";
import { fingerprint, type Listing, withHardLinks } from "../files/content.js";
import { copyInto } from "../files/copy.js";
import { extract } from "../files/extract.js";
import { parseId, parseOctalMode } from "../files/permissions.js";
import { Changes, type Entry, newDirectory, ROOT, resolvePath } from "../files/tree.js";
import { buildDirectories } from "../scratch.js";
import { nowOf, type StepContext, scopedKey, treeOf } from "../session.js";
import type { StageState } from "../stage-state.js";
import { withXattrs } from "./copy.js";
import { missingSource } from "./sources.js";

/** The name under which a mount's files are written to their own host directory. */
const DATA = "/data";

/** A mount of a RUN step, with variables expanded. */
export interface PlannedMount {
  /** Its part of the step's cache key. */
  readonly key: unknown;
  readonly claim?: CacheClaim;
  /** For a secret with `env=`. */
  readonly variable?: readonly [string, string];
  /** Prepares the host side in a scratch directory. It is not called for a cached step. */
  create?(scratch: string): Promise<RunMount>;
}

type Options = ReadonlyMap<string, string>;

function switchOf(options: Options, name: string): boolean | undefined {
  const value = options.get(name);
  if (value === undefined) return undefined;
  if (/^(?:true|t|1|false|f|0)$/i.test(value)) return /^[t1]/i.test(value);
  throw syntaxError(`the mount option ${name} must be true or false`);
}

function isReadOnly(options: Options, byDefault: boolean): boolean {
  return switchOf(options, "ro") ?? !(switchOf(options, "rw") ?? !byDefault);
}

function targetOf({ state }: StepContext, target = ""): string {
  const path = posix.resolve("/", state.config.WorkingDir ?? "", target);
  if (target === "" || path === "/") throw syntaxError("a mount's target cannot be empty or /");
  return path;
}

function permissionsOf(options: Options, mode: string) {
  return {
    uid: parseId(options.get("uid") ?? "0"),
    gid: parseId(options.get("gid") ?? "0"),
    mode: parseOctalMode(options.get("mode") ?? mode),
  };
}

/** Lists the files that a bind mount or a new cache starts with, below {@link DATA}. */
async function listSource(
  step: StepContext,
  options: Options,
  origin: StageState | undefined,
  top: Partial<Entry> = {},
): Promise<Listing> {
  const tree = origin ? await treeOf(step, origin) : step.context;
  const source = options.get("source") ?? "/";
  const path = resolvePath(tree, toBytes(source));
  const entry = tree.get(path);
  if (entry?.type !== "file" && entry?.type !== "directory") {
    throw missingSource({ tree, from: options.get("from") || undefined }, source);
  }
  const changes = new Changes();
  // An uploaded context has no mode for its root, so a directory context must not have one either.
  const keepsTop =
    entry.type === "directory" && ((origin !== undefined && !origin.files) || path !== "/");
  const own = keepsTop ? entry : newDirectory(ROOT, nowOf(step));
  const copy = { adjust: (kept: Entry) => kept, parent: { ...own, ...top }, pacer: step.pacer };
  await copyInto(changes, DATA, { tree, path, entry }, copy);
  return withHardLinks(await withXattrs(changes.entries()));
}

async function writeOut(step: StepContext, listing: Listing, scratch: string): Promise<string> {
  const directory = await mkdtemp(join(scratch, "mount-"));
  await extract(listing, directory, step.pacer);
  return directory;
}

/** The step gets a copy, so that ignored files stay hidden and writes are discarded. */
async function planBind(step: StepContext, options: Options): Promise<PlannedMount> {
  const path = targetOf(step, options.get("target"));
  const readOnly = isReadOnly(options, true);
  const origin = options.get("from") ? await step.from(options.get("from")!) : undefined;
  const { key, listing } = await fingerprint(await listSource(step, options, origin), step.pacer);
  return {
    key,
    async create(scratch) {
      return {
        kind: "bind",
        source: (await writeOut(step, listing, scratch)) + DATA,
        path,
        readOnly,
      };
    },
  };
}

async function planCache(step: StepContext, options: Options): Promise<PlannedMount> {
  const path = targetOf(step, options.get("target"));
  const readOnly = isReadOnly(options, false);
  const sharing = options.get("sharing")?.toLowerCase() ?? "shared";
  if (!["shared", "locked", "private"].includes(sharing)) {
    throw syntaxError(`invalid sharing ${quote(sharing)}`, "use shared, locked or private");
  }
  const permissions = permissionsOf(options, "755");
  const origin = options.get("from") ? await step.from(options.get("from")!) : undefined;
  const seed = origin?.files
    ? (await fingerprint(await listSource(step, options, origin), step.pacer)).key
    : origin?.key;
  const name = scopedKey(step, options.get("id") || path, permissions, seed, options.get("source"));
  const directory = join(buildDirectories(step.options.store).cacheMounts, name.slice(-32));
  return {
    key: name,
    claim: { directory, exclusive: sharing !== "shared" },
    async create(scratch) {
      if (!existsSync(directory)) {
        const listing: Listing = origin
          ? await listSource(step, options, origin, permissions)
          : [[DATA, { ...newDirectory(ROOT, nowOf(step)), ...permissions }]];
        await makeDirectories(dirname(directory), 0o700);
        await rename(await writeOut(step, listing, scratch), directory).catch((error: unknown) => {
          // Another build may have created the shared cache in the meantime.
          if (!existsSync(directory)) throw error;
        });
      }
      await utimes(directory, new Date(), new Date());
      return { kind: "bind", source: directory + DATA, path, readOnly };
    },
  };
}

function planSecret(step: StepContext, options: Options): PlannedMount {
  const target = options.get("target");
  const id = options.get("id") || options.get("source") || posix.basename(target ?? "");
  const data = new Map(Object.entries(step.options.secrets ?? {})).get(id);
  if (data === undefined && switchOf(options, "required")) {
    throw new ImageError("build-failed", `the required secret ${quote(id)} was not given`, {
      hint: `pass --secret id=${id},src=FILE`,
    });
  }
  if (data === undefined) return { key: "absent" };
  const name = options.get("env");
  const variable = name ? { variable: [name, Buffer.from(data).toString()] as const } : {};
  if (name && !target) return { key: "present", ...variable };
  const path = targetOf(step, target || `/run/secrets/${posix.basename(id)}`);
  const mount: RunMount = { kind: "secret", data, path, ...permissionsOf(options, "400") };
  return { key: "present", ...variable, create: async () => mount };
}

function planTmpfs(step: StepContext, options: Options): PlannedMount {
  const path = targetOf(step, options.get("target"));
  const size = options.get("size");
  const [, count, unit = ""] = /^(\d+)\s*(?:([kmgt])i?)?b?$/i.exec(size ?? "0") ?? [];
  if (count === undefined) throw syntaxError(`invalid size ${quote(size!)}`, "write size=64m");
  const limits = Number(count) > 0 ? [`size=${count}${unit.toLowerCase()}`] : [];
  return { key: "tmpfs", create: async () => ({ kind: "tmpfs", path, options: limits }) };
}

/** Validates one `--mount` flag and computes its part of the cache key. */
export async function planMount(
  step: StepContext,
  flag: MountFlag,
  expand: (word: string) => string,
): Promise<PlannedMount> {
  const options = new Map(
    [...flag.options].map(([name, word]) => [name, name === "from" ? word : expand(word)]),
  );
  const plan = { bind: planBind, cache: planCache, secret: planSecret, tmpfs: planTmpfs }[
    flag.type
  ];
  const planned = await plan(step, options);
  return { ...planned, key: [flag.type, [...options], planned.key] };
}
