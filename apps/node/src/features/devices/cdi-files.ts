import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { PreparedDevices } from "@flotilla/supervisor";
import { isCdiName } from "@flotilla/units/internal";
import * as v from "valibot";

/** As in Docker. A device of a later directory replaces one of the same name. */
export const CDI_DIRECTORIES: readonly string[] = ["/etc/cdi", "/var/run/cdi"];

/** The file of a machine with eight GPUs has about 30 KiB. It is parsed on the daemon's thread. */
const FILE_BYTES_MAX = 1024 * 1024;

/** The `containerEdits` of the Container Device Interface. */
export interface Edits {
  readonly env: readonly string[];
  readonly deviceNodes: readonly {
    readonly path: string;
    readonly hostPath?: string | undefined;
    readonly permissions?: string | undefined;
  }[];
  readonly mounts: readonly {
    readonly hostPath: string;
    readonly containerPath: string;
    readonly type?: string | undefined;
    readonly options: readonly string[];
  }[];
  readonly hooks: readonly {
    readonly hookName: PreparedDevices["hooks"][number]["stage"] | "poststop";
    readonly path: string;
    readonly args: readonly string[];
    readonly env: readonly string[];
    readonly timeout?: number | undefined;
  }[];
  readonly additionalGids: readonly number[];
}

/** The devices of a machine, and the reasons why files were skipped. */
export interface CdiDevices {
  /** By name: the edits of its file, which all of that file's devices share, and then its own. */
  readonly devices: ReadonlyMap<string, readonly Edits[]>;
  readonly problems: readonly string[];
}

const STAGES = [
  "prestart",
  "createRuntime",
  "createContainer",
  "startContainer",
  "poststart",
  "poststop",
] as const;

const list = <Item extends v.GenericSchema>(item: Item) => v.nullish(v.array(item), []);
const absolutePath = v.pipe(v.string(), v.startsWith("/"));
const count = v.pipe(v.number(), v.integer(), v.minValue(0));
const variables = list(v.pipe(v.string(), v.regex(/^[^=]+=/, "expected NAME=VALUE")));
const unsupported = v.nullish(v.never("this edit is not supported"));

const edits = v.nullish(
  v.object({
    env: variables,
    deviceNodes: list(
      v.object({
        path: absolutePath,
        hostPath: v.optional(v.string()),
        permissions: v.optional(v.string()),
      }),
    ),
    mounts: list(
      v.object({
        hostPath: v.string(),
        containerPath: absolutePath,
        type: v.optional(v.picklist(["", "none", "bind", "tmpfs"])),
        options: list(v.string()),
      }),
    ),
    hooks: list(
      v.object({
        hookName: v.picklist(STAGES),
        path: absolutePath,
        args: list(v.string()),
        env: variables,
        timeout: v.optional(count),
      }),
    ),
    additionalGids: list(count),
    intelRdt: unsupported,
    netDevices: unsupported,
  }),
  {},
);

const specification = v.object({
  cdiVersion: v.string(),
  kind: v.string(),
  devices: v.array(v.object({ name: v.union([v.string(), count]), containerEdits: edits })),
  containerEdits: edits,
});

/** Reads a machine's CDI files, and parses them again only when one has changed. */
export class CdiFiles {
  readonly #directories: readonly string[];
  #last: { readonly version: string; readonly result: CdiDevices } | undefined;

  constructor(directories: readonly string[]) {
    this.#directories = directories;
  }

  /** Never rejects: a file that cannot be used hides only its own devices. */
  async read(): Promise<CdiDevices> {
    const files = (await Promise.all(this.#directories.map(filesIn))).flat();
    const version = JSON.stringify(files);
    if (this.#last?.version === version) return this.#last.result;
    const devices = new Map<string, readonly Edits[]>();
    const problems: string[] = [];
    for (const { path, size } of files) {
      try {
        if (size > FILE_BYTES_MAX) throw new Error("it is larger than 1 MiB");
        for (const [name, all] of await devicesIn(path)) devices.set(name, all);
      } catch (error) {
        problems.push(`cannot use ${path}: ${messageOf(error).split("\n", 1)[0]}`);
      }
    }
    this.#last = { version, result: { devices, problems } };
    return this.#last.result;
  }
}

async function filesIn(directory: string): Promise<{ path: string; size: number; at: number }[]> {
  const names = await readdir(directory).catch(() => []);
  const paths = names.filter((name) => /\.(?:json|yaml)$/.test(name)).sort();
  const found = paths.map(async (name) => {
    const path = join(directory, name);
    const entry = await stat(path).catch(() => undefined);
    return entry?.isFile() ? { path, size: entry.size, at: entry.ctimeMs } : [];
  });
  return (await Promise.all(found)).flat();
}

async function devicesIn(path: string): Promise<[string, readonly Edits[]][]> {
  // YAML includes JSON.
  const { parse } = await import("yaml");
  const result = v.safeParse(specification, parse(await readFile(path, "utf8")));
  if (!result.success) {
    const [issue] = result.issues;
    throw new Error(`${v.getDotPath(issue) ?? "the file"}: ${issue.message}`);
  }
  const { kind, devices, containerEdits: shared } = result.output;
  return devices.map(({ name, containerEdits: own }) => {
    const qualified = `${kind}=${name}`;
    if (!isCdiName(qualified)) throw new Error(`${qualified} is not a valid device name`);
    return [qualified, [shared, own]];
  });
}
