import { defined } from "../model/defined.js";
import type { ContainerSettings, Mount, VolumeMount } from "../quadlet/types.js";
import { parseBoolean } from "../values/scalars.js";
import type { Refusal } from "./support.js";
import type { ContainerVolume } from "./types.js";

/** The options of a named or anonymous volume in Volume=. */
export const VOLUME_OPTIONS: readonly string[] = "ro rw z Z U idmap copy nocopy subpath".split(" ");
/** The options of Mount=type=volume, besides the destination and `ro`. */
export const VOLUME_MOUNT_OPTIONS: readonly string[] = "volume-nocopy subpath U chown idmap".split(
  " ",
);

/**
 * Checks whether a text is a valid volume name: up to 128 letters, digits, `_`, `.` and `-`,
 * beginning with a letter or digit.
 *
 * @example
 * ```ts
 * isVolumeName("shop_data"); // true
 * isVolumeName("/srv/data"); // false
 * ```
 */
export function isVolumeName(text: string): boolean {
  return /^[A-Za-z0-9][\w.-]{0,127}$/.test(text);
}

/** Whether the source of a Volume= is a host path, which may begin with a specifier such as %h. */
export function isHostPath(source: string | undefined): boolean {
  // %i, %j, %n, %N and %p expand to parts of the unit's name, so they begin a volume name instead.
  return source !== undefined && /^(?:[/.~]|%[^ijnNp])/.test(source);
}

/** Quadlet refers to the volume NAME as `NAME.volume`. */
const nameOf = (source: string): string => source.replace(/\.volume$/, "");

/** Checks the name of a volume, which is absent for an anonymous one, and its subpath. */
export function checkVolume(
  source: string | undefined,
  subpath: string | true | undefined,
): Refusal | undefined {
  if (source !== undefined && !isVolumeName(nameOf(source).replaceAll(/%[ijnNp]/g, "x"))) {
    const hint = "Use up to 128 letters, digits, _, . and -, or an absolute path of the host.";
    return ["this is not a volume name", hint];
  }
  if (subpath === undefined) return undefined;
  if (source === undefined) return ["subpath needs a named volume", "Give the volume a name."];
  if (subpath !== true && subpath.split("/").every((part) => !/^\.{0,2}$/.test(part))) {
    return undefined;
  }
  return ["subpath must be a relative path without . and ..", "Write it as in subpath=db/main."];
}

/** Returns the value of `subpath=` among the options of a Volume=. */
export function subpathOf(options: readonly string[]): string | undefined {
  return options.findLast((option) => /^subpath(?:=|$)/.test(option))?.slice("subpath=".length);
}

/** Whether a flag of a Mount= is set, as in `ro` or `ro=true`. */
export function isSet(flag: string | true | undefined): boolean {
  return flag === true || (flag !== undefined && parseBoolean(flag) === true);
}

/** Whether a Mount= gives its source to the container's user. */
export function asksForChown({ options }: Mount): boolean {
  return isSet(options["U"] ?? options["chown"]);
}

/** Reads the named and anonymous volumes of Volume= and Mount=. */
export function readVolumes(
  own: ContainerSettings,
  placeOf: (mount: Mount) => Pick<ContainerVolume, "destination" | "readOnly" | "chown">,
): readonly ContainerVolume[] {
  const fromMounts = (own.Mount ?? [])
    .filter(({ type }) => type === "volume")
    .map((mount): ContainerVolume => {
      const { subpath, "volume-nocopy": noCopy } = mount.options;
      return {
        ...defined("name", mount.source && nameOf(mount.source)),
        ...placeOf(mount),
        copy: !isSet(noCopy),
        ...defined("subpath", subpath === true ? undefined : subpath),
      };
    });
  const plain = (own.Volume ?? []).filter(({ source }) => !isHostPath(source));
  return [...plain.map(volumeOf), ...fromMounts];
}

function volumeOf({ source, destination, options }: VolumeMount): ContainerVolume {
  return {
    ...defined("name", source && nameOf(source)),
    destination,
    readOnly: options.includes("ro"),
    copy: !options.includes("nocopy"),
    ...(options.includes("U") && { chown: true }),
    ...defined("subpath", subpathOf(options)),
  };
}
