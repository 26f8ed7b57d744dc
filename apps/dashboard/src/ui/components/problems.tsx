import type { Diagnosis, Finding } from "@flotilla/client";
import { CircleCheck, CircleX, TriangleAlert, X } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/http.js";
import { count } from "../format.js";
import {
  caller,
  explained,
  hintText,
  isSingleServer,
  nameOf,
  unitsByName,
} from "../state/cluster.js";
import { dismiss, isDismissed, keepDismissalsOf, restore } from "../state/dismissals.js";
import type { Condition } from "../state/model.js";
import { type Query, useQuery } from "../state/use-query.js";
import { Loaded, Section, UnitLink } from "./basics.js";
import { Icon, IconButton } from "./icon.js";

const FEW = 5;
const MANY = 200;

/** Loads the findings of `flotilla doctor`. */
export function useDiagnosis(): Query<Diagnosis> {
  return useQuery(
    async (signal) => {
      const diagnosis = await call("GET /flotilla/v1/doctor", { signal });
      keepDismissalsOf(diagnosis.findings);
      return diagnosis;
    },
    { intervalMs: 10_000, pauseMs: 2_000 },
  );
}

/** Counts the errors, or else the warnings that are not dismissed. Undefined if there are none. */
export function problemCount({ findings }: Diagnosis): Condition | undefined {
  const errors = findings.filter(isError).length;
  if (errors > 0) return { tone: "bad", label: count(errors, "error") };
  const warnings = findings.filter((finding) => !isDismissed(finding)).length;
  return warnings > 0 ? { tone: "busy", label: count(warnings, "warning") } : undefined;
}

export function isError({ severity }: Finding): boolean {
  return severity === "error";
}

/** The findings, with errors first. Dismissed warnings are only counted. */
export function Problems({ query }: { readonly query: Query<Diagnosis> }): VNode {
  const dismissed = query.data?.findings.filter(isDismissed) ?? [];
  const showAgain = dismissed.length > 0 && (
    <button type="button" class="plain" onClick={() => restore(dismissed)}>
      Show {count(dismissed.length, "dismissed warning")}
    </button>
  );
  return (
    <Section title="Problems" aside={showAgain}>
      <Loaded query={query}>
        {(diagnosis) =>
          diagnosis.findings.length > dismissed.length ? (
            <ProblemList findings={diagnosis.findings} />
          ) : (
            <p class="card all-clear good">
              <Icon of={CircleCheck} />
              {dismissed.length > 0 ? "No other problems" : "No problems"} found{scopeOf(diagnosis)}
              .
            </p>
          )
        }
      </Loaded>
    </Section>
  );
}

function scopeOf({ machinesChecked }: Diagnosis): string {
  const project = caller.value?.project;
  if (project) return ` in project ${project}`;
  return isSingleServer.value ? "" : ` on ${count(machinesChecked, "machine")}`;
}

/** The findings that are not dismissed, with errors first. */
export function ProblemList(props: { readonly findings: readonly Finding[] }): VNode | null {
  const [limit, setLimit] = useState(FEW);
  const warnings = props.findings.filter((one) => !isError(one) && !isDismissed(one));
  const all = [...props.findings.filter(isError), ...warnings];
  if (all.length === 0) return null;
  return (
    <>
      <ul class="card problems">
        {all.slice(0, limit).map((finding) => (
          <Problem key={finding.id ?? `${finding.where} ${finding.what}`} finding={finding} />
        ))}
      </ul>
      {all.length > limit && (
        <div class="buttons">
          {limit === FEW && (
            <button type="button" onClick={() => setLimit(MANY)}>
              Show more
            </button>
          )}
          <span class="muted">
            {all.length - limit} more. <code>flotilla doctor</code> lists all.
          </span>
        </div>
      )}
    </>
  );
}

function Problem({ finding }: { readonly finding: Finding }): VNode {
  const { where, subject = where, what, hint } = finding;
  const isOfServer = where === "cluster" && isSingleServer.value;
  const name = isOfServer ? "Server" : explained(subject);
  return (
    <li class={isError(finding) ? "problem bad" : "problem busy"}>
      <Icon of={isError(finding) ? CircleX : TriangleAlert} />
      <div>
        <p>
          <span class="unseen">{isError(finding) ? "Error" : "Warning"}: </span>
          <strong>{unitsByName.value.has(where) ? <UnitLink name={where} /> : name}:</strong>{" "}
          {explained(what, nameOf(where).project)}
        </p>
        <p class="muted small">Hint: {hintText(hint)}</p>
      </div>
      {!isError(finding) && (
        <IconButton icon={X} label="Dismiss until it changes" onClick={() => dismiss(finding)} />
      )}
    </li>
  );
}
