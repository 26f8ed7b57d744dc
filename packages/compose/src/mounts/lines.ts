import { posix } from "node:path";
import type { UnitWriter } from "../convert/unit-writer.js";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { quotePath } from "../quoting.js";

/** A host path, a volume's name, an upload's directory, or undefined for an anonymous volume. */
type Source = string | { readonly upload: string } | undefined;

/** Writes Volume=, or Mount= if a path contains one of the former's separators. */
export function writeVolume(
  unit: UnitWriter,
  source: Source,
  { target, read_only: readOnly }: Mount,
  { nocopy, subpath: part }: { readonly nocopy?: boolean; readonly subpath?: string | undefined },
  path: KeyPath,
): void {
  const destination = posix.resolve("/", target);
  // Docker also takes `./a`, `a//b` and `a/`. The unit's parser refuses a path that leaves the volume.
  const subpath = part && posix.normalize(part).replace(/^\.\/?$|(?<=.)\/$/, "");
  const flags = [readOnly && "ro", subpath && `subpath=${subpath}`].filter((flag) => !!flag);
  const upload = typeof source === "object" ? `${source.upload}/content` : undefined;
  const given = typeof source === "string" ? source : undefined;
  if (fitsVolumeLine(`${given ?? ""}${destination}${subpath ?? ""}`)) {
    const options = [...flags, ...(nocopy ? ["nocopy"] : [])].join(",");
    const from = upload ?? given ?? (options === "" ? undefined : "");
    const parts = [from, destination, options || undefined].filter((part) => part !== undefined);
    unit.raw("Container.Volume", parts.join(":"), path);
    return;
  }
  const type = upload !== undefined || given?.startsWith("/") ? "bind" : "volume";
  const fields = [`type=${type}`, given && `source=${given}`, `destination=${destination}`]
    .concat(flags as string[], nocopy ? ["volume-nocopy"] : [])
    .flatMap((field) => (field ? [csvField(field)] : []));
  // The upload's path has specifiers, so it must not be quoted.
  const prefix = upload === undefined ? "" : `source=${upload},`;
  const text = fields.join(",");
  if (unit.check([text], path)) unit.raw("Container.Mount", `${prefix}${quotePath(text)}`, path);
}

/** Tells whether Volume= can have these paths. A unit's model lists such mounts before those of Mount=. */
export function fitsVolumeLine(paths: string): boolean {
  return !/[^\w./@+-]/.test(paths);
}

function csvField(text: string): string {
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
