import { ClientError } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { planText } from "../../projects/up/plan-text.js";
import { rollback } from "./rollback.js";

const NOTHING = { instances: [], add: [], start: [], remove: [], replace: [] };
const PLAN = {
  restores: 2,
  services: [{ ...NOTHING, service: "db", action: "update", changed: ["VolumePolicy"] }],
  containers: [{ name: "db-1", action: "replace" }],
  protection: [{ data: "shop_data", setting: "standby", action: "remove" }],
  warnings: ["warning: volume shop_data loses its standby, and will not fail over"],
};
const ROWS = `  standby  shop_data  removed, with its copy on a second machine
  update   db         changed: x-flotilla of a volume
`;

/** Returns everything that a rollback prints if the cluster makes this plan. */
async function printed(plan, options, revisionFiles = async () => []): Promise<string> {
  const parts: string[] = [];
  const print = (text: string) => parts.push(text);
  const revision = plan.services.length > 0 ? 4 : undefined;
  const deployment = { revision, phase: "done", warnings: [], services: [], containers: [] };
  const deployments = {
    list: async () => [],
    plan: async () => plan,
    submit: async () => ({ deployment, plan }),
    follow: () => [deployment],
  };
  const output = { say: print, show: (_, format) => print(format()) };
  const api = {
    deployments,
    projects: { revisionFiles },
    dockerSocket: { plan: async () => [{ service: "db", access: "control", scope: "cluster" }] },
    machines: async () => [],
    units: async () => [],
    states: async () => [],
  };
  const context = {
    api,
    output,
    consent: new Consent(),
    note: (line) => print(`${line}\n`),
    warn: (line) => print(`${line}\n`),
  };
  const command = { optsWithGlobals: () => ({ projectName: "shop" }) };
  await rollback({ context, command, environment: {} }, [], options);
  return parts.join("");
}

it.each([{ detach: true }, { dryRun: true }, { dryRun: true, data: true }])(
  "prints the rows of an up, and the warnings, with %j",
  async (options) => {
    const local = { project: "shop", images: [], uploads: [], binds: [], orphans: [] };
    expect(planText({ ...PLAN, ...local }, [])).toBe(`Plan for project shop:\n${ROWS}`);
    const text = await printed(PLAN, options);
    expect(text).toContain(ROWS);
    expect(text).toContain(PLAN.warnings[0]);
  },
);

it.each([{ detach: true }, { dryRun: true }, { data: true, yes: true, detach: true }])(
  "announces the access that the revision has, with %j",
  async (options) => {
    const content = `[Container]
Image=db
Volume=/srv/db:/data
Volume=/var/run/docker.sock:/var/run/docker.sock
[X-Compose]
Project=shop
Service=db
`;
    const files = async () => [{ unit: "shop-db@.service", service: "db", content }];
    const text = await printed(PLAN, options, files);
    expect(text).toMatch(/mount +\/srv\/db +of the machine that runs db\n/);
    expect(text).toMatch(/socket +db +control: /);
  },
);

it("warns, and continues, if the cluster cannot give a revision's files", async () => {
  const missing = () => Promise.reject(new ClientError("not-found", "no such revision"));
  const text = await printed(PLAN, { detach: true }, missing);
  expect(text).toContain("warning: cannot list the host paths and Docker sockets that revision 2");
  expect(text).toContain(ROWS);
});

it("lists the containers in a dry run", async () => {
  expect(await printed(PLAN, { dryRun: true })).toContain("Containers:\n  replace  db-1\n");
});

it("says that a revision runs already only if no setting changes either", async () => {
  const same = { restores: 2, services: [], containers: [], warnings: [] };
  expect(await printed(same, { dryRun: true })).toBe("Project shop already runs revision 2.\n");
  const protection = [{ data: "d", setting: "backup", action: "change", changed: ["schedule"] }];
  expect(await printed({ ...same, protection }, { dryRun: true })).toBe(
    "Plan for restoring revision 2 of project shop:\n  backup   d  changed: schedule\n",
  );
});

it("reports a rollback that changes only a backup policy", async () => {
  const same = { restores: 2, services: [], containers: [], warnings: [] };
  expect(await printed(same, {})).toBe("Project shop already runs revision 2.\n");
  const protection = [{ data: "d", setting: "backup", action: "change", changed: ["schedule"] }];
  expect(await printed({ ...same, protection }, {})).toMatch(
    /schedule\nProject shop has the settings of revision 2 again.\n$/,
  );
});
