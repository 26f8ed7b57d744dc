import { signal } from "@preact/signals";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, call } from "../api/http.js";
import { ErrorNote, Loaded } from "../components/basics.js";
import { NewImages } from "../components/new-images.js";
import { changes, hasRole } from "../state/cluster.js";
import { useQuery } from "../state/use-query.js";
import type { Action, Progress } from "./action.js";
import { Choices, useChoices } from "./dialog-choices.js";
import { Consequences, useConsent } from "./dialog-consequences.js";
import { Failure } from "./dialog-failure.js";
import { type Prepared, Preview } from "./dialog-preview.js";
import { LiveSteps } from "./dialog-steps.js";
import { createOnce, type Once } from "./once.js";
import { PartialFailure } from "./partial-failure.js";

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

/** The one dialog of the page. It outlives the button, which a live update may remove, but not the page or the login. */
export function ActionDialog(): VNode | null {
  useEffect(() => {
    addEventListener("hashchange", dismiss);
    return () => {
      removeEventListener("hashchange", dismiss);
      dismiss();
    };
  }, []);
  return pending.value ? <Dialog action={pending.value} /> : null;
}

function dismiss(): void {
  pending.value = undefined;
}

/** The first click of a double click may have put another button under the pointer. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail < 2 || !(event.target as Element).closest("button")) return;
  event.preventDefault();
  event.stopPropagation();
}

function Dialog({ action }: { readonly action: Action }): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onClose={dismiss}
      onClickCapture={ignoreRepeatedClick}
    >
      <Confirmation key={action.verb} action={action} close={() => dialog.current?.close()} />
    </dialog>
  );
}

/** Shows an action's plan, then its progress, and then its failure if it has one. */
function Confirmation(props: { readonly action: Action; readonly close: () => void }): VNode {
  const { action, close } = props;
  const [amountText, setAmountText] = useState(String(action.amount?.initial ?? 0));
  const [declined, setDeclined] = useState<readonly string[]>([]);
  const [once] = useState(createOnce);
  const [isBusy, setBusy] = useState(false);
  const [progress, setProgress] = useState<Progress | undefined>(undefined);
  const [error, setError] = useState<Error | undefined>(undefined);
  // A refusal shows that the plan was outdated, or that a part of the change is done.
  const [refusals, setRefusals] = useState(0);

  const request = JSON.stringify([amountText, declined]);
  const { plan, deployment } = progress ?? {};
  const { failure } = deployment ?? {};
  const undo = deployment && failure && action.undo?.(deployment);
  const query = useQuery(
    async (signal, previous: Prepared | undefined) =>
      // Planning measures data, and is moot once the change has begun.
      previous && (isBusy || undo) ? previous : prepare(action, amountText, declined, once, signal),
    { key: `${request} ${refusals}`, intervalMs: 60_000, onChange: false },
  );
  const { change } = query.data ?? {};
  // These stay in place while a changed choice is planned.
  const shown = useRef(change);
  shown.current = change ?? shown.current;
  const { images } = shown.current ?? {};
  const choices = useChoices(change?.choices, declined);
  const consent = useConsent(request, change?.consequences);
  const { acceptance } = consent;

  async function confirm(event: Event): Promise<void> {
    event.preventDefault();
    if (change === undefined || acceptance === undefined || isBusy) return;
    setBusy(true);
    setProgress(undefined);
    setError(undefined);
    try {
      await change.apply(acceptance, setProgress);
      close();
    } catch (cause) {
      setError(cause as Error);
      if (cause instanceof ApiError && needsNewPlan(cause)) {
        consent.add(cause.consequences);
        setRefusals(refusals + 1);
      }
    } finally {
      setBusy(false);
      changes.value++;
    }
  }

  const summary = error instanceof PartialFailure && (
    <p class="note busy" role="status">
      {error.summary}
    </p>
  );
  if (undo && plan && deployment && failure) {
    const offerUndo = (): void => {
      pending.value = undo;
    };
    return (
      <Failure plan={plan} deployment={deployment} failure={failure} close={close} undo={offerUndo}>
        {summary}
      </Failure>
    );
  }

  const title = (
    <h2 id="dialog-title">
      {action.verb} {action.subject}
    </h2>
  );
  if (isBusy && progress) {
    return (
      <form>
        {title}
        <LiveSteps {...progress} />
        <p class="muted">The deployment of {progress.project} continues if you close this.</p>
        <div class="buttons">
          <button type="button" onClick={close}>
            Close
          </button>
        </div>
      </form>
    );
  }

  return (
    <form onSubmit={confirm}>
      {title}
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
      <NewImages images={images} />
      <Choices
        legend={action.legend}
        choices={choices}
        declined={declined}
        onChange={(keys) => {
          setDeclined(keys);
          setError(undefined);
        }}
      />
      <Loaded query={query} isModal>
        {(prepared) => <Preview {...prepared} />}
      </Loaded>
      {error && <ErrorNote error={error} />}
      {summary}
      <Consequences consent={consent} />
      <div class="buttons">
        <button type="button" onClick={close}>
          {isBusy ? "Close" : (action.dismissal ?? "Cancel")}
        </button>
        <button
          type="submit"
          class={action.isDisruptive || consent.consequences.length > 0 ? "danger" : "primary"}
          disabled={change === undefined || change.isEmpty === true || !acceptance || isBusy}
        >
          {isBusy ? "Working…" : action.verb}
        </button>
      </div>
    </form>
  );
}

function needsNewPlan(error: ApiError): boolean {
  const isConflict = error.status === 409;
  return isConflict || error.consequences.length > 0 || error instanceof PartialFailure;
}

async function prepare(
  action: Action,
  amountText: string,
  declined: readonly string[],
  once: Once,
  signal: AbortSignal,
): Promise<Prepared> {
  const max = action.amount?.max ?? 0;
  if (!/^\d+$/.test(amountText) || Number(amountText) > max) {
    throw new Error(`Enter a whole number from 0 to ${max}.`);
  }
  const change = await action.prepare(Number(amountText), declined, once);
  const body = change.plan;
  return { change, result: body && (await call("POST /flotilla/v1/plan", { body, signal })) };
}
