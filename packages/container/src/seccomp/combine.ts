import { ContainerError } from "../errors.js";
import { type Instruction, type Program, RETURN, returns } from "./program.js";

/**
 * Classic BPF opcodes: load an immediate, load and store scratch memory, return the accumulator.
 */
const VALUE = 0x00;
const RECALL = 0x60;
const REMEMBER = 0x02;
const RETURN_RECORDED = 0x16;
const JUMP = 0x05;
const IF_EQUAL = 0x15;

/** The kernel's BPF_MAXINSNS. */
const INSTRUCTIONS_MAX = 4096;

const answer = (program: Program): number => program[0]?.[3] ?? 0;
const ALLOW = answer(returns("allow"));
const LOG = answer(returns("log"));
const KILL = answer(returns("kill"));

/**
 * Combines programs, for runtimes that can load only one. As with several filters (seccomp(2)), the
 * strictest action wins, and of two errors the later program's. Throws "invalid-argument" if the
 * result is too long.
 */
export function combine(programs: readonly Program[]): Program {
  const combined: Program = [
    [VALUE, 0, 0, ALLOW],
    [REMEMBER, 0, 0, 0],
    ...programs.flatMap(recordingReturns),
    [RECALL, 0, 0, 0],
    [RETURN_RECORDED, 0, 0, 0],
  ];
  if (combined.length <= INSTRUCTIONS_MAX) return combined;
  const message = `the system call filters have ${combined.length} instructions; the limit is ${INSTRUCTIONS_MAX}`;
  throw new ContainerError("invalid-argument", message);
}

/**
 * Rewrites each return to record its action and fall through. KILL, the strictest, still returns.
 */
function recordingReturns(program: Program): Program {
  const isReturn = ([code, , , k]: Instruction): boolean => code === RETURN && k !== KILL;
  const answers = [...new Set(program.filter(isReturn).map(([, , , k]) => k))];
  const steps = answers.map(stepFor);
  const startOf = (k: number): number =>
    steps.slice(0, answers.indexOf(k)).reduce((sum, { length }) => sum + length, program.length);
  const end = program.length + steps.reduce((sum, { length }) => sum + length, 0);
  return [
    ...program.map(
      (one, index): Instruction =>
        isReturn(one) ? [JUMP, 0, 0, startOf(one[3]) - index - 1] : one,
    ),
    ...steps.flatMap((step, index): Program => {
      const next = startOf(answers[index] ?? 0) + step.length;
      return [...step.slice(0, -1), [JUMP, 0, 0, end - next]];
    }),
  ];
}

/** Returns the code that records an action. Its last instruction is a placeholder jump. */
function stepFor(k: number): Program {
  const leave: Instruction = [JUMP, 0, 0, 0];
  if (k === ALLOW) return [leave];
  const remember: Program = [[VALUE, 0, 0, k], [REMEMBER, 0, 0, 0], leave];
  // LOG overrides only ALLOW.
  return k === LOG ? [[RECALL, 0, 0, 0], [IF_EQUAL, 0, 2, ALLOW], ...remember] : remember;
}
