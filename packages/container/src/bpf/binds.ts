import type { BindRule, BindRules } from "../runtime.js";
import {
  answer,
  CONTEXT,
  encode,
  IF_ABOVE,
  IF_BELOW,
  type Instruction,
  LOAD,
  TO_BIG_ENDIAN,
  UNLESS_EQUAL,
} from "./program.js";

/** Registers for the fields of the bind request. */
const FAMILY = 2;
const PROTOCOL = 3;
const PORT = 4;

/** socket(2)'s numbers. */
const FAMILIES = { ipv4: 2, ipv6: 10 } as const;
const PROTOCOLS = { tcp: 6, udp: 17 } as const;

/** Loads the fields of `struct bpf_sock_addr`. The port is in network byte order. */
const PROLOGUE: readonly Instruction[] = [
  [LOAD, FAMILY, CONTEXT, 28, 0],
  [LOAD, PROTOCOL, CONTEXT, 36, 0],
  [LOAD, PORT, CONTEXT, 24, 0],
  [TO_BIG_ENDIAN, PORT, 0, 0, 16],
];

/**
 * Builds the cgroup program that checks each bind(2). An address passes if it matches a rule of
 * `allowed`, or none of `denied`.
 */
export function bindProgram({ allowed, denied }: BindRules, place: "bind4" | "bind6"): string {
  const rules = [
    ...allowed.map((rule) => ({ tests: testsOf(rule), verdict: 1 as const })),
    ...denied.map((rule) => ({ tests: testsOf(rule), verdict: 0 as const })),
  ];
  // Rules after a catch-all rule are unreachable, which the verifier rejects.
  const last = rules.findIndex(({ tests }) => tests.length === 0);
  const reached = last < 0 ? rules : rules.slice(0, last + 1);
  const checks = reached.flatMap(({ tests, verdict }) => [
    ...tests.map(([code, register, value], index): Instruction => {
      const behind = tests.length - index - 1 + answer(verdict).length;
      return [code, register, 0, behind, value];
    }),
    ...answer(verdict),
  ]);
  return encode(place, [...PROLOGUE, ...checks, ...(last < 0 ? answer(1) : [])]);
}

type Test = readonly [code: number, register: number, value: number];

/** Returns the conditional jumps that skip a rule if it does not match. */
function testsOf({ family, protocol, ports }: BindRule): readonly Test[] {
  const tests: Test[] = [];
  if (family !== undefined) tests.push([UNLESS_EQUAL, FAMILY, FAMILIES[family]]);
  if (protocol !== undefined) tests.push([UNLESS_EQUAL, PROTOCOL, PROTOCOLS[protocol]]);
  if (ports !== undefined) tests.push([IF_BELOW, PORT, ports[0]], [IF_ABOVE, PORT, ports[1]]);
  return tests;
}
