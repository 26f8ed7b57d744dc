import type { AuditEntry, AuditOutcome } from "@flotilla/client";
import { projectOfStoredFile } from "@flotilla/internal/compose";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import { count } from "../format.js";
import { explained } from "../state/cluster.js";
import type { Tone } from "../state/model.js";
import { secretName } from "../state/resource-names.js";
import { useQuery } from "../state/use-query.js";
import { Badge, Loaded, Moment, ProjectLink } from "./basics.js";
import { Table } from "./table.js";

const ENTRIES_MAX = 500;
const TONES: Readonly<Record<AuditOutcome, Tone>> = {
  ok: "good",
  started: "busy",
  interrupted: "idle",
  failed: "busy",
  refused: "bad",
};

function targetOf({ target, project }: AuditEntry): string {
  const owner = projectOfStoredFile(target);
  if (owner === undefined) return explained(target, project);
  return secretName(target)?.text ?? `settings of ${owner}`;
}

function textOf(entry: AuditEntry): string {
  const { caller, project, action, details, outcome } = entry;
  return [caller, project, action, targetOf(entry), details, outcome].join(" ");
}

/** The latest entries of the audit trail that the user may see, or those of one project. */
export function AuditTable({ project }: { readonly project?: string }): VNode {
  const query = useQuery(
    (signal) => call("GET /flotilla/v1/audit", { query: { project, limit: ENTRIES_MAX }, signal }),
    { intervalMs: 10_000, onChange: false },
  );
  return (
    <Loaded query={query}>
      {(entries) => (
        <>
          <Table
            label="Audit trail"
            rows={entries.toReversed()}
            keyOf={({ id }) => id}
            textOf={textOf}
            empty="Nothing has been recorded yet."
            columns={{
              Time: ({ time }) => <Moment time={time} />,
              Caller: ({ caller, address, machine }) => (
                <span title={address ? `from ${address}, on ${machine}` : `on ${machine}`}>
                  {caller}
                </span>
              ),
              ...(project === undefined && {
                Project: (entry: AuditEntry) => <ProjectLink name={entry.project} />,
              }),
              Action: ({ action, route }) => <span title={route}>{action}</span>,
              Target: (entry) => (
                <>
                  {targetOf(entry) || "–"}{" "}
                  <span class="muted">{explained(entry.details ?? "", entry.project)}</span>
                </>
              ),
              Outcome: ({ outcome, error, count: times }) => (
                <>
                  <Badge tone={TONES[outcome]} label={outcome} />{" "}
                  <span class="muted">
                    {outcome === "failed" && error} {times && count(times, "time")}
                  </span>
                </>
              ),
            }}
          />
          {entries.length === ENTRIES_MAX && (
            <p class="muted">
              These are the latest {ENTRIES_MAX} entries. <code>flotilla audit</code> shows earlier
              ones.
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}
