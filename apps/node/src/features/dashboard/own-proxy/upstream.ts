import { resolve } from "node:path";
import type { PutDashboardResult } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { hasCapability } from "@flotilla/internal";
import { DASHBOARD_PORT, gatewayAddress } from "@flotilla/network/internal";
import { attachmentOf } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { isConfined } from "../../../state/capabilities/confined.js";
import { runnableModel } from "../../../state/placement/cluster-state.js";
import type { MachineRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import { isLoopback } from "../address.js";
import { EXTERNAL, proxyUnits } from "./units.js";

/** The parts of the daemon that {@link findUpstream} uses. */
export type UpstreamOptions = Pick<FeatureContext, "config" | "view" | "models" | "machineId">;

type Upstream = Omit<PutDashboardResult, "host">;

/** Returns the address to which the user's proxy must forward. Throws NodeError if it would have none. */
export function findUpstream(via: string, options: UpstreamOptions): Upstream {
  const { view, models } = options;
  if (via === EXTERNAL) return apiUpstream(options);

  const [unit] = proxyUnits(options, via);
  if (unit === undefined) {
    const hint = `deploy the proxy first, and name it as PROJECT/SERVICE or by its unit; use --via ${EXTERNAL} if Flotilla does not run it`;
    throw refusal(via, "no such service or unit exists", hint);
  }
  if (isConfined(view.units.get(unit)?.value.content ?? "")) {
    const hint = "it would see every login; deploy it with a credential without --project";
    throw refusal(via, "a limited credential has deployed it", hint);
  }
  const holder = runnableModel(unit, view, models)?.container?.pod?.unit ?? unit;
  const networks = attachmentOf(runnableModel(holder, view, models))?.networks ?? [];
  const machine = machineOf(holder, options);
  // Only the containers of Flotilla's networks are kept from the API's port.
  if (networks.length === 0 || !hasCapability(machine, "network")) return apiUpstream(options);
  if (networks.every(({ internal }) => internal)) {
    throw refusal(via, "all of its networks are internal", "add one that is not");
  }
  return gatewayUpstream(via, machine, options);
}

/** Returns the machine of a unit, or this one if the unit has none. */
function machineOf(unit: string, { view, machineId }: UpstreamOptions): MachineRecord | undefined {
  return view.machines.get(view.schedule.get(unit)?.value.machine ?? machineId)?.value;
}

function gatewayUpstream(
  via: string,
  machine: MachineRecord | undefined,
  { view }: UpstreamOptions,
): Upstream {
  if (machine?.worker) {
    throw refusal(via, `it runs on the worker ${machine.name}`, "move it to a manager");
  }
  const subnet = machine && view.records.subnet.get(machine.id)?.value.subnet;
  if (machine === undefined || subnet === undefined) {
    throw refusal(via, "it has no network address yet", "start it, and try again");
  }
  const moved = harmless(
    `That upstream works only while ${via} runs on ${machine.name}, so keep it there.`,
  );
  return {
    upstream: `http://${gatewayAddress(subnet)}:${DASHBOARD_PORT}`,
    warnings: view.machines.size > 1 ? [moved] : [],
  };
}

/** A proxy outside Flotilla's networks can reach the API's own port, so nothing more is opened for it. */
function apiUpstream({ config, view, machineId }: UpstreamOptions): Upstream {
  const upstream = view.machines.get(machineId)?.value.api ?? "";
  const { protocol, hostname } = new URL(upstream);
  const caFile = config["api-ca-file"];
  const local = harmless(
    `Only programs on the machine itself can reach ${upstream}, and no container of Docker; see flotillad's --listen-api.`,
  );
  return {
    upstream,
    ...(protocol === "https:" && caFile && { caFile: resolve(caFile) }),
    warnings: isLoopback(hostname) ? [local] : [],
  };
}

function refusal(via: string, cause: string, hint: string): NodeError {
  return new NodeError("bad-request", `cannot expose the dashboard via ${via}: ${cause}`, { hint });
}
