import { isDataPath, isWithin } from "@flotilla/internal";
import { parseUnitFile, type UnitModel } from "@flotilla/units";
import { readComposeSection } from "@flotilla/units/internal";
import { isSticky, volumesOf } from "../../../state/placement/ties.js";
import { isFromCompose } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { connectedGroup, type DataGroup } from "../placement.js";

/** A sticky Compose service with the machine's paths that it mounts. */
interface Sharer {
  readonly model: UnitModel;
  readonly project: string | undefined;
  /** Home=: a machine's ID, or `any`. Without it, the unit follows no other. */
  readonly home: string | undefined;
  readonly paths: readonly string[];
}

/**
 * Extends a group by the services of a Compose project that mount the same or nested paths of their
 * machine, and returns the machines that they prefer. This decides only where new data goes.
 */
export function withHostPathSharers(
  view: ClusterView,
  start: DataGroup,
  all: readonly UnitModel[],
  users: ReadonlyMap<string, readonly UnitModel[]>,
  coming: ReadonlyMap<string, string>,
): { readonly group: DataGroup; readonly preferred: readonly string[] } {
  const sharers = new Map<string, Sharer>();
  const contentOf = ({ name }: UnitModel): string =>
    coming.get(name.name) ?? view.units.get(name.name)?.value.content ?? "";
  const sticky = all.filter((model) => isSticky(model) && isFromCompose(contentOf(model)));
  const isConcerned = sticky.some(({ name }) => start.units.includes(name.name));
  for (const model of isConcerned ? sticky : []) {
    sharers.set(model.name.name, sharerOf(model, contentOf(model)));
  }
  const units = new Set(start.units);
  const volumes = new Set(start.volumes);
  const preferred: string[] = [];
  for (const unit of units) {
    const own = sharers.get(unit);
    if (own?.home === undefined) continue;
    preferred.push(own.home);
    for (const [name, other] of sharers) {
      if (units.has(name) || other.project !== own.project) continue;
      // The paths have no machine yet, so only their text can be compared.
      if (!own.paths.some((a) => other.paths.some((b) => isWithin(a, b) || isWithin(b, a))))
        continue;
      const tied = connectedGroup({ units: [name], volumes: volumesOf(other.model) }, users);
      for (const one of tied.units) units.add(one);
      for (const one of tied.volumes) volumes.add(one);
    }
  }
  return { group: { units: [...units], volumes: [...volumes] }, preferred };
}

function sharerOf(model: UnitModel, content: string): Sharer {
  const files = [{ model, content }, ...(model.pod?.containers ?? [])];
  const sections = files.map((file) => readComposeSection(parseUnitFile(file.content)));
  const home = sections.find((section) => section?.home !== undefined)?.home;
  const paths = files
    .flatMap((file) => file.model.container?.binds ?? [])
    .map(({ source }) => source)
    .filter(isShareable);
  return { model, project: sections[0]?.project, home, paths };
}

/** Services exchange files in /etc and /tmp too, but not through the files of the system itself. */
function isShareable(path: string): boolean {
  return isDataPath(path) || /^\/(?:(?:var\/)?tmp|etc)\/(?!localtime$|timezone$)/.test(path);
}
