import type { JobRun, JobRuns } from "@flotilla/client";
import type { VNode } from "preact";
import { call, ifNotFound } from "../../api/http.js";
import { Badge, ErrorNote, MachineLink, Section } from "../../components/basics.js";
import { Table } from "../../components/table.js";
import { dateAndTime, duration, logTime } from "../../format.js";
import { nameOf } from "../../state/cluster.js";
import type { Tone } from "../../state/model.js";
import { useQuery } from "../../state/use-query.js";

const TONES: Readonly<Record<JobRun["status"], Tone>> = {
  waiting: "busy",
  running: "busy",
  succeeded: "good",
  failed: "bad",
  interrupted: "bad",
  stopped: "idle",
};

/** The runs of a job, of a template's jobs, or of the job that a timer starts. */
export function Runs({ name }: { readonly name: string }): VNode {
  const { data = [], error } = useQuery(
    // Managers of 0.7.0 lack the route.
    (signal) => call("GET /flotilla/v1/runs", { query: { unit: name }, signal }).catch(ifNotFound),
    { key: name },
  );
  return (
    <>
      {error && <ErrorNote error={error} />}
      {data.map((job) => (
        <JobSection key={job.unit} job={job} isNamed={data.length > 1} />
      ))}
    </>
  );
}

function JobSection(props: { readonly job: JobRuns; readonly isNamed: boolean }): VNode {
  const { unit, nextAt, runs } = props.job;
  const title = props.isNamed ? `Runs of ${nameOf(unit).text}` : "Runs";
  const next = nextAt !== undefined && <span class="muted">Next run: {dateAndTime(nextAt)}</span>;
  return (
    <Section title={title} aside={next}>
      <Table
        label={title}
        rows={runs}
        keyOf={(run) => runs.indexOf(run)}
        empty="It has not run yet."
        columns={{
          Time: timeText,
          Result: (run) => <Badge tone={TONES[run.status] ?? "idle"} label={resultText(run)} />,
          Cause: ({ cause }) => cause,
          Duration: durationText,
          Machine: ({ machine }) => (machine === undefined ? "–" : <MachineLink id={machine} />),
        }}
      />
    </Section>
  );
}

function timeText({ startedAt, requestedAt, endedAt }: JobRun): string {
  const time = startedAt ?? requestedAt ?? endedAt;
  return time === undefined ? "–" : logTime(time);
}

function resultText({ status, exitCode, reason }: JobRun): string {
  if (reason !== undefined) return `${status}: ${reason}`;
  return status === "failed" && exitCode ? `failed with code ${exitCode}` : status;
}

function durationText({ startedAt, endedAt }: JobRun): string {
  return startedAt === undefined || endedAt === undefined ? "–" : duration(endedAt - startedAt);
}
