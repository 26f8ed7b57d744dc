/** Reads Volume= and Mount=: it applies `.volume` files, and finds the paths that containers mount. */
import { dirname, posix, resolve } from "node:path";
import { expandSpecifiers, parseBoolean } from "@flotilla/units";
import { DIRECTORIES } from "./directories.js";
import { type Draft, type Line, unquoted } from "./draft.js";
import {
  checkResourceKeys,
  findResource,
  inheritDependencies,
  type Resource,
  refuseLine,
} from "./resources.js";
import type { Sources } from "./sources.js";

/** A mount of a local path, or of a path of the machine. */
export interface PathMount {
  readonly draft: Draft;
  readonly line: Line;
  /** The absolute path, without specifiers. */
  readonly source: string;
  readonly isRelative: boolean;
  readonly target: string;
  readonly readOnly: boolean;
  /** The options of Volume=. */
  readonly options: readonly string[];
}

/** A line of either key, in the terms of Volume=. */
export interface MountLine {
  readonly source: string;
  readonly target: string;
  readonly options: readonly string[];
}

const MOUNT_SOURCE = /(?<=(?:^|,)(?:source|src)=)[^,]*/;
const OWNER_KEYS = ["User", "Group", "UID", "GID"];

/** Rewrites the mounts of a container or pod, and returns those of paths. */
export function readMounts(draft: Draft, section: string, sources: Sources): PathMount[] {
  return mountLines(draft, section).flatMap((line) => {
    const written = parseMount(line);
    if (written === undefined) return [];

    const volume = findResource(sources, "Volume", written.source, { draft, line });
    if (volume !== undefined) {
      applyVolumeFile(line, volume);
      inheritDependencies(draft, volume, sources);
    }

    const { source: given, target, options } = parseMount(line) ?? written;
    const { text, unresolved } = expandSpecifiers(given, draft.name, DIRECTORIES);
    // Only the machine knows the other specifiers and the variables.
    if (!/^[./]/.test(text) || unresolved.length > 0 || text.includes("$")) return [];

    const isRelative = text.startsWith(".");
    const source = isRelative ? resolve(dirname(draft.path), text) : posix.resolve(text);
    if (isRelative) setSource(line, checkablePath(source));
    return {
      draft,
      line,
      source,
      isRelative,
      target: expandSpecifiers(target, draft.name, DIRECTORIES).text,
      readOnly: options.includes("ro"),
      options,
    };
  });
}

export function mountLines(draft: Draft, section: string): Line[] {
  return [...draft.lines(section, "Volume"), ...draft.lines(section, "Mount")];
}

/** Returns a stand-in for a local path, with which its line can be checked before it is replaced. */
export function checkablePath(path: string): string {
  return posix.resolve("/", path.replaceAll(/[^\w./@+-]/g, "_"));
}

/** Returns undefined for an anonymous volume, or for a Mount= with quotes or several mounts. */
export function parseMount({ key, value }: Line): MountLine | undefined {
  if (key === "Volume") {
    const [source, target, options] = unquoted(value).split(":");
    return source && target ? { source, target, options: options?.split(",") ?? [] } : undefined;
  }
  if (/["'\s]/.test(value)) return undefined;

  const field = (names: string): string | undefined =>
    new RegExp(`(?:^|,)(?:${names})(?:=|(?=,|$))([^,]*)`).exec(value)?.[1];
  const isSet = (flag: string | undefined): boolean =>
    flag !== undefined && parseBoolean(flag || "true") === true;
  const source = field("source|src");
  const target = field("destination|dst|target");
  const isReadOnly = isSet(field("ro|readonly")) || !isSet(field("rw") ?? "true");
  const options = [...(isReadOnly ? ["ro"] : []), ...(isSet(field("U|chown")) ? ["U"] : [])];
  return source && target ? { source, target, options } : undefined;
}

function setSource(line: Line, source: string): void {
  const pattern = line.key === "Volume" ? /^[^:]*/ : MOUNT_SOURCE;
  line.value = unquoted(line.value).replace(pattern, () => source);
}

/** Adds an option to a Volume= or Mount=. */
export function addMountOption(line: Pick<Line, "key" | "value">, option: string): void {
  const isFirst = line.key === "Volume" && line.value.split(":").length === 2;
  line.value += `${isFirst ? ":" : ","}${option}`;
}

function applyVolumeFile(line: Line, { file, name }: Resource): void {
  checkVolumeFile(file);
  const directory = boundDirectory(file);
  setSource(line, directory ?? name);

  if (directory !== undefined) {
    if (line.key === "Mount") line.value = line.value.replace("type=volume", "type=bind");
    const flags = flagsOf(file).filter((flag) => !/^(?:r?bind|rw|defaults)$/.test(flag));
    for (const flag of flags) addMountOption(line, flag);
  } else if (parseBoolean(file.value("Volume", "Copy") ?? "true") === false) {
    addMountOption(line, line.key === "Volume" ? "nocopy" : "volume-nocopy");
  }
}

function flagsOf(file: Draft): string[] {
  return file.value("Volume", "Options")?.split(",") ?? [];
}

/** Returns the directory of the machine that a volume binds, if it does. */
function boundDirectory(file: Draft): string | undefined {
  const words = [...flagsOf(file), file.value("Volume", "Type")];
  const isBound = words.includes("bind") || words.includes("rbind");
  return isBound ? file.value("Volume", "Device") : undefined;
}

function checkVolumeFile(file: Draft): void {
  checkResourceKeys(file, "Volume", ["Copy", "Driver", "Device", "Type", "Options", ...OWNER_KEYS]);
  const lines = file.lines("Volume");
  for (const line of lines) {
    const value = unquoted(line.value);
    if (line.key === "Driver" && value !== "local") refuseLine(file, line, "Use Driver=local.");
    if (OWNER_KEYS.includes(line.key) && value !== "0" && value !== "root") {
      refuseLine(file, line, "Remove it: a new volume gets the owner of the image's directory.");
    }
  }

  // Options= may hold a password, so the message does not quote it.
  const storage = lines.find(({ key }) => ["Device", "Type", "Options"].includes(key));
  if (storage === undefined || boundDirectory(file) !== undefined) return;
  const hint = "Use Tmpfs=, or mount it with a .mount file and give that path to Volume=.";
  file.refuse(storage, "unsupported-key", "A volume cannot mount a file system.", hint);
}
