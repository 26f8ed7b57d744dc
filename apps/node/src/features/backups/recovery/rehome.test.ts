import { withPodContainers } from "@flotilla/units/internal";
import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { unitHash } from "../../../state/units/unit-hash.js";
import { PodController } from "../../pods/controller.js";
import { Binder } from "../../volumes/controller/binder.js";
import { listItems } from "../items.js";
import { editRecords } from "./rehome.js";

const [UNIT, POD] = ["app.service", "site-pod.service"];
const log = pino({ enabled: false });
const ADDRESSES = { keyFingerprint: "", ip: "", api: "", peerUrl: "", clientUrl: "" };
const UPLOAD = "Volume=%C/flotilla-compose/%n.www-abcdef/content:/www";

async function addPod(cluster, lines) {
  const member = `[Container]\nImage=localhost/a\nPod=site.pod\n${lines}\n`;
  const content = withPodContainers("[Pod]\n", [{ file: "app.container", content: member }]);
  await cluster.put("unit", POD, { content, hash: unitHash(content) });
  await cluster.put("desired", POD, { state: "launched" });
  await new PodController({ ...cluster, log }).run(0);
  for (const unit of [POD, UNIT])
    await cluster.put("schedule", unit, { machine: "m2", reason: "" });
}

/** Restores a unit that is placed on m2 and has no home record, and runs the new leader's binder. */
async function restore({
  lines = "",
  policy = "",
  volumes = [],
  hasWritten = false,
  isInPod = false,
}) {
  const cluster = await startBackupState();
  const record = cluster.value("machine", "m1");
  await cluster.put("member", "m2", { name: "m2", role: "manager", joinedAt: 0, ...ADDRESSES });
  if (isInPod) await addPod(cluster, lines);
  else await cluster.unit("app", lines, policy);
  for (const [index, fields] of volumes.entries()) {
    const owner = { unit: UNIT, destination: `/data${index}` };
    await cluster.put("volumeCopy", `anon-${index}@${"0".repeat(16)}/m2`, { ...owner, ...fields });
  }
  if (hasWritten) await cluster.put("writtenUpload", `${UNIT}.www-abcdef/m2`, { unit: UNIT });

  const items = listItems(cluster);
  const saved = items.filter(({ name }) => name !== "/srv/lost");
  await editRecords(cluster.store, {
    machine: { id: "new", name: "new", directoryId: "d" },
    manifest: { keyPrefix: "/flotilla/", items },
    copies: new Map(saved.map(({ key }) => [key, { id: "f".repeat(16) }])),
    images: [],
  });
  await cluster.put("machine", "new", { ...record, id: "new", name: "new" });
  await new Binder({ ...cluster, log }).run(0);

  const { actions } = cluster.planner.current().plan();
  return {
    home: (cluster.value("sticky", UNIT) ?? cluster.value("sticky", POD))?.machine,
    placed: actions.find(({ type }) => type === "schedule")?.machine,
    state: cluster.value("desired", UNIT).state,
  };
}

describe("a restored unit without a recorded home", () => {
  it.each([
    ["an empty anonymous volume", { volumes: [{ empty: true }] }],
    ["an empty and a restored anonymous volume", { volumes: [{ empty: true }, {}] }],
    ["a restored path", { lines: "Volume=/srv/saved:/a" }],
    ["a written upload", { lines: UPLOAD, hasWritten: true }],
    ["a pod and an empty anonymous volume", { isInPod: true, volumes: [{ empty: true }] }],
    ["a pod and a restored path", { isInPod: true, lines: "Volume=/srv/saved:/a" }],
  ])("starts on the new machine with %s", async (_, given) => {
    expect(await restore(given)).toEqual({ home: "new", placed: "new", state: "launched" });
  });

  it.each([
    ["no data", {}],
    ["Sticky=no", { policy: "Sticky=no", volumes: [{ empty: true }] }],
  ])("gets no home with %s", async (_, given) => {
    expect(await restore(given)).toEqual({ placed: "new", state: "launched" });
  });

  it("is unloaded without a home if its path was not restored", async () => {
    expect(await restore({ lines: "Volume=/srv/lost:/a" })).toEqual({ state: "inactive" });
  });
});
