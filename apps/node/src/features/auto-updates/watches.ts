import { splitPins, type WantedService } from "@flotilla/client";
import { tryParseReference } from "@flotilla/image/reference";
import {
  type AutoUpdate,
  parseUnitFile,
  readAutoUpdate,
  readComposeSection,
  type UnitModel,
} from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { isConfined } from "../../state/confined.js";
import type { UnitResolver } from "../../state/unit-resolver.js";
import { declaredService } from "../deployments/index.js";
import type { ProjectSettings, StoredRevision, UnitGroup } from "../projects/index.js";
import { groupsOf, type Member, membersOf } from "./members.js";

/** An image tag that services of a project ask to have checked. */
export interface Watch {
  /** Canonical. */
  readonly reference: string;
  /** The digest that those services have. */
  readonly pinned: string;
  /** Those of them that are not stopped. */
  readonly watchers: readonly Member[];
  /** All services that use the tag. The stopped ones count only if none runs. */
  readonly users: readonly Member[];
  /** The services that an update starts again: the running users, and those that run in their pods. */
  readonly replaced: readonly Member[];
  readonly schedules: readonly string[];
  /** One of them wants only a finding, so none is updated. */
  readonly notify: boolean;
  /** A limited caller deployed one of the image's users, so it has only the project's access. */
  readonly isConfined: boolean;
}

/** Refuses `AutoUpdate=` in a unit whose updates could not be found or judged. */
export const autoUpdateResolver: UnitResolver = async ({ name, model, content }) => {
  const setting = model.container && settingOf(content);
  if (setting === undefined) return {};
  const problem = "message" in setting ? setting : whyNot(model, setting);
  if (problem === undefined) return {};
  throw new NodeError("bad-unit", `${name}: AutoUpdate=: ${problem.message}`, {
    hint: problem.hint,
  });
};

/** Returns the tags that a project's services ask to have checked. */
export function watchesOf(groups: readonly UnitGroup[], view: ClusterView): Watch[] {
  if (!groups.some(({ content }) => content.includes("AutoUpdate="))) return [];
  const watches = new Map<string, Watch>();
  const members = membersOf(groups, view);
  const running = members.filter(({ isStopped }) => !isStopped);
  // A stopped service keeps its digest through updates, so that of a running one overrides it.
  for (const member of [...members.filter(({ isStopped }) => isStopped), ...running]) {
    const { group, model, content, reference, isStopped } = member;
    const setting = settingOf(content);
    if (!reference || !setting || "message" in setting || whyNot(model, setting)) continue;
    const pinned = splitPins(group.content).pins[`image:${reference}`];
    if (!pinned) continue;
    const known = watches.get(reference);
    const all = members.filter((one) => one.reference === reference);
    const users = all.filter((one) => !one.isStopped);
    const groups = groupsOf(users);
    watches.set(reference, {
      reference,
      pinned,
      watchers: [...(known?.watchers ?? []), ...(isStopped ? [] : [member])],
      users: users.length > 0 ? users : all,
      replaced: running.filter((one) => groups.includes(one.group)),
      schedules: [...(known?.schedules ?? []), setting.calendar],
      notify: setting.notify || known?.notify === true,
      isConfined: all.some((one) => isConfined(one.group.content)),
    });
  }
  return [...watches.values()];
}

/** Returns the digests of a tag that the rollbacks among these revisions have replaced. */
export function rolledBackDigests(
  revisions: readonly StoredRevision[],
  reference: string,
): string[] {
  const digestsOf = (revision: StoredRevision | undefined): string[] =>
    (revision?.groups ?? []).flatMap(
      ({ content }) => splitPins(content).pins[`image:${reference}`] ?? [],
    );
  return revisions.flatMap((revision, index) =>
    revision.restores === undefined
      ? []
      : digestsOf(revisions[index - 1]).filter((one) => !digestsOf(revision).includes(one)),
  );
}

/** The services of an update. */
export interface UpdateServices {
  /** All that use the tag and are not stopped, so that a job migrates the data for its version. */
  readonly updated: WantedService[];
  /** Those that `depends_on` restarts after them. They keep their files. */
  readonly dependants: WantedService[];
  /** The services that stay stopped, even if their pod is deployed. */
  readonly inactive: string[];
  /** The replicas of its running services that stay stopped. */
  readonly stopped: string[];
}

/** Returns the services that an update of a tag deploys, with the settings of the last `up`. */
export function servicesToUpdate(
  groups: readonly UnitGroup[],
  reference: string,
  settings: ProjectSettings["services"],
  view: ClusterView,
): UpdateServices {
  const members = membersOf(groups, view);
  const running = members.filter(({ isStopped }) => !isStopped);
  const wanted = (group: UnitGroup): WantedService => {
    const { content, timer, update, ...rest } = declaredService(group, groups, settings, view);
    return {
      ...rest,
      content: splitPins(content).source,
      ...(timer && { timer: { ...timer, content: splitPins(timer.content).source } }),
      // The old version must not start on data that the new one has migrated.
      update: { ...update, revert: false },
    };
  };
  const users = groupsOf(running.filter((one) => one.reference === reference));
  const affected = new Set(users);
  // The loop also visits the groups that it adds.
  for (const group of affected) {
    const names = running.filter((one) => one.group === group).map(({ service }) => service);
    for (const other of groupsOf(running)) {
      const { restartsAfter = [] } = settings[other.name] ?? {};
      if (restartsAfter.some((name) => names.includes(name))) affected.add(other);
    }
  }
  const dependants = [...affected].filter((group) => !users.includes(group));
  return {
    updated: users.map(wanted),
    dependants: dependants.map((group) => ({ ...wanted(group), recreate: "never" })),
    inactive: members.flatMap((one) =>
      one.isStopped && affected.has(one.group) ? one.service : [],
    ),
    stopped: running.filter(({ group }) => affected.has(group)).flatMap(({ idle }) => idle),
  };
}

function settingOf(content: string): ReturnType<typeof readAutoUpdate> | undefined {
  if (!content.includes("AutoUpdate")) return undefined;
  const value = readComposeSection(parseUnitFile(content))?.autoUpdate;
  return value ? readAutoUpdate(value) : undefined;
}

function whyNot(
  { container }: UnitModel,
  { notify }: AutoUpdate,
): { message: string; hint: string } | undefined {
  const { registry, digest, scheme } = tryParseReference(container?.image ?? "") ?? {};
  if (registry === "localhost" || digest !== undefined || scheme !== undefined) {
    const message = `${container?.image} is not a tag in a registry`;
    return { message, hint: "name the image as REGISTRY/NAME:TAG, or remove auto-update" };
  }
  if (notify || container?.health.command?.length) return undefined;
  return { message: "the service has no health check", hint: "add one, or use notify" };
}
