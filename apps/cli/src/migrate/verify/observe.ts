import { splitPins } from "@flotilla/client/internal";
import type { ImageConfig } from "@flotilla/client/internal/docker";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { replicasOf, type Sides } from "../sides.js";
import { hashVariables, type Variables, variablesOfProcess } from "./variables.js";

/** The present state of a container of either engine. */
export interface Observation {
  readonly isRunning: boolean;
  /** It has exited with status 0. */
  readonly hasSucceeded: boolean;
  /** Its main process, or 0 if it has none on this machine. */
  readonly pid: number;
  /** Absent if it has no health check. */
  readonly health?: string | undefined;
  /** Docker's ID of its image, or Flotilla's digest. */
  readonly image: string;
  readonly variables: Variables;
}

/** Observes a container of Docker, unless it does not exist. */
export async function observeDocker(
  { docker }: Sides,
  id: string,
): Promise<Observation | undefined> {
  const container = await docker.container(id);
  if (container === undefined) return undefined;
  const { State, Config, Image } = container;
  return {
    isRunning: State.Status === "running",
    hasSucceeded: State.Status === "exited" && State.ExitCode === 0,
    pid: State.Pid,
    health: State.Health?.Status,
    image: Image,
    variables: {
      declared: hashVariables(Config.Env ?? []),
      actual: await variablesOfProcess(State.Pid),
      hasPrivate: false,
    },
  };
}

/** Observes a service's container in Docker, which Compose may have recreated under another name. */
export async function observeReplica(
  sides: Sides,
  project: string,
  service: string,
  replica: number,
): Promise<Observation | undefined> {
  const all = await sides.docker.containers({ label: [`com.docker.compose.service=${service}`] });
  const container = replicasOf(all, project, service)[replica];
  return container && observeDocker(sides, container.Id);
}

/** Observes a unit's container, unless it does not exist. */
export async function observeFlotilla(
  { api, machine }: Sides,
  name: string,
): Promise<Observation | undefined> {
  const unit = await api.findUnit(name);
  if (unit === undefined) return undefined;
  const state = unit.states.find((one) => one.machine === machine) ?? unit.states[0];
  const pid = state?.machine === machine ? state.mainPid : 0;

  const { source, pins } = splitPins(unit.content);
  const model = loadUnit(name, parseUnitFile(source)).unit;
  const [, image = ""] = Object.entries(pins).find(([key]) => key.startsWith("image:")) ?? [];
  const config: ImageConfig = (await api.images.inspect(image)).config;
  // A unit file doubles the dollar signs of values.
  const own = Object.entries(model?.container?.environment ?? {}).map(
    ([variable, value = ""]) => `${variable}=${value.replaceAll("$$", "$")}`,
  );
  const secrets = model?.flotilla.secrets ?? [];

  return {
    isRunning: state !== undefined && state.mainPid > 0 && !state.settingUp,
    hasSucceeded: unit.finished === true || unit.exited === true,
    pid,
    health: state?.health,
    image,
    variables: {
      declared: hashVariables([...(config.Env ?? []), ...own]),
      actual: await variablesOfProcess(pid),
      hasPrivate: secrets.some(({ options }) => options["type"] === "variables"),
    },
  };
}
