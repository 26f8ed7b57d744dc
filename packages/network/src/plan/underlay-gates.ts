// Filters of tc that keep an exposed peer out while nftables is empty, as after `nft flush ruleset`.
import { parseAddress, parseCidr } from "../addresses.js";
import { CHECKED_MARK, UNDERLAY_LINK } from "../names.js";
import type { UnderlayState } from "./underlay-topology.js";

/** An instruction of classic BPF: its opcode, the jumps if true and if false, and its operand. */
type Instruction = readonly [number, number, number, number];

/** `ld` with SKF_AD_OFF + SKF_AD_MARK, and with SKF_NET_OFF + 16. See linux/filter.h. */
const LOAD_MARK: Instruction = [0x20, 0, 0, 0xffff_f014];
const LOAD_DESTINATION: Instruction = [0x20, 0, 0, 0xfff0_0010];
/** `ret` with TC_ACT_OK and TC_ACT_SHOT. */
const PASS: Instruction = [0x06, 0, 0, 0];
const DROP: Instruction = [0x06, 0, 0, 2];

const JUMP_IF_EQUAL = 0x15;
const JUMP_IF_SET = 0x45;
const AND = 0x54;

/** The shell line that removes the filters. */
export const REMOVE_GATES: string = `tc qdisc delete dev ${UNDERLAY_LINK} clsact 2>/dev/null || :`;

/**
 * Returns the shell lines that add the filters. The link then sends only the packets that the underlay's
 * table has marked, and receives none for a LAN. A kernel without cls_bpf has only that table.
 */
export function planGates({ address, subnet, isRelay, peers }: UnderlayState): string[] {
  const hosts = [address, ...(isRelay ? peers.map((peer) => peer.address) : [])];
  const ingress = [
    LOAD_DESTINATION,
    ...hosts.flatMap((host) => passIf(JUMP_IF_EQUAL, parseAddress(host))),
    ...(subnet === undefined ? [] : passIfIn(subnet)),
    DROP,
  ];
  const egress = [LOAD_MARK, ...passIf(JUMP_IF_SET, CHECKED_MARK), DROP];
  const commands = [
    `tc qdisc replace dev ${UNDERLAY_LINK} clsact`,
    filterCommand("ingress", ingress),
    filterCommand("egress", egress),
  ];
  return commands.map((command) => `${command} 2>/dev/null || :`);
}

function passIf(jump: number, operand: number): Instruction[] {
  return [[jump, 0, 1, operand], PASS];
}

/** It overwrites the loaded address. */
function passIfIn(network: string): Instruction[] {
  const { first, size } = parseCidr(network);
  return [[AND, 0, 0, 2 ** 32 - size], ...passIf(JUMP_IF_EQUAL, first)];
}

function filterCommand(direction: "ingress" | "egress", program: readonly Instruction[]): string {
  const bytecode = [program.length, ...program.map((instruction) => instruction.join(" "))].join();
  const place = `dev ${UNDERLAY_LINK} ${direction} protocol all pref 1 handle 1`;
  return `tc filter replace ${place} bpf direct-action bytecode '${bytecode}'`;
}
