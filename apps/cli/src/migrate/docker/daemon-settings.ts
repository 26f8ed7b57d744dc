// Docker's API shows few of the daemon's settings, so they are read from its file and its arguments.
import { readFile } from "node:fs/promises";
import { posix } from "node:path";
import type { DockerInfo } from "./types.js";

const USUAL_FILE = "/etc/docker/daemon.json";
const SNAP_FILE = "/var/snap/docker/current/config/daemon.json";
/** By flag, the key of daemon.json for which it may be repeated. */
const LIST_FLAGS = { dns: "dns", "dns-search": "dns-search", "dns-opt": "dns-opts" } as const;

/** The content of daemon.json. */
export interface DaemonSettings {
  readonly dns?: readonly string[];
  readonly "dns-search"?: readonly string[];
  readonly "dns-opts"?: readonly string[];
  readonly "default-shm-size"?: string | number;
  /** In seconds. */
  readonly "default-stop-timeout"?: number;
  readonly "default-ulimits"?: Readonly<
    Record<string, { readonly Soft: number; readonly Hard: number }>
  >;
  readonly init?: boolean;
  readonly [key: string]: unknown;
}

/** Reads the settings of the daemon that listens on a socket. Returns undefined if its file is damaged. */
export async function readDaemonSettings(
  socket: string,
  { DockerRootDir }: DockerInfo,
): Promise<DaemonSettings | undefined> {
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const pid = Number(await read(posix.join(posix.dirname(socket), "docker.pid")));
  const args = pid > 0 ? (await read(`/proc/${pid}/cmdline`)).split("\0") : [];
  const usual = DockerRootDir.startsWith("/var/snap/docker/") ? SNAP_FILE : USUAL_FILE;
  const text = await read(valuesOf(args, "config-file").at(-1) ?? usual);
  try {
    return { ...JSON.parse(text.trim() || "{}"), ...settingsOfFlags(args) };
  } catch {
    return undefined;
  }
}

/** Returns the defaults for containers among dockerd's arguments. */
export function settingsOfFlags(args: readonly string[]): DaemonSettings {
  const settings: Record<string, unknown> = {};
  for (const [flag, key] of Object.entries(LIST_FLAGS)) {
    const values = valuesOf(args, flag);
    if (values.length > 0) settings[key] = values;
  }
  for (const size of valuesOf(args, "default-shm-size")) settings["default-shm-size"] = size;
  for (const seconds of valuesOf(args, "default-stop-timeout"))
    settings["default-stop-timeout"] = Number(seconds);
  if (args.includes("--init") || args.includes("--init=true")) settings["init"] = true;

  const ulimits = valuesOf(args, "default-ulimit").map((entry) => {
    const [name, soft, hard = soft] = entry.split(/[=:]/);
    return [name, { Soft: Number(soft), Hard: Number(hard) }];
  });
  if (ulimits.length > 0) settings["default-ulimits"] = Object.fromEntries(ulimits);
  return settings;
}

function valuesOf(args: readonly string[], flag: string): string[] {
  return args.flatMap((arg, index) => {
    if (arg === `--${flag}`) return args[index + 1] ?? [];
    return arg.startsWith(`--${flag}=`) ? arg.slice(flag.length + 3) : [];
  });
}
