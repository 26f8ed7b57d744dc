import type { Diagnosis, Finding } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../../api/http.js";
import { Loaded, Section, UnitLink } from "../../components/basics.js";
import { count } from "../../format.js";
import { caller, explained, nameOf, unitsByName } from "../../state/cluster.js";
import { type Query, useQuery } from "../../state/use-query.js";

const FEW = 5;
const MANY = 200;

/** Loads the findings of `flotilla doctor`. */
export function useDiagnosis(): Query<Diagnosis> {
  return useQuery((signal) => call("GET /flotilla/v1/doctor", { signal }), {
    intervalMs: 10_000,
    pauseMs: 2_000,
  });
}

/** The findings, with errors first. */
export function Problems({ query }: { readonly query: Query<Diagnosis> }): VNode {
  const [limit, setLimit] = useState(FEW);
  return (
    <Section title="Problems">
      <Loaded query={query}>
        {({ findings, machinesChecked }) => {
          const all = [
            ...findings.filter(({ severity }) => severity === "error"),
            ...findings.filter(({ severity }) => severity !== "error"),
          ];
          if (all.length === 0) {
            const project = caller.value?.project;
            const where = project
              ? `in project ${project}`
              : `on ${count(machinesChecked, "machine")}`;
            return <p class="note good">No problems found {where}.</p>;
          }
          return (
            <>
              {all.slice(0, limit).map((finding) => (
                <Problem key={`${finding.where} ${finding.what}`} finding={finding} />
              ))}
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
        }}
      </Loaded>
    </Section>
  );
}

export function Problem({
  finding: { severity, where, what, hint },
}: {
  readonly finding: Finding;
}): VNode {
  return (
    <div class={severity === "error" ? "note bad" : "note busy"}>
      <p>
        <strong>
          {severity === "error" ? "Error" : "Warning"} ·{" "}
          {unitsByName.value.has(where) ? <UnitLink name={where} /> : where}:
        </strong>{" "}
        {explained(what, nameOf(where).project)}
      </p>
      <p class="muted">Hint: {hint}</p>
    </div>
  );
}
