import {
  type AutoUpdate,
  readAutoUpdate,
  settingsIn,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { isConfinedDefinition } from "../../state/units/definitions.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import {
  groupsOf,
  isJob,
  isOfFolder,
  type Member,
  membersOf,
  type TagUsers,
  tagUsersOf,
} from "../deployments/index.js";
import type { StoredRevision, UnitGroup } from "../projects/index.js";
import { asksForUpdates } from "./folders.js";
import { isRegistryTag } from "./registry-tag.js";

/** An image tag of a project that is checked at set times. */
export interface Watch {
  /** Canonical. */
  readonly reference: string;
  /** The digest that its services have. */
  readonly pinned: string;
  /** The running services that ask for the checks, except jobs. Their health decides over an update. */
  readonly watchers: readonly Member[];
  /** The services that an update changes. It is empty if all that use the tag are stopped. */
  readonly users: readonly Member[];
  /** The services that an update starts again: the users, and those that run in their pods. */
  readonly replaced: readonly Member[];
  readonly schedules: readonly string[];
  /** One of the services wants no automatic update, so a new image is only reported. */
  readonly notify: boolean;
  /** Only the cluster's setting asks for the checks. */
  readonly isInherited: boolean;
  /** A limited caller deployed one of the image's users, so it has only the project's access. */
  readonly isConfined: boolean;
}

/** Refuses `AutoUpdate=` in a unit whose updates could not be found. */
export const autoUpdateResolver: UnitResolver = async ({ name, model, facts }) => {
  const value = model.container && facts.composeSection?.autoUpdate;
  if (!value) return {};

  const setting = readAutoUpdate(value);
  if ("message" in setting) {
    const { message, hint } = setting;
    throw new NodeError("bad-unit", `${name}: AutoUpdate=: ${message}`, { hint });
  }
  const image = model.container?.image ?? "";
  if (isRegistryTag(image)) return {};
  throw new NodeError("bad-unit", `${name}: AutoUpdate=: ${image} is not a tag in a registry`, {
    hint: "name the image as REGISTRY/NAME:TAG, or remove auto-update",
  });
};

/** Returns a project's tags that are checked. `inherited` applies to those whose services have no setting. */
export function watchesOf(
  groups: readonly UnitGroup[],
  view: ClusterView,
  inherited?: AutoUpdate,
): Watch[] {
  if (!inherited && !groups.some(({ definition }) => namesAutoUpdate(definition))) return [];
  const members = membersOf(groups, view);
  return tagUsersOf(members)
    .filter(({ reference }) => isRegistryTag(reference))
    .flatMap((users) => watchOf(users, members, inherited) ?? []);
}

function watchOf(
  { reference, all, running }: TagUsers,
  members: readonly Member[],
  inherited: AutoUpdate | undefined,
): Watch | undefined {
  const isInherited = all.every((member) => settingOf(member) === undefined);
  const effectiveSetting = (member: Member): AutoUpdate | undefined => {
    if (isOfFolder(member)) return asksForUpdates(member.model) ? inherited : undefined;
    if (!isInherited) return settingOf(member);
    return hasOptedOut(member) ? undefined : inherited;
  };
  const asking = all.filter((member) => effectiveSetting(member) !== undefined);
  const settings = asking.flatMap((member) => effectiveSetting(member) ?? []);

  // A stopped service keeps its digest through updates, so that of a running one counts first.
  const active = asking.filter(({ isStopped }) => !isStopped);
  const pinned = (active.at(-1) ?? asking.at(-1))?.digest;
  if (pinned === undefined) return undefined;

  const groups = groupsOf(running);
  return {
    reference,
    pinned,
    watchers: active.filter((member) => !isJob(member) && member.idle.length < member.units.length),
    users: running,
    replaced: members.filter(({ group, isStopped }) => !isStopped && groups.includes(group)),
    schedules: settings.map(({ calendar }) => calendar),
    notify: settings.some(({ notify }) => notify) || running.some(hasOptedOut),
    isInherited,
    isConfined: all.some(({ group }) => isConfinedDefinition(group.definition)),
  };
}

/** Returns the digests of a tag that the rollbacks among these revisions have replaced. */
export function rolledBackDigests(
  revisions: readonly StoredRevision[],
  reference: string,
): string[] {
  const digestsOf = (revision: StoredRevision | undefined): string[] =>
    (revision?.groups ?? []).flatMap(
      ({ definition }) => definition.pins[`image:${reference}`] ?? [],
    );
  return revisions.flatMap((revision, index) =>
    revision.restores === undefined
      ? []
      : digestsOf(revisions[index - 1]).filter((one) => !digestsOf(revision).includes(one)),
  );
}

/** Tells whether a unit or one of its containers has a setting for automatic updates. */
function namesAutoUpdate(definition: UnitDefinition): boolean {
  return settingsIn(definition, "other").some(({ key }) => key === "AutoUpdate");
}

function settingOf({ facts }: Member): AutoUpdate | undefined {
  const value = facts.composeSection?.autoUpdate;
  const setting = value ? readAutoUpdate(value) : undefined;
  return setting && "calendar" in setting ? setting : undefined;
}

/** Tells whether a service has `auto-update: false`, which its unit has as an empty value. */
function hasOptedOut({ facts }: Member): boolean {
  return facts.composeSection?.autoUpdate === "";
}
