import type { Pins } from "@flotilla/client/internal";
import { composeServiceOf } from "@flotilla/client/internal/status";
import type { ContainerNetwork, NetworkPool } from "@flotilla/units";
import { attachmentOf, checkPoolAddress, formatPool, parsePool } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { runOf, staysFinished } from "../../../state/runs/run.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { ResolveRequest, UnitResolver } from "../../../state/units/unit-resolver.js";
import { isNetworkGranted } from "../../projects/index.js";
import { findClash, type Problem } from "./clashes.js";
import type { RefreshRoutes } from "./fresh-routes.js";
import {
  definedBy,
  familyOf,
  type PoolSource,
  type PoolUse,
  poolsOf,
  storedUses,
} from "./known-pools.js";
import { trunkOf } from "./parents.js";
import { ADDRESSES_PIN, poolPin } from "./pins.js";

/** A submitted unit, and the other units as they will be once its deployment is done. */
interface Submission extends PoolSource {
  readonly request: ResolveRequest;
  readonly others: readonly PoolUse[];
  readonly pools: ReadonlyMap<string, NetworkPool>;
}

/** Pins the pools of a unit's networks, and refuses addresses that it cannot or may not have. */
export function addressResolver(source: PoolSource, refreshRoutes?: RefreshRoutes): UnitResolver {
  return async (request) => {
    const attachment = attachmentOf(request.model);
    if (attachment === undefined || attachment.networks.length === 0) return {};
    for (const { pool } of isStored(request) ? [] : attachment.networks) {
      if (pool !== undefined) await refreshRoutes?.(pool);
    }
    const others = otherUses(source, request);
    const submission = { ...source, request, others, pools: poolsOf(source.view, others) };
    const pins: Record<string, string> = {};
    for (const network of attachment.networks) {
      const pool = poolFor(network, submission);
      refuse(request, "not-allowed", missingGrant(network, pool, submission));
      refuse(request, "bad-unit", poolProblem(network, pool, submission));
      if (pool === undefined) continue;
      refuse(request, "bad-unit", addressProblem(network, pool, submission));
      pins[poolPin(network.name)] = formatPool(pool);
      if (pool.parent !== undefined) pins[`parent:${trunkOf(pool.parent)}`] = "required";
    }
    const isNeeded =
      Object.keys(pins).length > 0 ||
      attachment.networks.some(({ mac }) => mac !== undefined) ||
      attachment.publishedPorts.some(({ ip }) => ip?.includes(":"));
    if (!isNeeded) return {};
    return { ...pins, [ADDRESSES_PIN]: "required" } satisfies Pins;
  };
}

function refuse(
  { name, content }: ResolveRequest,
  code: "bad-unit" | "not-allowed",
  problem: Problem | undefined,
): void {
  if (problem === undefined) return;
  const compose = composeServiceOf(parseUnit(name, content));
  const subject = compose ? `service ${compose.service}` : name;
  throw new NodeError(code, `${subject}: ${problem[0]}`, { hint: problem[1] });
}

/** Tells whether a file was resolved before. A limited caller could have written its pins. */
function isStored({ pins, project }: ResolveRequest): boolean {
  return project === undefined && pins["network:container"] !== undefined;
}

function otherUses(source: PoolSource, { name, alongside = new Map() }: ResolveRequest): PoolUse[] {
  const replaced = new Set([name, ...alongside.keys()]);
  const staying = storedUses(source).filter(
    ({ unit }) => !replaced.has(unit) && !replaced.has(familyOf(unit)),
  );
  const coming = [...alongside].flatMap(([unit, model]) => definedBy(unit, model));
  return [...staying, ...coming].filter(({ unit }) => familyOf(unit) !== familyOf(name));
}

function poolFor(
  { name, ip, pool }: ContainerNetwork,
  { request, pools }: Submission,
): NetworkPool | undefined {
  if (pool !== undefined) return pool;
  const pinned = request.pins[poolPin(name)];
  if (isStored(request) && pinned !== undefined) return parsePool(pinned);
  return isStored(request) && ip === undefined ? undefined : pools.get(name);
}

/** A subnet becomes a route of every machine, and macvlan passes by the machine's firewall. */
function missingGrant(
  { name, ip, pool: own }: ContainerNetwork,
  pool: NetworkPool | undefined,
  { request: { project }, view }: Submission,
): Problem | undefined {
  if (project === undefined || pool === undefined) return undefined;
  const grant = `flotilla project grant ${project} --network ${name}`;
  if (own !== undefined && !view.records.networkPool.has(name)) {
    const hint = `remove it, or ask an admin to run ${createCommand(name, own)}, and then ${grant}`;
    return [`a limited credential cannot give the network ${name} a subnet`, hint];
  }
  const isGranted = isNetworkGranted(view, project, name);
  if (isGranted || (ip === undefined && pool.driver === undefined)) return undefined;
  const privilege = pool.driver ? `the ${pool.driver} network` : "a fixed address on the network";
  return [`${privilege} ${name} needs a grant`, `an admin can run ${grant}`];
}

/** The network must get all of these settings, or the unit would be refused again. */
function createCommand(name: string, pool: NetworkPool): string {
  const { subnet, gateway, ipRange, reserved = [], driver, parent, mode } = pool;
  const options = [
    ...(driver ? [`--driver ${driver}`, `--opt parent=${parent}`] : []),
    ...(mode ? [`--opt ${driver}_mode=${mode}`] : []),
    `--subnet ${subnet}`,
    `--gateway ${gateway}`,
    ...(ipRange ? [`--ip-range ${ipRange}`] : []),
    ...reserved.map((address, index) => `--aux-address host${index + 1}=${address}`),
  ];
  return `flotilla docker network create ${options.join(" ")} ${name}`;
}

function poolProblem(
  { name, ip, mac, pool: own }: ContainerNetwork,
  pool: NetworkPool | undefined,
  { request, view, pools }: Submission,
): Problem | undefined {
  if (pool === undefined) {
    const hint = `create it with flotilla docker network create --subnet SUBNET ${name}, or first deploy the project that defines it`;
    return ip ? [`the network ${name} has no subnet for the address ${ip}`, hint] : undefined;
  }
  if (mac !== undefined && pool.driver === "ipvlan") {
    return [`the ipvlan network ${name} allows no MAC address`, "remove it, or use macvlan"];
  }
  // A route that has appeared since must not keep a service from being scaled or rolled back.
  if (own === undefined || isStored(request)) return undefined;
  const created = view.records.networkPool.get(name)?.value.pool;
  if (created !== undefined && formatPool(parsePool(created)) !== formatPool(own)) {
    const hint = `make it an external network, or run flotilla docker network rm ${name}`;
    return [`the network ${name} was created with other settings: ${created}`, hint];
  }
  return findClash(view, name, own, pools, () => request.project === undefined);
}

function addressProblem(
  { name, ip }: ContainerNetwork,
  pool: NetworkPool,
  submission: Submission,
): Problem | undefined {
  if (ip === undefined) return undefined;
  const { request, view, others } = submission;
  const [reason, hint = ""] = checkPoolAddress(pool, ip) ?? [];
  if (reason !== undefined) return [reason, hint.replace(/^U(.*)\.$/, "u$1")];
  if (request.model.fleet.global || hasRunningSibling(name, ip, submission)) {
    return [`several replicas cannot share the address ${ip}`, "remove it, or run one replica"];
  }
  const isThere = (one: ContainerNetwork): boolean => one.name === name && one.ip === ip;
  const coming = [...(request.alongside ?? [])].flatMap(([unit, model]) =>
    attachmentOf(model)?.networks.some(isThere) ? unit : [],
  );
  const running = others
    .filter((one) => isThere(one) && needsAddress(one.unit, submission))
    .map(({ unit }) => unit);
  const rival = [...running, ...coming].find((unit) => familyOf(unit) !== familyOf(request.name));
  const machine = [...view.records.networkPeer.values()].some(({ value }) =>
    value.addresses.includes(ip),
  );
  if (rival === undefined && !machine) return undefined;
  const unit = request.project === undefined ? rival : "another container";
  return [`the address ${ip} is used by ${machine ? "a machine" : unit}`, "choose another address"];
}

/** Tells whether a unit runs or is about to. */
function needsAddress(unit: string, { view }: Submission): boolean {
  const isLaunched = view.desired.get(unit)?.value.state === "launched";
  return isLaunched && !staysFinished(runOf(view, unit));
}

function hasRunningSibling(network: string, ip: string, submission: Submission): boolean {
  const { request } = submission;
  const family = familyOf(request.name);
  return (
    family !== request.name &&
    storedUses(submission).some(
      ({ unit, name, ip: own }) =>
        name === network &&
        own === ip &&
        unit !== request.name &&
        familyOf(unit) === family &&
        request.alongside?.has(unit) !== true &&
        needsAddress(unit, submission),
    )
  );
}
