import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { fetchOverSocket } from "../../src/cluster/fetch-over-socket.js";
import { waitFor } from "../../src/index.js";
import { type Machine, Site } from "../membership/machines.js";
import { run } from "../run.js";
import { doctorClears, doctorNames } from "./support.js";

const SECRET = "s3cr3t-of-the-hook";
const FAILING = { content: "[Service]\nExecStart=/bin/false\n", desired: "launched" } as const;
const SLOWLY = { timeoutMs: 120_000, intervalMs: 200 };

const site = new Site();
const messages = [];
let heartbeats = 0;
let status = 200;
let base: string;
let machines: Machine[];

const server = createServer(async (request, response) => {
  const body = await text(request);
  if (request.url === "/beat") heartbeats++;
  else if (status === 200) messages.push(JSON.parse(body));
  response.writeHead(request.url === "/beat" ? 200 : status).end();
});

const sent = (list: "firing" | "resolved", id: string) =>
  messages.filter((message) => message[list].some((alert) => alert.id === id));
const arrival = (list: "firing" | "resolved", id: string) =>
  waitFor(`${id} to be ${list}`, () => sent(list, id)[0], SLOWLY);

/** Each heartbeat follows a check, so this waits until the sender could have repeated itself. */
async function someChecks(): Promise<void> {
  const before = heartbeats;
  await waitFor("heartbeats", () => heartbeats >= before + 3, SLOWLY);
}

describe("alerts", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    base = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
    machines = [];
    for (const name of ["n1", "n2", "n3"]) machines.push(await site.local(name, "--machine-ttl=8"));
    await machines[0].init();
    for (const machine of machines.slice(1)) {
      const { token } = await machines[0].api.membership.createJoinToken({ role: "manager" });
      await machine.join(token);
    }
    await machines[0].sees("voter up", "voter up", "voter up");
  }, 300_000);

  afterAll(async () => {
    await site[Symbol.asyncDispose]();
    server.close();
  }, 120_000);

  it("adds, tests and lists receivers, and keeps their URLs secret", async () => {
    const [n1, n2] = machines;
    await n1.ok("alert", "add", `${base}/${SECRET}`, "--name=ops", "--after=2s");
    await n1.ok("alert", "add", `${base}/beat`, "--type=heartbeat", "--every=1s");
    expect(await n2.ok("alert", "test", "ops")).toBe("Sent a test message to ops\n");
    expect(messages[0]).toMatchObject({ test: true, machine: "n2" });
    const list = await n2.ok("alert", "ls");
    expect(list).toMatch(/\nheartbeat\s+heartbeat\s+every 1s.*\nops\s+json\s+all after 2s/);
    await someChecks();
    expect(await run("grep", ["-rlF", SECRET, site.root, "-D", "skip"])).toMatchObject({
      code: 1,
      stdout: "",
    });
  });

  it("refuses bad input without quoting a URL", async () => {
    const url = `${base}/${SECRET}`;
    const refusals = [
      [["add", url, "--name=ops"], /the name is taken/],
      [["add", `ftp://127.0.0.1/${SECRET}`], /url: must be an http/],
      [["add", url, "--after=0"], /from 1 s to 24 h/],
      [["add", url, "--every=1s"], /--every does not apply/],
      [["rm", url], /name of the receiver is not valid/],
      [["test", "other"], /no receiver other/],
    ] as const;
    for (const [args, message] of refusals) {
      const { code, stderr } = await machines[0].flotilla("alert", ...args);
      expect(code).not.toBe(0);
      expect(stderr).toMatch(message);
      expect(stderr).not.toContain(SECRET);
    }
  });

  it("reports a receiver that refuses, delivers later, and exports the finding", async () => {
    const [n1, , n3] = machines;
    status = 503;
    await n1.api.put("bad.service", FAILING);
    expect((await doctorNames(n1.api, "alert-failing")).what).toContain("status 503");
    expect((await n1.flotilla("alert", "test", "ops")).stderr).toContain("status 503");
    status = 200;
    await arrival("firing", "unit-failed:bad.service");
    await doctorClears(n1.api, "alert-failing");
    const metrics = await (await fetchOverSocket(`${n3.data}/api.sock`, "/metrics", {})).text();
    expect(metrics).toMatch(/^flotilla_finding\{id="unit-failed:bad.service",.*cause=""\} 1$/m);
    expect(metrics).toMatch(/^flotilla_findings\{severity="error"\} [1-9]/m);
  });

  it("continues on another manager when the sender dies, without repeating an alert", async () => {
    const [n1, n2] = machines;
    expect(sent("firing", "unit-failed:bad.service")).toMatchObject([{ machine: "n1" }]);
    await n1.api.put("local.service", {
      ...FAILING,
      content: `${FAILING.content}[X-Fleet]\nMachineID=${n2.id}\n`,
    });
    await waitFor("the delivery to be recorded", async () =>
      (await n2.api.alerts.list())[1].firing.includes("unit-failed:local.service"),
    );
    await n1.daemon.kill();
    await arrival("firing", "store-member-down:n1");
    await someChecks();
    expect(sent("firing", "unit-failed:local.service")).toHaveLength(1);
    await n2.api.destroy("local.service");
    expect((await arrival("resolved", "unit-failed:local.service")).machine).toBe("n2");
  });

  it("reports a lost quorum once, also after a restart without one, and its return", async () => {
    const [, n2, n3] = machines;
    const id = "store-no-quorum:n3";
    await Promise.all([n2.daemon.kill(), n3.daemon.kill()]);
    const before = heartbeats;
    n3.start();
    expect((await arrival("firing", id)).firing[0].what).toContain("no answer from n1, n2");
    expect(heartbeats).toBeLessThanOrEqual(before + 1);
    await n3.stop();
    n3.start();
    n2.start();
    await arrival("resolved", id);
    await someChecks();
    expect(sent("firing", id)).toHaveLength(1);
    expect(sent("firing", "store-member-down:n1")).toHaveLength(1);
  });

  it("removes a receiver", async () => {
    const n2 = machines[1];
    await n2.ok("alert", "rm", "ops");
    expect((await n2.api.alerts.list()).map(({ name }) => name)).toEqual(["heartbeat"]);
    await waitFor("its saved copy to go", () => !existsSync(`${n2.data}/alerts.json`));
  });
});
