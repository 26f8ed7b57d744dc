import { expect, it } from "vitest";
import type { ClusterInfo, MachineReport } from "../index.js";
import { machineDown, unitDown } from "./causes.js";
import { diagnose as diagnoseAll } from "./diagnose.js";

const diagnose = (cluster, reports, units = {}) =>
  diagnoseAll({ cluster, ...reports, ...units, now: Date.now() });

const cluster: ClusterInfo = {
  version: "1",
  clusterId: "c",
  machine: "m1",
  name: "n1",
  store: {
    kind: "embedded",
    endpoints: [],
    leader: "n1",
    members: ["n1", "n2", "n3"].map((name) => ({ name, clientUrls: [] })),
  },
  engine: "m1",
  domain: "d",
};
const report = (name: string, change: Partial<MachineReport> = {}): MachineReport => ({
  machine: name,
  name,
  version: "1",
  clockAheadMs: 3,
  cpus: 2,
  load: 0,
  memory: { totalBytes: 100, freeBytes: 50 },
  disk: { path: "/d", totalBytes: 100, freeBytes: 50 },
  cgroups: ["cpu", "memory", "pids"],
  store: true,
  unreachable: [],
  certificates: [{ file: "/n.crt", expiresAt: Date.now() + 90 * 86_400_000 }],
  units: [],
  ...change,
});

it("finds nothing wrong with a cluster that is well", () => {
  expect(diagnose(cluster, { reports: [report("n1"), report("n2")], silent: [] })).toEqual([]);
});

it("names each fault with its place and hint, errors first", () => {
  const { leader: _, ...leaderless } = cluster.store;
  const findings = diagnose(
    { ...cluster, store: { ...leaderless, members: cluster.store.members.slice(1) } },
    {
      reports: [
        report("clock", { clockAheadMs: -2_000 }),
        report("disk", { disk: { path: "/d", totalBytes: 100, freeBytes: 1 } }),
        report("old certificate", { certificates: [{ file: "/o.crt", expiresAt: 0 }] }),
        report("certificate", {
          certificates: [{ file: "/n.crt", expiresAt: Date.now() + 86_400_000 * 9 }],
        }),
        report("cgroups", { cgroups: ["cpu"] }),
        report("ports", { unreachable: ["http://10.0.0.1:2379"] }),
        report("old", { version: "0" }),
      ],
      silent: [{ machine: "m9", name: "gone", reason: "no answer in 5 s" }],
    },
  );
  expect(findings.map(({ severity, where }) => `${severity} ${where}`)).toEqual([
    "error cluster",
    "error gone",
    "error disk",
    "error old certificate",
    "warning cluster",
    "warning clock",
    "warning certificate",
    "warning cgroups",
    "warning ports",
    "warning cluster",
  ]);
  expect(findings.every(({ hint }) => hint.length > 0)).toBe(true);
});

it("tells of a dead member once, and of units that fail or wait", () => {
  const url = "http://10.0.0.3:2379";
  const members = ["n1", "n2", "n3"].map((name) => ({
    name,
    clientUrls: [name === "n3" ? url : name],
  }));
  const unit = { hash: "", desired: "launched", description: "", global: false } as const;
  const state = { hash: "", load: "", sub: "", mainPid: 0, restarts: 0, changedAt: 0 };
  const findings = diagnose(
    { ...cluster, store: { ...cluster.store, members } },
    { reports: ["n1", "n2"].map((name) => report(name, { unreachable: [url] })), silent: [] },
    {
      units: [{ ...unit, name: "a.service", unplaced: "there are no machines" }],
      states: [
        { ...state, name: "b.service", machine: "n2", active: "failed" },
        { ...state, name: "c.service", machine: "n1", active: "activating", sub: "auto-restart" },
        { ...state, name: "d.service", machine: "n1", active: "inactive", notStarted: "missing" },
        { ...state, name: "e.service", machine: "n1", active: "inactive" },
        { ...state, name: "f.service", machine: "n1", active: "active", health: "unhealthy" },
        { ...state, name: "g.service", machine: "n1", active: "active", health: "healthy" },
      ],
    },
  );
  expect(findings.map(({ where, what }) => `${where}: ${what}`)).toEqual([
    "a.service: is waiting for a machine: there are no machines",
    "n3: this store member does not answer; one more failure stops the store",
    "b.service: failed on n2",
    "c.service: failed on n1 and is restarting (0 restarts so far)",
    "d.service: could not be started on n1",
    "f.service: is unhealthy on n1",
  ]);
  expect(findings[1]?.hint).toContain("flotilla machine remove");
});

it("knows why a machine refuses to report", () => {
  const reasons = ["its clock differs from the calling machine's by 60 min", "no answer in 5 s"];
  const silent = reasons.map((reason) => ({ machine: "m", name: "n3", reason }));
  const hints = diagnose(cluster, { reports: [], silent }).map(({ hint }) => hint);
  expect(hints).toEqual([expect.stringContaining("set-ntp"), expect.stringContaining("running")]);
});

it("tells of a member that has not started yet, which has no name", () => {
  const members = ["", "n1", "n2"].map((name) => ({ name, clientUrls: name === "" ? [] : [name] }));
  const reports = ["n1", "n2"].map((name) => report(name));
  const findings = diagnose(
    { ...cluster, store: { ...cluster.store, members } },
    { reports, silent: [] },
  );
  expect(findings.map(({ what }) => what)).toEqual([
    "a store member has not started yet; one more failure stops the store",
  ]);
});

it("tells of a member whose flotillad hangs: its port still takes connections", () => {
  const members = ["n1", "n2", "n3"].map((name) => ({ name, clientUrls: [name] }));
  const reports = ["n1", "n2"].map((name) => report(name));
  const hanging = { ...cluster, store: { ...cluster.store, members } };
  expect(diagnose(hanging, { reports, silent: [] }).map(({ where }) => where)).toEqual(["n3"]);
  const external = { ...cluster, store: { ...hanging.store, kind: "external" } as const };
  expect(diagnose(external, { reports, silent: [] })).toEqual([]);
});

const findingsOf = (change: Partial<MachineReport>, members = cluster.store.members) => {
  const reports = [report("n1", change), report("n2"), report("n3")];
  const all = diagnose(
    { ...cluster, store: { ...cluster.store, members } },
    { reports, silent: [] },
  );
  return all.map(({ severity, what }) => `${severity}: ${what}`);
};

it("reports two voters, but not a voter and a learner", () => {
  const two = ["n1", "n2"].map((name) => ({ name, clientUrls: [] }));
  expect(findingsOf({}, two)).toEqual([expect.stringContaining("2 members that vote")]);
  expect(
    findingsOf(
      {},
      two.map((each, i) => ({ ...each, learner: i === 1 })),
    ),
  ).toEqual([]);
});

it("fails for a listener that is open to the network, and warns of an unencrypted one", () => {
  const exposedListeners = [
    { open: true, problem: "the store is open", hint: "" },
    { open: false, problem: "the API is not encrypted", hint: "" },
  ];
  expect(findingsOf({ exposedListeners })).toEqual([
    "error: the store is open",
    "warning: the API is not encrypted",
  ]);
});

it("reports a certificate that renews itself only once the renewal is overdue", () => {
  const expiresAt = Date.now() + 86_400_000;
  const by = (renewBy: number) =>
    findingsOf({ certificates: [{ file: "/m.crt", expiresAt, renewBy }] });
  expect(by(expiresAt - 3_600_000)).toEqual([]);
  expect(by(0)).toEqual([expect.stringContaining("/m.crt expires in")]);
});

const DAY_MS = 86_400_000;
const members = ["n1", "n2", "n3"].map((name) => ({ name, clientUrls: [name] }));
const linksOf = (reports, more) =>
  diagnose({ ...cluster, store: { ...cluster.store, members } }, { silent: [], reports }, more).map(
    ({ id, cause }) => (cause === undefined ? id : `${id} < ${cause}`),
  );
const silent = (...names) => names.map((name) => ({ machine: name, name, reason: "expired" }));

it("blames the clock of a machine that is refused, also if that machine was asked", () => {
  const clocks = (...days) => days.map((n, i) => ({ name: `n${i + 1}`, aheadMs: n * DAY_MS }));
  const others = [report("n1"), report("n2")];
  expect(linksOf(others, { silent: silent("n3"), clocks: clocks(0, 0, 200).slice(2) })).toEqual([
    "clock-skew:n3",
    "machine-unreachable:n3 < clock-skew:n3",
  ]);
  expect(linksOf([], { silent: silent("n1", "n2", "n3"), clocks: clocks(-200, -200, 0) })).toEqual([
    "clock-skew:n3",
    ...["n1", "n2", "n3"].map((name) => `machine-unreachable:${name} < clock-skew:n3`),
  ]);
});

it("blames a full disk for a manager that has dropped out, and for units that fail there", () => {
  const disk = (freeBytes) => ({ path: "/d", totalBytes: 100, freeBytes });
  const states = ["n1", "n2"].map((machine) => ({
    name: `on-${machine}`,
    machine,
    active: "failed",
    sub: "failed",
  }));
  const reports = [report("n1", { disk: disk(0) }), report("n2", { disk: disk(8) })];
  expect(linksOf(reports, { states, disks: [{ name: "n3", disk: disk(0) }] })).toEqual([
    "disk-full:n1",
    "unit-failed:on-n1 < disk-full:n1",
    "disk-full:n3",
    "store-member-down:n3 < disk-full:n3",
    "disk-full:n2",
    "unit-failed:on-n2",
  ]);
});

it("does not blame an interrupted run on the machine that reports it", () => {
  const run = { type: "failed", repeats: "never", isInterrupted: true };
  const units = [{ name: "export.service", desired: "launched", run }];
  const states = [{ name: "export.service", machine: "n2", active: "failed", sub: "failed" }];
  const reports = { reports: ["n1", "n2", "n3"].map((name) => report(name)), silent: [] };
  expect(diagnose(cluster, reports, { units, states })).toMatchObject([
    { code: "unit-failed", what: "was interrupted, because its machine went down" },
  ]);
});

it("says since when a manager is down, and names it in the command that removes it", () => {
  const findings = [{ code: "machine-down", where: "n3", what: "is down since noon" }];
  const all = diagnose(
    { ...cluster, store: { ...cluster.store, members } },
    { reports: [report("n1"), report("n2")], silent: [] },
    { findings },
  );
  expect(all).toMatchObject([
    {
      severity: "warning",
      code: "store-member-down",
      what: "is down since noon; one more failure stops the store",
      hint: expect.stringContaining("flotilla machine remove n3"),
    },
  ]);
});

it("reports a lost quorum as an error, and advises no command that needs a quorum", () => {
  const { leader: _, ...store } = { ...cluster.store, members };
  const all = diagnose({ ...cluster, store }, { reports: [report("n1")], silent: [] });
  expect(all.map(({ severity, id }) => `${severity} ${id}`)).toEqual([
    "error store-member-down:n2",
    "error store-no-leader:cluster",
    "error store-member-down:n3",
  ]);
  expect(all.map(({ hint }) => hint).join()).not.toContain("machine remove");
});

it("reports a lost quorum if a learner still names the lost voter as its leader", () => {
  const [voter, second] = members;
  const store = { ...cluster.store, members: [voter, { ...second, learner: true }] };
  const all = diagnose({ ...cluster, store }, { reports: [report("n2")], silent: [] });
  const hints = all.map(({ hint }) => hint).join();
  expect(hints).toContain("--force-new-cluster");
  expect(hints).not.toContain("machine remove");
});

it("does not blame the network for a machine that is starting", () => {
  const reason = "n3: this node has not loaded the cluster state yet";
  const silent = [{ machine: "m", name: "n3", reason, isStarting: true }];
  expect(diagnose(cluster, { reports: [], silent })).toMatchObject([
    { what: expect.stringMatching(/^is starting/), hint: expect.stringMatching(/^wait/) },
  ]);
});

it("names every unit that has failed, however many there are", () => {
  const states = Array.from({ length: 25 }, (_, i) => ({
    name: `u${i}.service`,
    machine: "n1",
    active: "failed",
    sub: "failed",
  }));
  const findings = diagnose(cluster, { reports: [report("n1")], silent: [] }, { states });
  expect(findings.map(({ where }) => where)).toEqual(states.map(({ name }) => name));
});

it("reports a database that waits for its machine once, above the units that wait for it", () => {
  const finding = (code, where, more) => ({ severity: "error", code, where, ...more });
  const findings = [
    finding("machine-down", "n4", { explains: [{ codes: ["unit-unplaced"], where: "db" }] }),
    finding("data-machine-down", "db", { causedBy: [machineDown("n4")] }),
    finding("unit-waiting", "web", { causedBy: [unitDown("db")] }),
  ];
  const units = [{ name: "db", unplaced: "its volume is on n4" }];
  const all = diagnose(cluster, { reports: [report("n1")], silent: [] }, { units, findings });
  expect(all.map(({ id, cause }) => [id, cause])).toEqual([
    ["machine-down:n4", undefined],
    ["data-machine-down:db", "machine-down:n4"],
    ["unit-waiting:web", "data-machine-down:db"],
  ]);
});
