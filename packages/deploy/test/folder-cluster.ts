import { statSync } from "node:fs";
import { volumesOf } from "../src/folder/compiler/groups.js";
import { folderNameOf } from "../src/folder/compiler/listing.js";
import { asDeployed } from "../src/folder/plan/deployed.js";
import { prepareFolder } from "../src/folder/plan/prepare.js";
import { contextOf, errorText } from "./context.js";

/** A cluster of one machine in memory, which takes a folder's units as they are prepared. */
export function folderCluster({ isLocal = false } = {}) {
  const state = { units: [], volumes: [], configs: new Set<string>(), startedAt: 0 };
  const mounted = (unit) => volumesOf(asDeployed(unit).draft);
  const { context, printed } = contextOf({
    hasLocalSocket: isLocal,
    cluster: async () => ({ machine: "m1" }),
    machines: async () => [{ id: "m1", name: "n1" }],
    units: async () => state.units,
    findUnit: async (name) => state.units.find((unit) => unit.name === name),
    status: async () => [{ machine: "m1", active: "active", changedAt: state.startedAt }],
    projects: { list: async () => [] },
    secrets: {
      list: async () => [...state.configs].map((name) => ({ name, units: [] })),
      readConfig: async () => Buffer.from("key"),
      set: async (_, name) => void state.configs.add(name),
      remove: async (_, name) => void state.configs.delete(name),
    },
    volumes: {
      list: async () =>
        state.volumes.map((volume) => {
          const users = state.units.filter((unit) => mounted(unit).includes(volume.name));
          return { state: "ready", machine: "m1", units: users.map(({ name }) => name), ...volume };
        }),
      async identify({ path }) {
        const { dev, ino } = statSync(path, { bigint: true });
        return { identity: `${dev}:${ino}` };
      },
    },
  });

  function destroy(directory: string): void {
    state.units = state.units.filter(({ folder }) => folder !== folderNameOf(directory));
  }

  /** Returns the names of the units that it has changed. A refusal has the whole printed text. */
  async function deploy(directory: string, replace = true): Promise<string[]> {
    printed.length = 0;
    const { units, provide } = await prepareFolder(context, directory, { replace }).catch(
      (error) => {
        throw new Error(errorText(error));
      },
    );
    using _files = await provide();
    destroy(directory);
    for (const { name, content, desired } of units) {
      const unit = { name, content, desired, folder: folderNameOf(directory), target: "m1" };
      state.units.push(unit);
      const isNew = (volume) => !state.volumes.some((other) => other.name === volume);
      state.volumes.push(
        ...mounted(unit)
          .filter(isNew)
          .map((volume) => ({ name: volume })),
      );
    }
    return units.filter(({ known, isEdited }) => isEdited || !known).map(({ name }) => name);
  }

  /** Adds a unit as another command or release has left it. */
  function put(name: string, content: string, more = {}): void {
    state.units.push({ name, content, desired: "launched", target: "m1", ...more });
  }

  const textOf = (name: string): string => state.units.find((unit) => unit.name === name).content;
  return { state, deploy, destroy, put, textOf, output: () => printed.join("\n") };
}
