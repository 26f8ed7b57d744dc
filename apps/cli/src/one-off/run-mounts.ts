import { realpath, stat } from "node:fs/promises";
import { posix, resolve } from "node:path";
import { harmless } from "@flotilla/client/internal";
import { isWindowsPath, makeDirectories, withSlashes } from "@flotilla/internal/node";
import { isDockerSocket } from "@flotilla/units/internal";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { printable } from "../output/printable.js";

/** A value of `run -v`. */
export interface RunMount {
  /** `local` is a relative path, or one in the project's or the current directory. `socket` is Docker's, which every machine provides. */
  readonly kind: "volume" | "local" | "host" | "socket";
  /** A volume's name or an absolute path. An anonymous volume has none. */
  readonly source: string | undefined;
  readonly target: string;
  readonly readOnly: boolean;
  /** A missing path is an error, and is not created. */
  readonly mustExist?: boolean;
  /** It takes the place of a service's upload, so it is copied from every computer, and without `.git`. */
  readonly isUpload?: boolean;
}

/** A local path that is copied to a one-off container on another computer, and back. */
export interface CopiedPath {
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  readonly isDirectory: boolean;
  /** The relative paths that other mounts hide. They are copied in neither direction. */
  readonly hidden: readonly string[];
}

/** The mounts of a one-off container. */
export interface MountPlan {
  /** Values of `Volume=`. */
  readonly volumes: readonly string[];
  readonly copies: readonly CopiedPath[];
  /** The ID of the machine that it must run on. */
  readonly machine: string | undefined;
}

/** Tells whether a container's writes reach the local paths only when its `run` command copies them back. */
export function writesToCopies({ copies }: Pick<MountPlan, "copies">): boolean {
  return copies.some(({ readOnly }) => !readOnly);
}

/** Tells whether a mount is of a path that only one computer may have. */
export function isPath({ kind }: RunMount): boolean {
  return kind === "local" || kind === "host";
}

const OPTION = /^(ro|rw|z|Z|cached|delegated|consistent)$/;

/** Parses `[SOURCE:]TARGET[:OPTIONS]`. Paths in `directory` count as local. */
export function parseRunMount(text: string, directory: string): RunMount {
  const isOfWindows = isWindowsPath(text);
  // The colon of a drive separates nothing.
  const parts = text.split(isOfWindows ? /(?<!^.):/ : ":");
  const [source, target = "", flags] = parts.length === 1 ? [undefined, ...parts] : parts;
  const options = flags?.split(",") ?? [];
  const namesPath = isOfWindows || /^[./]/.test(source ?? "");
  const isValid =
    parts.length <= 3 &&
    !/\p{Cc}|[\s\\]$/u.test(text) &&
    /^\/+[^/]/.test(target) &&
    options.every((option) => OPTION.test(option)) &&
    (source === undefined || namesPath || /^\w[\w.-]*$/.test(source));
  if (!isValid) {
    const hint = "write [VOLUME|PATH:]/TARGET[:ro]; a relative path starts with ./";
    throw new CliError(`invalid volume ${JSON.stringify(text)}`, { hint, exitCode: 2 });
  }
  const mount = { target: posix.resolve(target), readOnly: options.includes("ro") };
  if (source === undefined || !namesPath) return { ...mount, kind: "volume", source };
  const isRooted = source.startsWith("/");
  const path = isRooted ? posix.resolve(source) : resolve(source);
  if (isDockerSocket(path)) return { ...mount, kind: "socket", source: path };
  const isInside = (parent: string): boolean => `${path}/`.startsWith(`${parent}/`);
  const isLocal = !isRooted || [directory, process.cwd()].some(isInside);
  return { ...mount, kind: isLocal ? "local" : "host", source: path };
}

/** The facts that decide where a one-off container runs. */
export interface MountPlacement {
  /** The machine that this command runs on, if it is one of the cluster. */
  readonly own: string | undefined;
  /** The machine that the container's other data keeps it on. */
  readonly required: string | undefined;
  /** The targets of its other mounts. */
  readonly targets?: readonly string[];
}

/**
 * Paths are mounted directly if the container can run on this computer. Otherwise local paths are
 * copied, and other paths are those of the container's machine.
 */
export async function planMounts(
  { api, warn }: Context,
  mounts: readonly RunMount[],
  { own, required, targets = [] }: MountPlacement,
): Promise<MountPlan> {
  const names = mounts.flatMap(({ kind, source }) => (kind === "volume" && source) || []);
  const homes = names.length === 0 ? [] : await api.volumes.list();
  const home = homes.find(({ name, state }) => names.includes(name) && state === "ready");
  const hasPaths = mounts.some((mount) => isPath(mount) && !mount.isUpload);
  const isDirect = hasPaths && own !== undefined && own === (required ?? home?.machine ?? own);
  const allTargets = [...targets, ...mounts.map((one) => one.target)];
  const volumes: string[] = [];
  const copies: CopiedPath[] = [];
  for (const { kind, source, target, readOnly, mustExist, isUpload } of mounts) {
    const path = kind === "local" || (kind === "host" && isDirect) ? source : undefined;
    // As in Docker, a missing path becomes a directory.
    const ifMissing = mustExist ? refuseMissing : createDirectory;
    const stats = path && (await stat(path).catch(() => ifMissing(path)));
    if (!path || !stats || (isDirect && !isUpload)) {
      volumes.push([source, target, source && readOnly && "ro"].filter(Boolean).join(":"));
      if (kind === "host" && !isDirect) {
        warn(
          harmless(
            printable(`warning: ${source} is a path of the container's machine, not of this one`),
          ),
        );
      }
      continue;
    }
    const isDirectory = stats.isDirectory();
    const above = allTargets.find((other) => target.startsWith(`${other}/`));
    const hidden = allTargets
      .filter((other) => other.startsWith(`${target}/`))
      .map((other) => posix.relative(target, other));
    if (isUpload) hidden.push(".git");
    if (!isDirectory && (above !== undefined || !stats.isFile())) {
      const reason = above === undefined ? "it is no ordinary file" : `${target} is in a mount`;
      throw new CliError(`cannot copy ${source} to the container's machine: ${reason}`, {
        hint: "mount its directory, or run this command on that machine",
      });
    }
    if (isDirectory) volumes.push(`:${target}:nocopy`);
    const real = withSlashes(await realpath(path));
    copies.push({ source: real, target, readOnly, isDirectory, hidden });
  }
  return { volumes, copies, machine: isDirect ? own : required };
}

/** Throws the error for a bind mount whose source does not exist. */
export function refuseMissing(path: string): never {
  throw new CliError(printable(`bind source path does not exist: ${path}`), {
    hint: "create it, or use --volume, which creates a missing path as a directory",
  });
}

async function createDirectory(path: string): ReturnType<typeof stat> {
  await makeDirectories(path);
  return stat(path);
}
