import { type ContainerSection, type ExecCommand, parseSignal } from "@flotilla/units";
import { healthTestCommand, signalNumber } from "@flotilla/units/internal";
import type { ImageRunConfig } from "../preparation/hook.js";
import type { ServiceSettings } from "../service/service-settings.js";
import type { ContainerHealthCheck } from "../types.js";
import { withHooks } from "./lifecycle-hooks.js";
import { reloadCommands } from "./reload.js";

/** Placeholder for the container in the service's state machine, as its only ExecStart= command. */
export const CONTAINER_COMMAND: ExecCommand = {
  path: "the container",
  argv: [],
  ignoreFailure: false,
  noEnvironmentExpansion: true,
  privileges: "default",
};

/** The settings of a run that come from its preparation. They are part of the handover state. */
export interface ImageSettings {
  /** Empty for a pod. */
  readonly digest: string;
  /** The address on the container network, if the container has one. */
  readonly address?: string;
  readonly stopSignal?: string;
  readonly healthCheck?: ContainerHealthCheck;
}

/** Docker's defaults. */
const HEALTH_INTERVAL_MS = 30_000;
const HEALTH_TIMEOUT_MS = 30_000;
const HEALTH_RETRIES = 3;
/** Bounds for times that come from an image. */
const HEALTH_MS_MIN = 100;
const HEALTH_MS_MAX = 86_400_000;

/** Combines a unit's stop signal and health check with those of its image. Throws for an invalid signal. */
export function imageSettings(
  container: ContainerSection,
  { digest, config }: { readonly digest: string; readonly config: ImageRunConfig },
  isBatch: boolean,
): ImageSettings {
  // A batch job is active only after it has exited, when there is nothing left to probe.
  const healthCheck = isBatch ? undefined : healthCheckOf(container, config);
  if (container.startsWhenHealthy && !isBatch && healthCheck === undefined) {
    throw new Error("Notify=healthy needs a health check, and the image has none; add HealthCmd=");
  }
  const stopSignal = container.stopSignal ?? stopSignalOf(config);
  return { digest, ...(stopSignal && { stopSignal }), ...(healthCheck && { healthCheck }) };
}

function stopSignalOf({ StopSignal: given }: ImageRunConfig): string | undefined {
  if (!given) return undefined;
  const signal = parseSignal(given.toUpperCase());
  if (signal !== undefined) return signal;
  throw new Error(`the image's stop signal "${given}" is not a signal; set StopSignal=`);
}

function healthCheckOf(
  { health }: ContainerSection,
  config: ImageRunConfig,
): ContainerHealthCheck | undefined {
  const image = config.Healthcheck ?? {};
  const argv = health.command ?? healthTestCommand(image.Test ?? []);
  if (argv.length === 0) return undefined;
  return {
    argv,
    isFromImage: health.command === undefined,
    intervalMs: health.intervalMs ?? milliseconds(image.Interval) ?? HEALTH_INTERVAL_MS,
    timeoutMs: health.timeoutMs ?? milliseconds(image.Timeout) ?? HEALTH_TIMEOUT_MS,
    startPeriodMs: health.startPeriodMs ?? milliseconds(image.StartPeriod) ?? 0,
    retries: health.retries ?? (Math.max(0, image.Retries ?? 0) || HEALTH_RETRIES),
    restarts: health.restarts,
  };
}

function milliseconds(nanoseconds: number | undefined): number | undefined {
  if (!nanoseconds || !(nanoseconds > 0)) return undefined;
  return Math.min(HEALTH_MS_MAX, Math.max(HEALTH_MS_MIN, Math.ceil(nanoseconds / 1e6)));
}

/** Returns the settings with which the state machine runs a container unit. */
export function withContainer(
  service: ServiceSettings,
  container: ContainerSection,
  image: ImageSettings | undefined,
): ServiceSettings {
  const killSignal = container.stopSignal ?? image?.stopSignal ?? service.killSignal;
  const { codes, signals } = service.successExitStatus;
  // PID 1 cannot die of the stop signal. An init or a shell exits with 128 plus its number instead.
  const stopped = service.type === "oneshot" ? [] : [128 + (signalNumber(killSignal) ?? 15)];
  return {
    oomPolicy: "main",
    ...withHooks(service, container),
    execStart: [CONTAINER_COMMAND],
    execReload: [...service.execReload, ...reloadCommands(container)],
    killSignal,
    successExitStatus: { codes: [...codes, ...stopped], signals },
  };
}
