import { repin } from "@flotilla/units/internal";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { TagDigests } from "../../images/index.js";
import type { ProjectSettings, UnitGroup } from "../../projects/index.js";
import { hookedService } from "../plan/pre-start.js";
import type { DefinedService } from "../plan/request.js";
import { declaredService } from "../rollback/declared-service.js";
import { groupsOf, type Member, membersOf } from "./members.js";
import { stopsWith } from "./unit-links.js";

/** The services of an update. */
export interface UpdateServices {
  /** All that use the tags and are not stopped, so that a job migrates the data for its version. */
  readonly updated: DefinedService[];
  /** The stopped ones that use the tags. With their new files, a later start runs no old code on migrated data. */
  readonly resting: DefinedService[];
  /** Those that `depends_on` or Requires= restarts with them, and all their `pre_start` hooks. They keep their files. */
  readonly dependants: DefinedService[];
  /** The services that stay stopped, even if their pod is deployed. */
  readonly inactive: string[];
  /** The replicas of its running services that stay stopped. */
  readonly stopped: string[];
}

/** Returns the services that an update to these images deploys, with the settings of the last `up`. */
export function servicesToUpdate(
  groups: readonly UnitGroup[],
  images: TagDigests,
  settings: ProjectSettings["services"],
  view: ClusterView,
): UpdateServices {
  const members = membersOf(groups, view);
  const running = members.filter(({ isStopped }) => !isStopped);
  const wanted = (group: UnitGroup): DefinedService => {
    const { definition, timer, ...rest } = declaredService(group, groups, settings, view);
    return {
      ...rest,
      definition: repin(definition, {}),
      ...(timer && { timer: { ...timer, definition: repin(timer.definition, {}) } }),
    };
  };

  const users = groupsOf(running.filter((member) => usesOneOf(member, images)));
  const affected = new Set(users);
  // The loop also visits the groups that it adds.
  for (const group of affected) {
    const names = running.filter((member) => member.group === group).map(({ service }) => service);
    for (const other of groupsOf(running)) {
      const { restartsAfter = [] } = settings[other.name] ?? {};
      const restarts = restartsAfter.some((name) => names.includes(name));
      const isHook = names.includes(hookedService(other) ?? "");
      if (restarts || isHook || stopsWith(other, group)) affected.add(other);
    }
  }

  const dependants = [...affected].filter((group) => !users.includes(group));
  const involved = members.filter(({ group }) => affected.has(group));
  const resting = groupsOf(members.filter((member) => usesOneOf(member, images))).filter(
    (group) => !affected.has(group),
  );
  return {
    updated: users.map(wanted),
    resting: resting.map((group) => ({ ...wanted(group), desired: group.units })),
    dependants: dependants.map((group) => ({ ...wanted(group), recreate: "never" })),
    inactive: involved.filter(({ isStopped }) => isStopped).map(({ service }) => service),
    stopped: involved.filter(({ isStopped }) => !isStopped).flatMap(({ idle }) => idle),
  };
}

/** Tells whether a service's image is one of these tags. */
export function usesOneOf({ reference }: Member, images: TagDigests): boolean {
  return reference !== undefined && Object.hasOwn(images, reference);
}
