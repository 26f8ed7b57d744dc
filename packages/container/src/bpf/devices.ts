import type { DeviceAccess } from "../runtime.js";
import {
  AND,
  answer,
  CONTEXT,
  COPY,
  encode,
  type Instruction,
  LOAD,
  RESULT,
  SHIFT_RIGHT,
  UNLESS_EQUAL,
} from "./program.js";

/** Registers for the fields of the access request. */
const TYPE = 2;
const REQUESTED = 3;
const MAJOR = 4;
const MINOR = 5;

/** The kernel's numbers (`BPF_DEVCG_…` in linux/bpf.h). */
const TYPES = { block: 1, char: 2 } as const;
const RIGHTS = { m: 1, r: 2, w: 4 } as const;
/** The mask of all `RIGHTS`. */
const ALL = 7;

/** Loads `struct bpf_cgroup_dev_ctx`. Its first word has the type (low) and the access (high). */
const PROLOGUE: readonly Instruction[] = [
  [LOAD, TYPE, CONTEXT, 0, 0],
  [COPY, REQUESTED, TYPE, 0, 0],
  [AND, TYPE, 0, 0, 0xffff],
  [SHIFT_RIGHT, REQUESTED, 0, 0, 16],
  [LOAD, MAJOR, CONTEXT, 4, 0],
  [LOAD, MINOR, CONTEXT, 8, 0],
];

/**
 * Builds the cgroup program that allows opening or creating only the listed device nodes. cgroup v2
 * has no control file for this. Returns the program as {@link encode} formats it for the helper.
 */
export function deviceProgram(allowed: readonly DeviceAccess[]): string {
  return encode("device", [...PROLOGUE, ...allowed.flatMap(allow), ...answer(0)]);
}

/** Allows the access if it matches the rule, and otherwise falls through. */
function allow({ type, major, minor, rights }: DeviceAccess): readonly Instruction[] {
  const given = [...rights].reduce((all, one) => all | RIGHTS[one as keyof typeof RIGHTS], 0);
  const tests: (readonly [register: number, value: number])[] = [
    [RESULT, 0],
    [TYPE, TYPES[type]],
  ];
  if (major !== undefined) tests.push([MAJOR, major]);
  if (minor !== undefined) tests.push([MINOR, minor]);
  return [
    // Compute the requested rights that the rule does not grant.
    [COPY, RESULT, REQUESTED, 0, 0],
    [AND, RESULT, 0, 0, ALL & ~given],
    ...tests.map(([register, value], index): Instruction => {
      const behind = tests.length - index - 1 + answer(1).length;
      return [UNLESS_EQUAL, register, 0, behind, value];
    }),
    ...answer(1),
  ];
}
