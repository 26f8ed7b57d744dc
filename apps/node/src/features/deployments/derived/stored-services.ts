// The deployed services of a project, as the services of an `up`.

import { isSchedule } from "@flotilla/internal/compose";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import {
  declarationOf,
  deployedGroups,
  type Projects,
  settingsOf,
  type UnitGroup,
} from "../../projects/index.js";
import type { UnattendedUp } from "../plan/request.js";
import type { RestoredService } from "../plan/wanted.js";
import { declaredService } from "../rollback/declared-service.js";
import type { Member } from "../update/members.js";

/** The parts of the daemon from which deployed services are read. */
export interface DerivedOptions
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership"> {}

/** A deployed service, or a pod that stands for several. */
export interface StoredService {
  readonly group: UnitGroup;
  /** Deploys it as it is, with its images and the versions of its secrets. */
  readonly unchanged: RestoredService;
}

/** Returns a project's deployed services. A schedule is a part of its job. */
export function storedServices(project: string, options: DerivedOptions): StoredService[] {
  const groups = deployedGroups(project, options);
  const { services: settings } = settingsOf(declarationOf(project, options).applied);
  return groups
    .filter(({ name, service }) => !isSchedule(name, service))
    .map((group) => {
      const declared = declaredService(group, groups, settings, options.view);
      return { group, unchanged: { ...declared, isRestored: true, recreate: "never" } };
    });
}

/** Returns the deployed service of a name. Throws NodeError `not-found` if there is none. */
export function memberNamed(project: string, name: string, members: readonly Member[]): Member {
  const member = members.find(({ service }) => service === name);
  if (member !== undefined) return member;
  throw new NodeError("not-found", `project ${project} has no deployed service ${name}`, {
    hint: `its services are ${members.map(({ service }) => service).join(", ")}`,
  });
}

/** Returns an `up` that changes only these services, and nothing else that the project declares. */
export function derivedUp(services: readonly RestoredService[]): UnattendedUp {
  return { action: "up", services, isDerived: true, partial: true };
}

/** Like {@link derivedUp}, for a command for single units, whose client waits for them itself. */
export function unawaitedUp(services: readonly RestoredService[]): UnattendedUp {
  return { ...derivedUp(services), until: "launched", awaitsRemovals: false };
}

/** Returns a service whose units keep their desired states. */
export function asItRuns({ group, unchanged }: StoredService): RestoredService {
  return { ...unchanged, desired: group.units };
}

/** Returns the names of a service's template, replicas and timer. The template may have been destroyed. */
export function unitsOf({ group, unchanged: { instances, timer } }: StoredService): string[] {
  return [...new Set([group.name, ...instances, ...(timer ? [timer.unit] : [])])];
}
