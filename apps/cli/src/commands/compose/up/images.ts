import { ClientError, type ImageInfo } from "@flotilla/client";
import type { BuildPlan, ConvertedService, ImagePlan } from "@flotilla/compose/convert";
import { contextImages, packContext } from "@flotilla/image/build/context";
import { formatReference, referenceProblem, tryParseReference } from "@flotilla/image/reference";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { implicitBuildArgs, sentContexts } from "../../images/build-inputs.js";
import { TransferProgress } from "../../images/progress.js";
import { credentialsFor } from "../../images/shared.js";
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

/** Builds or pulls an image, and prints the progress to standard error. */
export async function fetchImage(
  invocation: Invocation,
  { action, reference, services: names, fallback }: ImageAction,
  services: readonly ConvertedService[],
  options: ImageOptions,
): Promise<void> {
  const { context, environment } = invocation;
  const { build, platform } = sourceOf(services.filter(({ service }) => names.includes(service)));
  await context.output.say(`${action === "build" ? "Building" : "Pulling"} ${reference}\n`);
  using progress = new TransferProgress(process.stderr, options);
  if (action === "build" && build !== undefined) {
    const pull = build.pull || options.pull === "always";
    await buildImage(invocation, { ...build, pull }, platform, progress);
    return;
  }
  try {
    const credentials = await credentialsFor([reference], environment, context);
    await context.api.images.pull(
      { reference, credentials, ...(platform && { platform }) },
      progress,
    );
  } catch (error) {
    if (fallback === undefined || !ClientError.is(error) || error.code === "unreachable")
      throw error;
    const next = fallback === "build" ? "building it instead" : "keeping the cluster's image";
    context.warn(`warning: ${printable(error.message)}; ${next}`);
    if (fallback === "keep") return;
    await fetchImage(
      invocation,
      { action: "build", reference, services: names },
      services,
      options,
    );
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
): Promise<void> {
  const { context: directory, dockerfile, tags, labels, target, network, noCache, pull } = build;
  const { context, environment } = invocation;
  const { contexts, prerequisites = [] } = build;
  for (const other of prerequisites) await buildImage(invocation, other, platform, progress);
  const buildArgs = { ...(await implicitBuildArgs(context, environment)), ...build.args };
  const bases = await contextImages({ directory, dockerfile, target, buildArgs, contexts });
  const secrets = Object.entries(build.secrets).map(([id, value]) => [
    ...[id, Buffer.from(value).toString("base64")],
  ]);
  const body = {
    ...{ tags, buildArgs, labels, noCache, pull, secrets: Object.fromEntries(secrets) },
    credentials: await credentialsFor(bases, environment, context),
    ...sentContexts(contexts),
    ...(target !== undefined && { target }),
    ...(platform !== undefined && { platform }),
    ...(network !== undefined && { network }),
  };
  const tar = progress.count(
    "sending the context",
    await packContext({ directory, dockerfile, contexts }),
  );
  await context.api.images.build(body, tar, progress);
}
