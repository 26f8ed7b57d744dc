/** The part of the dialog that follows a deployment. */
import type { ServiceProgress } from "@flotilla/client";
import type { VNode } from "preact";
import { Badge } from "../components/basics.js";
import { explained } from "../state/cluster.js";
import type { Condition } from "../state/model.js";
import type { Progress } from "./action.js";

const STATES: Readonly<Record<ServiceProgress["state"], Condition>> = {
  waiting: { tone: "idle", label: "waiting" },
  applying: { tone: "busy", label: "in progress" },
  reverting: { tone: "busy", label: "rolling back" },
  done: { tone: "good", label: "done" },
  failed: { tone: "bad", label: "failed" },
  reverted: { tone: "bad", label: "rolled back" },
  skipped: { tone: "idle", label: "skipped" },
};

interface Step {
  readonly text: string;
  readonly state: ServiceProgress["state"];
  readonly detail?: string | undefined;
}

export function LiveSteps(progress: Progress): VNode {
  return (
    <ol class="live-steps" aria-label="Steps" aria-live="polite">
      {[...preparations(progress), ...serviceSteps(progress)].map(({ text, state, detail }) => (
        <li key={text}>
          <span>{text}</span>
          <Badge {...STATES[state]} />
          {detail && <span class="muted">{explained(detail, progress.project)}</span>}
        </li>
      ))}
    </ol>
  );
}

/** Returns the steps that precede all changes of services. */
function preparations({ plan, deployment }: Progress): Step[] {
  const steps: Step[] = [];
  if (plan.updates)
    steps.push({ text: "Pull the images", state: deployment ? "done" : "applying" });
  if (plan.restoresData || plan.checkpoint?.revision !== undefined) {
    const text = plan.restoresData ? "Restore the data" : "Take a checkpoint";
    const awaited = deployment?.waitingFor;
    const detail = awaited && `waits for ${awaited}`;
    steps.push({ text, state: deployment?.data ?? "waiting", detail });
  }
  return steps;
}

function serviceSteps({ plan, deployment }: Progress): Step[] {
  const changed = plan.services.filter(({ action }) => action !== "none");
  return changed.map(({ service, action, isJob }) => {
    const { state = "waiting" } = deployment?.services.find((one) => one.service === service) ?? {};
    const containers = deployment?.containers.filter((one) => one.service === service) ?? [];
    const details = containers.map(
      ({ name, containerName = name, status, detail }) => `${containerName}: ${detail ?? status}`,
    );
    const verb = isJob && action !== "remove" ? "run" : action;
    return {
      text: `${verb[0]?.toUpperCase()}${verb.slice(1)} ${service}`,
      state,
      detail: state === "applying" ? details.join(", ") : undefined,
    };
  });
}
