import { isWithin } from "@flotilla/internal";
import {
  below,
  DataMap,
  type DataRef,
  isOwnDirectory,
  type Known,
  type Place,
  type Relation,
  relationOf,
  type Use,
  whyNotData,
} from "../../../data/index.js";
import { FILE_ENTRY } from "../../../volumes/index.js";

/** Another project, or a unit without one, that can write to a project's data. It need not be running. */
export interface OtherWriter extends Pick<Use, "project" | "unit"> {
  /** Its name in a plan. */
  readonly shown: string;
  /** How its mount lies to the data. */
  readonly relation: Relation;
  /** The real path or the volume that both write to. */
  readonly folder: string;
  /**
   * It mounts a directory of the system, or one around the data in the project's own folder, as a file
   * browser or a backup tool does. Such a mount does not make the data shared.
   */
  readonly isSweeping: boolean;
}

/** Finds who else writes to a project's data. Like a `DataMap`, an instance serves one decision. */
export class OtherWriters {
  readonly #map: DataMap;
  readonly #others: readonly Use[];
  readonly #ownDirectories: readonly Place[];
  readonly #seesAll: boolean;

  /** `uses` are those of the whole cluster. Without `seesAll`, no writer is shown by its name. */
  constructor(
    project: string,
    uses: readonly Use[],
    options: Known & { readonly seesAll?: boolean },
  ) {
    const current = uses.filter((use) => !use.isRetired);
    const own = current.filter((use) => use.project === project);
    this.#map = new DataMap(options);
    this.#others = current.filter((use) => use.project !== project && writesFiles(use));
    this.#ownDirectories = [...new Set(own.map((use) => use.name))]
      .filter((source) => isOwnDirectory(options, { project, source }))
      .map((name) => this.#map.placeOf({ name }));
    this.#seesAll = options.seesAll === true;
  }

  /** Lists the writers at, inside and around data, but not those of the paths that it leaves out. */
  of(data: DataRef): OtherWriter[] {
    const place = this.#map.placeOf(data);
    const excluded = (data.excluded ?? []).map((inner) => below(place.path, inner));
    return this.#others.flatMap((use): OtherWriter[] => {
      const mounted = this.#placeOf(use, place.machine);
      const relation = relationOf(mounted, place);
      if (relation === undefined || excluded.some((path) => isWithin(mounted.path, path)))
        return [];

      const writer = {
        project: use.project,
        ...(use.unit && { unit: use.unit }),
        shown: this.#nameOf(use),
        relation,
        folder: relation === "inside" ? mounted.path : place.path,
        isSweeping: relation === "around" && this.#isSweeping(mounted),
      };
      return [writer];
    });
  }

  /** A global unit's path is resolved on `machine`, which has the data. */
  #placeOf(use: Use, machine: string): Place {
    if (use.type === "path") {
      return this.#map.placeOf({ name: use.name, machine: use.machine || machine });
    }
    // The volume of a single file is mounted with a subpath that does not exist on the machine.
    const subpath = use.subpath === FILE_ENTRY ? "" : use.subpath;
    return this.#map.placeOf({ name: below(use.name, subpath) });
  }

  #isSweeping(mounted: Place): boolean {
    const isSystem = mounted.path.startsWith("/") && whyNotData(mounted.path) !== undefined;
    return isSystem || this.#ownDirectories.some((own) => relationOf(mounted, own) === "around");
  }

  #nameOf({ project, unit }: Use): string {
    if (!this.#seesAll) return "a container outside the project";
    return project === undefined ? `${unit}` : `project ${project}`;
  }
}

/** Returns why a checkpoint leaves out the folder of a writer, and how to include it. */
export function sharedReason({ shown, folder }: OtherWriter): string {
  return `${shown} can write to ${folder}; checkpoint: true on a mount of it includes it`;
}

/** A path whose unit has never had a machine has no files yet. */
function writesFiles({ type, writable, machine, isInMemory }: Use): boolean {
  if (!writable || isInMemory) return false;
  return type === "volume" || (type === "path" && machine !== undefined);
}
