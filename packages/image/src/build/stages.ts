import type { Image, Layer } from "../api/image.js";
import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { formatPlatform, platformMatches } from "../oci/platform.js";
import { parseReference } from "../registry/parse-reference.js";
import { findByName } from "../store/find-by-name.js";
import { encodeEnd } from "../tar/writer.js";
import { contextSources } from "./context/used.js";
import { locate, syntaxError } from "./dockerfile/errors.js";
import {
  formatInstruction,
  type Instruction,
  parseInstruction,
  requireSupported,
} from "./dockerfile/instructions.js";
import { type BuildPlan, type Origin, resolveOrigin, type Stage } from "./dockerfile/plan.js";
import { readStatements } from "./dockerfile/statements.js";
import { createdOf, loadOnce, type Session, type StepContext, type StepLayer } from "./session.js";
import {
  argsWithout,
  cacheKey,
  environmentOf,
  initialState,
  type StageState,
} from "./stage-state.js";
import { configure } from "./steps/configure.js";
import { copyStep, createWorkingDirectory } from "./steps/copy.js";
import { runStep } from "./steps/run.js";

/** The effect of a step on the file system. `key` becomes part of the later steps' cache keys. */
export interface StepResult {
  readonly layer?: Layer;
  readonly key: unknown;
  readonly cached: boolean;
}

/** Performs the part of an instruction that concerns files, if it has one. */
export type StepRunner = (
  step: StepContext,
  instruction: Instruction,
) => Promise<StepResult | undefined>;

/** Later steps depend only on the content of a copy, whatever stage it came from. */
function byContent(made: StepLayer | undefined): StepResult | undefined {
  return made && { ...made, key: "files" };
}

/** Makes the layer of an instruction. */
export const makeLayer: StepRunner = async (step, instruction) => {
  switch (instruction.keyword) {
    case "RUN":
      return runStep(step, instruction);
    case "COPY":
    case "ADD":
      return byContent(await copyStep(step, instruction));
    case "WORKDIR":
      return byContent(await createWorkingDirectory(step));
    default:
      return undefined;
  }
};

/** Adds a step to the history. An empty layer is left out, but later cache keys still cover it. */
function record(state: StageState, instruction: Instruction, made?: StepResult): StageState {
  const layer = made?.layer;
  const added = layer && layer.diffId !== digestOf(encodeEnd()) ? [layer] : [];
  const entry = {
    created: layer && createdOf(layer),
    created_by: formatInstruction(instruction),
    ...(added.length === 0 ? { empty_layer: true } : {}),
  };
  return {
    ...state,
    layers: [...state.layers, ...added],
    history: [...state.history, entry],
    key: made ? cacheKey(state.key, made.key, layer?.diffId) : state.key,
  };
}

/** A stage that starts from a named directory is an empty stage with a copy of that directory. */
function copyOfBase({ from }: Stage): Instruction {
  const flags = new Map([["from", [from.image]]]);
  const rest = `--from=${from.image} / /`;
  return { ...from, keyword: "COPY", rest, flags, sources: ["/"], destination: "/" };
}

/** Parses the ONBUILD triggers of a base. Their errors point to the FROM instruction. */
function triggersOf({ config }: StageState, { from }: Stage): Instruction[] {
  const file = `${from.file}:${from.line}: ONBUILD`;
  const statements = readStatements((config.OnBuild ?? []).join("\n"), file);
  return statements.map((statement) => ({ ...parseInstruction(statement), isTrigger: true }));
}

/** Builds the stages of a plan, one step at a time, and reports progress. */
export class StageBuilder {
  steps = 0;
  cachedSteps = 0;
  readonly #session: Session;
  readonly #plan: BuildPlan;
  readonly #runner: StepRunner;
  readonly #states = new Map<Stage, StageState>();
  #total: number;

  constructor(session: Session, plan: BuildPlan, runner: StepRunner) {
    this.#runner = runner;
    this.#session = session;
    this.#plan = plan;
    this.#total = plan.needed.reduce((sum, stage) => sum + 1 + stage.instructions.length, 0);
  }

  /** Builds the target and the stages that it needs, and returns the target's state. */
  async run(): Promise<StageState> {
    for (const stage of this.#plan.needed) await this.#stateOf({ kind: "stage", stage });
    return this.#states.get(this.#plan.target)!;
  }

  async #stateOf(origin: Origin): Promise<StageState> {
    if (origin.kind === "scratch") return initialState(undefined);
    const { named, images } = this.#session;
    if (origin.kind === "directory") {
      return { ...initialState(undefined), files: named.get(origin.name)! };
    }
    if (origin.kind === "image") {
      const { reference } = origin;
      return initialState(await loadOnce(images, reference, () => this.#fetch(reference)));
    }
    const state = this.#states.get(origin.stage) ?? (await this.#build(origin.stage));
    this.#states.set(origin.stage, state);
    return state;
  }

  async #fetch(reference: string): Promise<Image> {
    const { store, resolveImage, signal } = this.#session.options;
    const { lease } = this.#session;
    const resolved = await resolveImage?.(reference, { lease, signal });
    const image = resolved
      ? await store.get(resolved, { lease })
      : await findByName(store, parseReference(reference), { lease });
    if (image === undefined) {
      throw new ImageError("not-found", `the image ${reference} is not in the store`, {
        hint: "pull or load it first",
      });
    }
    if (platformMatches(store.platform, image.config)) return image;
    const [actual, wanted] = [image.config, store.platform].map(formatPlatform);
    throw new ImageError(
      "wrong-platform",
      `the image ${reference} is for ${actual}, not ${wanted}`,
    );
  }

  async #build(stage: Stage): Promise<StageState> {
    // Only an ONBUILD trigger can name a stage that the plan did not select.
    if (!this.#plan.needed.includes(stage)) this.#total += 1 + stage.instructions.length;
    const base = await this.#step(stage, stage.from, async () => ({
      state: await this.#stateOf(resolveOrigin(this.#plan, stage, stage.from, stage.from.image)),
      cached: false,
    }));
    const triggers = base.files ? [copyOfBase(stage)] : triggersOf(base, stage);
    if (
      this.#session.options.contextCache?.isPartial &&
      triggers.flatMap(contextSources).length > 0
    ) {
      throw new ImageError(
        "context-incomplete",
        "an ONBUILD trigger needs the whole build context",
      );
    }
    this.#total += triggers.length;
    let state: StageState = {
      ...(base.files ? initialState(undefined) : base),
      // A new stage applies its base's environment again.
      args: argsWithout(base, environmentOf(base).keys()),
      hasCommand: false,
      config: { ...base.config, OnBuild: undefined },
    };
    for (const instruction of [...triggers, ...stage.instructions]) {
      state = await this.#step(stage, instruction, (step) =>
        this.#apply(stage, state, instruction, step),
      );
    }
    return state;
  }

  async #apply(stage: Stage, state: StageState, instruction: Instruction, step: number) {
    if (instruction.keyword === "FROM") throw syntaxError("FROM is not allowed after ONBUILD");
    requireSupported(instruction);
    const context: StepContext = {
      ...this.#session,
      state: configure(this.#session, state, instruction),
      from: (word) => this.#stateOf(resolveOrigin(this.#plan, stage, instruction, word)),
      onOutput: (stream, text) =>
        this.#session.options.onProgress?.({ type: "output", step, stream, text }),
    };
    const made = await this.#runner(context, instruction);
    return { state: record(context.state, instruction, made), cached: made?.cached ?? false };
  }

  async #step(
    stage: Stage,
    instruction: Instruction,
    action: (step: number) => Promise<{ state: StageState; cached: boolean }>,
  ): Promise<StageState> {
    const { onProgress, signal } = this.#session.options;
    await this.#session.pacer.pause();
    const step = ++this.steps;
    onProgress?.({
      type: "step",
      step,
      total: this.#total,
      stage: stage.from.name ?? String(stage.index),
      line: instruction.file === stage.from.file ? instruction.line : stage.from.line,
      instruction: formatInstruction(instruction),
    });
    const { state, cached } = await action(step).catch((error: unknown) => {
      signal?.throwIfAborted();
      throw locate(error, instruction);
    });
    this.cachedSteps += Number(cached);
    onProgress?.({ type: "done", step, cached });
    return state;
  }
}
