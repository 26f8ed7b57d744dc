import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { Bundle, ContainerState } from "../image/bundle.js";
import { capabilitiesOf } from "../image/capabilities.js";
import { enteringState } from "../image/enter.js";
import { checkProgram } from "../image/interpreter.js";
import { prepareMountSources } from "../image/mount-sources.js";
import { identityIn, limitsOf } from "../image/process.js";
import type { ImageSandbox } from "../image/start.js";
import { StartFailure } from "../image/start-failure.js";
import { LOCAL_TIME, zoneFile } from "../image/time-zone.js";
import { openView } from "../image/view.js";
import { defaultHostname } from "../oci/launcher.js";
import { resolveInRoot } from "../oci/root.js";
import { findProgram } from "../oci/starter.js";
import type { ContainerSpec, ProcessSpec } from "../runtime.js";
import { checkSupported, createRequest, ignoredSettings, processFields } from "./config.js";
import type { EngineHost } from "./host.js";
import { engineMounts } from "./mounts.js";

/** One process to prepare. */
export interface Preparation {
  readonly host: EngineHost;
  readonly sandbox: ImageSandbox;
  readonly bundle: Bundle;
  readonly spec: ProcessSpec;
  readonly signal: AbortSignal;
}

/** Creates a container in the engine and returns its ID. Throws {@link StartFailure}. */
export async function createContainer(
  { host, sandbox, bundle, spec, signal }: Preparation,
  container: ContainerSpec,
): Promise<string> {
  checkSupported(spec, container, sandbox.spec);
  const ignored = ignoredSettings(spec, sandbox.spec);
  if (container.terminal) ignored.push("the terminal");
  if (ignored.length > 0) sandbox.warn(`the Docker Engine does not apply ${ignored.join(", ")}`);
  // Users and the content of new volumes come from our own layers, so they are the same on any engine.
  const view = await openView(host.images, bundle, container.root, { firstId: 0, probed: [] });
  let request: object;
  try {
    const { root } = view;
    const wanted = [...(container.mounts ?? [])];
    const identity = await identityIn(root, spec, 0);
    const state: ContainerState = {
      firstId: 0,
      identity,
      environment: spec.environment,
      hostname: container.hostname ?? defaultHostname(sandbox.id),
      workingDirectory: resolve("/", spec.workingDirectory ?? "/"),
      capabilities: capabilitiesOf(container, { mayCreateDevices: true }),
      noNewPrivileges: container.noNewPrivileges ?? true,
      limits: limitsOf(spec, inheritedLimits()),
    };
    const covers = (path: string): boolean =>
      wanted.some((mount) => isWithin(resolve(path), resolve(mount.path)));
    await checkProgram(spec, { root, hasMountPoints: false, covers });
    await prepareMountSources({ host: host.images, container, signal }, view, identity);
    if (container.timeZone !== undefined && !covers(LOCAL_TIME)) {
      const source = await zoneFile(container.timeZone);
      wanted.push({ kind: "bind", source, path: LOCAL_TIME, readOnly: true });
    }
    const mounts = await engineMounts(wanted, { bundle, root, identity });
    bundle.saveState(state);
    request = createRequest({ spec, container, state, box: sandbox.spec, mounts });
  } finally {
    await view.close();
  }
  return host.engine.create(bundle.name, sandbox.id, request, signal);
}

/** Creates an exec instance in a running container and returns its ID. Throws {@link StartFailure}. */
export async function createExec(
  { host, spec, signal }: Preparation,
  container: { readonly id: string; readonly pid: number; readonly state: ContainerState },
): Promise<string> {
  const root = `/proc/${container.pid}/root`;
  const state = await enteringState(root, container.state, spec);
  const { environment, workingDirectory } = state;
  // Engines report this only as output, with an exit code that differs between them.
  if ((await findProgram({ ...spec, environment, workingDirectory }, root)) === undefined) {
    const path = resolve(workingDirectory, spec.path);
    const exists = spec.path.includes("/") && (await resolveInRoot(root, path)) !== undefined;
    const reason = exists ? "permission denied" : "executable file not found";
    throw new StartFailure("EXEC", `${spec.path}: ${reason}`);
  }
  const json = { ...processFields(spec, state), Cmd: [spec.path, ...spec.argv.slice(1)] };
  const path = `/containers/${container.id}/exec`;
  return (await host.engine.call<{ Id: string }>("POST", path, { json, signal })).Id;
}

/** Podman's default for NPROC can be above its own hard limit, which it lowers to pid_max. */
function inheritedLimits(): ContainerState["limits"] {
  const own = /^Max processes\s+\S+\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
  if (own === null) return {};
  const hard = Math.min(Number(own[1]), Number(readFileSync("/proc/sys/kernel/pid_max", "utf8")));
  return { NPROC: { soft: hard, hard } };
}
