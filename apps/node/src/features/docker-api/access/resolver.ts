import { readText } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { selects } from "../../../state/placement/belongs-on.js";
import type { MachineRecord } from "../../../state/records.js";
import { isFromCompose } from "../../../state/units/unit-models.js";
import type { UnitResolver } from "../../../state/units/unit-resolver.js";
import type { FeatureContext } from "../../feature.js";
import { settingOf } from "../records.js";
import {
  type ContainerFile,
  EVERYWHERE,
  mayMountSocket,
  pinExcept,
  pinKeyOf,
  pinOf,
  socketMountOf,
} from "./mount.js";

/** Asks a machine whether a real Docker runs on it. */
export const ENGINE_ROUTE = "GET /flotilla/v1/local/docker-socket/engine";

/** The parts of the daemon that the choice of a socket needs. */
export interface ChoiceOptions
  extends Pick<FeatureContext, "view" | "models" | "peers" | "machineId"> {
  /** Tells whether a real Docker runs on this machine. */
  readonly runsDocker: () => Promise<boolean>;
}

/** A file that is being submitted. */
export interface Candidate extends ContainerFile {
  /** It is of a limited caller or of a copy, so it must never get a machine's socket. */
  readonly isScoped: boolean;
  /** The cluster has resolved it before. */
  readonly isStored: boolean;
}

/** Pins Flotilla's socket in the files that get it. */
export function socketResolver(
  options: ChoiceOptions,
  isScoped: (request: Parameters<UnitResolver>[0]) => boolean,
): UnitResolver {
  return async (request) => {
    const { model, content, pins } = request;
    if (!mayMountSocket(content)) return {};
    const isStored = Object.keys(pins).length > 0;
    const candidate = { model, content, isStored, isScoped: isScoped(request) };
    const pin = await choosePin(candidate, options, pins[pinKeyOf(model)]);
    return pin === undefined ? {} : { [pinKeyOf(model)]: pin };
  };
}

/**
 * Returns the pin of a file, or undefined if it gets the machine's socket or mounts none. The machines
 * are asked only for a new service. Every later version keeps its side.
 */
export async function choosePin(
  candidate: Candidate,
  options: ChoiceOptions,
  given?: string,
): Promise<string | undefined> {
  const { model, isScoped, isStored } = candidate;
  const mount = socketMountOf(candidate);
  if (mount === undefined || (mount.requested === "host" && !isScoped)) return undefined;
  if (isScoped || mount.requested !== undefined) return EVERYWHERE;
  if (settingOf(options.view) === "flotilla") return EVERYWHERE;
  if (given !== undefined) return given;
  const deployed = deployedVersion(model, options);
  if (deployed !== undefined) return pinOf(deployed);
  if (isStored) return undefined;
  return askMachines(candidate, options);
}

/** Returns a stored file of the same service that has left the choice to the cluster. */
function deployedVersion(
  { name }: UnitModel,
  { view, models }: ChoiceOptions,
): ContainerFile | undefined {
  for (const [unit, { value }] of view.units) {
    if (!unit.startsWith(name.prefix) || !mayMountSocket(value.content)) continue;
    const { model } = models.get(unit, value);
    if (model?.name.prefix !== name.prefix) continue;
    const file = { model, content: value.content };
    const mount = socketMountOf(file);
    if (mount !== undefined && mount.requested === undefined) return file;
  }
  return undefined;
}

/** A replica can move, so it has one side on all machines. A container of a global service cannot. */
async function askMachines(
  { model, content }: ContainerFile,
  options: ChoiceOptions,
): Promise<string | undefined> {
  const { machineId } = model.fleet;
  const named = model.flotilla.machines ?? [];
  const machines = [...options.view.machines.values()]
    .map(({ value }) => value)
    .filter(({ id }) => id.startsWith(machineId ?? ""))
    .filter(({ name }) => named.length === 0 || named.includes(name))
    .filter((machine) => machine.distant === undefined || selects(model, machine));
  const answers = await Promise.all(
    machines.map((machine) => runsDockerOn(machine, content, options)),
  );
  const withDocker = machines.filter((_, index) => answers[index]).map(({ id }) => id);
  if (withDocker.length === 0) return EVERYWHERE;
  const isMixed = model.fleet.global && withDocker.length < machines.length;
  return isMixed ? pinExcept(withDocker) : undefined;
}

async function runsDockerOn(
  { id, name }: MachineRecord,
  content: string,
  { peers, machineId, runsDocker }: ChoiceOptions,
): Promise<boolean> {
  if (id === machineId) return runsDocker();
  try {
    return JSON.parse(await readText(await peers.open(id, { route: ENGINE_ROUTE }))) === true;
  } catch (cause) {
    const message = `cannot tell whether Docker runs on ${name}: ${messageOf(cause)}`;
    const hint = isFromCompose(content)
      ? "try again, or set x-flotilla.docker-api to read, control or host"
      : "try again when that machine answers";
    throw new NodeError("machine-unreachable", message, { hint, cause });
  }
}
