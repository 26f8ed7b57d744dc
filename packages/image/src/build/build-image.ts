import { join } from "node:path";
import type { Image } from "../api/image.js";
import { ImageError } from "../errors.js";
import { createTransport } from "../registry/transport.js";
import { toImageError } from "../system/failures.js";
import { contextOf, openDirectory } from "./context/context.js";
import { receiveContext } from "./context/receive.js";
import { quote } from "./dockerfile/errors.js";
import { type BuildPlan, planBuild, requireNativePlatform } from "./dockerfile/plan.js";
import { Pacer } from "./files/pacer.js";
import { Spool } from "./files/spool.js";
import { withScratch } from "./scratch.js";
import { nowOf, type Session } from "./session.js";
import type { StageState } from "./stage-state.js";
import { formatTime, StageBuilder } from "./stages.js";
import { PROXY_ARGUMENT } from "./steps/run.js";
import type { BuildOptions, BuildResult } from "./types.js";

const EPOCH_ARGUMENT = "SOURCE_DATE_EPOCH";

type Resources = Pick<Session, "options" | "lease" | "scratch" | "spool" | "pacer" | "transport">;

function parseEpoch(text: string | undefined): number | undefined {
  if (text === undefined || text === "") return undefined;
  if (/^\d{1,11}$/.test(text)) return Number(text);
  throw new ImageError("invalid-argument", `invalid ${EPOCH_ARGUMENT} ${quote(text)}`, {
    hint: "give whole seconds since 1970",
  });
}

function warnOfUnusedArguments({ options, buildArgs }: Session, plan: BuildPlan): void {
  const declared = new Set([EPOCH_ARGUMENT, ...plan.globalArgs.keys()]);
  for (const instruction of plan.stages.flatMap(({ instructions }) => instructions)) {
    if (instruction.keyword === "ARG") for (const [name] of instruction.pairs) declared.add(name);
  }
  for (const name of buildArgs.keys()) {
    if (declared.has(name) || PROXY_ARGUMENT.test(name)) continue;
    const message = `the Dockerfile declares no ARG for the build argument ${quote(name)}`;
    options.onProgress?.({ type: "warning", message });
  }
}

function createImage(session: Session, state: StageState): Promise<Image> {
  const { store, tags, labels = {}, lease = session.lease } = session.options;
  const Labels = { ...state.config.Labels, ...labels };
  return store.createImage({
    parent: state.parent?.digest,
    layers: state.layers,
    history: state.history,
    config: Object.keys(Labels).length > 0 ? { ...state.config, Labels } : state.config,
    author: state.author,
    created: formatTime(nowOf(session)),
    tags,
    lease,
  });
}

async function build(resources: Resources): Promise<BuildResult> {
  const { options, spool, pacer } = resources;
  const { tree, dockerfile } =
    typeof options.context === "string"
      ? contextOf(await openDirectory(options.context), options.dockerfile)
      : await receiveContext(options.context, options, spool, pacer);
  const plan = planBuild(dockerfile.content, {
    name: dockerfile.name,
    target: options.target,
    buildArgs: options.buildArgs,
    platform: options.store.platform,
  });
  const { globalArgs } = plan;
  const buildArgs = new Map(Object.entries(options.buildArgs ?? {}));
  const epoch = parseEpoch(buildArgs.get(EPOCH_ARGUMENT) ?? globalArgs.get(EPOCH_ARGUMENT));
  const session: Session = { ...resources, context: tree, buildArgs, globalArgs, epoch };
  warnOfUnusedArguments(session, plan);
  const builder = new StageBuilder(session, plan);
  const state = await builder.run();
  options.signal?.throwIfAborted();
  const image = await createImage(session, state);
  return { image, steps: builder.steps, cachedSteps: builder.cachedSteps };
}

/**
 * Builds an image from a Dockerfile into a store. It needs root. Files are read and hashed on the
 * calling thread in slices of 20 ms, so a latency-sensitive server should call it in a child process.
 *
 * @throws ImageError whose message starts with `FILE:LINE:` if an instruction is at fault.
 * @example
 * ```ts
 * const executor = createRuntimeExecutor(runtime);
 * const { image } = await buildImage({ store, executor, context: "./web", tags: ["web"] });
 * ```
 */
export async function buildImage(options: BuildOptions): Promise<BuildResult> {
  const { store, signal } = options;
  signal?.throwIfAborted();
  requireNativePlatform(options.platform ?? "", store.platform);
  const lease = store.lease();
  const transport = options.transport ?? createTransport();
  try {
    return await withScratch(store, async (scratch) => {
      const pacer = new Pacer(signal);
      const spool = new Spool(join(scratch, "spool"), pacer);
      return build({ options, lease, scratch, spool, pacer, transport }).finally(() =>
        spool.close(),
      );
    });
  } catch (error) {
    signal?.throwIfAborted();
    throw toImageError(error);
  } finally {
    lease.release();
    if (options.transport === undefined) await transport.close();
  }
}
