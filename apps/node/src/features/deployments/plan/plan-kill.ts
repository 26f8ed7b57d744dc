import type { KilledContainer, KillRequest } from "@flotilla/client";
import { isJob } from "./is-job.js";
import { templateOf } from "./names.js";
import type { ProjectUnit } from "./project-reader.js";
import { isStoppable } from "./project-state.js";
import { isContainer, isSelected } from "./selection.js";

/**
 * Returns the containers that `kill` signals or marks as stopped. As in Docker, SIGKILL also stops
 * a container that is between two restarts, and a schedule.
 */
export function planKill(
  request: KillRequest,
  units: readonly ProjectUnit[],
  isUpdating: (template: string) => boolean,
): KilledContainer[] {
  const stops = request.signal === "SIGKILL";
  const selected = units.filter(({ service }) => isSelected(request, service));
  const killed: KilledContainer[] = [];

  for (const { name, shown, shortName, role, desired } of selected) {
    if (stops && role === "timer" && desired === "launched") {
      killed.push({
        name: shortName,
        containerName: shown,
        unit: name,
        isSignalled: false,
        isStopped: true,
      });
    }
  }

  for (const { name, shown, shortName, model, pod, containers } of selected.filter(isContainer)) {
    const isJobInUpdate = model && isJob({ model }) && isUpdating(templateOf(pod ?? name));
    for (const container of containers) {
      const { machine, state } = container;
      const isSignalled = (state?.mainPid ?? 0) > 0;
      // A job that is being updated must count as failed, not as stopped, so that its update fails.
      const mustFail = isJobInUpdate && isSignalled;
      const isStopped = stops && isStoppable(container) && !mustFail;
      if (!isSignalled && !isStopped) continue;
      killed.push({
        name: shortName,
        containerName: shown,
        unit: name,
        ...(machine && { machine }),
        isSignalled,
        isStopped,
      });
    }
  }
  return killed;
}
