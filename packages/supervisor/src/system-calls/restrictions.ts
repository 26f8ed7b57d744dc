import { constants } from "node:os";
import { parseBoolean } from "@flotilla/units";
import type { ArgumentTest, SystemCallRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { type AccessList, accessList } from "./access-list.js";

const { EAFNOSUPPORT, ENOSYS, EPERM } = constants.errno;

/** address_families(7), in the order of their numbers. */
const FAMILIES: readonly string[] =
  `UNSPEC UNIX INET AX25 IPX APPLETALK NETROM BRIDGE ATMPVC X25 INET6 ROSE DEC NETBEUI SECURITY KEY
   NETLINK PACKET ASH ECONET ATMSVC RDS SNA IRDA PPPOX WANPIPE LLC IB MPLS CAN TIPC BLUETOOTH IUCV
   RXRPC ISDN PHONET IEEE802154 CAIF ALG NFC VSOCK KCM QIPCRTR SMC XDP MCTP`.split(/\s+/);

/** Flags of clone(2) that make namespaces. */
const NAMESPACES: Readonly<Record<string, number>> = {
  time: 0x80,
  mnt: 0x20000,
  cgroup: 0x200_0000,
  uts: 0x400_0000,
  ipc: 0x800_0000,
  user: 0x1000_0000,
  pid: 0x2000_0000,
  net: 0x4000_0000,
};

/** SCHED_OTHER, SCHED_BATCH and SCHED_IDLE. The other policies can monopolize the CPU. */
const USUAL_POLICIES = [0, 3, 5];
const WRITE_AND_EXECUTE = 2 | 4;
const EXECUTE = 4;
const SHM_EXEC = 0o100000;
const SET_ID = 0o6000;
/** O_CREAT and O_TMPFILE: only then does open(2) look at the mode. */
const CREATES = 0o100 | 0o20000000;

const NONE: AccessList = { allows: true, names: new Map() };

const any = (argument: number, mask: number): ArgumentTest => ({
  argument,
  mask,
  values: [0],
  not: true,
});

function deny(calls: string, when?: readonly ArgumentTest[], outcome = EPERM): SystemCallRule {
  return { calls: calls.split(" "), outcome, ...(when && { when }) };
}

/** The system calls that each boolean setting denies (systemd.exec(5)). */
const BY_FLAG: Readonly<Record<string, readonly SystemCallRule[]>> = {
  LockPersonality: [deny("personality", [{ argument: 0, values: [0], not: true }])],
  MemoryDenyWriteExecute: [
    deny("mmap mmap2", [{ argument: 2, mask: WRITE_AND_EXECUTE, values: [WRITE_AND_EXECUTE] }]),
    deny("old_mmap"),
    deny("mprotect pkey_mprotect", [any(2, EXECUTE)]),
    deny("shmat", [any(2, SHM_EXEC)]),
  ],
  PrivateDevices: [deny("ioperm iopl")],
  ProtectClock: [
    deny("adjtimex clock_adjtime clock_adjtime64 clock_settime clock_settime64 settimeofday stime"),
  ],
  ProtectHostname: [deny("sethostname setdomainname")],
  ProtectKernelLogs: [deny("syslog")],
  ProtectKernelModules: [deny("delete_module finit_module init_module")],
  RestrictRealtime: [
    deny("sched_setscheduler", [{ argument: 1, values: USUAL_POLICIES, not: true }]),
  ],
  RestrictSUIDSGID: [
    deny("chmod fchmod mkdir mknod creat", [any(1, SET_ID)]),
    deny("fchmodat fchmodat2 mkdirat mknodat", [any(2, SET_ID)]),
    deny("open", [any(1, CREATES), any(2, SET_ID)]),
    deny("openat", [any(2, CREATES), any(3, SET_ID)]),
    // seccomp cannot read its mode, which is behind a pointer. Programs fall back as on old
    // kernels.
    deny("openat2", undefined, ENOSYS),
  ],
};

/** Rules for the system calls that settings other than SystemCallFilter= forbid. */
export function restrictions(settings: UnitSettings): readonly SystemCallRule[] {
  const flags = Object.entries(BY_FLAG).flatMap(([key, rules]) =>
    settings.flag("Service", key) ? rules : [],
  );
  return [...flags, ...socketRules(settings), ...namespaceRules(settings)];
}

function socketRules(settings: UnitSettings): readonly SystemCallRule[] {
  const lines = settings.all("Service", ["RestrictAddressFamilies"]).map(({ value }) => value);
  if (lines.length === 0) return [];
  // `none` resets the earlier lines.
  const list = accessList(lines.slice(lines.lastIndexOf("none") + 1)) ?? NONE;
  const values = [...list.names.keys()]
    .map((name) => FAMILIES.indexOf(name.replace(/^AF_/, "").replace("LOCAL", "UNIX")))
    .filter((number) => number >= 0);
  return [deny("socket", [{ argument: 0, values, not: list.allows }], EAFNOSUPPORT)];
}

function namespaceRules(settings: UnitSettings): readonly SystemCallRule[] {
  const all = Object.values(NAMESPACES).reduce((sum, flag) => sum | flag, 0);
  let allowed: number | undefined;
  for (const { value } of settings.all("Service", ["RestrictNamespaces"])) {
    const flag = parseBoolean(value);
    const named = flagsOf(value.replace(/^~/, ""));
    if (flag !== undefined) allowed = flag ? 0 : all;
    else if (value.startsWith("~")) allowed = (allowed ?? all) & ~named;
    else allowed = (allowed ?? 0) | named;
  }
  const denied = all & ~(allowed ?? all);
  if (denied === 0) return [];
  return [
    deny("unshare clone", [any(0, denied)]),
    // Its flags lie behind a pointer; the C library falls back to clone.
    deny("clone3", undefined, ENOSYS),
    // Zero means any namespace type.
    deny("setns", [{ argument: 1, values: [0] }]),
    deny("setns", [any(1, denied)]),
  ];
}

function flagsOf(names: string): number {
  return names.split(/\s+/).reduce((sum, name) => sum | (NAMESPACES[name] ?? 0), 0);
}
