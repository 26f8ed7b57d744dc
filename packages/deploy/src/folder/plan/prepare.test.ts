import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { container, folderWith, service } from "../../../test/folder.js";
import { prepareFolder, type WantedUnit } from "./prepare.js";

const ENABLED = "[Install]\nWantedBy=default.target";

/** Prepares a folder for a cluster that has these units. `plan` has each unit's state and leader. */
async function prepare(files: Record<string, string>, deployed: readonly WantedUnit[] = []) {
  const stored = deployed.map((unit) => ({ ...unit, folder: "shop" }));
  const { context, printed } = contextOf({
    units: async () => stored,
    findUnit: async (name: string) => stored.find((unit) => unit.name === name),
    projects: { list: async () => [] },
    secrets: { list: async () => [] },
    volumes: { list: async () => [] },
  });
  const { units } = await prepareFolder(context, folderWith(files));
  const plan = units.map(({ name, desired, content }) =>
    [name, desired, ...(content.match(/(?<=^MachineOf=).*/gm) ?? [])].join(" "),
  );
  return { units, plan, printed };
}

it("starts what is enabled with what it wants, in order, and leaves unrelated units apart", async () => {
  const { plan } = await prepare({
    "all.target": `[Unit]\n${ENABLED}\n`,
    "app.service": service("[Unit]\nWants=db.service\n[Install]\nRequiredBy=all.target"),
    "db.service": service("[Unit]\nBefore=app.service"),
    "manual.service": service(),
    "other.service": service(),
    "multi-user.target.wants/other.service": "",
  });
  expect(plan).toEqual([
    "db.service launched all.target",
    "app.service launched all.target",
    "all.target launched",
    "manual.service loaded",
    "other.service launched",
  ]);
});

it("ties a group to its unit with data, and keeps that leader when another joins", async () => {
  const files = {
    "all.target": `[Unit]\nWants=db.service\n${ENABLED}\n`,
    "db.container": container("Volume=db:/data"),
  };
  const first = await prepare(files);
  expect(first.plan).toEqual(["db.service launched", "all.target launched db.service"]);

  const backup = container("Volume=db:/data:ro");
  const { units, plan } = await prepare({ ...files, "backup.container": backup }, first.units);
  expect(plan).toContain("backup.service loaded db.service");
  expect(units.filter(({ isEdited }) => isEdited)).toEqual([]);
});

it.each([
  ["a manual job", "Type=oneshot\n[Unit]\nAfter=web.service", ENABLED],
  ["a required job", "Type=oneshot", `[Unit]\nRequires=aid.service\n${ENABLED}`],
  ["an optional service", "[Unit]\nAfter=web.service", ENABLED],
])("lets a service lead instead of %s, whatever their names", async (_, aid, web) => {
  const { plan } = await prepare({ "aid.service": service(aid), "web.service": service(web) });
  expect(plan.toSorted()).toEqual(["aid.service loaded web.service", "web.service launched"]);
});

it("lets a service that its socket starts lead instead of a job", async () => {
  const { plan } = await prepare({
    "aid.service": service("Type=oneshot\n[Unit]\nAfter=web.service"),
    "web.service": service(),
    "web.socket": `[Socket]\nListenStream=8080\n${ENABLED}\n`,
  });
  expect(plan).toContain("aid.service loaded web.service");
});

it("keeps a job that leads its group already", async () => {
  const web = service(`[Unit]\nBefore=aid.service\n${ENABLED}`);
  const pinned = service("Type=oneshot\n[X-Flotilla]\nSticky=yes");
  const first = await prepare({ "aid.service": pinned, "web.service": web });
  expect(first.plan).toContain("web.service launched aid.service");

  const next = { "aid.service": service("Type=oneshot"), "web.service": web };
  expect((await prepare(next, first.units)).plan).toContain("web.service launched aid.service");
});

it("keeps a group's leader although the user's own MachineOf= names another unit", async () => {
  const files = {
    "aid.service": service("Type=oneshot"),
    "web.service": service(`[Unit]\nRequires=aid.service\n${ENABLED}`),
    "sidekick.service": service(`[X-Fleet]\nMachineOf=web.service\n${ENABLED}`),
  };
  const pinned = service("Type=oneshot\n[X-Flotilla]\nSticky=yes");
  const first = await prepare({ ...files, "aid.service": pinned });
  expect(first.plan).toContain("web.service launched aid.service");

  expect((await prepare(files, first.units)).plan).toEqual(first.plan);
});

it("updates the unit that pulls in an edited job, so that the job runs", async () => {
  const files = {
    "all.target": "[Unit]\nWants=app.service\n",
    "app.service": service("[Unit]\nRequires=seed.service"),
    "seed.service": service("Type=oneshot\n[Unit]\nWants=schema.service"),
    "schema.service": service("Type=oneshot"),
  };
  const first = await prepare(files);
  const next = { ...files, "schema.service": service("Type=oneshot\nNice=1") };
  const edited = (await prepare(next, first.units)).units.filter(({ isEdited }) => isEdited);
  expect(edited.map(({ name }) => name)).toEqual(["app.service", "schema.service"]);
});

it("leaves jobs and handlers to their triggers if nothing is enabled", async () => {
  const { plan } = await prepare({
    "dump.timer": "[Timer]\nOnCalendar=daily\n",
    "dump.service": service("Type=oneshot\n[Unit]\nOnFailure=mail@%N.service"),
    "mail@.service": service(`Type=oneshot\n${ENABLED}`),
    "web.socket": "[Socket]\nListenStream=80\n",
    "web.service": service("[Unit]\nRequires=web.socket"),
  });
  expect(plan.sort()).toEqual([
    "dump.service loaded mail@dump.service",
    "dump.timer launched",
    "mail@.service inactive",
    "mail@dump.service loaded",
    "web.service loaded",
    "web.socket launched",
  ]);
});

it("keeps conflicting instances apart, and warns of the line that this cuts", async () => {
  const { plan, printed } = await prepare({
    "all.target": "[Unit]\nWants=web@1.service web@2.service\n",
    "web@.service": service("[Unit]\nPartOf=all.target\n[X-Fleet]\nConflicts=web@*"),
  });
  expect(plan).toContain("web@1.service launched all.target");
  expect(plan).toContain("web@2.service launched");
  expect(printed.join()).toMatch(/web@.service:4:\d+: warning: PartOf=all.target .*web@2/);
});
