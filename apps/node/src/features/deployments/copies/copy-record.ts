import type { CopyRequest } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import { mayBeUnitOf } from "../../../state/units/project-of-file.js";
import { hostsOverlap } from "../../ingress/index.js";
import {
  type CopyRecord,
  isFolderProject,
  ownedVolumes,
  type Projects,
  readHost,
} from "../../projects/index.js";
import type { Target } from "../plan/plan-up.js";
import { addressesOf, type CopySource } from "./rules.js";

/** The parts of the daemon that copies use. */
export interface CopyOptions extends CopySource, Pick<Projects, "writer" | "revisions"> {}

/** Tells whether a project has neither units nor volumes. */
export function isEmpty(project: string, source: CopySource): boolean {
  const { view, models, ownership } = source;
  const hasUnit = [...view.units].some(
    ([name, { value }]) =>
      mayBeUnitOf(project, name, models.get(name, value)) &&
      (ownership.ownerOf("unit", name) ?? models.get(name, value).compose?.project) === project,
  );
  return !hasUnit && ownedVolumes(project, source).size === 0;
}

/** Tells whether a project has run, and not as a copy. Once it is down, its data may be only in host paths. */
export async function hasRunAsOriginal(project: string, options: CopyOptions): Promise<boolean> {
  if (options.ownership.copy(project) !== undefined) return false;
  const { readable, unreadable } = await options.revisions.read(project);
  return unreadable.length > 0 || readable.some(({ groups }) => groups.length > 0);
}

/**
 * Returns the record that `up --from` gives a new or existing copy. Throws NodeError if the project
 * cannot be that copy.
 */
export async function recordFor(
  project: string,
  { services }: Target,
  { from, checkpointOf, hosts, allowEgress, expireMs }: CopyRequest,
  known: CopyRecord | undefined,
  options: CopyOptions,
): Promise<CopyRecord> {
  const refuse = (cause: string, hint: string): never => {
    const message = `cannot make project ${project} a copy of ${from}: ${cause}`;
    throw new NodeError("project-conflict", message, { hint });
  };

  const another = `choose a new name, as in flotilla compose -p ${from}-try up --from ${from}`;
  if (project === from) refuse("it is the same project", another);
  if (isFolderProject(from, options)) {
    const hint =
      "to be able to undo a change with its data, run flotilla deploy --checkpoint on the folder";
    refuse("a folder of units cannot be copied", hint);
  }
  if (options.ownership.copy(from)?.from === project) {
    const hint = `to upgrade it, run flotilla compose -p ${project} up --checkpoint with the same file`;
    refuse("it is the source of that copy", hint);
  }
  if (known === undefined && !isEmpty(project, options)) refuse("it exists already", another);
  if (await hasRunAsOriginal(project, options)) {
    refuse("it exists already", `${another}, or free this one with flotilla project rm ${project}`);
  }

  // A copy that has its data keeps it, and so cannot get another source.
  const hasData = known !== undefined && known.state !== "filling";
  if (
    hasData &&
    (known.from !== from || (checkpointOf ?? known.checkpointOf) !== known.checkpointOf)
  ) {
    const cause = `it has other data of ${known.from} already`;
    refuse(cause, `remove it first with flotilla compose -p ${project} down -v`);
  }
  const exists = options.ownership.project(from) !== undefined;
  if (!exists && !hasData) refuse("there is no such project", "flotilla project ls lists them");

  // Withhold the addresses of all the source's revisions: it may be down, or be rolled back.
  const revisions = exists ? await options.revisions.known(from) : [];
  const stored = revisions.flatMap(({ groups }) => groups);
  const withheld = addressesOf(
    stored.flatMap(({ definition }) => factsOf(definition).model ?? []),
    known?.withheld ?? options.ownership.copy(from)?.withheld,
  );

  const wanted = services.flatMap(({ definition }) => factsOf(definition).model ?? []);
  const { expiresAt: _expiry, checkpointOf: _revision, ...kept } = known ?? {};
  // The source may itself be a copy.
  const sourceCopy = options.ownership.copy(from);
  const origin = sourceCopy?.origin ?? sourceCopy?.from;
  const revision = hasData ? known.checkpointOf : checkpointOf;
  const expiresAt = expiryAfter(expireMs, known);
  // A client may plan without services, to learn which volumes the copy gets.
  const namesHosts = hosts !== undefined && wanted.length > 0;
  return {
    ...kept,
    from,
    allowEgress: allowEgress ?? known?.allowEgress ?? false,
    withheld,
    state: known?.state ?? "filling",
    hosts: namesHosts ? readHosts(hosts, wanted, withheld.hosts) : (known?.hosts ?? {}),
    ...(!hasData && origin && { origin }),
    ...(revision && { checkpointOf: revision }),
    ...(expiresAt && { expiresAt }),
  };
}

/** Returns when a copy expires after a request. A time that has passed would remove it at once, and is not kept. */
function expiryAfter(
  expireMs: CopyRequest["expireMs"],
  known: CopyRecord | undefined,
): number | undefined {
  if (expireMs === null) return undefined;
  if (expireMs !== undefined) return Date.now() + expireMs;
  const { expiresAt = 0 } = known ?? {};
  return expiresAt > Date.now() ? expiresAt : undefined;
}

/**
 * Parses the values of `--host`, each `NEW` or `OLD=NEW`. Returns the new names by the old ones.
 */
function readHosts(
  given: readonly string[],
  wanted: readonly UnitModel[],
  withheld: readonly string[],
): Record<string, string> {
  const inFiles = addressesOf(wanted).hosts;
  const rules = wanted.flatMap(withContainers).flatMap(({ flotilla }) => flotilla.ingress ?? []);
  const served = inFiles.filter((host) =>
    rules.some((rule) => rule.host === host && !rule.redirect),
  );
  // A bare name replaces the only one that has a backend.
  const candidates = served.length > 0 ? served : inFiles;

  const pairs = given.map((text) => {
    const refuse = (cause: string, hint: string): never => {
      throw new NodeError("bad-request", `cannot use the host name ${text}: ${cause}`, { hint });
    };
    const names = text.split("=").map(readHost);
    const [old, next] = names.length === 1 ? [candidates[0], names[0]] : names;
    if (names.length > 2 || names.includes(undefined) || next === undefined) {
      return refuse("it is not valid", "write it like try.example.com, or as OLD=NEW");
    }

    if (inFiles.length === 0) {
      refuse("no service has x-flotilla.ingress", "add it to the service that the name is for");
    }
    if (!inFiles.includes(old ?? "") || (names.length === 1 && candidates.length > 1)) {
      const hint = `name the one that it replaces, as in --host ${candidates[0]}=${next}`;
      refuse(`the services have ${inFiles.join(", ")}`, hint);
    }
    const taken = withheld.find((host) => hostsOverlap(host, next));
    if (taken !== undefined) refuse(`the source has ${taken}`, "choose another name");
    return [old, next];
  });
  return Object.fromEntries(pairs);
}
