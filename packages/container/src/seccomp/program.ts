import type { ArgumentTest, CallOutcome } from "../runtime.js";

/** An instruction of classic BPF (`struct sock_filter`): code, jumps when true and false, operand. */
export type Instruction = readonly [code: number, jt: number, jf: number, k: number];

/** A sequence of instructions. Jumps are relative and forward, so programs can be concatenated. */
export type Program = readonly Instruction[];

const LOAD = 0x20;
const AND = 0x54;
const JUMP = 0x05;
const IF_EQUAL = 0x15;
const IF_AT_LEAST = 0x35;
export const RETURN = 0x06;

const KILL_PROCESS = 0x8000_0000;
const ERROR = 0x0005_0000;
const LOG = 0x7ffc_0000;
const ALLOW = 0x7fff_0000;

const ARGUMENTS = 16;

export function load(offset: number): Program {
  return [[LOAD, 0, 0, offset]];
}

export function returns(outcome: CallOutcome): Program {
  const value = { kill: KILL_PROCESS, log: LOG, allow: ALLOW };
  return [[RETURN, 0, 0, typeof outcome === "number" ? ERROR | outcome : value[outcome]]];
}

/** Runs the body if the accumulator equals the value, and otherwise skips it. */
export function whenEqual(value: number, body: Program): Program {
  return when(IF_EQUAL, value, body);
}

export function whenAtLeast(value: number, body: Program): Program {
  return when(IF_AT_LEAST, value, body);
}

/** Skips with an unconditional jump, because conditional ones reach only 255 instructions. */
function when(code: number, value: number, body: Program): Program {
  return [[code, 0, 1, value], [JUMP, 0, 0, 1], [JUMP, 0, 0, body.length], ...body];
}

/** Runs the body if an argument passes the test, and otherwise skips it. */
export function whenMatching(
  { argument, mask, values, not }: ArgumentTest,
  body: Program,
): Program {
  const found = values.map(
    (value, index): Instruction => [IF_EQUAL, values.length - index, 0, value],
  );
  const skip: Instruction = [JUMP, 0, 0, body.length];
  return [
    ...load(ARGUMENTS + 8 * argument),
    ...(mask === undefined ? [] : [[AND, 0, 0, mask] as const]),
    ...found,
    ...(not ? [[JUMP, 0, 0, 1] as const, skip] : [skip]),
    ...body,
  ];
}

/** The program as the kernel reads it, in hexadecimal digits. */
export function encode(program: Program): string {
  const bytes = Buffer.alloc(8 * program.length);
  program.forEach(([code, jt, jf, k], index) => {
    bytes.writeUInt16LE(code, 8 * index);
    bytes.writeUInt8(jt, 8 * index + 2);
    bytes.writeUInt8(jf, 8 * index + 3);
    bytes.writeUInt32LE(k >>> 0, 8 * index + 4);
  });
  return bytes.toString("hex");
}
