import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Step } from "../oci/steps.js";
import type { ContainerSpec, ProcessSpec } from "../runtime.js";
import type { Bundle } from "./bundle.js";
import type { ImageHost } from "./host.js";

/** The longest that a container's exit waits for the last output of its terminal. */
const DRAIN_MS_MAX = 2_000;
const POLL_MS = 5;

/** Whether the container gets a terminal of its own. A process's own `stdin` takes precedence. */
export function hasConsole({ stdin }: ProcessSpec, { terminal }: ContainerSpec): boolean {
  return terminal === true && stdin === undefined;
}

/** Starts `helper/console.pl` for `terminal`, or provides the input of `openStdin`. */
export function consoleSteps(
  { script }: ImageHost,
  bundle: Bundle,
  spec: ProcessSpec,
  container: ContainerSpec,
): Step[] {
  if (hasConsole(spec, container)) {
    return [["console", join(dirname(script), "console.pl"), bundle.consoleSocket, bundle.pidFile]];
  }
  return container.openStdin && spec.stdin === undefined ? [["open-input"]] : [];
}

/** Resolves once the output of an exited container has left its terminal. */
export async function untilDrained({ consoleSocket }: Bundle): Promise<void> {
  for (let ms = 0; ms < DRAIN_MS_MAX && existsSync(consoleSocket); ms += POLL_MS) {
    await delay(POLL_MS);
  }
}
