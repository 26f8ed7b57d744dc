/** The part of the dialog that says what a change would do. */
import type { PlannedUnit, PlanResult } from "@flotilla/client";
import type { VNode } from "preact";
import { Diff } from "../components/unit-file.js";
import { explained, isSingleServer, machineName, nameOf, onMachine } from "../state/cluster.js";
import { isTemplate } from "../state/model.js";
import { qualified } from "../state/names.js";
import type { Change } from "./action.js";

const STEPS_MAX = 50;

/** A change, with the cluster's answer to its `plan`. */
export interface Prepared {
  readonly change: Change;
  readonly result: PlanResult | undefined;
}

export function Preview({ change, result }: Prepared): VNode {
  return (
    <>
      {result && <Plan result={result} />}
      {change.steps && <Steps steps={change.steps} />}
      {change.warnings?.map((warning) => (
        <p key={warning} class="note busy">
          {explained(warning)}
        </p>
      ))}
      {change.diff && <Diff {...change.diff} />}
    </>
  );
}

function shown(unit: string): string {
  return qualified(nameOf(unit));
}

function stepOf({ name, change, before, after, restarts }: PlannedUnit): string[] {
  const unit = shown(name);
  if (isTemplate(name)) return [];
  if (change === "removed") return [`Remove ${unit}`];
  if (change === "created") return [`Create ${unit}`];
  if (before?.hash !== after?.hash) return [`Update ${restarts ? "and restart " : ""}${unit}`];
  if (restarts) return [`Restart ${unit}`];
  if (before?.desired === after?.desired) return [];
  return [`${after?.desired === "launched" ? "Start" : "Stop"} ${unit}`];
}

function Steps({ steps }: { readonly steps: readonly string[] }): VNode {
  return (
    <>
      <h3>Plan</h3>
      <ul class="plan" aria-label="Plan">
        {steps.length === 0 && <li>Nothing is started, stopped or moved.</li>}
        {steps.slice(0, STEPS_MAX).map((step) => (
          <li key={step}>{step}</li>
        ))}
        {steps.length > STEPS_MAX && <li>and {steps.length - STEPS_MAX} more steps</li>}
      </ul>
    </>
  );
}

function Plan({ result }: { readonly result: PlanResult }): VNode {
  const moves = result.moves.flatMap(({ unit, from, to }) => {
    if (to === undefined) {
      const isListed = result.units.some(({ name }) => name === unit);
      return isListed || !from ? [] : `Stop ${shown(unit)}${onMachine(machineName(from))}`;
    }
    if (isSingleServer.value) return [];
    const origin = from === undefined ? "" : ` from ${machineName(from)}`;
    return `${from ? "Move" : "Place"} ${shown(unit)}${origin} ${from ? "to" : "on"} ${machineName(to)}`;
  });
  return (
    <>
      <Steps steps={[...result.units.flatMap(stepOf), ...moves]} />
      {result.sideEffects && (
        <div class="note busy">
          {result.sideEffects.map(({ text }) => (
            <p key={text}>{explained(text)}</p>
          ))}
        </div>
      )}
      {result.waiting.length > 0 && (
        <div class="note busy">
          {result.waiting.slice(0, STEPS_MAX).map(({ unit, reason }) => (
            <p key={unit}>
              {shown(unit)} will wait: {explained(reason)}
            </p>
          ))}
        </div>
      )}
    </>
  );
}
