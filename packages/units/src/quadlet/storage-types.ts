import type { ValueType } from "../keys/value-type.js";
import { lines, words } from "./podman-value.js";
import type { DeviceMapping, Mount, SecretUse, TmpfsMount, VolumeMount } from "./types.js";

const optionsOf = (text: string | undefined): readonly string[] =>
  text === undefined || text === "" ? [] : text.split(",");

/** A specifier may stand for the root of a path. */
const isAbsolute = (path: string | undefined): path is string =>
  path !== undefined && /^(\/|%[a-zA-Z])/.test(path);

/** Parses `source:destination:options`. Only the destination is required. */
export function parseVolumeMount(text: string): VolumeMount | undefined {
  const [first = "", second, options, ...more] = text.split(":");
  const destination = second ?? first;
  if (!isAbsolute(destination) || more.length > 0) return undefined;
  const source = second === undefined ? "" : first;
  return { ...(source === "" ? {} : { source }), destination, options: optionsOf(options) };
}

/** Volume=. */
export const volumeMounts: ValueType<readonly VolumeMount[]> = lines(
  "volume",
  "/srv/data:/data:ro or data.volume:/data",
  parseVolumeMount,
);

/** Tmpfs=. */
export const tmpfsMounts: ValueType<readonly TmpfsMount[]> = lines(
  "tmpfs mount point",
  "/tmp or /run:size=64m",
  (text) => {
    const [destination = "", options, ...more] = text.split(":");
    const isGood = isAbsolute(destination) && more.length === 0;
    return isGood ? { destination, options: optionsOf(options) } : undefined;
  },
);

const MOUNT_TYPES: ReadonlySet<string> = new Set(
  "artifact bind devpts glob image ramfs tmpfs volume".split(" "),
);

/** Parses comma-separated `name=value` pairs and bare names. A quoted part may contain commas. */
function optionMap(text: string): Readonly<Record<string, string | true>> {
  const parts = text.match(/(?:"(?:[^"]|"")*"|[^,])+/g) ?? [];
  return Object.fromEntries(
    parts.map((part) => {
      const plain = part.replace(/^"(.*)"$/s, "$1").replaceAll('""', '"');
      const equals = plain.indexOf("=");
      return equals === -1 ? [plain, true] : [plain.slice(0, equals), plain.slice(equals + 1)];
    }),
  );
}

/** Parses `type=…,source=…,destination=…`. The default type is `volume`. */
export function parseMount(text: string): Mount | undefined {
  const { type = "volume", source, src, ...others } = optionMap(text);
  const from = source ?? src;
  if (typeof type !== "string" || !MOUNT_TYPES.has(type) || from === true) return undefined;
  return { type, ...(from ? { source: from } : {}), options: others };
}

/** Mount=. */
export const mounts: ValueType<readonly Mount[]> = words(
  "mount",
  "type=bind,source=/srv,destination=/srv",
  parseMount,
);

/** AddDevice=: `host:container:rwm`. A leading `-` makes the device optional. */
export const devices: ValueType<readonly DeviceMapping[]> = words(
  "device",
  "/dev/fuse or -/dev/kvm:/dev/kvm:rw",
  (text) => {
    const optional = text.startsWith("-");
    const [host = "", second, third, ...more] = text.slice(optional ? 1 : 0).split(":");
    const isRights = (part: string | undefined): boolean => /^[rwm]+$/.test(part ?? "");
    const rights = isRights(second) ? second : third;
    const container = second === rights ? undefined : second;
    // A device can also be a Container Device Interface name: vendor.com/class=name.
    const isDevice = isAbsolute(host) || /^[\w.-]+\/[\w.-]+=[\w.:-]+$/.test(host);
    if (!isDevice || more.length > 0 || (rights !== undefined && !isRights(rights)))
      return undefined;
    return {
      host,
      optional,
      ...(container === undefined ? {} : { container }),
      ...(rights === undefined ? {} : { rights }),
    };
  },
);

/** Secret=: `name,type=env,target=TOKEN`. */
export const secrets: ValueType<readonly SecretUse[]> = words(
  "secret",
  "token,type=env,target=TOKEN",
  (text) => {
    const comma = text.indexOf(",");
    const name = comma === -1 ? text : text.slice(0, comma);
    const options = comma === -1 ? {} : optionMap(text.slice(comma + 1));
    const { type } = options;
    const isKnown = type === undefined || type === "mount" || type === "env";
    // `podman build` names its secrets by id=.
    return name === "" || !isKnown ? undefined : { name: name.replace(/^id=/, ""), options };
  },
);
