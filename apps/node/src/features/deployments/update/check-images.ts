/** Finds the newer images that an update would deploy. */
import type { ImageCheck, PostImageCheck } from "@flotilla/client";
import { formatReference, parseReference } from "@flotilla/image/reference";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import type { ImageTags } from "../../images/index.js";
import type { Projects } from "../../projects/index.js";
import { failedImages } from "../rollback/way-back.js";
import { requireDeployed, type UpdateOptions } from "./deployed.js";
import { type Member, membersOf } from "./members.js";
import {
  builtExclusion,
  catchUpHint,
  exclusionOf,
  registryCaller,
  type TagUsers,
  tagUsersOf,
} from "./tag-users.js";
import { versionsOf } from "./versions.js";

/** The number of tags that one check asks for at the same time. */
const CONCURRENT_MAX = 4;

/** A request to check a project's images. */
export interface CheckRequest extends PostImageCheck {
  readonly project: string;
  readonly caller: Caller;
  readonly signal: AbortSignal;
}

/** The users of a tag that a check concerns. */
interface Selected extends TagUsers {
  /** They are stopped, and the tag's running users have another image. */
  readonly isLeftBehind?: boolean;
}

type Outcome = Omit<ImageCheck, "reference" | "services">;

/** Compares a project's images with their registries' tags. A registry's failure is part of the result. */
export async function checkImages(
  request: CheckRequest,
  options: UpdateOptions & Pick<Projects, "revisions">,
): Promise<ImageCheck[]> {
  const { project, services = [] } = request;
  const members = membersOf(requireDeployed(project, options), options.view);
  refuseUnknown(project, services, members);

  const isNamed = ({ service }: Member): boolean => services.includes(service);
  const selected = tagUsersOf(members)
    .filter(({ all }) => services.length === 0 || all.some(isNamed))
    .map((users) => (services.length === 0 ? users : asNamed(users, isNamed)));

  const checks: ImageCheck[] = [];
  for (let start = 0; start < selected.length; start += CONCURRENT_MAX) {
    const batch = selected.slice(start, start + CONCURRENT_MAX);
    const checking = batch.map((users) => checkImage(users, request, options.imageTags));
    checks.push(...(await Promise.all(checking)));
  }

  if (checks.every(({ latest }) => latest === undefined)) return checks;
  const failed = failedImages(await options.revisions.known(project));
  return checks.map((check) =>
    check.latest && failed.has(check.latest) ? { ...check, hasFailed: true } : check,
  );
}

/** Naming only stopped services must not update the running ones that share their image. */
function asNamed(users: TagUsers, isNamed: (member: Member) => boolean): Selected {
  if (users.running.some(isNamed)) return users;
  const named = users.all.filter(isNamed);
  const isLeftBehind = users.running.some(({ digest }) =>
    named.some((member) => member.digest !== digest),
  );
  return { ...users, all: named, running: [], isLeftBehind };
}

function refuseUnknown(
  project: string,
  services: readonly string[],
  members: readonly Member[],
): void {
  const deployed = members.map(({ service }) => service);
  const unknown = services.find((name) => !deployed.includes(name));
  if (unknown === undefined) return;
  throw new NodeError("not-found", `project ${project} has no deployed service ${unknown}`, {
    hint: `its services are ${deployed.join(", ")}`,
  });
}

async function checkImage(
  users: Selected,
  request: CheckRequest,
  tags: ImageTags,
): Promise<ImageCheck> {
  const { reference, all, running } = users;
  const listed = running.length > 0 ? running : all;
  const deployed = listed[0]?.digest;
  const services = listed.map(({ service }) => service);
  const image = { reference, services, ...(deployed && { deployed }) };

  const { project } = request;
  const exclusion = exclusionOf(project, users);
  if (exclusion !== undefined) {
    const hint = users.isLeftBehind ? catchUpHint(project, listed) : exclusion.hint;
    return { ...image, status: "skipped", ...exclusion, hint };
  }
  try {
    return { ...image, ...(await compareWithRegistry(users, request, tags)) };
  } catch (error) {
    request.signal.throwIfAborted();
    return { ...image, status: "failed", ...describeFailure(error, users, request) };
  }
}

async function compareWithRegistry(
  users: TagUsers,
  { project, caller, credentials, signal }: CheckRequest,
  tags: ImageTags,
): Promise<Outcome> {
  const { reference, running } = users;
  // An admin's own pull does not give the project an image, so the update could not use those logins.
  const asker = registryCaller(project, users, caller);
  const access = asker.project === caller.project ? { ...asker, credentials } : asker;
  const contentOf = (digest: string): Promise<string> =>
    tags.contentOf(reference, digest, access, signal);
  // The registry may have deleted a deployed image, or may never have had it.
  const contentIfKnown = (digest: string): Promise<string | undefined> =>
    contentOf(digest).catch(() => undefined);

  const digests = [...new Set(running.flatMap(({ digest }) => digest ?? []))];
  for (const digest of digests) {
    const isUnrelated = await tags.isUnrelatedBuild(reference, digest, access, signal);
    if (isUnrelated) return { status: "skipped", ...builtExclusion(running) };
  }

  // The services differ if one was stopped during an earlier update.
  const latest = await tags.latest(reference, access, signal);
  const others = digests.filter((digest) => digest !== latest);
  if (others.length === 0) return { status: "current" };

  const latestContent = await contentOf(latest);
  for (const deployed of others) {
    const isOutdated = (await contentIfKnown(deployed)) !== latestContent;
    if (!isOutdated) continue;
    const versions = await versionsOf({ reference, from: deployed, to: latest }, access, tags);
    return { status: "available", deployed, latest, versions };
  }
  return { status: "current" };
}

function describeFailure(
  error: unknown,
  users: TagUsers,
  { project, caller }: CheckRequest,
): Pick<ImageCheck, "reason" | "hint"> {
  const { code, message, hint } = toJobError(error);
  const { tag: _tag, ...name } = parseReference(users.reference);
  const { registry } = name;
  if (code !== "unauthorized") {
    return { reason: message, hint: hint ?? `check that ${registry} can be reached` };
  }

  const login = `flotilla image login ${registry} stores a login`;
  if (registryCaller(project, users, caller).project === undefined) {
    return { reason: message, hint: login };
  }
  const grant = `flotilla project grant ${project} --image ${formatReference(name)}`;
  const ways = `${login}, and ${grant} lets the project use it`;
  if (caller.project !== undefined) return { reason: message, hint: `ask an admin: ${ways}` };
  return {
    reason: message,
    hint: `a limited credential deployed it, so your own login counts only with such a credential; ${ways}`,
  };
}
