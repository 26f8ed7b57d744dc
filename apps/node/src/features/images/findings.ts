import type { KnownFinding } from "@flotilla/client";
import { machineDown, unitDown } from "@flotilla/client/internal";
import { nameOfMachine } from "../../state/membership/roster.js";
import { launchOf } from "../../state/runs/launch.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Catalog } from "./catalog.js";
import { imageUsers, pinnedImages } from "./pins.js";
import { displayName } from "./references.js";

/** Reports the images in use that no registry can supply, and that lack their first or second copy. */
export function copyFindings(view: ClusterView, catalog: Catalog): KnownFinding[] {
  return [...imageUsers(view)].flatMap(([digest, users]): KnownFinding[] => {
    const record = view.records.image.get(digest)?.value;
    if (record === undefined || record.origin !== undefined) return [];
    const copies = [...view.records.imageCopy].flatMap(([name, { value }]) => {
      const [of, machine = ""] = name.split("/");
      return of === digest ? [{ machine, name: nameOfMachine(view, machine), ...value }] : [];
    });
    const where = displayName(catalog.tagsOf(digest)[0] ?? digest);
    if (catalog.holders(digest).length > 0) {
      const failed = copies.filter(({ machine, error }) => error && view.machines.has(machine));
      return catalog.replicas(digest).missing > 0 ? oneCopy(where, failed) : [];
    }
    const units = [...users].filter((unit) => runs(unit, digest, view)).sort();
    // An image that only a rollback would need is not worth a finding that nothing can clear.
    if (units.length === 0) return [];
    const down = copies
      .filter(({ machine, error }) => !error && !view.records.member.get(machine)?.value.removed)
      .map(({ name }) => name);
    const rebuild = "build or load it again and deploy it; flotilla compose up does both";
    return [
      {
        severity: "error",
        code: "image-no-copy",
        where,
        what: `no running machine has this image, so ${units.join(", ")} cannot start`,
        hint: down.length > 0 ? `start ${down.join(" or ")}, or ${rebuild}` : rebuild,
        causedBy: down.map((name) => machineDown(name)),
        explains: units.map((unit) => unitDown(unit)),
      },
    ];
  });
}

/** Tells whether a unit should run the image and is not active yet. */
function runs(unit: string, digest: string, view: ClusterView): boolean {
  const pinned = pinnedImages(view.units.get(unit)?.value.content ?? "");
  const states = [...(view.states.get(unit)?.values() ?? [])];
  // A machine announces its copy only after it has started the unit.
  if (states.some(({ value }) => value.active === "active")) return false;
  return launchOf(view, unit) !== undefined && [...pinned.values()].includes(digest);
}

function oneCopy(
  where: string,
  failed: readonly { readonly name: string; readonly error?: string }[],
): KnownFinding[] {
  const [first] = failed;
  if (first === undefined) return [];
  return [
    {
      severity: "warning",
      code: "image-one-copy",
      where,
      what: `only one machine has this image, because ${first.name} cannot copy it: ${first.error}`,
      hint: `fix that on ${first.name}; Flotilla keeps trying`,
      causedBy: failed.map(({ name }) => ({ codes: ["disk-full"], where: name })),
    },
  ];
}
