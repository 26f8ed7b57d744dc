// An `up` with `imagesFrom` deploys the images that another project has run, in place of those that its tags name.

import { isActiveDeployment } from "@flotilla/client/internal";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { displayName, type TagDigests } from "../../images/index.js";
import type { Projects, StoredRevision } from "../../projects/index.js";
import type { UnattendedUp } from "../plan/request.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { type Member, membersOf } from "../update/members.js";
import type { DerivedOptions } from "./stored-services.js";

/** The parts of the daemon that {@link withPromotedImages} uses. */
export interface PromotionOptions extends DerivedOptions, Pick<Projects, "revisions"> {
  readonly deployments: DeploymentLog;
}

/** Gives an `up` the digests of the project in `imagesFrom`. Throws NodeError if a service can get none. */
export async function withPromotedImages(
  project: string,
  request: UnattendedUp,
  caller: Caller,
  options: PromotionOptions,
): Promise<UnattendedUp> {
  const { imagesFrom: source } = request;
  if (source === undefined) return request;
  refuseUngranted(project, source, caller, options);
  const revision = await deployedRevision(source, options);
  const counterparts = membersOf(revision.groups, options.view);

  const wanted = request.services.map(({ unit: name, definition }) => ({
    name,
    definition,
    service: "",
    units: {},
    isAutoscaled: false,
  }));
  const images: Record<string, string> = {};
  for (const member of membersOf(wanted, options.view)) {
    const { service, reference } = member;
    if (reference === undefined) continue;
    const digest = digestFor(member, source, counterparts, revision, options);
    if ((images[reference] ?? digest) !== digest) {
      const cause = `${service} shares ${displayName(reference)} with a service that has another image there`;
      throw refusal(source, cause, "give the services different image names");
    }
    images[reference] = digest;
  }
  refuseRemoved(source, images, options);
  return { ...request, images };
}

function refusal(source: string, cause: string, hint: string): NodeError {
  return new NodeError("project-conflict", `cannot deploy the images of ${source}: ${cause}`, {
    hint,
  });
}

/** The message does not reveal to a limited caller whether the source exists. */
function refuseUngranted(
  project: string,
  source: string,
  caller: Caller,
  { ownership }: PromotionOptions,
): void {
  const granted = ownership.project(project)?.grants.imagesFrom;
  if (caller.project === undefined || granted?.includes(source)) return;
  throw new NodeError("not-allowed", `project ${project} may not deploy the images of ${source}`, {
    hint: `an admin can run flotilla project grant ${project} --images-from ${source}`,
  });
}

/** After a failed deployment, the source runs other images than those that its users mean. */
async function deployedRevision(
  source: string,
  { revisions, deployments }: PromotionOptions,
): Promise<StoredRevision> {
  const command = `flotilla compose -p ${source}`;
  const changes = deployments.list(source).map(({ record }) => record);
  const active = changes.filter(isActiveDeployment);
  if (active.some(({ action }) => action === "up" || action === "rollback")) {
    throw refusal(source, "it is being deployed", `${command} follow waits for that`);
  }

  const revision = (await revisions.known(source)).at(-1);
  if (revision === undefined) {
    throw refusal(source, "it has never been deployed", "flotilla project ls lists the projects");
  }
  if (revision.outcome !== undefined || deployments.hasLastUpFailed(source)) {
    throw refusal(source, "its last deployment has not succeeded", `run ${command} up again`);
  }
  return revision;
}

/** Returns the digest that the service of the same name has run. */
function digestFor(
  { service, reference = "" }: Member,
  source: string,
  counterparts: readonly Member[],
  { unconfirmed = [], bad = [] }: StoredRevision,
  { view }: PromotionOptions,
): string {
  const counterpart = counterparts.find((candidate) => candidate.service === service);
  if (counterpart?.digest === undefined) {
    const hint = `deploy it to ${source} first, or name only the other services, with --no-deps`;
    throw refusal(source, `it has no service ${service}`, hint);
  }

  // Each project names its builds differently, but postgres:17 must never stand for postgres:16.
  const { origin, buildKey } = view.records.image.get(counterpart.digest)?.value ?? {};
  const isExact = (origin !== undefined && buildKey === undefined) || reference.includes("@");
  if (isExact && reference !== counterpart.reference) {
    const cause = `its ${service} runs ${displayName(counterpart.reference ?? "")}, and not ${displayName(reference)}`;
    throw refusal(source, cause, "name the same image in both projects");
  }

  if ([...unconfirmed, ...bad].includes(counterpart.group.service)) {
    const hint = `flotilla compose -p ${source} ps shows its state`;
    throw refusal(source, `its version of ${service} is not known to work`, hint);
  }
  return counterpart.digest;
}

function refuseRemoved(source: string, images: TagDigests, { view }: PromotionOptions): void {
  const removed = Object.values(images).find((digest) => !view.records.image.has(digest));
  if (removed === undefined) return;
  const cause = `Flotilla no longer has ${displayName(removed)}`;
  throw refusal(source, cause, `run flotilla compose -p ${source} up again`);
}
