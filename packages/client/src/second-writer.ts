import { isDataPath, isTemporaryPath } from "@flotilla/internal";
import type { Consequence } from "./api/consequences.js";
import { consequence } from "./consequences.js";

interface Mount {
  readonly destination: string;
  readonly readOnly?: boolean;
}

interface VolumeMount extends Mount {
  readonly name?: string | undefined;
  readonly subpath?: string;
  readonly tmpfs?: unknown;
}

/** The parts of a unit's model that name its mounts. */
export interface MountingUnit {
  readonly container?:
    | {
        readonly volumes: readonly VolumeMount[];
        readonly shares?: readonly VolumeMount[];
        readonly binds: readonly (Mount & { readonly source: string })[];
      }
    | undefined;
  readonly pod?: { readonly containers: readonly { readonly model: MountingUnit }[] } | undefined;
}

/** Returns the consequence of running two instances of a template, if they write to the same data. */
export function secondWriter(
  template: string,
  [first, second]: readonly (MountingUnit | undefined)[],
  composeService?: string,
): Consequence | undefined {
  // A source with %i differs between the instances.
  const ofSecond = writtenBy(second);
  const shared = [...writtenBy(first)].filter(([source]) => ofSecond.has(source));
  if (shared.length === 0) return undefined;

  const subject = composeService ?? template.slice(0, template.indexOf("@") + 1);
  const places = shared.map(([, place]) => place).join(", ");
  return consequence(
    "second-writer",
    subject,
    `several containers of ${subject} would write to ${places}, which corrupts a database`,
    composeService === undefined
      ? "give each instance its own data, with %i in the source of the mount"
      : "keep one replica, unless the program is made to share these files",
  );
}

/** Describes the volumes and the machine's paths that a unit's containers can write to, by their source. */
function writtenBy(unit: MountingUnit | undefined): Map<string, string> {
  const parts = [unit, ...(unit?.pod?.containers.map(({ model }) => model) ?? [])];
  const holdsData = (mount: Mount): boolean =>
    !mount.readOnly && !isTemporaryPath(mount.destination);

  const written = new Map<string, string>();
  for (const { volumes, shares = [], binds } of parts.flatMap((part) => part?.container ?? [])) {
    const lasting = [...volumes.filter(({ tmpfs }) => tmpfs === undefined), ...shares];
    for (const { name, subpath = "", destination } of lasting.filter(holdsData)) {
      if (name !== undefined) written.set(`${name}/${subpath}`, `the volume at ${destination}`);
    }
    for (const { source } of binds.filter(holdsData)) {
      if (isDataPath(source)) written.set(source, source);
    }
  }
  return written;
}
