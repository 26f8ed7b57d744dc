import { readFileSync } from "node:fs";
import { get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { FlotillaCluster, type Member, waitFor } from "../../src/index.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { busyboxRoot, containers } from "./containers.js";
import { ImageRegistry } from "./image-registry.js";

// npm run floods -w @flotilla/harness. It measures wall time, so only the full tier runs it.
// FLOOD_SECONDS sets the length of each flood, and FLOOD_DAEMON another flotillad to measure.
const SECONDS = Number(process.env["FLOOD_SECONDS"] ?? 4);
const HEALTH_MS_MAX = 1_000;
const STATUS_MS_MAX = 3_000;

/** Every flood ends by itself, whatever happens to the daemon. */
const LIMITED = `/usr/bin/timeout -s KILL ${SECONDS}`;
const service = (command: string, lines = "") =>
  `[Service]\nExecStart=-${LIMITED} ${command}\n${lines}\n`;
const perl = (script: string, lines = "") =>
  service(`/usr/bin/perl -MSocket -MPOSIX -e 'alarm ${SECONDS}; ${script}'`, lines);
const notifying = (message: string) =>
  perl(
    "socket(S, AF_UNIX, SOCK_DGRAM, 0); connect(S, pack_sockaddr_un($$ENV{NOTIFY_SOCKET})); " +
      `send(S, "READY=1", 0); send(S, ${message}, 0) while ++$$i`,
    "Type=notify\nNotifyAccess=all",
  );
const YES = service("/usr/bin/yes .");

interface Flood {
  readonly unit: string | ((image: string) => string);
  readonly count?: number;
  readonly isFollowed?: boolean;
}

const FLOODS: Record<string, Flood> = {
  "one unit runs yes": { unit: YES },
  "8 units run yes and are followed": { unit: YES, count: 8, isFollowed: true },
  "empty lines": { unit: service('/usr/bin/yes ""') },
  "no line ends": { unit: service("/bin/cat /dev/zero") },
  "4 containers run yes and are followed": {
    unit: (image) =>
      `[Container]\nImage=${image}\nNetwork=none\nExec=sh -c "busybox yes . & sleep ${SECONDS}"\n`,
    count: 4,
    isFollowed: true,
  },
  "4 units send STATUS=": { unit: notifying('"STATUS=$$i"'), count: 4 },
  "4 units send RELOADING= and READY=": {
    unit: notifying('$$i & 1 ? "RELOADING=1" : "READY=1"'),
    count: 4,
  },
  "a unit sends MAINPID=": { unit: notifying('"MAINPID=2"') },
  "8 crash loops": {
    unit: "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/false\nRestart=always\nRestartSec=0\n",
    count: 8,
  },
  "128 busy sessions": {
    unit: perl(
      `$$end = time + ${SECONDS}; fork for 1..7; setsid; sleep 1; 1 while time < $$end; sleep 9`,
    ),
  },
  "4 units fork orphans": {
    unit: perl("while (1) { fork or do { fork; _exit(0) }; wait }"),
    count: 4,
  },
};

/** CPU time of a process in seconds, and its peak resident memory in MiB. */
function usageOf(pid: number): { cpu: number; peakMiB: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  const peak = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]!;
  return { cpu: (+fields[11]! + +fields[12]!) / 100, peakMiB: Math.round(+peak / 1024) };
}

async function pullBusybox(member: Member, directory: string): Promise<string> {
  const registry = new ImageRegistry();
  await registry.listen();
  onTestFinished(() => registry.close());
  registry.add("busybox:1", [busyboxRoot(directory)], { Env: ["PATH=/bin"] });
  const reference = registry.reference("busybox:1");
  await member.api.images.pull({ reference });
  return reference;
}

/** Reads without parsing, so that the reader's own work does not count as latency. */
function follow(member: Member, name: string, signal: AbortSignal): void {
  const socketPath = member.socket.slice("unix://".length);
  const path = `/flotilla/v1/local/units/${name}/journal?follow=true`;
  get({ socketPath, path, signal }, (response) => {
    expect(response.statusCode).toBe(200);
    response.on("error", () => {}).resume();
  }).on("error", () => {});
}

describe("/health answers within 1 s", () => {
  it.for(Object.entries(FLOODS))("%s", { timeout: 180_000 }, async ([title, flood], { skip }) => {
    const { unit, count = 1, isFollowed } = flood;
    if (typeof unit !== "string" && !containers) skip();
    const directory = temporaryDirectory();
    const cluster = untilFinished(await FlotillaCluster.create({ directory, members: 1 }));
    const member = cluster.members[0]!;
    member.executable = process.env["FLOOD_DAEMON"] ?? member.executable;
    member.start();
    await member.ready();
    const content = typeof unit === "string" ? unit : unit(await pullBusybox(member, directory));
    const names = Array.from({ length: count }, (_, i) => `flood${i}.service`);
    for (const name of names) await member.api.put(name, { content, desired: "loaded" });
    await waitFor("the units to load", async () => (await member.api.states()).length === count);
    const over = new AbortController();
    onTestFinished(() => over.abort());
    if (isFollowed) for (const name of names) follow(member, name, over.signal);

    const before = usageOf(member.process.pid);
    const startedAt = performance.now();
    const launched = names.map((name) => member.api.put(name, { desired: "launched" }));
    const latencies: number[] = [];
    const status = sleep(SECONDS * 500).then(async () => {
      const askedAt = performance.now();
      await member.api.status("flood0.service").catch(String);
      return Math.round(performance.now() - askedAt);
    });
    while (performance.now() - startedAt < (SECONDS + 1) * 1_000) {
      const askedAt = performance.now();
      const signal = AbortSignal.timeout(10_000);
      await fetch(`${member.apiUrl}/health`, { signal }).then(
        (response) => response.text(),
        String,
      );
      latencies.push(Math.round(performance.now() - askedAt));
      await sleep(50);
    }
    const { cpu, peakMiB } = usageOf(member.process.pid);
    const cpuPercent = Math.round(((cpu - before.cpu) * 1e5) / (performance.now() - startedAt));
    latencies.sort((a, b) => a - b);
    const [medianMs, maxMs] = [latencies[latencies.length >> 1], latencies.at(-1)!];
    if (maxMs >= HEALTH_MS_MAX) await member.kill();
    const statusMs = await status;
    console.log(`${title}: ${JSON.stringify({ medianMs, maxMs, statusMs, cpuPercent, peakMiB })}`);
    await Promise.allSettled(launched);

    expect(maxMs).toBeLessThan(HEALTH_MS_MAX);
    expect(statusMs).toBeLessThan(STATUS_MS_MAX);
    expect(member.process.output().match(/"msg":"registered"/g)).toHaveLength(1);
    // The flood took place.
    const [report] = await member.api.status("flood0.service");
    expect(report?.journal.length).toBeGreaterThan(0);
    expect(JSON.stringify(report?.journal)).not.toMatch(/Failed (at|to)|syntax error|not found/);
    over.abort();
    await member.stop();
  });
});
