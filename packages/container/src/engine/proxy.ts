import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Bundle } from "../image/bundle.js";
import type { ImageHost } from "../image/host.js";
import { StartFailure } from "../image/start-failure.js";
import { processSettings } from "../process/settings.js";
import type { ProcessSpec, SpawnFailure } from "../runtime.js";
import { inputOf } from "./config.js";

const POLL_MS = 10;
/** How long a killed container may take to exit, as for the helper's own processes. */
const KILL_MS = 10_000;

/** The helper's `exec` settings for `helper/engine.pl`. `exec` is empty for a container's PID 1. */
export function proxySettings(
  { perl, script, layout }: ImageHost,
  spec: ProcessSpec,
  target: { socket: string; bundle: Bundle; container: string; exec: string },
): string[] {
  const { socket, bundle, container, exec } = target;
  const roots = layout.unified === undefined ? layout.mounts : [layout.unified, ...layout.mounts];
  const program = join(dirname(script), "engine.pl");
  const { stdin, stdout, stderr, terminal, tag } = spec;
  return processSettings({
    path: perl,
    argv: [perl, program, socket, bundle.path, container, exec, inputOf(spec), ...roots],
    // The proxy cannot tell a stop from a reload, so a Compose service gets Docker's behaviour for both.
    environment: hasDockerDefaults(spec) ? { DISCARD_UNHANDLED: "1" } : {},
    ...(stdin && { stdin }),
    ...(stdout && { stdout }),
    ...(stderr && { stderr }),
    ...(terminal && { terminal }),
    ...(tag !== undefined && { tag }),
  });
}

function hasDockerDefaults({ container }: ProcessSpec): boolean {
  return typeof container === "object" && container.dockerDefaults !== undefined;
}

/** Reads a file that `helper/engine.pl` writes. The bundle is on tmpfs, so this does not block. */
export function reportOf(
  bundle: Bundle,
  name: "pid" | "guard" | "started" | "error" | "oom",
): string | undefined {
  return read(join(bundle.path, name));
}

/** The container as the engine described it after its start. */
export function startedContainer(
  bundle: Bundle,
): { readonly id: string; readonly pid: number; readonly address: string | undefined } | undefined {
  const text = reportOf(bundle, "started");
  if (text === undefined) return undefined;
  const { Id, State, NetworkSettings } = JSON.parse(text) as {
    Id: string;
    State: { Pid: number };
    NetworkSettings?: { Networks?: Record<string, { IPAddress?: string }> | null };
  };
  const addresses = Object.values(NetworkSettings?.Networks ?? {}).map((each) => each.IPAddress);
  return { id: Id, pid: State.Pid, address: addresses.find(Boolean) };
}

/** Waits until the engine has started the container, or the proxy has reported an error or exited. */
export async function startFailure(
  bundle: Bundle,
  exited: Promise<unknown>,
): Promise<SpawnFailure | undefined> {
  let hasExited = false;
  void exited.then(() => {
    hasExited = true;
  });
  while (!hasExited && reportOf(bundle, "started") === undefined) await delay(POLL_MS);
  const message = reportOf(bundle, "error");
  if (message === undefined || reportOf(bundle, "started") !== undefined) return undefined;
  const step = /executable|exec: /i.test(message) ? "EXEC" : "NAMESPACE";
  return new StartFailure(step, message).failure;
}

/** Waits until the guard has exited, which it does once its process is dead. */
export async function untilGuardExited(bundle: Bundle): Promise<void> {
  const pid = reportOf(bundle, "guard");
  const deadline = performance.now() + KILL_MS;
  while (pid !== undefined && isAlive(pid) && performance.now() < deadline) await delay(POLL_MS);
}

/** Whether the bundle exists, and its proxy runs or has yet to start. */
export function isInUse(bundle: Bundle): boolean {
  const pid = reportOf(bundle, "pid");
  return pid === undefined ? existsSync(bundle.path) : isAlive(pid);
}

function isAlive(pid: string): boolean {
  return read(`/proc/${pid}/cmdline`)?.startsWith("flotilla-engine-") ?? false;
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
