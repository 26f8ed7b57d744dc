import type { CaRotation, ClientCertificateInfo } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import type { Records } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type CaRotationState, nextCaStep, type RotatingMachine } from "./next-step.js";

/** Lists the members that were not removed, and every other running machine. */
export function rotatingMachines(
  view: ClusterView,
  rotation?: Records["authority"],
): RotatingMachine[] {
  const { member, authorityReport } = view.records;
  return [...new Set([...member.keys(), ...view.machines.keys()])]
    .flatMap((id): RotatingMachine[] => {
      const [record, live] = [member.get(id)?.value, view.machines.get(id)?.value];
      if (record?.removed) return [];
      const report = authorityReport.get(id)?.value;
      const isNewer = (record?.joinedAt ?? 0) > (rotation?.finishedAt ?? Number.POSITIVE_INFINITY);
      const step = report?.generation === rotation?.generation ? report?.step : undefined;
      return [
        {
          name: (record ?? live)?.name ?? id,
          isUp: live !== undefined,
          canFollow: hasCapability(live, "ca-rotation"),
          step: isNewer ? "retire" : step,
        },
      ];
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** Lists the valid client certificates that an earlier CA has issued. */
function oldContexts(view: ClusterView, generation: number, now: number): ClientCertificateInfo[] {
  return [...view.records.client]
    .flatMap(([id, { value }]): ClientCertificateInfo[] => {
      const { name, role, project, expiresAt, revoked } = value;
      if (revoked || expiresAt <= now || (value.generation ?? 1) >= generation) return [];
      return [{ id, name, role, ...(project && { project }), expiresAt }];
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** Returns the inputs of the next decision. */
export function rotationState(
  view: ClusterView,
  rotation: Records["authority"],
  now: number,
): CaRotationState {
  return {
    phase: rotation.phase,
    machines: rotatingMachines(view, rotation),
    oldContexts: oldContexts(view, rotation.generation, now).length,
  };
}

/** Describes the last rotation for users. */
export function rotationStatus(view: ClusterView, now: number): CaRotation {
  const rotation = view.records.authority.get(CURRENT_AUTHORITY)?.value;
  if (rotation === undefined) return { phase: "none", waitingFor: [], behind: [], contexts: [] };
  const state = rotationState(view, rotation, now);
  const { phase, generation, startedAt } = rotation;
  const behind = state.machines.filter(({ step }) => phase === "done" && step !== "retire");
  return {
    phase,
    generation,
    startedAt,
    waitingFor: nextCaStep(state).blockers,
    behind: behind.map(({ name }) => name),
    contexts: oldContexts(view, generation, now),
  };
}
