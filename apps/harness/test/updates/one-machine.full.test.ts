// `npm run updates -w @flotilla/harness`
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { waitFor } from "../../src/index.js";
import { GLOBAL_UNIT, type Machine } from "../membership/machines.js";
import { committed, LIMITS, settled, UpdateSite } from "./support.js";

describe("one machine", { timeout: 900_000 }, () => {
  const site = new UpdateSite();
  let n1: Machine;
  beforeAll(async () => {
    [n1] = await site.cluster(1);
  });
  afterAll(() => site[Symbol.asyncDispose]());

  it("follows an Omaha server, and reports the result", async () => {
    const file = readFileSync(await site.sign("1.0.0"));
    const events: string[] = [];
    const server = createServer(async (request, response) => {
      if (request.method === "GET") return response.end(file);
      const event = /eventtype="(\d+)" eventresult="(\d+)"/.exec(await text(request));
      if (event) events.push(`${event[1]}:${event[2]}`);
      return response.end(`<response><app status="ok"><updatecheck status="ok">
        <urls><url codebase="http://${request.headers.host}/"/></urls>
        <manifest version="1.0.0"><packages><package name="file"/></packages></manifest>
      </updatecheck></app></response>`);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => server.close().closeAllConnections());
    const source = { type: "omaha", url: `http://127.0.0.1:${server.address().port}/`, appId: "a" };
    await n1.api.updates.follow("stable", { source, policy: LIMITS });
    await waitFor("the last event", () => events.length === 3);
    expect(events).toEqual(["13:1", "14:1", "3:2"]);
    expect(committed(n1)).toBe("1.0.0");
    await n1.api.updates.unfollow("stable");
  });

  it("rolls back a release under which a unit fails", async () => {
    await n1.api.put("victim.service", { content: GLOBAL_UNIT, desired: "launched" });
    const [pid] = Object.values(await n1.pidsOf("victim.service", 1));
    const before = committed(n1);
    await site.publish("2.0.0", site.archive("2.0.0", `kill -KILL ${pid}`));
    await n1.api.updates.start({ version: "2.0.0", ...LIMITS, healthyMs: 2_000 });
    const { update } = await settled(n1, "2.0.0");
    expect(update.reason).toBe("n1: rolled back: victim.service is failed");
    expect(committed(n1)).toBe(before);
  });
});
