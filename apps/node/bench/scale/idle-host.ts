import type { JobResult, LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { startUnitHost, UnitHost } from "../../src/agent/host/unit-host.js";

type MayStart = Parameters<typeof startUnitHost>[0]["mayStart"];

/** A unit host that records states and starts no process. */
export async function startIdleHost(options: { readonly mayStart: MayStart }): Promise<UnitHost> {
  const nothing = async (): Promise<void> => undefined;
  return {
    supervisor: idleSupervisor(options.mayStart),
    launches: { get: () => undefined, set: () => undefined },
    fences: { canFence: false, fence: () => undefined, fenced: () => [] },
    setSurvivor: () => undefined,
    shutdown: nothing,
    detach: nothing,
  };
}

function idleSupervisor(mayStart: MayStart): LocalSupervisor {
  const statuses = new Map<string, UnitStatus>();
  const contents = new Map<string, string>();
  const listeners = new Set<(status: UnitStatus) => void>();
  const { signal } = new AbortController();

  function set(name: string, isUp: boolean): UnitStatus {
    const status: UnitStatus = {
      name,
      description: name,
      load: "loaded",
      active: isUp ? "active" : "inactive",
      sub: isUp ? "running" : "dead",
      result: "success",
      mainPid: 0,
      statusText: "",
      restarts: 0,
      stateChangedAt: Date.now(),
      diagnostics: [],
    };
    statuses.set(name, status);
    for (const listener of listeners) listener(status);
    return status;
  }

  async function start(name: string): Promise<JobResult> {
    if (!(await mayStart(name, signal)) || !statuses.has(name)) return "refused";
    set(name, true);
    return "done";
  }

  async function stop(name: string): Promise<JobResult> {
    if (statuses.has(name)) set(name, false);
    return "done";
  }

  const unsupported = (): never => {
    throw new Error("a simulated machine runs no processes");
  };
  return {
    async load(name, content) {
      contents.set(name, content);
      return set(name, false);
    },
    async unload(name) {
      await stop(name);
      statuses.delete(name);
      contents.delete(name);
    },
    start,
    stop,
    restart: start,
    resetFailed: () => undefined,
    status: async (name) => statuses.get(name),
    peek: (name) => statuses.get(name),
    list: () => [...statuses.values()],
    content: (name) => contents.get(name),
    stopsWith: () => [],
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    reload: unsupported,
    isolate: unsupported,
    exec: unsupported,
    journal: unsupported,
    detach: unsupported,
    shutdown: unsupported,
    [Symbol.asyncDispose]: unsupported,
  };
}
