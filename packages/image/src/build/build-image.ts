import { join } from "node:path";
import type { Image } from "../api/image.js";
import { ImageError } from "../errors.js";
import { createTransport } from "../registry/transport.js";
import { toImageError } from "../system/failures.js";
import { describeInputs } from "./build-key.js";
import { contextOf, openDirectory, openNamedContexts } from "./context/context.js";
import { receiveContext } from "./context/receive.js";
import { quote } from "./dockerfile/errors.js";
import { type BuildPlan, planBuild, requireNativePlatform } from "./dockerfile/plan.js";
import { Pacer } from "./files/pacer.js";
import { Spool } from "./files/spool.js";
import { withScratch } from "./scratch.js";
import { formatTime, type Session } from "./session.js";
import type { StageState } from "./stage-state.js";
import { makeLayer, StageBuilder } from "./stages.js";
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

/**
 * Takes all times from the layers and the parent, never from the clock, so that a cached build gives
 * the same digest. A step without a layer gets the time of the next layer, or of the image.
 */
function timesOf({ epoch }: Session, { history, parent }: StageState) {
  const times = [parent?.config.created, ...history.map(({ created }) => created)];
  const latest = times.reduce((most, time) => Math.max(most, Date.parse(time ?? "") || 0), 0);
  const created = formatTime(epoch ?? Math.floor(latest / 1000));
  let next = created;
  const dated = history.toReversed().map((entry) => {
    next = entry.created ?? next;
    return { ...entry, created: next };
  });
  return { created, history: dated.reverse() };
}

function createImage(session: Session, state: StageState): Promise<Image> {
  const { store, tags, labels = {}, lease = session.lease } = session.options;
  const Labels = { ...state.config.Labels, ...labels };
  return store.createImage({
    // Each step lists the parents of what it writes.
    verbatim: true,
    parent: state.parent?.digest,
    layers: state.layers,
    config: Object.keys(Labels).length > 0 ? { ...state.config, Labels } : state.config,
    author: state.author,
    ...timesOf(session, state),
    tags,
    lease,
  });
}

/** Returns the image of an earlier build, with the tags and lease that a new one would get. */
async function findBuilt(session: Session, key: string): Promise<Image | undefined> {
  const { store, tags = [], lease = session.lease, noCache } = session.options;
  const digest = noCache ? undefined : await session.options.findBuilt?.(key);
  if (digest === undefined || (await store.get(digest, { lease })) === undefined) return undefined;
  for (const tag of tags) await store.tag(digest, tag);
  return store.get(digest);
}

async function build(resources: Resources): Promise<BuildResult> {
  const { options } = resources;
  const { tree, dockerfile, named } =
    typeof options.context === "string"
      ? {
          ...contextOf(await openDirectory(options.context), options.dockerfile),
          named: await openNamedContexts(options.contexts),
        }
      : await receiveContext(options.context, resources);
  const plan = planBuild(dockerfile.content, {
    name: dockerfile.name,
    target: options.target,
    buildArgs: options.buildArgs,
    contexts: options.contexts,
    platform: options.store.platform,
  });
  const { globalArgs } = plan;
  const buildArgs = new Map(Object.entries(options.buildArgs ?? {}));
  const epoch = parseEpoch(buildArgs.get(EPOCH_ARGUMENT) ?? globalArgs.get(EPOCH_ARGUMENT));
  const session: Session = {
    ...resources,
    context: tree,
    named,
    images: new Map(),
    downloads: new Map(),
    buildArgs,
    globalArgs,
    epoch,
  };
  warnOfUnusedArguments(session, plan);
  const inputs = options.findBuilt && (await describeInputs(session, plan));
  const earlier = inputs && (await findBuilt(session, inputs.key));
  if (inputs && earlier) {
    const { events, ...result } = inputs;
    for (const event of events) options.onProgress?.(event);
    return { ...result, image: earlier };
  }
  const builder = new StageBuilder(session, plan, makeLayer);
  const state = await builder.run();
  options.signal?.throwIfAborted();
  const image = await createImage(session, state);
  return { image, key: inputs?.key, steps: builder.steps, cachedSteps: builder.cachedSteps };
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
