import { isIPv4, isIPv6 } from "node:net";
import type { IngressAddressSettings } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { upMachinesWith } from "../../../state/capabilities/queries.js";
import { outsideAddressOf } from "../../../state/membership/distant.js";
import { downMachines } from "../../../state/membership/roster.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { changeRecord, withChange } from "../../../state/writes/settings.js";
import type { FeatureContext } from "../../feature.js";
import { placeAddress } from "./decisions.js";
import { probeAddress, readLinks } from "./links.js";
import { holderOf } from "./records.js";
import { listAddresses } from "./status.js";

/** Each address costs its holder a renewal and a process every two seconds. */
const ADDRESSES_MAX = 16;
const DNS_NAME = /^(?=.{1,253}$)([a-z0-9][a-z0-9-]{0,62}\.)+[a-z][a-z0-9-]{0,62}$/;

const Settings = v.strictObject({
  interface: v.nullish(
    v.pipe(v.string(), v.regex(/^\w[\w.-]{0,14}$/, "must be an interface name, such as eth0")),
  ),
  command: v.nullish(
    v.pipe(
      v.string(),
      v.maxLength(4_096, "must have at most 4096 characters"),
      v.check((text) => text.trim() !== "" && !text.includes("\0"), "must be a shell command"),
    ),
  ),
});

/** Adds the routes of floating addresses. */
export function addressRoutes(router: Router, context: FeatureContext): void {
  const { store, keys, view } = context;
  router
    .on("GET /flotilla/v1/ingress/addresses", ({ response }) => {
      sendJson(response, 200, listAddresses(view));
    })
    .on(
      "PUT /flotilla/v1/ingress/addresses/:address",
      async ({ request, response, parameters }) => {
        const address = (parameters["address"] ?? "").toLowerCase();
        const change = checked(Settings, await readJson(request));
        await changeRecord(context, "ingressAddress", address, async (stored) => {
          const settings = withChange(stored ?? {}, change);
          checkAddress(address, settings);
          await checkPlace(context, address, settings);
          if (stored === undefined) await checkFree(view, address, settings);
          return settings;
        });
        response.writeHead(204).end();
      },
    )
    .on("DELETE /flotilla/v1/ingress/addresses/:address", async ({ response, parameters }) => {
      const address = (parameters["address"] ?? "").toLowerCase();
      const { deleted, revision } = await store.delete(keys.of("ingressAddress", address));
      if (deleted === 0) {
        throw new NodeError("not-found", `${address} is not a floating address of this cluster`, {
          hint: "flotilla ingress address ls lists them",
        });
      }
      await view.reaches(revision);
      response.writeHead(204).end();
    });
}

function refusal(address: string, cause: string, hint: string): NodeError {
  return new NodeError("bad-request", `cannot add the address ${address}: ${cause}`, { hint });
}

/** Throws unless the text is a unicast IPv4 address, or a DNS name with a command. */
export function checkAddress(address: string, settings: IngressAddressSettings): void {
  if (isIPv4(address)) {
    if (!/^(0|127|169\.254|22[4-9]|2[3-5]\d)\./.test(address)) return;
    const cause = "it is a loopback, link-local, multicast or reserved address";
    throw refusal(address, cause, "use a free address of the machines' network");
  }
  if (isIPv6(address)) throw refusal(address, "IPv6 is not supported", "use an IPv4 address");
  if (!DNS_NAME.test(address)) {
    const hint = "write it without a prefix length or port, such as 192.0.2.10";
    throw refusal(address, "it is neither an IPv4 address nor a DNS name", hint);
  }
  if (settings.command === undefined || settings.interface !== undefined) {
    const hint = "give a --command that points the name at $FLOTILLA_MACHINE_IP";
    throw refusal(address, "a DNS name needs a command, and takes no interface", hint);
  }
}

/** Throws if this is the only machine with ingress, and none of its interfaces suits the address. */
async function checkPlace(
  { view, machineId }: FeatureContext,
  address: string,
  settings: IngressAddressSettings,
): Promise<void> {
  const candidates = [...upMachinesWith(view, "ingress"), ...downMachines(view)];
  if (candidates.length !== 1 || candidates[0]?.id !== machineId) return;
  const placement = placeAddress(address, settings, await readLinks());
  if (!("problem" in placement)) return;
  const hint = "use an address of the machine's network, or correct --interface";
  throw refusal(address, placement.problem, hint);
}

async function checkFree(
  view: ClusterView,
  address: string,
  settings: IngressAddressSettings,
): Promise<void> {
  if (view.records.ingressAddress.size >= ADDRESSES_MAX) {
    const cause = `a cluster has at most ${ADDRESSES_MAX} floating addresses`;
    throw refusal(address, cause, "remove one with flotilla ingress address rm");
  }
  const hint = "use an address that no host has, outside the range of DHCP";
  const owner = [...view.machines.values()].find(({ value }) =>
    [value.ip, outsideAddressOf(view, value.id)].includes(address),
  );
  if (owner !== undefined) throw refusal(address, `machine ${owner.value.name} has it`, hint);
  // A provider's network may answer for every address, and the last holder may still have it.
  if (settings.command !== undefined || holderOf(view, address) !== undefined) return;
  const placement = placeAddress(address, settings, await readLinks().catch(() => []));
  if (!("link" in placement) || !placement.link?.usesArp) return;
  const mac = await probeAddress(address, placement.link.name);
  if (mac !== undefined) throw refusal(address, `the host with MAC address ${mac} has it`, hint);
}
