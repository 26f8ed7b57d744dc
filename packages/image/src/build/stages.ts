import { ImageError } from "../errors.js";
import { digestOf } from "../oci/digest.js";
import { formatPlatform, platformMatches } from "../oci/platform.js";
import { encodeEnd } from "../tar/writer.js";
import { locate, syntaxError } from "./dockerfile/errors.js";
import {
  formatInstruction,
  type Instruction,
  parseInstruction,
} from "./dockerfile/instructions.js";
import { type BuildPlan, type Origin, resolveOrigin, type Stage } from "./dockerfile/plan.js";
import { readStatements } from "./dockerfile/statements.js";
import { nowOf, type Session, type StepContext, type StepLayer } from "./session.js";
import { cacheKey, initialState, type StageState } from "./stage-state.js";
import { configure } from "./steps/configure.js";
import { copyStep, createWorkingDirectory } from "./steps/copy.js";
import { runStep } from "./steps/run.js";

/** Formats seconds since 1970 as an RFC 3339 time. */
export function formatTime(seconds: number): string {
  return new Date(seconds * 1000).toISOString().replace(".000", "");
}

function makeLayer(step: StepContext, instruction: Instruction): Promise<StepLayer | undefined> {
  switch (instruction.keyword) {
    case "RUN":
      return runStep(step, instruction);
    case "COPY":
    case "ADD":
      return copyStep(step, instruction);
    case "WORKDIR":
      return createWorkingDirectory(step);
    default:
      return Promise.resolve(undefined);
  }
}

/** Adds a step to the history. An empty layer is left out, but later cache keys still cover it. */
function record(step: StepContext, instruction: Instruction, made?: StepLayer): StageState {
  const { state } = step;
  const added = made && made.layer.diffId !== digestOf(encodeEnd()) ? [made.layer] : [];
  const entry = {
    created: formatTime(nowOf(step)),
    created_by: formatInstruction(instruction),
    ...(added.length === 0 ? { empty_layer: true } : {}),
  };
  return {
    ...state,
    layers: [...state.layers, ...added],
    history: [...state.history, entry],
    key: made ? cacheKey(state.key, made.key, made.layer.diffId) : state.key,
  };
}

/** Parses the ONBUILD triggers of a base. Their errors point to the FROM instruction. */
function triggersOf({ config }: StageState, { from }: Stage): Instruction[] {
  const file = `${from.file}:${from.line}: ONBUILD`;
  return readStatements((config.OnBuild ?? []).join("\n"), file).map(parseInstruction);
}

/** Builds the stages of a plan, one step at a time, and reports progress. */
export class StageBuilder {
  steps = 0;
  cachedSteps = 0;
  readonly #session: Session;
  readonly #plan: BuildPlan;
  readonly #states = new Map<Stage | string, StageState>();
  #total: number;

  constructor(session: Session, plan: BuildPlan) {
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
    const key = origin.kind === "stage" ? origin.stage : origin.reference;
    const state =
      this.#states.get(key) ??
      (await (typeof key === "string" ? this.#fetch(key) : this.#build(key)));
    this.#states.set(key, state);
    return state;
  }

  async #fetch(reference: string): Promise<StageState> {
    const { store, resolveImage, signal } = this.#session.options;
    const { lease } = this.#session;
    const name = (await resolveImage?.(reference, { lease, signal })) ?? reference;
    const image = await store.get(name, { lease });
    if (image === undefined) {
      throw new ImageError("not-found", `the image ${reference} is not in the store`, {
        hint: "pull or load it first",
      });
    }
    if (platformMatches(store.platform, image.config)) return initialState(image);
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
    const triggers = triggersOf(base, stage);
    this.#total += triggers.length;
    let state: StageState = {
      ...base,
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
    const context: StepContext = {
      ...this.#session,
      state: configure(this.#session, state, instruction),
      from: (word) => this.#stateOf(resolveOrigin(this.#plan, stage, instruction, word)),
      onOutput: (stream, text) =>
        this.#session.options.onProgress?.({ type: "output", step, stream, text }),
    };
    const made = await makeLayer(context, instruction);
    return { state: record(context, instruction, made), cached: made?.cached ?? false };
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
