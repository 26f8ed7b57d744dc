/**
 * The digest that a tag stands for in one Compose project.
 *
 * The cluster has one tag of each name, and every build or pull moves it. A project must not follow
 * the moves of other projects, and must not return to an image that it has rolled back. It therefore
 * has its own digest for each tag that it uses. Two events change that digest, and the later one wins:
 *
 * - The project builds, pulls, rolls back or is updated automatically. That writes its record. An
 *   `up` writes it only once it uses the image, so that one which is cancelled before changes nothing.
 * - A user sets the tag outside any project, as with `flotilla image build -t`.
 */

import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { unitPrefix } from "@flotilla/internal/compose";
import type { RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { isFromFolder, parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { pinnedImages } from "./pins.js";

/** A digest, and the revision of the store at which a tag was set to it. */
export interface TagValue {
  readonly digest: string;
  readonly revision: number;
}

/** Digests by canonical tag. */
export type TagDigests = Readonly<Record<string, string>>;

/** The project that asks for a tag. */
export interface TagScope {
  readonly project: string;
  /** Returns the value that applies while the project has none of its own. A copy has its source's. */
  readonly inherited?: ((tag: string) => TagValue | undefined) | undefined;
}

/** Returns the last value that a user has given a tag outside any project. */
export function explicitValue(view: ClusterView, tag: string): TagValue | undefined {
  const known = view.records.imageTag.get(tag);
  if (known === undefined) return undefined;
  const { digest, cached, project, explicit } = known.value;
  return cached || project !== undefined ? explicit : { digest, revision: known.modRevision };
}

/** Returns a project's own value of a tag. Without a record, the pins of its stored units have it. */
export function ownValue(view: ClusterView, project: string, tag: string): TagValue | undefined {
  const known = view.records.projectTag.get(`${project}/${tag}`);
  if (known !== undefined) return { digest: known.value.digest, revision: known.modRevision };
  for (const [name, { value }] of view.units) {
    const mayBeOwn = name.startsWith(unitPrefix(project)) || isFromFolder(value.content);
    const digest = mayBeOwn && pinnedImages(value.content).get(tag);
    if (digest && parseUnit(name, value.content).compose?.project === project) {
      return { digest, revision: 0 };
    }
  }
  return undefined;
}

/**
 * Returns the digest that a canonical tag stands for in a project, or undefined if the cluster's tag
 * applies. `visible` has the tags and digests of a caller that is limited to the project.
 */
export function digestInProject(
  view: ClusterView,
  { project, inherited }: TagScope,
  tag: string,
  visible?: ReadonlyMap<string, string>,
): string | undefined {
  const own = ownValue(view, project, tag) ?? inherited?.(tag);
  if (own === undefined || (visible && own.revision === 0)) return undefined;
  const explicit = explicitValue(view, tag);
  const isOverridden =
    explicit !== undefined &&
    explicit.revision > own.revision &&
    (visible === undefined || visible.get(tag) === explicit.digest);
  const candidates = isOverridden ? [explicit.digest, own.digest] : [own.digest];
  return candidates.find((digest) => (visible ?? view.records.image).has(digest));
}

/** Returns the digest that a project's next `up` deploys for an image name, if the cluster knows one. */
export function digestOfName(
  view: ClusterView,
  name: string,
  scope: TagScope,
  visible?: ReadonlyMap<string, string>,
): string | undefined {
  const reference = tryParseReference(name);
  if (reference === undefined) return undefined;
  const tag = formatReference(reference);
  if (reference.digest !== undefined) {
    // An image that was moved from Docker has lost its registry's digest, and is the project's own.
    const named = visible ? visible.get(reference.digest) : reference.digest;
    return digestInProject(view, scope, tag, visible) ?? named;
  }
  const shared = visible ? visible.get(tag) : view.records.imageTag.get(tag)?.value.digest;
  return digestInProject(view, scope, tag, visible) ?? shared;
}

/** Returns the tags that a project has its own digest for. */
export function tagsOfProject(view: ClusterView, project: string): Map<string, string> {
  const tags = new Map<string, string>();
  for (const key of view.records.projectTag.keys()) {
    if (!key.startsWith(`${project}/`)) continue;
    const tag = key.slice(project.length + 1);
    const digest = digestInProject(view, { project }, tag);
    if (digest !== undefined) tags.set(tag, digest);
  }
  return tags;
}

/** Returns the digests that the next `up` of some project would deploy. They count as tagged. */
export function digestsOfProjects(view: ClusterView): Set<string> {
  const digests = new Set<string>();
  for (const [key, { value }] of view.records.projectTag) {
    const [project = "", tag = ""] = key.split(/\/(.*)/s);
    const isWanted = value.kept || view.records.project.has(project);
    const digest = isWanted && digestInProject(view, { project }, tag);
    if (digest) digests.add(digest);
  }
  return digests;
}

/** Returns the writes that set a project's own digests. */
export function setProjectTags(keys: RegistryKeys, project: string, tags: TagDigests): RequestOp[] {
  return Object.entries(tags).map(([tag, digest]) =>
    putOp(keys.of("projectTag", `${project}/${tag}`), encodeRecord("projectTag", { digest })),
  );
}

/** Like `setProjectTags` for values from some time ago. A tag that has been set since then stays. */
export function adoptTags(
  { view, keys }: { readonly view: ClusterView; readonly keys: RegistryKeys },
  project: string,
  values: Readonly<Record<string, TagValue>>,
): RequestOp[] {
  return Object.entries(values).flatMap(([tag, { digest, revision }]) => {
    const known = [ownValue(view, project, tag), explicitValue(view, tag)];
    const isOutdated = known.some((one) => one !== undefined && one.revision > revision);
    return isOutdated ? [] : setProjectTags(keys, project, { [tag]: digest });
  });
}

/** Returns the write that makes a project follow the cluster's tags again. */
export function forgetProjectTags(keys: RegistryKeys, project: string): RequestOp {
  const folder = keys.of("projectTag", project);
  // "0" follows "/" in ASCII.
  const range = { key: Buffer.from(`${folder}/`), rangeEnd: Buffer.from(`${folder}0`) };
  return { type: "delete", request: range };
}

/** Returns the writes that delete the records which name an image. */
export function forgetImage(view: ClusterView, keys: RegistryKeys, digest: string): RequestOp[] {
  return [...view.records.projectTag].flatMap(([key, { value }]) =>
    value.digest === digest ? deleteOp(keys.of("projectTag", key)) : [],
  );
}
