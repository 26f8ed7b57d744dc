import type { Autoscaler } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../../api/http.js";
import { nameOf } from "../../state/cluster.js";
import { useQuery } from "../../state/use-query.js";

const TONES: Readonly<Record<string, string>> = { error: "bad", "no-metrics": "bad" };

/** The policy and present load of those templates that are autoscaled. */
export function AutoscaleNote({ templates }: { readonly templates: readonly string[] }): VNode {
  const { data = [] } = useQuery((signal) => call("GET /flotilla/v1/autoscalers", { signal }));
  const own = data.filter(({ template }) => templates.includes(template));
  return (
    <>
      {own.map(({ template, policy, status }) => (
        <p key={template} class={`note ${TONES[status.kind] ?? "idle"}`}>
          <strong>
            {nameOf(template).text} is autoscaled between {policy.min} and {policy.max} instances,
            at {targetsOf(policy)}.
          </strong>{" "}
          Now: {status.reason}.
        </p>
      ))}
    </>
  );
}

function targetsOf({ cpu, memory }: Autoscaler["policy"]): string {
  return [cpu && `CPU ${cpu}%`, memory && `memory ${memory}%`].filter(Boolean).join(" and ");
}
