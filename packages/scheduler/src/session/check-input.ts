// Refuses input that the types forbid and that would give a wrong plan without an error. Callers in
// JavaScript, and those that read jobs from a file, have no compiler to do that.
import type { Job, MachineInput, Resources, Strategy } from "../types.js";

const STRATEGIES: readonly Strategy[] = ["least-units", "spread", "pack"];
const UNITS = "cpu is in thousandths of a CPU, and memory in bytes";

/** Throws unless the strategy exists. */
export function checkStrategy(strategy: Strategy): void {
  if (STRATEGIES.includes(strategy)) return;
  throw new TypeError(`unknown strategy ${strategy}: use one of ${STRATEGIES.join(", ")}`);
}

/** Throws if a job is malformed, or is given under another name. */
export function checkJob(key: string, { name, requests, spread, failedOn, fleet }: Job): void {
  if (typeof name !== "string") throw new TypeError("a job has no name");
  if (name !== key) throw new TypeError(`job ${name} has the key ${key}: use its name as the key`);
  const field =
    requests &&
    wrongAmount(requests, (amount) => typeof amount === "string" || Number.isNaN(amount));
  if (field) throw new TypeError(`requests.${field} of job ${name} is not a number: ${UNITS}`);
  checkList(name, "spread", spread);
  checkList(name, "failedOn", failedOn);
  checkList(name, "fleet.conflicts", fleet?.conflicts);
  checkList(name, "fleet.machineOf", fleet?.machineOf);
}

/** Throws if a machine is malformed. */
export function checkMachine({ id, capacity }: MachineInput): void {
  if (typeof id !== "string") throw new TypeError("a machine has no id, or one that is not text");
  const field = capacity && wrongAmount(capacity, (amount) => Number.isNaN(Number(amount ?? 0)));
  if (field) throw new TypeError(`capacity.${field} of machine ${id} is not a number: ${UNITS}`);
}

function wrongAmount(
  { cpu, memory, tasks }: Partial<Resources>,
  isWrong: (amount: unknown) => boolean,
): keyof Resources | undefined {
  if (isWrong(cpu)) return "cpu";
  if (isWrong(memory)) return "memory";
  return isWrong(tasks) ? "tasks" : undefined;
}

function checkList(job: string, field: string, list: unknown): void {
  if (typeof list !== "string" || list === "") return;
  throw new TypeError(`${field} of job ${job} is not a list: write [${JSON.stringify(list)}]`);
}
