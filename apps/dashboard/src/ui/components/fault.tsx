import type { VNode } from "preact";
import { callForLines, ifNotFound } from "../api/http.js";
import { explained, nameOf, plainWords } from "../state/cluster.js";
import { linesBeforeFailure } from "../state/log-buffer.js";
import type { Condition, Unit } from "../state/model.js";
import { href } from "../state/route.js";
import { useQuery } from "../state/use-query.js";
import { Line } from "./log-lines.js";

/** A container that has started again may have written this much since its crash. */
const FETCHED_LINES = 300;

/** The reason why a unit does not work, with its last output before it failed. */
export function Fault({ unit }: { readonly unit: Unit }): VNode {
  const { name, condition, compose, states } = unit;
  const { data: lines = [] } = useQuery(
    async (signal) => {
      if (states.length === 0) return [];
      const input = { parameters: { name }, query: { lines: FETCHED_LINES }, signal };
      const route = "GET /flotilla/v1/units/:name/journal";
      const journal = (await callForLines(route, input).catch(ifNotFound)) ?? [];
      return linesBeforeFailure(journal, plainWords());
    },
    { key: name, pauseMs: 1_000 },
  );
  const { text } = nameOf(name);
  return (
    <article class="note bad fault" aria-label={`Error of ${text}`}>
      <p>
        <strong>{text}</strong>{" "}
        {explained(
          condition.fault?.reason ?? `has the status ${condition.label}`,
          compose?.project,
        )}
      </p>
      {lines.length > 0 && (
        <>
          <div class="card code">
            {lines.map((line) => (
              <Line key={line.id} line={line} showUnit={false} />
            ))}
          </div>
          <a href={href("units", name, "logs")}>All logs</a>
        </>
      )}
    </article>
  );
}

/** The reason why a project or service does not work, as a link to the container with the error. */
export function FaultLink({ condition }: { readonly condition: Condition }): VNode | null {
  if (condition.fault === undefined) return null;
  const { unit, reason } = condition.fault;
  const { text, project } = nameOf(unit);
  return (
    <a class="reason detail" href={href("units", unit)}>
      {text} {explained(reason, project)}
    </a>
  );
}
