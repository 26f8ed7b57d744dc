import { createClient, type Explanation } from "@flotilla/client";
import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { serve } from "../../../../test/support/serve.js";
import { sendJson } from "../../../api/http-errors.js";
import { Router, readJson } from "../../../api/router.js";
import { FEATURE_KINDS } from "../../../daemon/features.js";
import { NodeError } from "../../../errors.js";
import { registryKeys } from "../../../state/keys.js";
import { encodeRecord } from "../../../state/records.js";
import { UnitModels } from "../../../state/units/unit-models.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { Confinement } from "../confinement/index.js";
import { Ownership } from "../ownership.js";
import { ProjectWriter } from "../project-writer.js";
import { projectGate } from "./index.js";

const CALLER = { kind: "user", name: "ci", role: "deploy", project: "shop" } as const;
const OWNERS = {
  "unit/shop-web": "shop",
  "unit/shop-a-web": "shop-a",
  "unit/bank-web": "bank",
  "secret/shop_key": "shop",
};
const NAMES = "shop-web@1.service, shop-a-web@1.service, bank-web.service and cron.timer";
const OTHER = "a container outside the project";
const CONCEALED = `shop-web@1.service, ${OTHER}, ${OTHER} and ${OTHER}`;

/** Serves the routes to a caller that is limited to the project shop. */
async function limitedClient(router: Router, { hasGate = true, folderUnit = "" } = {}) {
  const keys = registryKeys("/flotilla/", FEATURE_KINDS);
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  for (const [id, project] of Object.entries(OWNERS)) {
    await store.put(keys.of("owner", id), encodeRecord("owner", { project }));
  }
  if (folderUnit) {
    const content = "[Container]\nImage=app\n[X-Folder]\nName=shop\n";
    await store.put(
      keys.of("unit", folderUnit),
      encodeRecord("unit", { content, hash: "0".repeat(40) }),
    );
  }
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.records.owner.size).toBe(4);
  const parts = { store, keys, view, models: new UnitModels() };
  const ownership = new Ownership(parts);
  const confinement = new Confinement({ ...parts, ownership });
  const writer = new ProjectWriter({ ...parts, ownership });
  if (folderUnit) await writer.create(["shop"]);
  if (hasGate) router.limit(projectGate({ ...parts, ownership, confinement, writer }));
  const api = await serve(router, { authenticator: { check: () => CALLER } });
  return createClient({ endpoints: [api.url] });
}

it("refuses a limited caller on a router without rules", async () => {
  const router = new Router().on("GET /flotilla/v1/units", (call) =>
    sendJson(call.response, 200, []),
  );
  const client = await limitedClient(router, { hasGate: false });
  await expect(client.units()).rejects.toMatchObject({ status: 403 });
});

it("refuses a limited caller whose project is a folder with units of other names", async () => {
  const router = new Router().on("GET /flotilla/v1/units", (call) =>
    sendJson(call.response, 200, []),
  );
  const open = await limitedClient(router, { folderUnit: "shop-db.service" });
  expect(await open.units()).toEqual([]);
  const client = await limitedClient(router, { folderUnit: "db.service" });
  await expect(client.units()).rejects.toMatchObject({ status: 403 });
});

it("lists only the runs of the project's own jobs", async () => {
  const jobs = ["bank-web@1.service", "shop-a-web@1.service", "shop-web@1.service"];
  const router = new Router().on("GET /flotilla/v1/runs", ({ response }) =>
    sendJson(
      response,
      200,
      jobs.map((unit) => ({ unit, runs: [] })),
    ),
  );
  const client = await limitedClient(router);
  expect(await client.runs()).toEqual([{ unit: "shop-web@1.service", runs: [] }]);
});

it("conceals the units of others in the scheduler's reasons and in errors", async () => {
  const router = new Router()
    .on("GET /flotilla/v1/units/:name/explain", ({ response }) => {
      const machines = [{ machine: "m", fits: false, reasons: [NAMES], load: 0 }];
      const explanation: Explanation = { unit: "", global: false, reason: NAMES, machines };
      sendJson(response, 200, explanation);
    })
    .on("PUT /flotilla/v1/units/:name", async ({ request }) => {
      await readJson(request);
      throw new NodeError("unit-differs", NAMES, { hint: NAMES, diagnostics: [NAMES] });
    });
  const client = await limitedClient(router);
  expect(await client.explain("shop-web@1.service")).toMatchObject({
    reason: CONCEALED,
    machines: [{ reasons: [CONCEALED] }],
  });
  await expect(client.put("shop-web@1.service", { desired: "inactive" })).rejects.toMatchObject({
    message: CONCEALED,
    hint: CONCEALED,
    details: [CONCEALED],
  });
  const named = { content: "[Unit]\nAfter=cron.timer\n", desired: "inactive" } as const;
  await expect(client.put("shop-web@1.service", named)).rejects.toThrow(`${OTHER} and cron.timer`);
});

it("answers that a unit which the project has yet to create has no rollout", async () => {
  const router = new Router().on("GET /flotilla/v1/rollouts/:name", () => {
    throw new Error("the handler was reached");
  });
  const client = await limitedClient(router);
  const codes = ["shop-new", "shop-a-web", "bank-web"].map((name) =>
    client.rollout(`${name}@.service`).catch(({ code }) => code),
  );
  expect(await Promise.all(codes)).toEqual(["not-found", "not-found", "not-allowed"]);
});

it("answers alike for a unit that does not exist and for one of another project", async () => {
  const router = new Router().on("GET /flotilla/v1/units/:name", () => {
    throw new Error("the handler was reached");
  });
  const client = await limitedClient(router);
  const codes = ["shop-a-web", "shop-absent", "bank-web", "bank-absent"].map((name) =>
    client.unit(`${name}.service`).catch(({ code }) => code),
  );
  expect(await Promise.all(codes)).toEqual([
    ...["unknown-unit", "unknown-unit"],
    ...["not-allowed", "not-allowed"],
  ]);
});

it("shows a project its findings behind any number of others, and says which need an admin", async () => {
  const finding = (where, hint, more = {}) => ({
    code: "c",
    id: where,
    where,
    what: "",
    hint,
    ...more,
  });
  const findings = [
    ...Array.from({ length: 20 }, (_, i) => finding(`bank-web@${i}.service`, "")),
    finding("shop-web@1.service", "flotilla volume move a n2", { cause: "bank-web@1.service" }),
    finding("shop-web@2.service", "flotilla status", { cause: "shop-web@1.service" }),
  ];
  const router = new Router().on("GET /flotilla/v1/doctor", ({ response }) =>
    sendJson(response, 200, { findings, machinesChecked: 1 }),
  );
  const shown = (await (await limitedClient(router)).doctor()).findings;
  expect(shown.map(({ hint, cause }) => [hint, cause])).toEqual([
    ["ask an admin: flotilla volume move a n2", undefined],
    ["flotilla status", "shop-web@1.service"],
  ]);
});
