import type { ServiceUpdate } from "@flotilla/client";
import { isSchedule, serviceOfFolderUnit } from "@flotilla/internal/compose";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { ProjectSettings, ServiceSettings, UnitGroup } from "../../projects/index.js";
import { isTimer } from "../plan/names.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";
import type { DefinedService } from "../plan/request.js";

const JOB_DEADLINE_MS = 3_600_000;

/**
 * Returns the request for a service that an `up` of its declaration would make. Rollbacks and automatic
 * updates have no Compose file. The definitions keep their pins.
 */
export function declaredService(
  group: UnitGroup,
  groups: readonly UnitGroup[],
  settings: ProjectSettings["services"],
  view: ClusterView,
): DefinedService & { readonly update: ServiceUpdate } {
  const { name, service, definition, units } = group;
  const timer = groups.find(
    (other) => other.service === service && isSchedule(other.name, service),
  );
  const { update = guessedUpdate(group, view), ...rest } =
    settings[name] ?? guessedSettings(group, groups);
  return {
    ...rest,
    unit: name,
    definition,
    instances: Object.keys(units),
    update,
    ...(timer && { timer: { unit: timer.name, definition: timer.definition } }),
  };
}

/**
 * Estimates the settings of a folder's unit whose stored declaration or revision has none. The unit is
 * on demand if only a timer launches it, or nothing does.
 */
function guessedSettings(group: UnitGroup, groups: readonly UnitGroup[]): ServiceSettings {
  const { name, definition, units } = group;
  const { folder, model } = factsOf(definition);
  if (folder === undefined || model?.name.isTemplate) return {};

  const timers = groups.filter((other) => isTimer(other.name));
  const timed = timers.map((timer) => factsOf(timer.definition).model?.timer?.unit);
  const members = (model?.pod?.containers ?? []).map((container) => container.model);
  const optional = members.filter(({ container }) => container?.pod?.startsWithPod === false);
  return {
    onDemand: timed.includes(name) || units[name] !== "launched",
    onDemandMembers: optional.map((member) => serviceOfFolderUnit(member.name.name)),
  };
}

/**
 * Estimates the update settings of a service whose stored settings have no `update`. The pace
 * is that of its last rollout, and the time limit covers its health checks.
 */
function guessedUpdate({ name, definition }: UnitGroup, view: ClusterView): ServiceUpdate {
  const { atOnce = 1, surge = false } = view.rollouts.get(name)?.value.strategy ?? {};

  const { model } = factsOf(definition);
  const models = (model ? withContainers(model) : []).filter(({ pod }) => pod === undefined);
  const checks = models.map(({ container }) => container?.health);
  const checksMs = checks.map(
    (check) => (check?.startPeriodMs ?? 0) + (check?.intervalMs ?? 0) * (check?.retries ?? 3),
  );
  const isJob = models.length > 0 && models.every(({ service }) => service?.type === "oneshot");

  return {
    atOnce,
    surge,
    healthyMs: isJob ? JOB_DEADLINE_MS : DEFAULT_UPDATE.healthyMs,
    deadlineMs: isJob ? JOB_DEADLINE_MS : Math.max(DEFAULT_UPDATE.deadlineMs, ...checksMs),
    revert: true,
    strict: checks.some((check) => check?.startPeriodMs !== undefined),
  };
}
