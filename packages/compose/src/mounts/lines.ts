/** Writes mounts as the lines of a unit. Deployed units have these lines, so they must never change. */
import { posix } from "node:path";
import { CREATE_DIRECTORY, UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { labelOf } from "@flotilla/internal/node";
import { quoteArgument, quoteWord } from "@flotilla/units";
import { UPLOAD_SCRIPTS } from "@flotilla/units/internal";
import { isPassable, quotePath } from "../quoting.js";
import type { MountProblem } from "./diagnostics.js";
import { absolute } from "./local-paths.js";
import type { ArchiveForm, FileForm, PlannedMount } from "./planned-mount.js";
import type { StoredFile } from "./types.js";

/** An assignment of a container's unit file. */
export interface MountLine {
  readonly section: "Container" | "Service" | "X-Flotilla";
  readonly key: string;
  /** In unit syntax. */
  readonly value: string;
  /** Several mounts may have this line, which a unit needs once. */
  readonly isShared?: boolean;
}

/** A host path, a volume's name, an upload's directory, or undefined for an anonymous volume. */
type Source = string | { readonly upload: string } | undefined;

type Place = Pick<PlannedMount, "target" | "readOnly">;

/** A stored file, and the attributes that it has in a container. */
export type FileMount = Omit<FileForm, "type"> & { readonly target: string };

/** The directory of a unit's uploads that are unpacked again for each start. */
const UPLOADS = `%C/${UPLOAD_DIRECTORY}/%n`;

/**
 * Returns the name of the directory in which a unit's machine keeps its copy of a writable upload.
 *
 * @example
 * ```ts
 * writableUploadName("shop-web@1.service", "/etc/ui.yml"); // "shop-web@1.service.etc-ui.yml-…"
 * ```
 */
export function writableUploadName(unit: string, target: string): string {
  return `${unit}.${labelOf(absolute(target))}`;
}

/** Returns the lines of a planned mount. */
export function linesOf(mount: PlannedMount): MountLine[] {
  const { form } = mount;
  switch (form?.type) {
    case undefined:
      return [];
    case "volume":
      return [volumeLine(form.volume, mount, form)];
    case "file":
      return [fileLine("config", { ...form, target: absolute(mount.target) })];
    case "archive":
      return archiveLines(form, mount);
    case "host": {
      const line = volumeLine(form.path, mount);
      return form.isCreated ? [line, createDirectoryLine(form.path)] : [line];
    }
  }
}

/** Returns why {@link linesOf} cannot write a mount, if it cannot. */
export function checkLines({ form, source = "", target }: PlannedMount): MountProblem | undefined {
  if (form?.type === "file") return checkFileMount({ ...form, target });
  const usesSource = form?.type === "host" || (form?.type === "volume" && !!form.subpath);
  const isValid = isPassable(target) && (!usesSource || isPassable(source));
  return isValid ? undefined : { code: "invalid-text" };
}

/** Returns Volume=, or Mount= if a path contains one of the former's separators. */
export function volumeLine(
  source: Source,
  { target, readOnly }: Place,
  {
    nocopy,
    subpath: part,
  }: { readonly nocopy?: boolean; readonly subpath?: string | undefined } = {},
): MountLine {
  const destination = absolute(target);
  // Docker also takes `./a`, `a//b` and `a/`. The unit's parser refuses a path that leaves the volume.
  const subpath = part && posix.normalize(part).replace(/^\.\/?$|(?<=.)\/$/, "");
  const flags = [readOnly && "ro", subpath && `subpath=${subpath}`].filter((flag) => !!flag);
  const upload = typeof source === "object" ? `${source.upload}/content` : undefined;
  const given = typeof source === "string" ? source : undefined;
  if (fitsVolumeLine(`${given ?? ""}${destination}${subpath ?? ""}`)) {
    const options = [...flags, ...(nocopy ? ["nocopy"] : [])].join(",");
    const from = upload ?? given ?? (options === "" ? undefined : "");
    const parts = [from, destination, options || undefined].filter((part) => part !== undefined);
    return { section: "Container", key: "Volume", value: parts.join(":") };
  }
  const type = upload !== undefined || given?.startsWith("/") ? "bind" : "volume";
  const fields = [`type=${type}`, given && `source=${given}`, `destination=${destination}`]
    .concat(flags as string[], nocopy ? ["volume-nocopy"] : [])
    .flatMap((field) => (field ? [csvField(field)] : []));
  // The upload's path has specifiers, so it must not be quoted.
  const prefix = upload === undefined ? "" : `source=${upload},`;
  return { section: "Container", key: "Mount", value: `${prefix}${quotePath(fields.join(","))}` };
}

/** Tells whether Volume= can have these paths. A unit's model lists such mounts before those of Mount=. */
export function fitsVolumeLine(paths: string): boolean {
  return !/[^\w./@+-]/.test(paths);
}

function csvField(text: string): string {
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Returns the line that mounts a stored file. */
export function fileLine(kind: StoredFile["kind"], file: FileMount): MountLine {
  const value = quoteWord(fileFields(file).join(","));
  return { section: "X-Flotilla", key: kind === "secret" ? "Secret" : "Config", value };
}

/** Returns why {@link fileLine} cannot write a mount, if it cannot. */
export function checkFileMount(file: FileMount): MountProblem | undefined {
  const fields = fileFields(file);
  if (fields.some((field) => field.includes(","))) return { code: "comma-in-file-mount" };
  return fields.every(isPassable) ? undefined : { code: "invalid-text" };
}

/** As in Compose, every user of the container can read the file by default. */
function fileFields({ name, target, uid, gid, mode = "0444" }: FileMount): string[] {
  const options = Object.entries({ target, uid, gid, mode: mode.padStart(4, "0") })
    .filter(([, value]) => value !== undefined)
    .map(([option, value]) => `${option}=${value}`);
  return [name, ...options];
}

/** Returns the command that makes a missing path of the machine a directory before each start, as Docker does. */
export function createDirectoryLine(path: string): MountLine {
  const command = ["/bin/sh", "-c", CREATE_DIRECTORY, path];
  return { section: "Service", key: "ExecStartPre", value: command.map(quoteArgument).join(" ") };
}

/** Returns the commands that unpack the parts of an archive and delete the result, and the mount of that. */
function archiveLines({ parts, number, keepsWrites }: ArchiveForm, place: Place): MountLine[] {
  const credentialOf = (index: number): string => `upload-${number}-${index}`;
  const configs = parts.map((name, index): MountLine => {
    const value = `${name},type=credential,target=${credentialOf(index)}`;
    return { section: "X-Flotilla", key: "Config", value };
  });

  const directory = keepsWrites
    ? writableUploadName(UPLOADS, place.target)
    : `${UPLOADS}/${number}`;
  const run = (script: string): string => `/bin/sh -c ${quoteArgument(script)} ${directory}`;
  const release = keepsWrites ? run(UPLOAD_SCRIPTS.release) : `/bin/rm -rf ${UPLOADS}`;
  const unpack = run(keepsWrites ? UPLOAD_SCRIPTS.unpackWritable : UPLOAD_SCRIPTS.unpack);
  const files = parts.map((_, index) => `%d/${credentialOf(index)}`);
  return [
    ...configs,
    { section: "Service", key: "ExecStopPost", value: `-${release}`, isShared: true },
    { section: "Service", key: "ExecStartPre", value: `${unpack} ${files.join(" ")}` },
    volumeLine({ upload: directory }, place),
  ];
}
