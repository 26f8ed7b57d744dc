import { describe, expect, it } from "vitest";
import { checkUnit, parseUnitFile, SECTIONS } from "../src/index.js";
import { type Assessment, ourAssessment, theirAssessment } from "./assessment.js";
import {
  NEEDS_SYSTEMD,
  NEWER_KEYS,
  refusedInstallName,
  systemdVersion,
  verify,
} from "./systemd.js";
import { MORE_VALUES, VALUES } from "./values.js";

const installed = systemdVersion() !== undefined;
if (!installed) console.warn(`skipped: ${NEEDS_SYSTEMD}`);

/** Keys that this package knows only by name have type "text" and no expansion. */
function checked(section: string): string[] {
  const entries = Object.entries(SECTIONS[section]?.keys ?? {});
  return entries
    .filter(([key, { type }]) => type.name !== "text" && !NEWER_KEYS.has(key))
    .map(([key]) => key);
}

/** Types whose bad values make systemd refuse the unit and read no further. */
const REFUSING: ReadonlySet<string> = new Set([
  ...["command line", "user or group", "groups", "directory, or ~", "path, relative to /run"],
  "label, optionally prefixed with -",
]);

/** The name and minimal valid content of a unit of each type. */
const WHOLES: Readonly<Record<string, { type: string; name: string; text: string }>> = {
  Timer: { type: "timer", name: "t#.timer", text: "OnClockChange=yes\n" },
  Path: { type: "path", name: "t#.path", text: "" },
  Socket: { type: "socket", name: "t#.socket", text: "" },
  Mount: { type: "mount", name: "mnt-t#.mount", text: "What=/dev/x\n" },
  Automount: { type: "automount", name: "mnt-t#.automount", text: "" },
  Swap: { type: "swap", name: "mnt-t#.swap", text: "" },
};

/** An assignment that stands last, so that lists which were cleared are not empty. */
const LAST: Readonly<Record<string, string>> = {
  Path: "PathExists=/last\n",
  Socket: "ListenStream=/last\n",
};

/** Builds sample units: one per value if a bad value is fatal, otherwise one per key. */
function samples(section: string): Map<string, { label: string; text: string }> {
  const units = new Map<string, { label: string; text: string }>();
  const own = WHOLES[section];
  const add = (key: string, values: readonly string[]): void => {
    const start = key === "ExecStart" ? "" : "ExecStart=/bin/true\n";
    const head = own
      ? `[${section}]\n${own.text}`
      : `[Service]\n${start}${section === "Service" ? "" : `[${section}]\n`}`;
    const tail = own ? (LAST[section] ?? "") : "";
    const text = head + values.map((value) => `${key}=${value}\n`).join("") + tail;
    const label = values.length === 1 ? `${key}=${values[0]}` : key;
    const name = (own?.name ?? "t#.service").replace("#", String(units.size));
    units.set(name, { label, text });
  };
  for (const key of checked(section)) {
    const { name } = SECTIONS[section]!.keys[key]!.type;
    const alone = REFUSING.has(name) || /^(Root(Directory|Image|Verity)|DynamicUser)$/.test(key);
    // These keys determine the unit's identity, and systemd accepts Unit= only once.
    if (own && (/^(Where|What|Unit|Accept|Exec.*)$/.test(key) || PROCESS.has(key))) continue;
    const all = own === undefined ? VALUES : [...VALUES, ...MORE_VALUES];
    // For this path systemd prints "Access denied" without naming the unit.
    const isListener = section === "Socket" && key.startsWith("Listen");
    const values = isListener ? all.filter((value) => value !== "/a/../b") : all;
    if (alone) for (const value of values) add(key, [value]);
    else add(key, values);
  }
  return units;
}

/** Keys that sockets, mounts and swaps share with services. They are tested on services. */
const PROCESS: ReadonlySet<string> = new Set(
  Object.keys(SECTIONS["Service"]?.keys ?? {}).filter(
    (key) => !/^(TimeoutSec|TriggerLimit|Priority)/.test(key),
  ),
);

/** Describes every case in which the verdicts differ. */
function compare(units: ReadonlyMap<string, { label: string; text: string }>): string[] {
  const all = [...units];
  const found: string[] = [];
  for (let at = 0; at < all.length; at += 500) {
    const part = all.slice(at, at + 500);
    const verdicts = verify(new Map(part.map(([name, { text }]) => [name, text])));
    for (const [name, { label, text }] of part) {
      const verdict = verdicts.get(name)!;
      const [mine, theirs] = [ourAssessment(name, text), theirAssessment(verdict)];
      const lines = text.split("\n");
      const only = (some: Assessment, other: Assessment): string =>
        some.lines
          .filter((line) => !other.lines.includes(line))
          .map((line) => JSON.stringify(lines[line - 1]))
          .join(", ");
      const [ours, systemd] = [only(mine, theirs), only(theirs, mine)];
      if (ours + systemd === "" && mine.refused === theirs.refused) continue;
      found.push(
        `${label}: only here ${ours}; only in systemd ${systemd}; refused ${mine.refused}, ${theirs.refused}`,
      );
    }
  }
  return found;
}

describe.skipIf(!installed)("systemd-analyze verify", () => {
  it.each(["Service", "Unit", "Timer", "Path", "Socket", "Mount", "Automount", "Swap"])(
    "judges every value of every checked key of [%s] alike",
    (section) => {
      const units = samples(section);
      expect(units.size).toBeGreaterThan(WHOLES[section] === undefined ? 50 : 1);
      expect(compare(units)).toEqual([]);
    },
  );

  it("gives the same verdicts on whole units", () => {
    const units = new Map(
      WHOLE_UNITS.map((text, index) => [
        `w${index}.service`,
        { label: JSON.stringify(text), text },
      ]),
    );
    expect(compare(units)).toEqual([]);
  });

  it("gives the same verdicts on whole units of other types", () => {
    const entries = OTHER_UNITS.map(([name, text]) => [name, { label: name, text }] as const);
    expect(new Set(entries.map(([name]) => name)).size).toBe(entries.length);
    expect(compare(new Map(entries))).toEqual([]);
  });

  it("knows each key that systemd knows, in its section", () => {
    const units = new Map<string, string>();
    for (const section of ["Unit", "Service"]) {
      const keys = Object.keys(SECTIONS[section]?.keys ?? {}).filter((key) => !NEWER_KEYS.has(key));
      units.set(
        `k${units.size}.service`,
        `[${section}]\n${keys.map((key) => `${key}=`).join("\n")}\n`,
      );
    }
    for (const { messages } of verify(units).values()) {
      expect(messages.filter((one) => one.startsWith("Unknown key"))).toEqual([]);
    }
  });
});

it.skipIf(!installed)("takes the aliases that systemctl enable takes", () => {
  const refusals = ["a.service", "a@.service", "a@x.service"].flatMap((name) =>
    ["b.service", "b@.service", "b@x.service", "b@y.service", "b.socket"].map((alias) => {
      const text = `${EXEC}[Install]\nAlias=${alias}\n`;
      const ours = checkUnit(name, parseUnitFile(text)).length > 0;
      return { name, alias, ours, theirs: refusedInstallName(name, text) !== undefined };
    }),
  );
  expect(refusals.filter(({ theirs }) => theirs)).toHaveLength(9);
  expect(refusals.filter(({ ours, theirs }) => ours !== theirs)).toEqual([]);
});

const EXEC = "[Service]\nExecStart=/bin/true\n";

/** Required and conflicting settings of sockets, timers, paths and mounts. */
const OTHER_UNITS: readonly (readonly [name: string, text: string])[] = [
  ["a1.timer", "[Timer]\n"],
  ["a2.timer", "[Timer]\nOnCalendar=daily\nOnBootSec=\n"],
  ["a3.timer", "[Timer]\nOnTimezoneChange=yes\n"],
  ["a4.timer", "[Timer]\nOnBootSec=1min\nUnit=a.service\nUnit=b.service\n"],
  ["a5.timer", "[Timer]\nOnBootSec=1min\nUnit=a5.timer\n"],
  ["b1.path", "[Path]\n"],
  ["b2.path", "[Path]\nPathExists=/a\nPathChanged=\n"],
  ["b3.path", "[Path]\nPathExists=/a\nUnit=b.target\n"],
  ["c1.socket", "[Socket]\n"],
  ["c2.socket", "[Socket]\nListenStream=80\nAccept=yes\n"],
  ["c3.socket", "[Socket]\nListenDatagram=80\nAccept=yes\n"],
  ["c4.socket", "[Socket]\nListenStream=80\nAccept=yes\nMaxConnections=0\n"],
  ["c5.socket", "[Socket]\nListenStream=80\nAccept=yes\nService=x.service\n"],
  ["c7.socket", "[Socket]\nListenStream=80\nSymlinks=/run/a\n"],
  ["c8.socket", "[Socket]\nListenStream=/run/x\nListenFIFO=/run/y\nSymlinks=/run/a\n"],
  ["c9.socket", "[Socket]\nListenStream=/run/x\nListenStream=80\nSymlinks=/run/a\n"],
  ["c6.socket", "[Socket]\nListenFIFO=/x\nListenStream=\n"],
  ["mnt-d1.mount", "[Mount]\nWhat=/dev/x\nWhere=/mnt/d1\n"],
  ["mnt-d2.mount", "[Mount]\nWhat=/dev/x\nWhere=/mnt/other\n"],
  ["mnt-d3.mount", "[Mount]\nWhere=/mnt/d3\n"],
  ["mnt-d4.mount", "[Mount]\nWhat=/dev/x\n"],
  ["mnt-e1.automount", "[Automount]\nWhere=/mnt/e1/\n"],
  ["mnt-e2.automount", "[Automount]\nWhere=/mnt/x\n"],
  ["mnt-f1.swap", "[Swap]\nWhat=/mnt/f1\n"],
  ["mnt-f2.swap", "[Swap]\nWhat=/mnt/x\n"],
  ["g1.slice", "[Slice]\nMemoryMax=1G\n"],
  ["g2.target", "[Unit]\nDescription=x\n[Target]\n"],
];

/** Syntax, commands and combinations. */
const WHOLE_UNITS: readonly string[] = [
  "[Service]\nType=oneshot\n",
  "[Service]\nExecStop=/bin/true\n",
  "[Service]\nExecStop=/bin/true\nType=oneshot\n",
  "[Service]\nExecStop=/bin/true\nRemainAfterExit=yes\n",
  "[Unit]\nSuccessAction=exit\n[Service]\n",
  "[Unit]\nSuccessAction=exit\n[Service]\nType=simple\n",
  `${EXEC}ExecStart=/bin/true\n`,
  `${EXEC}ExecStart=/bin/true\nType=oneshot\n`,
  `${EXEC}ExecStart=\nExecStart=/bin/true\n`,
  `${EXEC}Type=oneshot\nRestart=always\n`,
  `${EXEC}Type=oneshot\nRestart=on-success\n`,
  `${EXEC}Type=oneshot\nRestart=on-failure\n`,
  `${EXEC}Type=oneshot\nRestartForceExitStatus=1\n`,
  `${EXEC}Type=oneshot\nExitType=cgroup\n`,
  `${EXEC}Type=dbus\n`,
  `${EXEC}Type=dbus\nBusName=a.b\n`,
  `${EXEC}PAMName=login\nKillMode=process\n`,
  "[Service]\nExecStart=/bin/true ; /bin/true\n",
  "[Service]\nType=oneshot\nExecStart=/bin/true ; /bin/true\n",
  "[Service]\nExecStart=/bin/true \\; /bin/true\n",
  "[Service]\nExecStart=; /bin/true\n",
  "[Service]\nExecStart=/bin/true 'a\n",
  "[Service]\nExecStart=/bin/true\nExecStop=-/bin/true 'a\n",
  "[Service]\nExecStart=+!/bin/true\n",
  "[Service]\nExecStart=!!!/bin/true\n",
  "[Service]\nExecStart=-@:!!/bin/true name\n",
  "[Service]\nExecStart=@/bin/true\n",
  "[Service]\nExecStart=--/bin/true\n",
  "[Service]\nExecStart=-\n",
  "[Service]\nExecStart=/bin/\n",
  `${EXEC}ExecStop=./true\n`,
  `${EXEC}ExecStop=a/b\n`,
  `${EXEC}ExecStop=-a/b\n`,
  "[Service]\nExecStart=true\n",
  '[Service]\nExecStart="/bin/tr ue"\n',
  "[Service]\nExecStart=/bin/tr\\'ue\n",
  "[Service]\nExecStart=/bin/true \\x41 \\x0 \\400 \\u00e9 \\U0001F600 \\ud800\n",
  "[Service]\nExecStart=/bin/true a\\\n",
  "[Service]\nExecStart=/bin/true \\\n# comment\n; comment\n b\n",
  "[Service]\nExecStart=/bin/true \\\n\nb\n",
  "[Service\nExecStart=/bin/true\n",
  "[Service]x\nExecStart=/bin/true\n",
  `[Ser"vice]\n${EXEC}`,
  `A=1\n${EXEC}`,
  `${EXEC}=1\nfoo\n Nope\n`,
  `${EXEC}X-Foo=1\nfoo=1\n[X-Own]\nA=1\nB\n`,
  `[Own]\nA=1\n${EXEC}`,
  `[Timer]\nOnCalendar=daily\n${EXEC}`,
  `${EXEC}[Install]\nWantedBy=b.target\nFoo=1\n`,
  `[Unit]\nAfter=a-%H.service b@%m.service\nOnFailure=%b@.service\n${EXEC}Slice=a-%b.slice\n`,
  "\ufeff[Service]\r\nExecStart=/bin/true\r\n",
  "[Service]\rExecStart=/bin/true\rFoo=1\r",
  "  [Service]  \n  ExecStart  =  /bin/true  \n\tRestart\t=\tno\t\n",
];
