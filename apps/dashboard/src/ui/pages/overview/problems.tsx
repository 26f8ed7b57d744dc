import type { Finding } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../../api/http.js";
import { Loaded, Section, UnitLink } from "../../components/basics.js";
import { count } from "../../format.js";
import { caller, explained, nameOf, unitsByName } from "../../state/cluster.js";
import type { Unit } from "../../state/model.js";
import { useQuery } from "../../state/use-query.js";

const FEW = 5;
const MANY = 200;

/** The findings of `flotilla doctor`, and failing units that it has not reported yet. */
export function Problems({ units }: { readonly units: readonly Unit[] }): VNode {
  const [limit, setLimit] = useState(FEW);
  const query = useQuery((signal) => call("GET /flotilla/v1/doctor", { signal }), {
    intervalMs: 10_000,
    pauseMs: 2_000,
  });
  return (
    <Section title="Problems">
      <Loaded query={query}>
        {({ findings, machinesChecked }) => {
          const named = new Set(findings.map(({ where }) => where));
          const failing = units.filter(
            ({ name, condition }) => condition.tone === "bad" && !named.has(name),
          );
          const all = [
            ...findings.filter(({ severity }) => severity === "error"),
            ...failing.map(findingOf),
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

function findingOf({ name, condition: { label, detail } }: Unit): Finding {
  const hint = "its page shows the cause and the last log lines";
  return { severity: "error", code: label, where: name, what: detail ?? label, hint };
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
