/** An update is an `up` whose services come from the project's declaration, and not from files. */

import type { ImageUpdate, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { repin } from "@flotilla/units/internal";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { CONFINED_PIN } from "../../../state/capabilities/confined.js";
import { isConfinedDefinition } from "../../../state/units/definitions.js";
import { displayName, imagesIn, type TagDigests } from "../../images/index.js";
import { declarationOf, settingsOf, type UnitGroup } from "../../projects/index.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";
import type { DefinedService, UnattendedUp, Update } from "../plan/request.js";
import { requireDeployed, type UpdateOptions } from "./deployed.js";
import { type Member, membersOf } from "./members.js";
import { servicesToUpdate, usesOneOf } from "./services.js";
import {
  catchUpHint,
  exclusionOf,
  registryCaller,
  type TagUsers,
  tagUsersOf,
} from "./tag-users.js";
import { stopsWith } from "./unit-links.js";

/** Returns the `up` that carries out an update. Throws NodeError if an image cannot be updated. */
export function updateAsUp(
  project: string,
  { images, checkpoint = true, leaveOut, isUnattended, stopFirst }: Update,
  caller: Caller,
  options: UpdateOptions,
): UnattendedUp {
  const { view } = options;
  const groups = requireDeployed(project, options);
  const members = membersOf(groups, view);
  const targets = targetsOf(project, images, members);

  const { services: settings } = settingsOf(declarationOf(project, options).applied);
  const chosen = servicesToUpdate(groups, images, settings, view);

  const { updated, dependants, inactive, stopped } = chosen;

  // An automatic update must be able to undo itself, so it changes only the services that it can try.
  const resting = isUnattended ? [] : chosen.resting;
  const idle = members.filter(({ group }) => resting.some(({ unit }) => unit === group.name));
  // The units of a pod differ from those of its containers.
  const idleUnits = idle.flatMap(({ group, units }) => [...Object.keys(group.units), ...units]);

  // An admin's update must not lift the confinement of a limited caller's service.
  const confined = groups
    .filter(({ definition }) => isConfinedDefinition(definition))
    .map(({ name }) => name);
  const services = [...updated, ...resting, ...dependants].map((service) => {
    if (caller.project !== undefined || !confined.includes(service.unit)) return service;
    return { ...service, definition: repin(service.definition, { [CONFINED_PIN]: "required" }) };
  });

  const involved = groups.filter(({ name }) => services.some(({ unit }) => unit === name));

  // A pod is replaced whole, and its other containers keep their images.
  const users = [...targets.flatMap(({ running }) => running), ...idle];
  const keptImages = users.flatMap(({ group }) => [...imagesIn(group.definition.pins)]);

  return {
    action: "up",
    isDerived: true,
    services: isUnattended ? services.map(withoutRevert) : services,
    inactive: [...inactive, ...idle.map(({ service }) => service)],
    stopped: [...new Set([...stopped, ...idleUnits])],
    checkpoint,
    ...(leaveOut && { leaveOut }),
    images,
    keptImages: Object.fromEntries(keptImages),
    update: {
      images: targets.map((target) => describeUpdate(target, images)),
      warnings: stoppedWarnings(project, members, users, images),
    },
    ...(isUnattended && { isUnattended }),
    ...(stopFirst && { stopFirst: withDependants(stopFirst, involved) }),
  };
}

/** An automatic update is undone as a whole, with its checkpoint if it needs that, and not service by service. */
function withoutRevert(service: DefinedService): DefinedService {
  return { ...service, update: { ...(service.update ?? DEFAULT_UPDATE), revert: false } };
}

/** Adds the units that stop with these. Their machine would not start them again, so the update must. */
function withDependants(names: readonly string[], groups: readonly UnitGroup[]): string[] {
  const stopped = new Set(groups.filter(({ name }) => names.includes(name)));
  // The loop also visits the groups that it adds.
  for (const group of stopped) {
    for (const other of groups) if (stopsWith(other, group)) stopped.add(other);
  }
  return [...stopped].map(({ name }) => name);
}

/** Pulls the images of an update that the cluster lacks, so that no service waits for a download. */
export async function pullImages(
  project: string,
  { images }: Update,
  caller: Caller,
  options: UpdateOptions,
): Promise<void> {
  const members = membersOf(requireDeployed(project, options), options.view);
  // The deployment continues without its caller, and so does the pull. It has its own time limit.
  const { signal } = new AbortController();
  for (const target of targetsOf(project, images, members)) {
    const { reference } = target;
    const access = registryCaller(project, target, caller);
    await options.imageTags.pull(reference, images[reference] ?? "", access, signal);
  }
}

/** Returns the users of each tag. Throws NodeError if no update applies to one. */
function targetsOf(project: string, images: TagDigests, members: readonly Member[]): TagUsers[] {
  const known = tagUsersOf(members);
  return Object.keys(images).map((reference) => {
    const operation = `cannot update ${displayName(reference)} in project ${project}`;
    const users = known.find((candidate) => candidate.reference === reference);
    if (users === undefined) {
      throw new NodeError("not-found", `${operation}: no deployed service has that tag`, {
        hint: `flotilla compose -p ${project} update --dry-run lists its images`,
      });
    }

    const exclusion = exclusionOf(project, users);
    if (exclusion === undefined) return users;
    const { reason, hint } = exclusion;
    throw new NodeError("project-conflict", `${operation}: ${reason}`, { hint });
  });
}

function describeUpdate({ reference, running }: TagUsers, images: TagDigests): ImageUpdate {
  const to = images[reference] ?? "";
  const from = running.find(({ digest }) => digest !== to)?.digest ?? to;
  return { reference, services: running.map(({ service }) => service), from, to };
}

/** Warns of the stopped services that an automatic update leaves alone. One in an updated pod gets the new one. */
function stoppedWarnings(
  project: string,
  members: readonly Member[],
  users: readonly Member[],
  images: TagDigests,
): Warning[] {
  const leftBehind = members
    .filter((member) => usesOneOf(member, images))
    .filter(({ group }) => !users.some((user) => user.group === group));
  return leftBehind.map((member) =>
    harmless(
      `warning: ${member.service} is not running, and keeps the old image\n` +
        `  hint: ${catchUpHint(project, [member])}`,
    ),
  );
}
