// `npm run updates -w @flotilla/harness`
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "@flotilla/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { GLOBAL_UNIT, type Machine } from "../membership/machines.js";
import { committed, LIMITS, settled, UpdateSite } from "./support.js";

describe("five machines", { timeout: 900_000 }, () => {
  const site = new UpdateSite();
  let machines: Machine[];
  let n1: Machine;
  let pids: Record<string, number>;
  const versions = () => machines.map(committed);
  const unitsAreUntouched = async () =>
    expect(await n1.pidsOf("everywhere.service", 5)).toEqual(pids);

  beforeAll(async () => {
    machines = await site.cluster(5);
    [n1] = machines;
    await n1.sees("voter up", "voter up", "voter up", "worker up", "worker up");
    await n1.api.put("everywhere.service", { content: GLOBAL_UNIT, desired: "launched" });
    pids = await n1.pidsOf("everywhere.service", 5);
  }, 900_000);
  afterAll(() => site[Symbol.asyncDispose]());

  it("update under load with no failed request and no restarted unit", async () => {
    const [port] = await freePorts(1);
    const server = `require('http').createServer((q, r) => r.end(String(process.pid))).listen(${port}, '127.0.0.1')`;
    const content = `[Service]\nExecStart=${process.execPath} -e "${server}"\n`;
    await n1.api.put("web.service", { content, desired: "launched" });
    const get = async () => (await fetch(`http://127.0.0.1:${port}/`)).text();
    const pid = await waitFor("the web unit", get);
    const api = createClient({
      endpoints: machines.slice(0, 3).map(({ data }) => `unix://${data}/api.sock`),
    });
    const write = (i) =>
      api.put("load.service", {
        content: `[Service]\nExecStart=/bin/true ${i}\n`,
        desired: "inactive",
        replace: true,
      });
    const failures: string[] = [];
    let [isOver, requests] = [false, 0];
    const load = [async () => expect(await get()).toBe(pid), () => api.states(), write].map(
      async (request) => {
        for (let i = 0; !isOver && i < 20_000; i++, requests++) {
          await request(i).catch((error) => failures.push(`${error.code}: ${error.message}`));
          await sleep(50);
        }
      },
    );
    await site.publish("1.0.0");
    await n1.api.updates.start({ version: "1.0.0", ...LIMITS, concurrency: 2 });
    const { update } = await settled(n1, "1.0.0").finally(() => {
      isOver = true;
    });
    await Promise.all(load);
    expect(update).toMatchObject({ phase: "done" });
    expect(versions()).toEqual(Array(5).fill("1.0.0"));
    expect(failures).toEqual([]);
    expect(requests).toBeGreaterThan(50);
    await unitsAreUntouched();
  });

  it.for([
    ["2.0.1", "crashes", "kill -SEGV $$", /killed by signal 11/],
    ["2.0.2", "hangs", "trap '' USR2; exec sleep 600", /did not rejoin/],
    ["2.0.3", "never rejoins", `set -- --dev --network=false`, /did not rejoin/],
  ])("release %s, which %s, is rolled back on the canary", async ([version, , script, reason]) => {
    const log = `${site.root}/${version}.starts`;
    const before = versions();
    await site.publish(version, site.archive(version, `echo "$1" >> ${log}; ${script}`));
    await n1.api.updates.start({ version, healthyMs: 0, rejoinMs: 6_000, concurrency: 5 });
    const { update } = await settled(n1, version);
    expect(update).toMatchObject({ phase: "failed", reason: expect.stringMatching(reason) });
    expect(new Set(readFileSync(log, "utf8").trim().split("\n"))).toEqual(
      new Set([`--data-dir=${machines[3].data}`]),
    );
    expect(versions()).toEqual(before);
    await unitsAreUntouched();
  });

  it("follow a registry tag for one group, and roll back on request", async () => {
    const before = versions();
    const file = readFileSync(await site.sign("3.0.0"));
    const digest = `sha256:${createHash("sha256").update(file).digest("hex")}`;
    const layers = [
      { mediaType: "application/vnd.flotilla.release.v1", digest, size: file.length },
    ];
    const registry = createServer(({ url }, response) => {
      response.end(url.endsWith(digest) ? file : JSON.stringify({ schemaVersion: 2, layers }));
    });
    await once(registry.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => registry.close().closeAllConnections());
    const tag = `localhost:${registry.address().port}/flotilla:beta`;
    await n1.ok(
      "update",
      "follow",
      tag,
      "--selector=host=n5",
      "--healthy-for=0",
      "--rejoin-within=150s",
    );
    expect((await settled(n1, "3.0.0")).update.phase).toBe("done");
    expect(versions()).toEqual(before.with(4, "3.0.0"));

    expect(await n1.ok("update", "rollback")).toContain("Rollback of 3.0.0: done");
    expect(versions()).toEqual(before);
    await unitsAreUntouched();
  });
});
