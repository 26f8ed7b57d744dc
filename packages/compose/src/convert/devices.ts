import { cdiCapability, isCdiName } from "@flotilla/units/internal";
import type { DeviceRequest } from "../model/deploy.js";
import type { KeyPath } from "../model/project.js";
import type { ServiceContext } from "./context.js";

/** The CDI kind for each `driver` of a request. */
const GPU_KINDS: ReadonlyMap<string, string> = new Map([
  ["", "nvidia.com/gpu"],
  ["nvidia", "nvidia.com/gpu"],
  ["amd", "amd.com/gpu"],
]);
/** Docker's driver for NVIDIA serves a request for any of these. */
const GPU_CAPABILITIES = "gpu nvidia compute compat32 graphics utility video display".split(" ");
const GPUS_MAX = 64;
const DEVICE_RULE = /^[abc] (?:\d{1,4}|\*):(?:\d{1,7}|\*) [rwm]{1,3}$/;

/** Converts the device nodes under `devices`. */
export function writeDeviceNodes({ service, unit }: ServiceContext): void {
  for (const [index, { source, target, permissions }] of (service.devices ?? []).entries()) {
    if (isCdiName(source)) continue;
    const text = [source, target || source, permissions || "rwm"].join(":");
    unit.words("Container.AddDevice", [text], ["devices", index]);
  }
}

/** Converts `device_cgroup_rules` and `cgroup`. */
export function writeCgroupOptions({ service, unit }: ServiceContext): void {
  for (const [index, rule] of (service.device_cgroup_rules ?? []).entries()) {
    const path = ["device_cgroup_rules", index];
    if (!DEVICE_RULE.test(rule)) {
      const hint = 'write the type, the numbers and the access, as in "c 188:* rmw"';
      unit.refuse(path, `${JSON.stringify(rule)} is not a device rule`, hint);
      continue;
    }
    unit.raw("X-Compose.DeviceRule", rule, path);
    unit.requires("cgroup-options", path);
  }
  if (service.cgroup !== "host") return;
  unit.raw("X-Compose.Cgroup", "host", ["cgroup"]);
  unit.requires("cgroup-options", ["cgroup"]);
}

/**
 * Converts each way to ask for a GPU to names of the Container Device Interface, and places the service
 * on a machine whose CDI files have them. Returns the first key that asks for one.
 */
export function writeCdiDevices(context: ServiceContext): KeyPath | undefined {
  const { service, unit } = context;
  const reserved = service.deploy?.resources.reservations?.devices ?? [];
  const requests = [
    ...(service.gpus ?? []).map((one, index): [DeviceRequest, KeyPath] => [
      { ...one, capabilities: ["gpu", ...(one.capabilities ?? [])] },
      ["gpus", index],
    ]),
    ...reserved.map((one, index): [DeviceRequest, KeyPath] => [
      one,
      ["deploy", "resources", "reservations", "devices", index],
    ]),
  ];
  const wanted = new Map<string, KeyPath>();
  const want = (names: readonly string[], path: KeyPath): void => {
    for (const name of names) {
      if (isCdiName(name)) wanted.set(name, path);
      else {
        const hint = "nvidia-ctk cdi list on the machine prints names such as nvidia.com/gpu=0";
        unit.refuse(path, `${JSON.stringify(name)} is not the name of a CDI device`, hint);
      }
    }
  };
  for (const [index, { source }] of (service.devices ?? []).entries()) {
    if (isCdiName(source)) want([source], ["devices", index]);
  }
  for (const [request, path] of requests) want(namesOf(context, request, path), path);
  if (service.runtime === "nvidia" && requests.length === 0 && wanted.size === 0) {
    want(visibleDevices(service.environment?.["NVIDIA_VISIBLE_DEVICES"]), ["runtime"]);
  }
  for (const [name, path] of wanted) {
    unit.composeValue("X-Compose.Device", name, path);
    unit.requires(cdiCapability(name), path);
  }
  return [...wanted.values()][0];
}

function namesOf({ unit }: ServiceContext, request: DeviceRequest, path: KeyPath): string[] {
  const { driver = "", capabilities = [], device_ids: ids, count = 0, options = {} } = request;
  if (Object.keys(options).length > 0) {
    unit.ignore([...path, "options"], "the machine's CDI files configure a device");
  }
  if (driver === "cdi" && ids?.length) return [...ids];
  const kind = GPU_KINDS.get(driver);
  const isGpu = driver !== "" || capabilities.some((one) => GPU_CAPABILITIES.includes(one));
  if (kind === undefined || !isGpu) {
    const hint = "use driver: nvidia or amd, or driver: cdi with CDI names in device_ids";
    unit.refuse(path, "this kind of device is not supported", hint);
    return [];
  }
  if (count > GPUS_MAX) unit.refuse([...path, "count"], `the limit is ${GPUS_MAX}`, "use all");
  // As in Docker, a count means the first GPUs, whether or not other containers use them.
  const first = Array.from({ length: Math.min(count, GPUS_MAX) }, (_, index) => `${index}`);
  const names = ids?.length ? ids.flatMap((id) => id.split(",")) : count < 0 ? ["all"] : first;
  return names.map((name) => `${kind}=${name.trim()}`);
}

/** NVIDIA's runtime takes the GPUs from this variable. Images that are made for it set it to `all`. */
function visibleDevices(value: string | null | undefined): string[] {
  const given = value ?? "all";
  if (["", "none", "void"].includes(given)) return [];
  return given.split(",").map((id) => (id.includes("=") ? id : `nvidia.com/gpu=${id.trim()}`));
}
