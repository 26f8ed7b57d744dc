// The container runtime below the real supervisor. Its processes outlive the daemon, as real ones do.
import { PassThrough } from "node:stream";
import { type Host, Process } from "../kernel/host.js";

const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGKILL: 9, SIGTERM: 15 };
const EXEC_MS = 40;

/** A process that the supervisor has started. */
export class Task extends Process {
  readonly sandbox: SandboxState;
  readonly spec;
  /** Set while its cgroup is frozen. */
  isFrozen = false;
  signal: string | undefined;

  constructor(host: Host, sandbox: SandboxState, spec) {
    super(host);
    this.sandbox = sandbox;
    this.spec = spec;
    this.env = spec.environment;
  }

  kill(signal: string): void {
    if (!this.isAlive || !(signal in SIGNALS)) return;
    if (signal !== "SIGKILL" && this.emit(signal)) return;
    this.signal = signal;
    this.end(128 + SIGNALS[signal]);
  }
}

interface SandboxState {
  readonly id: string;
  readonly tasks: Task[];
  /** Sends a message to the supervisor, as sd_notify(3) does. */
  notify: (message: object, pid: number) => void;
}

/** Starts the behaviour of a task. It returns the reason if the task cannot be set up. */
export type Launch = (
  task: Task,
) => { step: string; exitCode: number; message: string } | undefined;

/** A machine's sandboxes and notes, from one boot to the next. */
export class Sandboxes {
  readonly host: Host;
  readonly launch: Launch;
  readonly all = new Map<string, SandboxState>();
  readonly notes = new Map<string, string>();
  readonly fences = new Map();

  constructor(host: Host, launch: Launch) {
    this.host = host;
    this.launch = launch;
  }
}

function sandboxOf(daemon: Process, machine: Sandboxes, state: SandboxState) {
  const { host } = machine;
  const running = () => state.tasks.filter(({ isAlive }) => isAlive);

  function follow(task: Task, failure?: object) {
    const exited = new Promise((resolve) => {
      const report = () =>
        daemon.after(1, () => {
          const { signal, exitCode: code } = task;
          resolve(
            signal ? { type: "signaled", signal, coreDumped: false } : { type: "exited", code },
          );
          if (running().length === 0) daemon.after(0, () => sandbox.onEmpty?.());
        });
      if (task.isAlive) task.once("end", report);
      else report();
    });
    return { pid: task.pid, tag: task.spec.tag ?? "", executed: Promise.resolve(failure), exited };
  }

  async function signalAll(signal: string): Promise<void> {
    await daemon.sleep(1);
    for (const task of running()) task.kill(signal);
  }

  const sandbox = {
    id: state.id,
    notifySocket: `/run/notify/${state.id}`,
    ignoredLimits: [],
    adopted: state.tasks.length > 0 ? state.tasks.map((task) => follow(task)) : undefined,
    async exec(spec) {
      await daemon.sleep(spec.container === "enter" ? 1 : EXEC_MS);
      if (spec.container === "enter" && running().length === 0)
        throw new Error("it is not running");
      if (machine.fences.get(state.id)?.isOver) throw new Error("its fence has expired");
      const task = new Task(host, state, spec);
      if (spec.container === "enter") {
        task.once("end", () => state.tasks.splice(state.tasks.indexOf(task), 1));
      } else {
        host.disk.write(`/proc/${task.pid}/cgroup`, `0::/units/${task.pid}\n`);
        task.once("end", () => host.disk.remove(`/proc/${task.pid}`));
      }
      state.tasks.push(task);
      const failure = machine.launch(task);
      if (failure === undefined) return follow(task);
      // A real container has a process before its mounts and its user are set up.
      task.after(EXEC_MS, () => task.end(failure.exitCode));
      return { ...follow(task), executed: daemon.sleep(EXEC_MS).then(() => failure) };
    },
    async signal(pid: number, signal: string) {
      await daemon.sleep(1);
      state.tasks.find((task) => task.pid === pid)?.kill(signal);
    },
    signalAll,
    pids: async () => running().map(({ pid }) => pid),
    oomKilled: async () => false,
    lendUser: async () => 61_184,
    stats: async () => ({ cpuUsec: 0, memoryBytes: 0, tasks: running().length }),
    async delete() {
      await signalAll("SIGKILL");
      if (machine.all.get(state.id) === state) machine.all.delete(state.id);
    },
  };
  state.notify = (message, pid) => daemon.after(1, () => sandbox.onNotify?.(message, pid));
  return sandbox;
}

function runtimeOf(daemon: Process, machine: Sandboxes) {
  const { all, notes, fences } = machine;
  const { clock } = daemon.host.kernel;
  const killAll = (id: string) => {
    for (const task of [...(all.get(id)?.tasks ?? [])]) task.kill("SIGKILL");
  };
  const hasRemains = all.size + notes.size > 0;
  return {
    remains: hasRemains ? { sandboxes: [...all.keys()], notes: new Map(notes) } : undefined,
    async create({ id }) {
      if (all.has(id)) throw new Error(`sandbox ${id} already exists`);
      all.set(id, { id, tasks: [], notify() {} });
      return sandboxOf(daemon, machine, all.get(id));
    },
    adopt: async (id: string) => sandboxOf(daemon, machine, all.get(id)),
    note: (key: string, value: string) => void (value ? notes.set(key, value) : notes.delete(key)),
    // A simulated daemon ends only with its machine or in a handover, so no unit outlives its lease.
    hold() {},
    setSurvivor() {},
    canFence: true,
    fenced: () => [...fences.keys()],
    fence(id: string, deadline: number | undefined) {
      if (fences.has(id)) fences.get(id).event.run = undefined;
      if (deadline === undefined) return void fences.delete(id);
      const event = clock.after(Math.max(0, daemon.startedAt + deadline - clock.now), () => {
        fences.get(id).isOver = true;
        killAll(id);
      });
      fences.set(id, { event });
    },
    async detach() {},
    async [Symbol.asyncDispose]() {
      for (const id of all.keys()) killAll(id);
    },
  };
}

/** Simulated processes print nothing, and ignore their input. */
async function openStandardPipes() {
  const nothing = () => {};
  return {
    paths: { stdin: "/dev/null", stdout: "/dev/null", stderr: "/dev/null" },
    stdin: new PassThrough().resume(),
    stdout: [],
    stderr: [],
    release: nothing,
    finish: nothing,
    [Symbol.dispose]: nothing,
  };
}

/** Replaces `createRuntime`, the pipes of processes and the checks of the host. */
export function runtimeEdge(daemon: Process, machine: Sandboxes) {
  return {
    createRuntime: async () => runtimeOf(daemon, machine),
    openStandardPipes,
    checkContainerSupport: async () => ({ available: true, missing: [], limitations: [] }),
    findInit: () => "/usr/bin/tini",
    hasUserNamespaces: () => true,
  };
}
