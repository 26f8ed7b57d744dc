/** Combines the tags of one scheduled run, and records what became of each. */
import type { DeploymentInfo, ImageUpdate, ServiceProgress } from "@flotilla/client";
import type { TagCheck } from "./check-tag.js";
import { type AutoUpdateRecord, type ImageRecord, type NewImage, withTried } from "./records.js";

type ImageRecords = AutoUpdateRecord["images"];
/** The check of a tag whose new image can be deployed. */
export type ReadyTag = Extract<TagCheck, { type: "ready" }>;

/** The result of a run's checks. */
export interface Run {
  /** The new records of the tags that were checked. */
  readonly images: ImageRecords;
  /** The tags to update together. */
  readonly ready: readonly ReadyTag[];
}

/**
 * Decides which tags a run updates. As in `compose update`, services that belong together must not get
 * different versions because one check has failed. All tags get the time `now`, so they stay due together.
 */
export function planRun(checks: readonly TagCheck[], now: number): Run {
  const candidates = checks.filter((check) => check.type === "ready");
  const isSuccessor = (reference: string): boolean =>
    candidates.some((tag) => tag.watch.reference === reference && !isCompanion(tag));
  const ready = candidates.filter(
    (tag) => !isCompanion(tag) || tag.image.companion?.of.every(isSuccessor),
  );
  const isHeld = checks.some(holdsRun);

  const records = checks.map((check) => {
    const { type, watch, image } = check;
    const { failedAt: _failedAt, ...rest } = holdsRun(check) ? withWaiting(image, ready) : image;
    const isRepeated = type === "blocked" || (type === "ready" && isHeld);
    return [watch.reference, isRepeated ? { ...rest, failedAt: now } : { ...rest, checkedAt: now }];
  });
  return { images: Object.fromEntries(records), ready: isHeld ? [] : ready };
}

function holdsRun(check: TagCheck): boolean {
  return check.type === "blocked" && check.holdsRun;
}

/** Adds the tags that wait for a blocked one to its notice. */
function withWaiting(image: ImageRecord, waiting: readonly ReadyTag[]): ImageRecord {
  const { notice } = image;
  if (notice?.code !== "auto-update-blocked" || waiting.length === 0) return image;

  const references = waiting.map(({ watch }) => watch.reference).join(", ");
  const what = `${notice.what}; the update of ${references} waits for it`;
  return { ...image, notice: { ...notice, what } };
}

function isCompanion({ image, digest }: ReadyTag): boolean {
  return image.companion?.digest === digest;
}

/** Returns the images of the services that have failed. Returns all if the update does not show them. */
export function blamedImages(
  images: readonly NewImage[],
  update: DeploymentInfo | undefined,
): readonly NewImage[] {
  const failed = update?.services.filter(({ failure }) => failure).map(({ service }) => service);
  const references = update?.updates
    ?.filter(({ services }) => services.some((service) => failed?.includes(service)))
    .map(({ reference }) => reference);
  const blamed = images.filter(({ reference }) => references?.includes(reference));
  return blamed.length > 0 ? blamed : images;
}

/** Returns the images that a failed update has fully deployed, if another image has failed. */
export function successfulImages({ services, updates = [] }: DeploymentInfo): ImageUpdate[] {
  const progressOf = (name: string): ServiceProgress | undefined =>
    services.find(({ service }) => service === name);
  const hasFailed = (name: string): boolean => progressOf(name)?.failure !== undefined;
  const isDone = (name: string): boolean => progressOf(name)?.state === "done";

  if (!updates.some((image) => image.services.some(hasFailed))) return [];
  return updates.filter((image) => image.services.every(isDone));
}

/** Returns the services of the {@link successfulImages}. */
export function successfulServices(update: DeploymentInfo): string[] {
  return successfulImages(update).flatMap((image) => image.services);
}

/** Records that an image was deployed. `blamed` has the images with which its update has failed, if any. */
export function afterDeployment(
  { companion: _companion, ...known }: ImageRecord,
  { reference, digest }: NewImage,
  blamed: readonly NewImage[],
): ImageRecord {
  const tried = withTried(known, [digest, known.contents?.[digest] ?? digest]);
  const of = blamed.map((image) => image.reference);
  const isInnocent = of.length > 0 && !of.includes(reference);
  return isInnocent ? { ...tried, companion: { digest, of } } : tried;
}
