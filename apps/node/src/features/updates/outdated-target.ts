import { isOutdated, OLDEST_RELEASE } from "@flotilla/internal";
import { compareVersions } from "@flotilla/update/internal";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { conflict, type Update } from "./context.js";
import { knownMachines, progressOf } from "./progress.js";

/** Throws `update-conflict` if an update or a rollback would give a machine an unsupported release. */
export function refuseOutdatedTarget(view: ClusterView, update: Update): void {
  for (const machine of knownMachines(view)) {
    const { progress, target } = progressOf(machine, update, view);
    if (progress === "done" || target === undefined) continue;

    // The signer chooses the version, so the capabilities count too if the machine has run the release.
    const { previous, kind } = machine.report ?? {};
    const wasOutdated = previous?.id === target.id && isOutdated(previous);
    // An OS image has version numbers of its own.
    const isOlder = kind === "directory" && compareVersions(target.version, OLDEST_RELEASE) < 0;
    if (!wasOutdated && !isOlder) continue;

    const operation = update.restore ? "roll back" : "update";
    throw conflict(
      `cannot ${operation} ${machine.name} to ${target.version}: releases before ${OLDEST_RELEASE} are not supported`,
      `publish ${OLDEST_RELEASE} or a later release, and run flotilla update start VERSION --allow-downgrade`,
    );
  }
}
