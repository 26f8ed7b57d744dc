import { ClientError, type ImageInfo } from "@flotilla/client";
import type { BuildPlan, ConvertedService, ImagePlan } from "@flotilla/compose/convert";
import { contextImages } from "@flotilla/image/build/context";
import { formatReference, referenceProblem, tryParseReference } from "@flotilla/image/reference";
import { concurrently } from "../../cluster-units/concurrently.js";
import { CliError } from "../../errors.js";
import { implicitBuildArgs, sentContexts } from "../../images/build-inputs.js";
import { type LocalBuild, sendBuild } from "../../images/send-build.js";
import { credentialsFor } from "../../images/shared.js";
import { printable } from "../../output/printable.js";
import { TransferProgress } from "../../output/transfer-progress.js";
import type { Invocation } from "../invocation.js";

/** An image that must be built or pulled before units change. */
export interface ImageAction {
  readonly action: "build" | "pull";
  readonly reference: string;
  readonly services: readonly string[];
  /** If the pull fails: build the image, or keep the one that the cluster has. Otherwise it is an error. */
  readonly fallback?: "build" | "keep";
}

/** The options of `up` that concern images. */
export interface ImageOptions {
  readonly build?: boolean;
  readonly quiet?: boolean;
  readonly pull?: "always" | "missing" | "never";
}

/** How to fetch images, and the project that gets them. */
interface FetchOptions extends ImageOptions {
  readonly project?: string;
  readonly reservation?: LocalBuild["reservation"];
}

/** Returns the digest that a reference names in the cluster. */
export function digestOf(reference: string, images: readonly ImageInfo[]): string | undefined {
  const parsed = tryParseReference(reference);
  if (parsed === undefined) return undefined;
  const name = formatReference(parsed);
  return images.find(({ digest, tags }) => digest === parsed.digest || tags.includes(name))?.digest;
}

/**
 * Decides which images to build or pull. Throws if one can be had in neither way. An image that can
 * be both is pulled first, as the Compose specification says under "Using build and image".
 */
export function planImages(
  services: readonly ConvertedService[],
  images: readonly ImageInfo[],
  options: ImageOptions,
): ImageAction[] {
  const actions: ImageAction[] = [];
  for (const reference of new Set(services.map(({ image }) => image.reference))) {
    const users = services.filter(({ image }) => image.reference === reference);
    const names = users.map(({ service }) => service);
    const fail = (reason: string, hint: string): never => {
      throw new CliError(`cannot get the image of ${names.join(", ")}: ${reason}`, { hint });
    };
    const { registry } =
      tryParseReference(reference) ??
      fail(`${referenceProblem(reference)}`, "write image: [REGISTRY/]NAME[:TAG]");
    const { build, policy } = sourceOf(users);
    const pull = options.pull ?? policy;
    const digest = digestOf(reference, images);
    // The cluster remembers an image after it has lost every copy, as after a restore.
    const isMissing = !images.some((one) => one.digest === digest && one.machines.length > 0);
    const mayBuild = build !== undefined && options.build !== false;
    const mayPull = pull !== "never" && registry !== "localhost";
    const common = { reference, services: names };
    if (mayBuild && (options.build || policy === "build" || (isMissing && !mayPull))) {
      actions.push({ action: "build", ...common });
    } else if (mayPull && (isMissing || pull === "always")) {
      const fallback = isMissing ? "build" : "keep";
      actions.push({ action: "pull", ...common, ...(mayBuild && { fallback }) });
    } else if (digest === undefined) {
      fail(`the cluster has no ${reference}`, "build or load it with flotilla image");
    }
  }
  return actions;
}

/**
 * Builds and pulls images, and prints the progress to standard error. An image that other builds use
 * as a `service:` context is built first and only once, so that they get the service's own image.
 */
export async function fetchImages(
  invocation: Invocation,
  actions: readonly ImageAction[],
  services: readonly ConvertedService[],
  options: FetchOptions,
): Promise<void> {
  const { context } = invocation;
  const built = new Set<string | undefined>();
  async function buildAfterContexts(plan: BuildPlan, platform: string | undefined): Promise<void> {
    for (const other of plan.prerequisites ?? []) {
      if (!built.has(other.tags[0])) await buildAfterContexts(other, platform);
    }
    await context.output.say(`Building ${plan.tags[0]}\n`);
    using progress = new TransferProgress(process.stderr, options);
    const pull = plan.pull || options.pull === "always";
    await buildImage(invocation, { ...plan, pull }, platform, progress, options);
    built.add(plan.tags[0]);
  }

  const ordered = actions
    .map((action) => ({
      ...sourceOf(services.filter(({ service }) => action.services.includes(service))),
      action,
    }))
    .sort((a, b) => depthOf(a.build) - depthOf(b.build));
  // Plain pulls depend on nothing, so they run while the images are built.
  const isPlainPull = ({ action }: (typeof ordered)[number]): boolean =>
    action.action === "pull" && action.fallback === undefined;
  async function buildAll(): Promise<void> {
    for (const { action, build, platform } of ordered.filter((one) => !isPlainPull(one))) {
      const mustBuild =
        action.action === "build" ||
        (await pullImage(invocation, action, platform, options)) === "build";
      if (mustBuild && build !== undefined) await buildAfterContexts(build, platform);
    }
  }
  const pulls = ordered
    .filter(isPlainPull)
    .map((one) => () => pullImage(invocation, one.action, one.platform, options));
  await concurrently([...pulls, buildAll], (task) => task());
}

/** Returns the length of the longest chain of builds that this one waits for. */
function depthOf(build: BuildPlan | undefined): number {
  return Math.max(0, ...(build?.prerequisites ?? []).map((other) => depthOf(other) + 1));
}

/** Pulls an image. Returns the action's fallback if the pull failed and the action has one. */
async function pullImage(
  { context, environment }: Invocation,
  { reference, fallback }: ImageAction,
  platform: string | undefined,
  options: FetchOptions,
): Promise<ImageAction["fallback"]> {
  await context.output.say(`Pulling ${reference}\n`);
  using progress = new TransferProgress(process.stderr, { ...options, name: reference });
  // The machine announces the pull too, under the full name.
  const onProgress: TransferProgress["onProgress"] = async (event) => {
    if (event.type !== "status" || !event.text.startsWith("Pulling "))
      await progress.onProgress(event);
  };
  try {
    const credentials = await credentialsFor([reference], environment, context);
    await context.api.images.pull(
      { reference, credentials, ...(platform && { platform }) },
      { onProgress, ...(options.project && { project: options.project }), ...options.reservation },
    );
    return undefined;
  } catch (error) {
    if (fallback === undefined || !ClientError.is(error) || error.code === "unreachable")
      throw error;
    const next = fallback === "build" ? "building it instead" : "keeping the cluster's image";
    context.warn(`warning: ${printable(error.message)}; ${next}`);
    return fallback;
  }
}

/** Of the services that share an image, the one that builds it decides. */
function sourceOf(users: readonly ConvertedService[]): Partial<ImagePlan> {
  const images = users.map(({ image }) => image);
  const eager = images.find(({ policy }) => policy === "always");
  return images.find(({ build }) => build !== undefined) ?? eager ?? images[0] ?? {};
}

async function buildImage(
  invocation: Invocation,
  build: BuildPlan,
  platform: string | undefined,
  progress: TransferProgress,
  { project, reservation }: FetchOptions,
): Promise<void> {
  const { context: directory, dockerfile, tags, labels, target, network, noCache, pull } = build;
  const { context, environment } = invocation;
  const { contexts } = build;
  const buildArgs = { ...(await implicitBuildArgs(context, environment)), ...build.args };
  const bases = await contextImages({ directory, dockerfile, target, buildArgs, contexts });
  const secrets = Object.entries(build.secrets).map(([id, value]) => [
    id,
    Buffer.from(value).toString("base64"),
  ]);
  const body = {
    tags,
    buildArgs,
    labels,
    noCache,
    pull,
    secrets: Object.fromEntries(secrets),
    credentials: await credentialsFor(bases, environment, context),
    ...sentContexts(contexts),
    ...(target !== undefined && { target }),
    ...(platform !== undefined && { platform }),
    ...(network !== undefined && { network }),
  };
  const source = { directory, dockerfile, contexts };
  await sendBuild(context.api, { body, source, environment, progress, project, reservation });
}
