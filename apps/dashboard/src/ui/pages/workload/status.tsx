import type { UnitStatusReport } from "@flotilla/client";
import { composeServiceOf } from "@flotilla/client/internal/status";
import type { ComponentChildren, VNode } from "preact";
import { call, ifNotFound } from "../../api/http.js";
import {
  Ago,
  Empty,
  Facts,
  ImageName,
  Loaded,
  MachineLink,
  Section,
} from "../../components/basics.js";
import { Fault } from "../../components/fault.js";
import { shortDigest } from "../../format.js";
import { explained, isSingleServer } from "../../state/cluster.js";
import { conditionOn, type Unit } from "../../state/model.js";
import { useQuery } from "../../state/use-query.js";

const MACHINES_MAX = 20;

/** What the unit's machines report, with the last log lines if it is failing. */
export function Status({ unit }: { readonly unit: Unit }): VNode {
  const query = useQuery(async (signal) => {
    const input = { parameters: { name: unit.name }, signal };
    const [reports = [], detail] = await Promise.all([
      call("GET /flotilla/v1/units/:name/status", input).catch(ifNotFound),
      call("GET /flotilla/v1/units/:name", input),
    ]);
    return { reports, awaits: detail.awaits };
  });
  const { detail, tone, fault } = unit.condition;
  const project = unit.compose?.project;
  return (
    <Section title="Status">
      {tone === "bad" && <Fault unit={unit} />}
      {detail && !fault && <p class={`note ${tone}`}>{explained(detail, project)}</p>}
      <Loaded query={query}>
        {({ reports, awaits }) => (
          <>
            {awaits && !detail && (
              <p class="note busy">Not started: {explained(awaits, project)}</p>
            )}
            {reports.length === 0 && <Empty>It does not run.</Empty>}
            {reports.slice(0, MACHINES_MAX).map((report) => (
              <Report key={report.machine} unit={unit} report={report} />
            ))}
          </>
        )}
      </Loaded>
    </Section>
  );
}

function Report({
  unit,
  report,
}: {
  readonly unit: Unit;
  readonly report: UnitStatusReport;
}): VNode {
  const { exitCode, exitSignal, healthFailure, imageDigest, mainPid } = report;
  const state = unit.states.find(({ machine }) => machine === report.machine);
  const health = state?.health;
  const facts: Readonly<Record<string, ComponentChildren>> = {
    Machine: !isSingleServer.value && <MachineLink id={report.machine} />,
    State:
      composeServiceOf(unit) && state
        ? conditionOn(unit, report.machine).label
        : `${report.active} (${report.sub})`,
    Changed: <Ago time={report.changedAt || undefined} />,
    "Health check": health ?? (report.active === "active" ? "none defined" : "not running"),
    Restarts: String(report.restarts + (healthFailure?.restarts ?? 0)),
    "Main process": mainPid > 0 && String(mainPid),
    Result: !composeServiceOf(unit) && report.result !== "success" && report.result,
    "Last exit": exitSignal ?? (exitCode !== undefined && `code ${exitCode}`),
    Image: unit.image && <ImageName name={unit.image} />,
    Digest: imageDigest && <code>{shortDigest(imageDigest)}</code>,
    Address: report.address,
    Message: report.statusText,
  };
  return (
    <>
      <Facts facts={facts} />
      {healthFailure && (
        <p class={health === "healthy" ? "note idle" : "note bad"}>
          Last failed health check, <Ago time={healthFailure.at} />: {healthFailure.reason}
        </p>
      )}
    </>
  );
}
