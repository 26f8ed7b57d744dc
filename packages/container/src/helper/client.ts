import { finished } from "node:stream/promises";
import type { LimitWrite } from "../cgroup/sandbox-cgroup.js";
import { ContainerError } from "../errors.js";
import { Automounts } from "./automounts.js";
import { refusal, requestError, versionError } from "./errors.js";
import { type ProcessEvents, type SandboxEvents, toFailure } from "./events.js";
import { KeptState } from "./kept.js";
import { KeptDescriptors } from "./kept-descriptors.js";
import { connectHelper, type HelperLink, type HelperOptions, spawnHelper } from "./link.js";
import { Listeners } from "./listeners.js";
import { encodeFrame, FRAME_BYTES_MAX, FrameReader, type HelperFeature } from "./protocol.js";

/** With this many requests pending, new `sandbox` and `exec` requests wait in their callers. */
export const REQUESTS_MAX = 4096;

/**
 * The requests that can be held back. Others concern running processes, and a signal cannot wait.
 */
const BEGINNINGS: ReadonlySet<string> = new Set(["sandbox", "exec"]);

/** More credit than a sandbox can get back before its daemon has left. */
const ALL_CREDIT = 2 ** 40;

const EMPTY: Buffer = Buffer.alloc(0);

/** The fields of the helper's `sandbox` request. */
export interface SandboxFields {
  /** The cgroup that tracks its processes, or the tracking method if there is none. */
  readonly track: string;
  readonly notify: string;
  readonly credit: number;
  /** Whether clone3 may put children into `track`. */
  readonly clone: boolean;
  readonly leased?: boolean | undefined;
  /** Sandboxes in the same group share their network and IPC namespaces. */
  readonly namespaceGroup?: string | undefined;
  /** The cgroup to join for CPU accounting. */
  readonly accounting?: string | undefined;
  readonly limits?: readonly LimitWrite[];
}

interface Waiting {
  resolve(values: string[]): void;
  reject(error: Error): void;
  /** Registered under the returned PID before any later message is handled. */
  readonly process?: ProcessEvents;
}

/** The client for one helper process. */
export class Helper {
  /** Resolves when the helper has exited or this side has closed the connection. */
  readonly ended: Promise<void>;
  readonly descriptors: KeptDescriptors = new KeptDescriptors();
  readonly listeners: Listeners = new Listeners((...request) => this.request(...request));
  readonly automounts: Automounts = new Automounts((...request) => this.request(...request));
  readonly #link: HelperLink;
  readonly #waiting = new Map<string, Waiting>();
  /** Wakes the callers that wait for a free request slot, oldest first. */
  readonly #held: (() => void)[] = [];
  readonly #sandboxes = new Map<string, SandboxEvents>();
  readonly #processes = new Map<number, ProcessEvents>();
  readonly #kept: KeptState = new KeptState();
  #pid: number;
  #features: readonly string[] = [];
  #nextRequest = 1;
  #lost: ContainerError | undefined;
  #onReady: ((error?: ContainerError) => void) | undefined;

  private constructor(link: HelperLink) {
    this.#link = link;
    this.#pid = link.pid;
    const reader = new FrameReader();
    link.output.on("data", (chunk: Buffer) => {
      try {
        for (const message of reader.push(chunk)) this.#receive(message);
      } catch (error) {
        link.kill();
        this.#reportLoss(`helper protocol error: ${String(error)}`);
      }
    });
    // Ignore EPIPE and similar errors: `ended` reports the disconnect.
    link.input.on("error", () => {});
    this.ended = link.ended.then((reason) => this.#reportLoss(reason));
  }

  /** Starts a helper and waits until it holds its locks. */
  static async start(options: HelperOptions): Promise<Helper> {
    const helper = new Helper(spawnHelper(options));
    try {
      await helper.#ready();
      return helper;
    } catch (error) {
      if (helper.#pid !== 0) throw error;
      throw new ContainerError(
        "helper-unavailable",
        `${options.perl} cannot be started (${(error as Error).message}): processes are run through a ` +
          "small Perl program; install the Debian package perl-base",
      );
    }
  }

  /**
   * Takes over the helper that an earlier daemon left in `directory`, if any. A helper that is too
   * old is told to exit, killing its processes. Throws "in-use" while another daemon has it, and
   * "helper-too-new".
   */
  static async takeOver(directory: string): Promise<Helper | undefined> {
    const link = await connectHelper(directory);
    if (link === undefined) return undefined;
    const helper = new Helper(link);
    try {
      await helper.#ready();
      return helper;
    } catch (error) {
      // The helper is exiting, by itself or because it is too old. Its locks show when it is gone.
      if (!ContainerError.is(error) || ["in-use", "helper-too-new"].includes(error.code))
        throw error;
      return undefined;
    }
  }

  get pid(): number {
    return this.#pid;
  }

  has(feature: HelperFeature): boolean {
    return this.#features.includes(feature);
  }

  get lost(): boolean {
    return this.#lost !== undefined;
  }

  /**
   * Creates a sandbox, and returns the names of the limits that cannot be enforced. Its events
   * arrive until `remove` is answered.
   */
  async addSandbox(
    id: string,
    {
      track,
      notify,
      credit,
      clone,
      leased,
      namespaceGroup = "",
      accounting = "",
      limits = [],
    }: SandboxFields,
    events: SandboxEvents,
  ): Promise<string[]> {
    this.#sandboxes.set(id, events);
    try {
      return await this.request("sandbox", id, [
        track,
        notify,
        String(credit),
        clone ? "1" : "0",
        leased ? "1" : "",
        namespaceGroup,
        accounting,
        ...limits.flatMap(({ name, directory, file, content, join }) => [
          name,
          directory,
          file,
          content,
          join,
        ]),
      ]);
    } catch (error) {
      this.#sandboxes.delete(id);
      throw error;
    }
  }

  /** Returns an earlier daemon's adoptable state. Call it once, right after `takeOver`. */
  async adopt(): Promise<KeptState> {
    await this.#send("adopt");
    return this.#kept;
  }

  /** Subscribes to an earlier daemon's sandbox. Returns the same as `addSandbox`. */
  async resumeSandbox(id: string, credit: number, events: SandboxEvents): Promise<string[]> {
    this.#sandboxes.set(id, events);
    return this.request("resume", id, [String(credit)]);
  }

  /** Stores a value for the next daemon; "" deletes it. */
  note(key: string, value: string): void {
    this.#write(boundedFrame(["note", key, value]));
  }

  /** Sets a deadline `ms` from now, until which the helper waits for a successor of this daemon. */
  hold(ms: number): void {
    const now = Number(process.hrtime.bigint() / 1_000_000n);
    this.#write(encodeFrame(["hold", String(Math.max(0, Math.round(ms))), String(now)]));
  }

  /** Kills and forgets a sandbox. */
  async removeSandbox(id: string): Promise<void> {
    await this.request("remove", id, []);
    this.#sandboxes.delete(id);
  }

  /** Forks; resolves with the pid. `settings` are the key-value pairs of `exec`. */
  async exec(id: string, settings: readonly string[], events: ProcessEvents): Promise<number> {
    const [pid] = await this.request("exec", id, settings, events);
    return Number(pid);
  }

  /** Stores a received descriptor. Returns false if the sandbox's store already has it. */
  async keep(sandbox: string, id: string, name: string, untilHungUp: boolean): Promise<boolean> {
    // Register before the reply, because a hang-up may follow it immediately.
    this.descriptors.add(sandbox, id, name);
    const asked = this.request("keep", sandbox, [id, name, untilHungUp ? "1" : ""]);
    const isNew = await asked.then(
      ([answer]) => answer === "1",
      (error: Error) => error,
    );
    if (isNew !== true) this.descriptors.remove(id);
    if (isNew instanceof Error) throw isNew;
    return isNew;
  }

  /** Closes a received or stored descriptor. */
  closeDescriptor(id: string): void {
    this.descriptors.remove(id);
    this.#write(encodeFrame(["close", id]));
  }

  /** Subscribes to the exit of an orphaned process. */
  async watch(id: string, pid: number, events: ProcessEvents): Promise<void> {
    await this.request("watch", id, [String(pid)], events);
  }

  request(
    name: string,
    id: string,
    fields: readonly string[],
    process?: ProcessEvents,
  ): Promise<string[]> {
    return this.#send(name, [id, ...fields], process);
  }

  /** Lets the helper send `bytes` more of a sandbox's output. */
  credit(id: string, bytes: number): void {
    this.#write(encodeFrame(["credit", id, String(bytes)]));
  }

  /** Makes the helper keep a sandbox's output for the next daemon. Earlier output precedes the reply. */
  async park(id: string): Promise<void> {
    if (this.has("park")) return void (await this.request("park", id, []));
    // A helper without `park` stops reading without credit, and starts again when this daemon has left.
    this.credit(id, -ALL_CREDIT);
    await this.request("pids", id, []);
  }

  /** Gives output of a parked sandbox back. Returns false if the helper cannot take it. */
  unread(id: string, pid: number, stream: 1 | 2, data: Uint8Array): boolean {
    if (!this.has("park") || this.lost) return false;
    const hex = Buffer.from(data).toString("hex");
    this.#write(boundedFrame(["unread", id, String(pid), String(stream), hex]));
    return true;
  }

  /** Lets the helper send `messages` more of a sandbox's sd_notify messages, if it counts them. */
  notifyCredit(id: string, messages: number): void {
    if (!this.has("notify-credit")) return;
    this.#write(encodeFrame(["notify-credit", id, String(messages)]));
  }

  /** Shuts the helper down: it kills the remaining processes and exits. */
  async close(): Promise<void> {
    this.#write(encodeFrame(["quit"]));
    this.#link.input.end();
    await this.ended;
  }

  /** Disconnects. The helper waits for another daemon if it was started with `adopt`. */
  async detach(): Promise<void> {
    // The socket to an adopted helper now closes, which would count as the loss of all that it runs.
    this.#sandboxes.clear();
    this.#processes.clear();
    // Notes and output that was given back must reach the helper before the socket is destroyed.
    const { input, output } = this.#link;
    await finished(input.end(), { readable: false }).catch(() => {});
    output.destroy();
  }

  /** Batches the frames of one tick into one write, so that the helper wakes up once. */
  #write(frame: Buffer): void {
    const { input } = this.#link;
    if (this.#lost !== undefined || input.writableEnded) return;
    if (input.writableCorked === 0) {
      input.cork();
      process.nextTick(() => input.uncork());
    }
    input.write(frame);
  }

  async #send(
    name: string,
    fields: readonly string[] = [],
    process?: ProcessEvents,
  ): Promise<string[]> {
    while (BEGINNINGS.has(name) && this.#waiting.size >= REQUESTS_MAX) {
      await new Promise<void>((resolve) => this.#held.push(resolve));
    }
    if (this.#lost !== undefined) throw this.#lost;
    const request = String(this.#nextRequest++);
    const frame = boundedFrame([name, request, ...fields]);
    return new Promise((resolve, reject) => {
      this.#waiting.set(request, { resolve, reject, ...(process ? { process } : {}) });
      this.#write(frame);
    });
  }

  async #ready(): Promise<void> {
    const error = await new Promise<ContainerError | undefined>((resolve) => {
      this.#onReady = resolve;
      if (this.#lost) resolve(this.#lost);
    });
    this.#onReady = undefined;
    if (error === undefined) return;
    // An older helper's processes cannot be adopted. A newer helper waits for its own release.
    if (error.code !== "helper-too-new") this.#write(encodeFrame(["quit"]));
    this.#link.input.end();
    throw error;
  }

  #receive([name, ...fields]: Buffer[]): void {
    this.#handlers[String(name)]?.(fields);
  }

  /** The handler of each message. Fields stay bytes until a handler needs text. */
  readonly #handlers: Readonly<Record<string, (fields: Buffer[]) => void>> = {
    ready: (fields) => {
      this.#pid = Number(fields[1]);
      this.#features = fields.slice(3).map(String);
      this.#onReady?.(versionError(fields.map(Number)));
    },
    refused: ([reason]) => this.#onReady?.(refusal(String(reason))),
    reply: (fields) => this.#answer(fields.map(String)),
    executed: (fields) => {
      const [pid, ...failure] = fields.map(String);
      this.#processes.get(Number(pid))?.executed(toFailure(failure));
    },
    exited: (fields) => {
      const [pid, status] = fields.map(Number);
      const process = this.#processes.get(pid ?? 0);
      this.#processes.delete(pid ?? 0);
      process?.exited(status ?? 0);
    },
    output: ([id, pid, stream, data = EMPTY]) =>
      this.#sandboxes.get(String(id))?.output(Number(pid), String(stream) === "2" ? 2 : 1, data),
    notify: ([id, pid, data = EMPTY, ...descriptors]) =>
      this.#sandboxes.get(String(id))?.notify(Number(pid), data, descriptors.map(String)),
    "hung-up": ([id]) => this.closeDescriptor(String(id)),
    warning: (fields) => {
      const [id = "", pid, step = "", message = ""] = fields.map(String);
      this.#sandboxes.get(id)?.warning(Number(pid), step, message);
    },
    "kept-sandbox": ([id]) => this.#kept.addSandbox(String(id)),
    "kept-note": ([key, value]) => this.#kept.notes.set(String(key), String(value)),
    "kept-descriptor": ([id, sandbox, name]) =>
      this.descriptors.add(String(sandbox), String(id), String(name)),
    "kept-process": (fields) => {
      const live = this.#kept.addProcess(fields.map(String));
      if (live) this.#processes.set(live.pid, live.events);
    },
    incoming: ([id]) => this.listeners.incoming(String(id)),
    wanted: (fields) => this.automounts.wanted(fields.map(String)),
    unmounted: ([id]) => this.automounts.unmounted(String(id)),
    empty: ([id]) => this.#sandboxes.get(String(id))?.empty(),
  };

  #answer([request = "", verdict, ...values]: string[]): void {
    const waiting = this.#waiting.get(request);
    this.#waiting.delete(request);
    this.#held.shift()?.();
    if (waiting === undefined) return;
    if (verdict === "ok") {
      if (waiting.process) this.#processes.set(Number(values[0]), waiting.process);
      waiting.process?.started?.(Number(values[0]));
      waiting.resolve(values);
    } else waiting.reject(requestError(values[0] ?? "", values[1] ?? ""));
  }

  /** Reports the helper's loss to all waiters. Its processes are dead or dying (see `Sandbox`). */
  #reportLoss(reason: string): void {
    if (this.#lost !== undefined) return;
    const error = new ContainerError("helper-lost", reason);
    this.#lost = error;
    this.#onReady?.(error);
    for (const waiting of this.#waiting.values()) waiting.reject(error);
    this.#waiting.clear();
    for (const resume of this.#held.splice(0)) resume();
    for (const sandbox of this.#sandboxes.values()) sandbox.lost();
    this.#sandboxes.clear();
    for (const process of this.#processes.values()) {
      process.executed({ step: "HELPER", exitCode: 1, message: error.message });
      process.exited(9);
    }
    this.#processes.clear();
    this.listeners.lose();
    this.automounts.lose();
  }
}

/**
 * Throws "invalid-argument" for an oversized frame, on which the helper would disconnect and kill
 * all its processes.
 */
function boundedFrame(fields: readonly string[]): Buffer {
  const frame = encodeFrame(fields);
  if (frame.length <= FRAME_BYTES_MAX) return frame;
  const message = `${fields[0]} request is ${frame.length} bytes; the limit is ${FRAME_BYTES_MAX}`;
  throw new ContainerError("invalid-argument", message);
}
