import { ClientError } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { BuildPlan, ConvertedService } from "@flotilla/compose/convert";
import { contextImages } from "@flotilla/image/internal/build-context";
import { concurrently } from "@flotilla/internal";
import { callOptions, type UpContext } from "../context.js";
import { runTransfer, type TransferObserver, withoutAnnouncement } from "../transfer.js";
import { implicitBuildArgs, sentContexts } from "./build-inputs.js";
import { findCredentials } from "./credentials.js";
import { type ImageAction, type ImageOptions, sourceOf } from "./plan-images.js";
import { sendBuild } from "./send-build.js";

/** How to fetch images, and the project that gets them. */
interface FetchOptions extends ImageOptions {
  readonly project?: string;
  /** The ID of the deployment that has reserved the project. */
  readonly deployment?: string;
}

/**
 * Builds and pulls images. An image that other builds use as a `service:` context is built first and
 * only once, so that they get the service's own image.
 */
export async function fetchImages(
  context: UpContext,
  actions: readonly ImageAction[],
  services: readonly ConvertedService[],
  options: FetchOptions,
): Promise<void> {
  const built = new Set<string | undefined>();
  async function buildAfterContexts(plan: BuildPlan, platform: string | undefined): Promise<void> {
    for (const other of plan.prerequisites ?? []) {
      if (!built.has(other.tags[0])) await buildAfterContexts(other, platform);
    }
    const pull = plan.pull || options.pull === "always";
    await runTransfer(context, { kind: "build", reference: plan.tags[0] ?? "" }, (progress) =>
      buildImage(context, { ...plan, pull }, platform, progress, options),
    );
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
        (await pullImage(context, action, platform, options)) === "build";
      if (mustBuild && build !== undefined) await buildAfterContexts(build, platform);
    }
  }
  const pulls = ordered
    .filter(isPlainPull)
    .map((one) => () => pullImage(context, one.action, one.platform, options));
  await concurrently([...pulls, buildAll], (task) => task());
}

/** Returns the length of the longest chain of builds that this one waits for. */
function depthOf(build: BuildPlan | undefined): number {
  return Math.max(0, ...(build?.prerequisites ?? []).map((other) => depthOf(other) + 1));
}

/** Pulls an image. Returns the action's fallback if the pull failed and the action has one. */
function pullImage(
  context: UpContext,
  { reference, fallback }: ImageAction,
  platform: string | undefined,
  { project, deployment }: FetchOptions,
): Promise<ImageAction["fallback"]> {
  const { api, environment, warn, signal } = context;
  return runTransfer(context, { kind: "pull", reference }, async (progress) => {
    const onProgress = withoutAnnouncement(progress);
    const owner = { ...(project && { project }), ...(deployment && { deployment }) };
    try {
      const credentials = await findCredentials([reference], environment, warn);
      await api.images.pull(
        { reference, credentials, ...(platform && { platform }) },
        { onProgress, ...owner, ...callOptions(context) },
      );
      return undefined;
    } catch (error) {
      signal?.throwIfAborted();
      if (fallback === undefined || !ClientError.is(error) || error.code === "unreachable")
        throw error;
      const next = fallback === "build" ? "building it instead" : "keeping the present image";
      warn({ code: "pull-failed", message: harmless(`${error.message}; ${next}`) });
      return fallback;
    }
  });
}

async function buildImage(
  context: UpContext,
  build: BuildPlan,
  platform: string | undefined,
  progress: TransferObserver,
  { project, deployment }: FetchOptions,
): Promise<void> {
  const { context: directory, dockerfile, tags, labels, target, network, noCache, pull } = build;
  const { api, environment, warn, signal } = context;
  const { contexts } = build;
  const buildArgs = { ...(await implicitBuildArgs(warn, environment)), ...build.args };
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
    credentials: await findCredentials(bases, environment, warn),
    ...sentContexts(contexts),
    ...(target !== undefined && { target }),
    ...(platform !== undefined && { platform }),
    ...(network !== undefined && { network }),
  };
  const source = { directory, dockerfile, contexts };
  await sendBuild(api, { body, source, environment, progress, project, deployment, signal });
}
