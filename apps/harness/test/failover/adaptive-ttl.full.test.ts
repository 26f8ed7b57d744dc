import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { type Machine, Site } from "../membership/machines.js";

const UNIT = `[Service]
ExecStart=/bin/sleep 100000
[X-Fleet]
Global=true
[X-Flotilla]
Service=web
Port=80
`;
const TTL = ["--machine-ttl=12", "--machine-ttl-max=24"];

async function stall({ daemon }: Machine, ms: number): Promise<void> {
  daemon.pause();
  await sleep(ms);
  daemon.resume();
}

it.each(["this build", ...(hasRelease ? ["0.7.0"] : [])])(
  "lengthens a slow worker's lease and shortens it again, with a manager of %s",
  async (release) => {
    await using site = new Site();
    const bin = release === "this build" ? undefined : join(await releasedBuild(), "bin");
    const manager = site.add("m", { bin, flags: (await site.local("m")).flags.slice(1) });
    const worker = await site.local("w", ...TTL);
    await manager.init();
    await worker.join((await manager.api.membership.createJoinToken({ role: "worker" })).token);
    await manager.api.put("web.service", { content: UNIT, desired: "launched" });
    const pids = await manager.pidsOf("web.service", 2);

    // If the manager lacks a kind of record, its worker follows the store from the start.
    const logged = worker.daemon.output().length;
    await stall(worker, 5_000);
    await worker.printed(/"ttlSeconds":24,.*TTL has changed/);
    await stall(worker, 13_000);

    const hasShrunk = () => /"ttlSeconds":12,.*TTL has changed/.test(worker.daemon.output());
    // It needs 96 s of calm, which a busy host interrupts.
    await waitFor("the usual TTL", hasShrunk, { timeoutMs: 360_000 });
    expect(worker.daemon.output().slice(logged)).not.toMatch(/lease expired|following the store/);
    expect(await manager.pidsOf("web.service", 2)).toEqual(pids);
  },
  600_000,
);
