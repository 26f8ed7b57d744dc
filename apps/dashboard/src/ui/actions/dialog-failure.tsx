/** The dialog after an update has failed. */
import type { DeploymentFailure, DeploymentInfo, DeploymentPlan } from "@flotilla/client";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { callForLines, ifNotFound } from "../api/http.js";
import { Loaded } from "../components/basics.js";
import { LogLines } from "../components/log-lines.js";
import { explained, nameOf, plainWords } from "../state/cluster.js";
import { linesBeforeFailure } from "../state/log-buffer.js";
import { useQuery } from "../state/use-query.js";
import { LiveSteps } from "./dialog-steps.js";
import { availabilityOf } from "./update-outcome.js";

/** A container that has started again may have written this much since its crash. */
const FETCHED_LINES = 300;

export function Failure(props: {
  readonly plan: DeploymentPlan;
  readonly deployment: DeploymentInfo;
  readonly failure: DeploymentFailure;
  readonly undo: () => void;
  readonly close: () => void;
  /** Shown below the cause. */
  readonly children: ComponentChildren;
}): VNode {
  const { plan, deployment, failure, undo, close } = props;
  const { project } = deployment;
  const { isDown, text } = availabilityOf(deployment, plan);
  // The button that had the focus is gone. This one only shows the plan of the rollback.
  const primary = useRef<HTMLButtonElement>(null);
  useEffect(() => primary.current?.focus({ preventScroll: true }), []);

  return (
    <form>
      <h2 id="dialog-title">The update of {project} has failed</h2>
      <div class={`note ${isDown ? "bad" : "busy"}`} role="alert">
        <p>
          <strong>{text}</strong>
        </p>
        {[failure.message, ...(failure.details ?? [])].map((line) => (
          <p key={line}>{explained(line, project)}</p>
        ))}
      </div>
      {props.children}
      {failure.unit && <LastOutput unit={failure.unit} failure={failure} />}
      <LiveSteps project={project} plan={plan} deployment={deployment} />
      <div class="buttons">
        <button type="button" onClick={close}>
          Close
        </button>
        <button ref={primary} type="button" class="primary" onClick={undo}>
          Undo
        </button>
      </div>
    </form>
  );
}

function LastOutput(props: { readonly unit: string; readonly failure: DeploymentFailure }): VNode {
  const { unit, failure } = props;
  const query = useQuery(
    async (signal) => {
      const input = { parameters: { name: unit }, query: { lines: FETCHED_LINES }, signal };
      const journal = await callForLines("GET /flotilla/v1/units/:name/journal", input).catch(
        ifNotFound,
      );
      return linesBeforeFailure(journal ?? [], plainWords(), failure);
    },
    { key: unit, onChange: false },
  );
  return (
    <div class="last-output">
      <h3>Log of {nameOf(unit).text}</h3>
      <Loaded query={query}>{(lines) => <LogLines lines={lines} showUnit={false} />}</Loaded>
    </div>
  );
}
