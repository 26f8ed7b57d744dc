import {
  formatCalendar,
  formatTimeSpan,
  type Listener,
  type PathWatch,
  type TimerTrigger,
} from "../../src/index.js";
import { type Form, own, roundSpan, under, unless, words, yesNo } from "./form.js";

const LISTENERS: Readonly<Record<Listener["kind"], string>> = {
  stream: "ListenStream",
  datagram: "ListenDatagram",
  "sequential-packet": "ListenSequentialPacket",
  fifo: "ListenFIFO",
  netlink: "ListenNetlink",
  special: "ListenSpecial",
  "message-queue": "ListenMessageQueue",
  "usb-function": "ListenUSBFunction",
};

const NETLINK: Readonly<Record<number, string>> = {
  0: "route",
  3: "firewall",
  4: "inet-diag",
  5: "nflog",
  15: "kobject-uevent",
  16: "generic",
  18: "scsitransport",
};

/** An address as systemd prints it: with its family, its numbers in decimal digits. */
function formatAddress(address: string, kind: Listener["kind"]): string {
  if (kind === "netlink") {
    const [family = "", group = "0"] = address.split(/\s+/);
    const number = Number(/^0\d/.test(family) ? `0o${family}` : family);
    return `${NETLINK[number] ?? family} ${Number(group)}`;
  }
  if (/^[/@]/.test(address)) return address;
  if (/^\w+$/.test(address)) {
    const octal = /^0\d/.test(address) ? `0o${address}` : address;
    return `[::]:${Number(octal)}`;
  }
  return address;
}

const WATCHES: Readonly<Record<PathWatch["kind"], string>> = {
  exists: "PathExists",
  "exists-glob": "PathExistsGlob",
  changed: "PathChanged",
  modified: "PathModified",
  "directory-not-empty": "DirectoryNotEmpty",
};

const TRIGGERS: Readonly<Record<TimerTrigger["base"], string>> = {
  calendar: "OnCalendar",
  active: "OnActiveSec",
  boot: "OnBootSec",
  startup: "OnStartupSec",
  "unit-active": "OnUnitActiveSec",
  "unit-inactive": "OnUnitInactiveSec",
};

/** Lines under the keys that each item of a list names. */
function grouped(pairs: readonly (readonly [key: string, line: string])[], all: readonly string[]) {
  return Object.fromEntries(
    all.map((key) => [key, pairs.filter(([one]) => one === key).map(([, line]) => line)]),
  );
}

const unlessNegative: Form = (value: number, key) => ({ [key]: value < 0 ? [] : [String(value)] });
const unlessZero: Form = (value: number, key) => ({ [key]: value <= 0 ? [] : [String(value)] });

/** The same for settings that one type of unit has. */
export const TYPE_FORMS: Readonly<Record<string, Form>> = {
  FileDescriptorStoreMax: unless(
    0,
    under("File Descriptor Store Max"),
    "File Descriptor Store Max",
  ),
  Triggers: (value: readonly TimerTrigger[]) =>
    grouped(
      value.map((one) => [
        TRIGGERS[one.base],
        one.base === "calendar" ? formatCalendar(one.calendar) : formatTimeSpan(one.afterMs),
      ]),
      Object.values(TRIGGERS),
    ),
  Watches: (value: readonly PathWatch[]) =>
    grouped(
      value.map(({ kind, path }) => [WATCHES[kind], path]),
      Object.values(WATCHES),
    ),
  Listeners: (value: readonly Listener[]) =>
    grouped(
      value.map(({ kind, address }) => [LISTENERS[kind], formatAddress(address, kind)]),
      Object.values(LISTENERS),
    ),
  Priority: unlessNegative,
  IPTTL: unlessNegative,
  Mark: unlessNegative,
  IPTOS: (value: string, key) => ({
    [key]: [
      String({ "low-delay": 16, throughput: 8, reliability: 4, "low-cost": 2 }[value] ?? value),
    ],
  }),
  Timestamping: unless("off", own()),
  MessageQueueMaxMessages: unlessZero,
  MessageQueueMessageSize: unlessZero,
  KeepAliveProbes: unlessZero,
  KeepAliveTimeSec: unless(0, own(roundSpan)),
  KeepAliveIntervalSec: unless(0, own(roundSpan)),
  DeferAcceptSec: unless(0, own(roundSpan)),
  ReceiveBuffer: unlessZero,
  SendBuffer: unlessZero,
  PipeSize: unlessZero,
  ReusePort: unless(false, own(yesNo)),
  BindToDevice: unless("*", own()),
  Symlinks: own(words),
  MaxConnections: (value: number, key, others) => ({
    [key]: others["Accept"] === true ? [String(value)] : [],
  }),
  MaxConnectionsPerSource: (value: number, key, others) => ({
    [key]: others["Accept"] === true ? [String(value)] : [],
  }),
  "Swap.Priority": own(),
  // Infinity stands for the default.
  TriggerLimitIntervalSec: own((value: number) => roundSpan(Number.isFinite(value) ? value : 2000)),
  AccuracySec: under("Accuracy", formatTimeSpan),
  OnTimezoneChange: under("OnTimeZoneChange", yesNo),
  TimeoutIdleSec: under("TimeoutIdleUSec", roundSpan),
  "Mount.Type": under("File System Type"),
};
