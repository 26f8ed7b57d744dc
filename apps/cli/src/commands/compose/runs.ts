import type { JobRun, JobRuns } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { type MachineNamer, machineNames } from "../../output/machine-names.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { ago, shortTime } from "../../output/times.js";
import { selectDeployed, shortNameOf } from "../../projects/deployed.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";

type Row = Readonly<Record<"job" | "cause" | "time" | "duration" | "machine" | "result", string>>;

const COLUMNS: Columns<Row> = {
  job: ({ job }) => printable(job),
  cause: ({ cause }) => cause,
  time: ({ time }) => time,
  duration: ({ duration }) => duration,
  machine: ({ machine }) => printable(machine),
  result: ({ result }) => result,
};

/** `flotilla compose runs`. */
export async function runs(invocation: Invocation, services: readonly string[]): Promise<void> {
  await showRuns(invocation.context, await projectNameOf(invocation), services);
}

/** Prints the runs of a project's jobs, or of the named ones. A folder's timer stands for its job. */
export async function showRuns(
  context: Context,
  project: string,
  services: readonly string[],
): Promise<void> {
  const jobs = await selectJobs(context, project, services);
  await context.output.show(jobs, async () => {
    const nameOf = await machineNames(context);
    const rows = jobs.flatMap((job) => rowsOf(job, labelOf(job, jobs), nameOf));
    return rowsText(rows, COLUMNS, Object.keys(COLUMNS), context.output);
  });
}

async function selectJobs(
  { api }: Context,
  project: string,
  services: readonly string[],
): Promise<JobRuns[]> {
  if (services.length === 0) return api.runs({ project });

  const selected = new Map<string, JobRuns>();
  for (const { service, units } of selectDeployed(await api.units(), project, services)) {
    const found = await Promise.all(units.map(({ name }) => api.runs({ project, unit: name })));
    if (found.flat().length === 0) {
      throw new CliError(`cannot list the runs of ${service}: it is not a job`, {
        code: "not-found",
        hint: `flotilla compose -p ${project} runs lists the project's jobs`,
      });
    }
    for (const job of found.flat()) selected.set(job.unit, job);
  }
  return [...selected.values()];
}

/** A job has the name of its service, with its number if that has several. */
function labelOf({ unit, compose }: JobRuns, jobs: readonly JobRuns[]): string {
  const service = compose?.service ?? unit;
  const replicas = jobs.filter((job) => job.compose?.service === service);
  return replicas.length > 1 ? shortNameOf(service, unit) : service;
}

/** Returns a job's next run, followed by the others. */
function rowsOf({ nextAt, runs }: JobRuns, job: string, nameOf: MachineNamer): Row[] {
  const blank = { job, cause: "", time: "", duration: "", machine: "" };
  const rows: Row[] = runs.map((run) => ({
    job,
    cause: run.cause,
    time: timeText(run.startedAt ?? run.requestedAt ?? run.endedAt),
    duration: durationText(run),
    machine: run.machine === undefined ? "" : nameOf(run.machine),
    result: resultText(run),
  }));
  if (nextAt !== undefined) {
    rows.unshift({ ...blank, cause: "timer", time: timeText(nextAt), result: "scheduled" });
  }
  return rows.length > 0 ? rows : [{ ...blank, result: "never run" }];
}

function resultText({ status, exitCode, reason }: JobRun): string {
  if (reason !== undefined) return `${status}: ${printable(reason)}`;
  return status === "failed" && exitCode ? `failed (${exitCode})` : status;
}

function timeText(ms: number | undefined): string {
  return ms === undefined ? "" : shortTime(ms);
}

function durationText({ startedAt, endedAt }: JobRun): string {
  return startedAt === undefined || endedAt === undefined ? "" : ago(endedAt - startedAt);
}
