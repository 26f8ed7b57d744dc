import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, createClient } from "@flotilla/client";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { untilFinished } from "../support.js";

async function timesOf(api: Client, unit: string): Promise<(number | undefined)[]> {
  const times = [];
  for await (const event of api.events({ unit, back: 10_000, follow: false })) {
    if (event.type !== "ready") times.push(event.time);
  }
  return times;
}

it("keeps the audit trail and the times of events when machines are lost", async () => {
  const site = untilFinished(new Site());
  const [n1, n2, n3, worker] = await Promise.all(
    ["n1", "n2", "n3", "w1"].map((n) => site.local(n)),
  );
  const joinToken = await n1.init();
  await n2.join(joinToken);
  await n3.join(joinToken);
  await worker.join((await n1.api.membership.createJoinToken({ role: "worker" })).token);
  await n1.sees("voter up", "voter up", "voter up", "worker up");

  const { token } = await n1.api.createToken({ name: "ci", role: "deploy" });
  const tls = { ca: readFileSync(worker.tls.caFile) };
  const ci = createClient({ endpoints: [worker.addresses.api], token, tls });
  await waitFor("the worker to know the token", () => ci.units());
  const content = `[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nMachineID=${worker.id}\n`;
  await ci.put("app.service", { content, desired: "launched" });
  await n1.pidsOf("app.service", 1);
  await expect(ci.tokens()).rejects.toMatchObject({ status: 403 });
  await worker.ok("exec", "app.service", "--", "echo", "hunter2");
  await n1.ok("kv", "save", join(n1.home, "store.db"));

  const lines = async (api: Client) =>
    (await api.audit()).map(
      ({ caller, action, target, details, outcome }) =>
        `${caller}: ${[action, target, details, outcome].filter(Boolean).join(" ")}`,
    );
  const expected = [
    expect.stringMatching(/^anonymous: join w1 addresses\.ip=127\.0\.0\.1 .*ok$/),
    "the unix socket: tokens create ci role=deploy ok",
    'token "ci": units set app.service desired=launched ok',
    'token "ci": tokens get refused',
    "the unix socket: exec app.service program=echo ok",
    'certificate "admin": store snapshot ok',
  ];
  await expect
    .poll(() => lines(n2.api), { timeout: 60_000 })
    .toEqual(expect.arrayContaining(expected));
  // A worker forwards the request, and only the manager records it.
  expect((await lines(n2.api)).filter((line) => line.includes("units set"))).toHaveLength(1);
  const times = await waitFor("the managers to agree on the times", async () => {
    const all = await Promise.all([n1, n2, n3].map(({ api }) => timesOf(api, "app.service")));
    expect(all).toEqual([all[0], all[0], all[0]]);
    return all[0];
  });
  expect(times.length).toBeGreaterThan(2);
  expect(times).not.toContain(undefined);
  await expect.poll(() => timesOf(worker.api, "app.service")).toEqual(times);

  await n1.daemon!.kill();
  await n2.stop();
  expect(await lines(n3.api), "without a quorum").toEqual(expect.arrayContaining(expected));
  n2.start();
  await waitFor("the trail", async () => {
    expect(await lines(n2.api)).toEqual(expect.arrayContaining(expected));
    return true;
  });
  expect((await timesOf(n2.api, "app.service")).slice(0, times.length)).toEqual(times);
  const table = await n3.ok("audit", "--caller", "ci", "--since", "1h");
  expect(table).toMatch(/^TIME\s+CALLER\s+PROJECT\s+ACTION\s+TARGET\s+OUTCOME\s+DETAILS\n/);
  expect(table).toMatch(/token "ci"\s+-\s+tokens get\s+-\s+refused/);
  expect(table).not.toContain("unix socket");
  expect(await n3.ok("audit", "-o", "json")).not.toContain("hunter2");
});
