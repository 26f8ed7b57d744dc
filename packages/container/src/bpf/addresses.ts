import { ContainerError } from "../errors.js";
import type { AddressRules } from "../runtime.js";
import {
  ADD,
  AND_32,
  answer,
  CALL,
  CONTEXT,
  COPY,
  encode,
  type Instruction,
  LOAD,
  SET,
  STACK,
  UNLESS_EQUAL,
  XOR_32,
} from "./program.js";

/** Callee-saved registers. */
const PACKET = 6;
const PROTOCOL = 7;
/** A scratch register for the words of an address. */
const WORD = 1;

/** The offset of `protocol` in `struct __sk_buff`. */
const PROTOCOL_AT = 16;
/** `bpf_skb_load_bytes`. */
const LOAD_BYTES = 26;
/** The stack offset to which the address is copied. */
const ADDRESS_AT = -16;
/** The largest jump offset. */
const JUMP_MAX = 0x7fff;

/** EtherTypes in network byte order, and the header offset of the peer address per direction. */
const FAMILIES = [
  { words: 1, protocol: 0x0008, ingress: 12, egress: 16 },
  { words: 4, protocol: 0xdd86, ingress: 8, egress: 24 },
] as const;
type Family = (typeof FAMILIES)[number];

type Direction = "ingress" | "egress";

/**
 * Builds the cgroup program that filters incoming or outgoing packets by peer address. An address
 * passes if it is in a range of `allowed`, or in none of `denied`. Returns the program as
 * {@link encode} formats it for the helper.
 */
export function addressProgram(rules: AddressRules, direction: Direction): string {
  const program: readonly Instruction[] = [
    [COPY, PACKET, CONTEXT, 0, 0],
    [LOAD, PROTOCOL, CONTEXT, PROTOCOL_AT, 0],
    ...FAMILIES.flatMap((family) => matchRanges(family, rules, direction)),
    ...answer(1),
  ];
  return encode(direction, program);
}

/** Returns the verdict for a packet of this address family. Other packets skip the code. */
function matchRanges(
  family: Family,
  { allowed, denied }: AddressRules,
  direction: Direction,
): readonly Instruction[] {
  const body: Instruction[] = [
    [COPY, 1, PACKET, 0, 0],
    [SET, 2, 0, 0, family[direction]],
    [COPY, 3, STACK, 0, 0],
    [ADD, 3, 0, 0, ADDRESS_AT],
    [SET, 4, 0, 0, 4 * family.words],
    [CALL, 0, 0, 0, LOAD_BYTES],
  ];
  const ranges = [
    ...allowed.map((range) => ({ words: wordsOf(range), verdict: 1 as const })),
    ...denied.map((range) => ({ words: wordsOf(range), verdict: 0 as const })),
  ].filter(({ words }) => words.length === family.words);
  // Rules after a catch-all range are unreachable, which the verifier rejects.
  const last = ranges.findIndex(({ words }) => words.every(({ mask }) => mask === 0));
  const reached = last < 0 ? ranges : ranges.slice(0, last + 1);
  for (const { words, verdict } of reached) body.push(...whenIn(words, answer(verdict)));
  if (last < 0) body.push(...answer(1));
  if (body.length > JUMP_MAX) {
    throw new ContainerError("invalid-argument", "too many address ranges for one sandbox");
  }
  return [[UNLESS_EQUAL, PROTOCOL, 0, body.length, family.protocol], ...body];
}

/** Runs the body if the address is in the range, and otherwise skips it. */
function whenIn(words: readonly Word[], body: readonly Instruction[]): readonly Instruction[] {
  const tested = words.map((word, index) => ({ ...word, index })).filter(({ mask }) => mask !== 0);
  return [
    ...tested.flatMap(({ value, mask, index }, done): Instruction[] => [
      [LOAD, WORD, STACK, ADDRESS_AT + 4 * index, 0],
      [AND_32, WORD, 0, 0, mask],
      [XOR_32, WORD, 0, 0, value],
      [UNLESS_EQUAL, WORD, 0, 4 * (tested.length - done - 1) + body.length, 0],
    ]),
    ...body,
  ];
}

/** Four bytes of an address, read as little-endian, and the mask of significant bits. */
interface Word {
  readonly value: number;
  readonly mask: number;
}

/** Parses `10.0.0.0/8` or `fe80::/64`. Without a prefix length, it matches one address. */
function wordsOf(range: string): readonly Word[] {
  const [address = "", length] = range.split("/");
  const bytes = address.includes(":") ? bytesOfIpv6(address) : address.split(".").map(Number);
  const bits = length === undefined ? 8 * bytes.length : Number(length);
  const mask = bytes.map(
    (_, index) => 0xff & ~(0xff >> Math.min(8, Math.max(0, bits - 8 * index))),
  );
  const word = (of: readonly number[], at: number): number =>
    Buffer.from(of.slice(at, at + 4)).readInt32LE();
  return Array.from({ length: bytes.length / 4 }, (_, index) => ({
    value: word(bytes, 4 * index) & word(mask, 4 * index),
    mask: word(mask, 4 * index),
  }));
}

function bytesOfIpv6(address: string): readonly number[] {
  const halves = address.split("::").map((half) => half.split(":").filter(Boolean).flatMap(part));
  const [front = [], back = []] = halves;
  return [...front, ...Array<number>(16 - front.length - back.length).fill(0), ...back];
}

/** Returns the bytes of one IPv6 group, or of a trailing IPv4 address. */
function part(text: string): readonly number[] {
  if (text.includes(".")) return text.split(".").map(Number);
  const value = Number.parseInt(text, 16);
  return [value >> 8, value & 0xff];
}
