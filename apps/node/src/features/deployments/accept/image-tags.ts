/**
 * Each project has its own digest for an image tag, so that another project's build or pull does
 * not change what it runs. These functions decide which digests a deployment reads and sets.
 */
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { checkpointsOf } from "../../data/index.js";
import { ownValue, type TagDigests, type TagScope } from "../../images/index.js";
import type { CopyRecord, Projects } from "../../projects/index.js";
import { tagsIn } from "../plan/pinned-tags.js";
import type { Program } from "../plan/program.js";
import type { Candidate } from "../protection/candidate.js";

interface Source extends Pick<Projects, "ownership" | "revisions"> {
  readonly view: ClusterView;
}

/** Returns the scope of a project's tags. A copy starts with the images that belong to its data. */
export async function tagScope(
  project: string,
  copy: CopyRecord | undefined,
  { view, revisions }: Source,
): Promise<TagScope> {
  if (copy === undefined) return { project };

  const { from, checkpointOf } = copy;
  const checkpoint = checkpointsOf(view, from).findLast(
    ({ revision }) => revision === checkpointOf,
  );
  if (checkpoint === undefined) return { project, inherited: (tag) => ownValue(view, from, tag) };

  // A copy of a checkpoint inherits the digests that the checkpoint's revision has pinned.
  const stored = (await revisions.stored(from)).find(({ revision }) => revision === checkpointOf);
  const digests = tagsIn((stored?.groups ?? []).map(({ definition }) => definition));
  const revision = view.records.checkpoint.get(checkpoint.id)?.createRevision ?? 0;
  const inherited: TagScope["inherited"] = (tag) => {
    const digest = digests[tag];
    return digest === undefined ? ownValue(view, from, tag) : { digest, revision };
  };
  return { project, inherited };
}

/** Returns the digest that a deployment has chosen for an image, whatever its tag names. */
export function chosenDigest(chosen: TagDigests, image: string): string | undefined {
  const reference = tryParseReference(image);
  return reference && chosen[formatReference(reference)];
}

/**
 * Returns the digests that become the project's own with a deployment whose files are pinned. A
 * rollback or an automatic update replaces the project's digests. An `up` only adds those that it lacks
 * and has not staged.
 */
export function tagsToSet(
  { request, state: { project } }: Candidate,
  { files }: Program,
  view: ClusterView,
  staged: TagDigests,
): TagDigests {
  if (request.action === "rollback") return request.images ?? {};
  if (request.action !== "up") return {};

  const isNew = ([tag]: readonly [string, string]): boolean => {
    if (Object.hasOwn(staged, tag)) return false;
    const own = view.records.projectTag.get(`${project}/${tag}`)?.value;
    return own === undefined || !view.records.image.has(own.digest);
  };
  const added = Object.entries(tagsIn(Object.values(files))).filter(isNew);
  return { ...Object.fromEntries(added), ...request.images };
}

/**
 * Adds the digests to the step that commits a program's data, so that they change only if the data
 * does. Returns undefined if it has no such step.
 */
export function withTagsInCommit(program: Program, images: TagDigests): Program | undefined {
  if (!program.tasks.some(({ role }) => role === "data")) return undefined;
  const tasks = program.tasks.map((task) => ({
    ...task,
    steps: task.steps.map((step) => (step.type === "data" ? { ...step, images } : step)),
  }));
  return { ...program, tasks };
}
