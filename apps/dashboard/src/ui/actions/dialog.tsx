import type { PlannedUnit, PlanResult } from "@flotilla/client";
import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { call } from "../api/http.js";
import { ErrorNote, Loaded } from "../components/basics.js";
import { Diff } from "../components/unit-file.js";
import { changes, explained, hasRole, machineName, nameOf } from "../state/cluster.js";
import { isTemplate } from "../state/model.js";
import { qualified } from "../state/names.js";
import { useQuery } from "../state/use-query.js";
import type { Action, Choice } from "./action.js";

const STEPS_MAX = 50;
const pending = signal<Action | undefined>(undefined);

/** A button for each action that the user's role allows. */
export function ActionButtons({ actions }: { readonly actions: readonly Action[] }): VNode {
  return (
    <>
      {actions
        .filter(({ role }) => hasRole(role))
        .map((action) => (
          <button
            key={action.verb}
            type="button"
            aria-label={`${action.verb} ${action.subject}`}
            onClick={() => {
              pending.value = action;
            }}
          >
            {action.verb}
          </button>
        ))}
    </>
  );
}

/** The one dialog of the page. It outlives the button, which a live update may remove. */
export function ActionDialog(): VNode | null {
  return pending.value ? <Confirmation action={pending.value} /> : null;
}

function Confirmation({ action }: { readonly action: Action }): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [amountText, setAmountText] = useState(String(action.amount?.initial ?? 0));
  const [chosen, setChosen] = useState<readonly Choice[]>([]);
  const chosenKeys = chosen.map(({ key }) => key);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<Error | undefined>(undefined);
  useEffect(() => dialog.current?.showModal(), []);

  const query = useQuery(
    async (signal) => {
      const max = action.amount?.max ?? 0;
      if (!/^\d+$/.test(amountText) || Number(amountText) > max) {
        throw new Error(`Enter a whole number from 0 to ${max}.`);
      }
      const change = await action.prepare(Number(amountText), chosenKeys);
      const body = change.plan;
      return { change, result: body && (await call("POST /flotilla/v1/plan", { body, signal })) };
    },
    { key: JSON.stringify([amountText, chosenKeys]), intervalMs: 60_000, onChange: false },
  );

  // A plan no longer offers a choice that is made, but its checkbox must stay.
  const offered = query.data?.change.choices ?? [];
  const choices = [...chosen, ...offered.filter(({ key }) => !chosenKeys.includes(key))];

  function toggle(choice: Choice): void {
    const others = chosen.filter(({ key }) => key !== choice.key);
    setChosen(chosenKeys.includes(choice.key) ? others : [...others, choice]);
    setError(undefined);
  }

  async function confirm(event: Event): Promise<void> {
    event.preventDefault();
    if (query.data === undefined || isBusy) return;
    setBusy(true);
    try {
      await query.data.change.apply();
      dialog.current?.close();
    } catch (failure) {
      setError(failure as Error);
    } finally {
      setBusy(false);
      changes.value++;
    }
  }

  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onClose={() => {
        pending.value = undefined;
      }}
    >
      <form onSubmit={confirm}>
        <h2 id="dialog-title">
          {action.verb} {action.subject}
        </h2>
        <p>{action.explanation}</p>
        {action.amount && (
          <label class="field">
            {action.amount.label}
            <input
              type="number"
              min={0}
              max={action.amount.max}
              value={amountText}
              onInput={({ currentTarget }) => setAmountText(currentTarget.value)}
            />
          </label>
        )}
        <Loaded query={query}>
          {({ change, result }) => (
            <>
              {result && <Plan result={result} />}
              {change.steps && <Steps steps={change.steps} />}
              {change.warnings?.map((warning) => (
                <p key={warning} class="note busy">
                  {warning}
                </p>
              ))}
              {change.diff && <Diff {...change.diff} />}
            </>
          )}
        </Loaded>
        {choices.map((choice) => (
          <label key={choice.key} class="choice">
            <input
              type="checkbox"
              checked={chosenKeys.includes(choice.key)}
              disabled={isBusy}
              onChange={() => toggle(choice)}
            />
            {choice.label}
          </label>
        ))}
        {error && <ErrorNote error={error} />}
        <div class="buttons">
          <button type="button" onClick={() => dialog.current?.close()}>
            {isBusy ? "Close" : (action.dismissal ?? "Cancel")}
          </button>
          <button
            type="submit"
            class={action.isDisruptive ? "danger" : "primary"}
            disabled={query.data === undefined || query.data.change.isEmpty === true || isBusy}
          >
            {isBusy ? "Working…" : action.verb}
          </button>
        </div>
      </form>
    </dialog>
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
        {steps.length === 0 && <li>No unit is started, stopped or moved.</li>}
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
      return isListed || !from ? [] : `Stop ${shown(unit)} on ${machineName(from)}`;
    }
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
