import { Ownership } from "../../src/features/projects/ownership.js";
import { ClusterPlanner } from "../../src/state/placement/cluster-planner.js";
import { unitHash } from "../../src/state/writes/registry.js";
import { startImageState } from "./image-state.js";

const ID = "0123456789abcdef";
export const NOW = Date.UTC(2030, 0, 1, 12);
export const SETTINGS = {
  repository: "/r",
  repositoryId: "r",
  credentials: "1",
  lineage: "l",
  keep: { last: 1 },
  schedule: "00:00 UTC",
  verifySchedule: "never",
  since: NOW,
};

/** A real store with the machines m1, m2 and m3, which can make backups. Units are on m2 by default. */
export async function startBackupState() {
  const state = await startImageState("m1", "m2", "m3");
  const { view, models, store, keys, put } = state;
  for (const [id, { value }] of [...view.machines]) {
    const capabilities = [...value.capabilities, "volumes", "backups", "data-map"];
    await put("machine", id, { ...value, capabilities });
  }
  async function unit(name, lines, policy = "", machine = "m2") {
    const content = `[Container]\nImage=localhost/a\n${lines}\n[X-Flotilla]\n${policy}\n`;
    await put("unit", `${name}.service`, { content, hash: unitHash(content) });
    await put("desired", `${name}.service`, { state: "launched" });
    await put("schedule", `${name}.service`, { machine, reason: "" });
    for (const [, volume] of lines.matchAll(/^Volume=(\w+):/gm)) {
      await put("volume", volume, { machine, machineName: machine, id: ID });
      await put("volumeCopy", `${volume}@${ID}/${machine}`, {});
    }
  }
  return {
    ...state,
    planner: new ClusterPlanner(view, models),
    projects: { ownership: new Ownership(state) },
    unit,
    value: (kind, name) => view.records[kind].get(name)?.value,
    remove: async (kind, name) => view.reaches((await store.delete(keys.of(kind, name))).revision),
  };
}
