import {
  CALL,
  EXIT,
  type Instruction,
  instructionDigits,
  RESULT,
  SET,
  UNLESS_EQUAL,
} from "../bpf/program.js";

const GET_CURRENT_UID_GID = 15;
const COPY_32 = 0xbc;

/** Results of a bind hook. The second bit skips the check for CAP_NET_BIND_SERVICE (Linux 5.12). */
const ALLOW = 1;
const ALLOW_PRIVILEGED = 3;

/**
 * A cgroup bind hook, in hexadecimal digits, that lets these host UIDs bind ports below 1024.
 *
 * Capabilities in a user namespace do not count in the host's network namespace. The hook grants
 * the one right that CAP_NET_BIND_SERVICE stands for, in one cgroup, without changing any host
 * setting. Another hook that denies the bind still wins.
 */
export function lowPortsProgram(uids: readonly number[]): string {
  const result = (value: number): Instruction[] => [
    [SET, RESULT, 0, 0, value],
    [EXIT, 0, 0, 0, 0],
  ];
  return instructionDigits([
    [CALL, 0, 0, 0, GET_CURRENT_UID_GID],
    [COPY_32, RESULT, RESULT, 0, 0],
    ...uids.flatMap((uid): Instruction[] => [
      [UNLESS_EQUAL, RESULT, 0, 2, uid],
      ...result(ALLOW_PRIVILEGED),
    ]),
    ...result(ALLOW),
  ]);
}
