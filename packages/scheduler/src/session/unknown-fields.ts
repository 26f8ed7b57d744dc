import { type KnownOptions, warnOfUnknownOptions } from "@flotilla/internal/options";
import type { Job, MachineInput } from "../types.js";

/** Large inputs are generated, so their first records show a mistake, and the rest costs nothing. */
const RECORDS_CHECKED = 100;

const MACHINE: KnownOptions<MachineInput> = {
  id: true,
  metadata: true,
  availability: true,
  capacity: true,
  avoided: true,
  reservedFor: true,
};
const CAPACITY: KnownOptions<MachineInput["capacity"]> = { cpu: true, memory: true, tasks: true };
const REQUESTS: KnownOptions<Job["requests"]> = { ...CAPACITY, cpuWeight: true };
const FLEET: KnownOptions<Job["fleet"]> = {
  machineId: true,
  machineMetadata: true,
  machineOf: true,
  conflicts: true,
  replaces: true,
  global: true,
};
const JOB: KnownOptions<Job> = {
  name: true,
  desired: true,
  fleet: true,
  requests: true,
  priority: true,
  requestedAt: true,
  affinity: true,
  spread: true,
  group: true,
  machine: true,
  failedOn: true,
  finished: true,
  exited: true,
  tie: true,
  ports: true,
};

/** Warns of the fields of machines and jobs that have no effect on a plan, such as `gpu`. */
export function warnOfUnknownFields(
  machines: Iterable<MachineInput | undefined>,
  jobs: Iterable<Job | undefined>,
): void {
  checkFirst(machines, (machine) => {
    warnOfUnknownOptions("a machine", machine, MACHINE);
    warnOfUnknownOptions("a machine's capacity", machine?.capacity, CAPACITY);
  });
  checkFirst(jobs, (job) => {
    warnOfUnknownOptions("a job", job, JOB);
    warnOfUnknownOptions("a job's requests", job?.requests, REQUESTS);
    warnOfUnknownOptions("a job's fleet", job?.fleet, FLEET);
  });
}

function checkFirst<T>(records: Iterable<T>, check: (record: T) => void): void {
  let count = 0;
  for (const record of records) {
    if (++count > RECORDS_CHECKED) return;
    check(record);
  }
}
