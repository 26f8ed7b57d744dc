import { startStore } from "@flotilla/kv";
import { onTestFinished } from "vitest";
import { CONSTRAINTS, FEATURE_KINDS } from "../../src/daemon/features.js";
import { Catalog } from "../../src/features/images/catalog.js";
import { CatalogWriter } from "../../src/features/images/catalog-writer.js";
import { registryKeys } from "../../src/state/keys.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";

/** A digest that consists of one repeated digit. */
export const digestOf = (digit: string): string => `sha256:${digit.repeat(64)}`;

/** A real store and view with amd64 machines that can run containers. The first is this machine. */
export async function startImageState(...machines: string[]) {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const keys = registryKeys("/flotilla/", FEATURE_KINDS);
  const view = new ClusterView({ store, keys, constraints: CONSTRAINTS });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  async function put(kind: Parameters<typeof keys.of>[0], name: string, record: object) {
    await view.reaches((await store.put(keys.of(kind, name), JSON.stringify(record))).revision);
  }
  for (const id of machines) {
    const identity = { id, name: id, directoryId: id, bootId: id, ip: "", api: "", version: "" };
    const abilities = {
      architecture: "amd64",
      capabilities: ["images", "containers", "in-place-changes"],
    };
    await put("machine", id, { ...identity, ...abilities, metadata: {}, schedulable: true });
  }
  const machineId = machines[0] ?? "";
  const catalog = new Catalog(view, machineId);
  const writer = new CatalogWriter({ store, keys, view, catalog });
  return { store, keys, view, models: new UnitModels(), machineId, catalog, writer, put };
}
