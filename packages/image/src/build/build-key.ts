/**
 * Hashes the inputs of a build without running it. Unlike the keys of the layer cache, the result
 * depends on no step's output, so every machine computes the same one.
 */

import type { Instruction, InstructionOf } from "./dockerfile/instructions.js";
import type { BuildPlan } from "./dockerfile/plan.js";
import { fingerprint, type Listing } from "./files/content.js";
import { walk } from "./files/tree.js";
import { CACHE_VERSION, type Session, type StepContext, scopedKey } from "./session.js";
import { expanderOf, variablesOf } from "./stage-state.js";
import { StageBuilder, type StepResult } from "./stages.js";
import { hasFixedSources, sourcesOf } from "./steps/copy.js";
import { planMount } from "./steps/mounts.js";
import type { BuildEvent } from "./types.js";

/** The key of a build, and the progress of a build that finds every step in the cache. */
export interface BuildInputs {
  readonly key: string;
  readonly events: readonly BuildEvent[];
  readonly steps: number;
  readonly cachedSteps: number;
}

async function copyInputs(step: StepContext, copy: InstructionOf<"COPY" | "ADD">) {
  const from = copy.flags.get("from")?.[0] || undefined;
  const origin = from === undefined ? undefined : await step.from(from);
  if (hasFixedSources(step, copy, origin)) return [origin?.key];
  const packed = { ...copy, flags: new Map(copy.flags).set("unpack", ["false"]) };
  const root = { tree: origin?.files ?? step.context, from };
  const keys: string[] = [];
  for (const { tree, path, entry, name, parents = [] } of await sourcesOf(step, packed, root)) {
    const below = entry.type === "directory" ? walk(tree, path) : [];
    const listing: Listing = [...parents, [name, entry], ...below];
    keys.push((await fingerprint(listing, step.pacer)).key);
  }
  return keys;
}

async function runInputs(step: StepContext, run: InstructionOf<"RUN">) {
  const keys: unknown[] = [step.options.network === "none"];
  for (const mount of run.mounts) {
    const from = mount.options.get("from");
    const origin = from ? await step.from(from) : undefined;
    if (origin !== undefined && origin.files === undefined) keys.push(origin.key);
    else keys.push((await planMount(step, mount, expanderOf(step.state, run))).key);
  }
  return keys;
}

function fileInputs(step: StepContext, instruction: Instruction): Promise<unknown> | undefined {
  if (instruction.keyword === "RUN") return runInputs(step, instruction);
  if (instruction.keyword !== "COPY" && instruction.keyword !== "ADD") return undefined;
  return copyInputs(step, instruction);
}

async function describeStep(step: StepContext, instruction: Instruction): Promise<StepResult> {
  const { keyword, rest, heredocs, escapeCharacter } = instruction;
  const files = await fileInputs(step, instruction);
  const scope = [step.state.parent?.digest, [...variablesOf(step.state)], escapeCharacter];
  return { key: [keyword, rest, heredocs, scope, files], cached: files !== undefined };
}

/** Returns undefined if an instruction fails. The build then reports that error at its step. */
export async function describeInputs(
  session: Session,
  plan: BuildPlan,
): Promise<BuildInputs | undefined> {
  const { store, labels = {}, signal } = session.options;
  const events: BuildEvent[] = [];
  const options = { ...session.options, onProgress: (event: BuildEvent) => events.push(event) };
  const builder = new StageBuilder({ ...session, options }, plan, describeStep);
  const state = await builder.run().catch(() => signal?.throwIfAborted());
  if (!state) return undefined;
  const settings = [store.platform, session.epoch, Object.entries(labels).sort()];
  const key = scopedKey(session, CACHE_VERSION, state.key, state.parent?.digest, settings);
  return { key, events, steps: builder.steps, cachedSteps: builder.cachedSteps };
}
