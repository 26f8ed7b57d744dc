import type {
  PreparationHook,
  PreparationRequest,
  Prepared,
  PreparedDevices,
} from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { CdiFiles, Edits } from "./cdi-files.js";

/** Gives a container the nodes, libraries, variables and hooks of its CDI devices. */
export class DeviceHook implements PreparationHook {
  readonly name: string = "devices";
  /** The devices of each unit that was prepared or adopted, and not yet released. */
  readonly inUse: Map<string, readonly string[]> = new Map();
  readonly #files: CdiFiles;

  constructor(files: CdiFiles) {
    this.#files = files;
  }

  applies({ container }: UnitModel): boolean {
    return container?.cdiDevices !== undefined;
  }

  async prepare({ name, model, filesOnly }: PreparationRequest): Promise<Prepared | undefined> {
    if (filesOnly) return undefined;
    const wanted = model.container?.cdiDevices ?? [];
    const edits = await this.#editsOf(wanted);
    this.inUse.set(name, wanted);
    return applied(edits);
  }

  /** Throws NodeError if this machine lacks one of a unit's devices. */
  async prepareAhead({ model }: PreparationRequest): Promise<void> {
    if (this.applies(model)) await this.#editsOf(model.container?.cdiDevices ?? []);
  }

  async #editsOf(wanted: readonly string[]): Promise<Edits[]> {
    const { devices, problems } = await this.#files.read();
    const missing = wanted.find((device) => !devices.has(device));
    if (missing !== undefined) {
      throw new NodeError("failed", `no CDI file of this machine has the device ${missing}`, {
        hint: problems[0] ?? "run nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml there",
      });
    }
    return [...new Set(wanted.flatMap((device) => devices.get(device) ?? []))];
  }

  /** The running container has its devices already. */
  async adopt({ name, model }: PreparationRequest): Promise<undefined> {
    this.inUse.set(name, model.container?.cdiDevices ?? []);
  }

  async release(name: string): Promise<void> {
    this.inUse.delete(name);
  }
}

/** Merges edits in order. Of several for one path or variable, the last applies. */
function applied(all: readonly Edits[]): Prepared {
  const byPath = <T extends { readonly path: string }>(items: readonly T[]): T[] => [
    ...new Map(items.map((item) => [item.path, item])).values(),
  ];
  const nodes = all
    .flatMap(({ deviceNodes }) => deviceNodes)
    .map(({ path, hostPath, permissions }) => ({
      source: hostPath || path,
      path,
      readOnly: !(permissions || "rwm").includes("w"),
    }));
  const hooks = all
    .flatMap((edits) => edits.hooks)
    // Nothing calls the container runtime after a container has exited.
    .flatMap(({ hookName: stage, args, ...hook }) =>
      stage === "poststop" ? [] : { ...hook, stage, args: args.length > 0 ? args : [hook.path] },
    );
  const variables = all.flatMap(({ env }) => env).map((entry) => entry.split(/=(.*)/s, 2));
  return {
    environment: Object.fromEntries(variables),
    devices: {
      nodes: byPath(nodes),
      mounts: byPath(all.flatMap(({ mounts }) => mounts).map(mountOf)),
      hooks,
      // The specification says to ignore the root group.
      groups: [...new Set(all.flatMap(({ additionalGids }) => additionalGids))].filter(Boolean),
    },
  };
}

function mountOf(mount: Edits["mounts"][number]): PreparedDevices["mounts"][number] {
  const { hostPath: source, containerPath: path, type, options } = mount;
  if (type === "tmpfs") return { kind: "tmpfs", path, options };
  return { kind: "bind", source, path, readOnly: options.includes("ro") };
}
