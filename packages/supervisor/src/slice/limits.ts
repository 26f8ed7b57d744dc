import type { ResourceControl } from "@flotilla/units";
import type { ResourceLimits, SandboxSpec, SliceSpec } from "../runtime.js";
import { addressesOf } from "./addresses.js";
import { bindsOf } from "./binds.js";
import { devicesOf } from "./devices.js";

/** A slice that contains a unit, with its configured limits. */
export interface SliceControl extends ResourceControl {
  readonly id: string;
}

/** The limits that come from a single unit's file. */
type OwnLimit = Exclude<keyof ResourceLimits, "addresses">;

/** The controller of each limit, by its name in DisableControllers=. */
const LIMITS: Readonly<Record<OwnLimit, string>> = {
  cpuQuotaPercent: "cpu",
  cpuQuotaPeriodMs: "cpu",
  cpuWeight: "cpu",
  allowedCpus: "cpuset",
  allowedMemoryNodes: "cpuset",
  memoryMinBytes: "memory",
  memoryLowBytes: "memory",
  memoryHighBytes: "memory",
  memoryMaxBytes: "memory",
  memorySwapMaxBytes: "memory",
  tasksMax: "pids",
  ioWeight: "io",
  ioDevices: "io",
  devices: "bpf-devices",
  binds: "bpf-socket-bind",
};

/** The limits of a unit and of the slices that it is in, outermost first. `contained`: it runs in a container. */
export function limitsIn(
  slices: readonly SliceControl[],
  unit: ResourceControl,
  contained: boolean,
): ResourceLimits & { readonly slices?: readonly SliceSpec[] } {
  const around = slices.map((slice, index) => ({
    id: slice.id,
    // A slice's limits must be the same whichever of its units starts last.
    ...limitsOf(slice, slices.slice(0, index), true),
  }));
  // As in systemd, slices get no address filter, or their units could not allow what they deny.
  const addresses = addressesOf([...slices, unit]);
  return {
    ...limitsOf(unit, slices, contained),
    ...(addresses !== undefined && { addresses }),
    ...(around.length > 0 && { slices: around }),
  };
}

/** The cgroup v2 names of the controllers in Delegate=. v1-only controllers are omitted. */
const CONTROLLERS: Readonly<Record<string, string>> = {
  cpu: "cpu",
  cpuacct: "cpu",
  cpuset: "cpuset",
  io: "io",
  blkio: "io",
  memory: "memory",
  pids: "pids",
};

/** Translates Delegate= into the cgroup controllers to delegate to the sandbox. */
export function delegated({ delegate }: ResourceControl): Pick<SandboxSpec, "delegated"> {
  if (delegate === undefined) return {};
  return { delegated: [...new Set(delegate.flatMap((name) => CONTROLLERS[name] ?? []))] };
}

/** Returns the limits. Unset memory protection comes from the innermost slice with a default. */
function limitsOf(
  control: ResourceControl,
  around: readonly SliceControl[],
  holdsContainers: boolean,
): ResourceLimits {
  const inherited = (name: "defaultMemoryMinBytes" | "defaultMemoryLowBytes") =>
    around.findLast((slice) => slice[name] !== undefined)?.[name];
  const all = {
    memoryMinBytes: inherited("defaultMemoryMinBytes"),
    memoryLowBytes: inherited("defaultMemoryLowBytes"),
    ...control,
    devices: devicesOf(control, holdsContainers),
    binds: bindsOf(control),
  };
  const disabled = new Set([...around, control].flatMap((one) => one.disableControllers ?? []));
  const set = Object.entries(LIMITS).filter(([, controller]) => !disabled.has(controller));
  return Object.fromEntries(
    set.flatMap(([name]) => {
      const value = all[name as OwnLimit];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}
