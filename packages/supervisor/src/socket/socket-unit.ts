import { strict as assert } from "node:assert";
import { dirname } from "node:path";
import type { SocketSection } from "@flotilla/units";
import { isDown } from "../jobs/job-type.js";
import { ListeningUnit } from "../listening-unit.js";
import { makeDirectory } from "../make-directory.js";
import type { Connection, Listener, ListenerSpec, Sandbox } from "../runtime.js";
import { StartLimit } from "../service/start-limit.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { ServiceResult, UnitSubState } from "../types.js";
import type { UnitChange, UnitContext, UnitDefinition } from "../unit.js";
import { commandsOf, type SocketCommandKey, SocketCommands } from "./commands.js";
import { countFromSource, handConnection, instanceOf } from "./connection.js";
import { nodeOf, type Place, placeOf } from "./listen-address.js";
import { chownSocketFile, directoryMode, makeLinks, removeFiles } from "./socket-files.js";
import { optionsOf } from "./socket-options.js";

/** systemd's TriggerLimitIntervalSec= and TriggerLimitBurst= of sockets. */
const TRIGGER_INTERVAL_MS = 2_000;
const TRIGGER_BURST = { accepting: 200, whole: 20 };
/** The largest value that listen(2) accepts. The kernel applies its own limit too. */
const BACKLOG_MAX = 0x7fff_ffff;

/** The state that a successor resumes from if commands were running. */
const BEFORE_COMMANDS: Readonly<Partial<Record<UnitSubState, UnitSubState>>> = {
  "start-pre": "dead",
  "start-post": "dead",
  "stop-pre": "listening",
  "stop-post": "listening",
};

/** The service states in which it holds no sockets. */
const DOWN_STATES: ReadonlySet<UnitSubState> = new Set(["dead", "failed", "auto-restart"] as const);

/** A listener to pass to a service, and its name there (FileDescriptorName=). */
export interface HandedListener {
  readonly id: string;
  readonly name: string;
  /** The service stored this descriptor itself (FDSTORE=1). */
  readonly isStored?: true;
  /** Extra environment variables for the service. */
  readonly variables?: Readonly<Record<string, string>>;
}

/** A socket unit (systemd.socket(5)). On incoming traffic, it starts a service with its sockets. */
export class SocketUnit extends ListeningUnit {
  protected override readonly limitResult = "service-start-limit-hit";
  protected readonly waiting = "listening";
  /** The number of accepted connections, which also numbers the instances. */
  #accepted = 0;
  /** The commands that run. */
  #commands: SocketCommands | undefined;
  /** Serializes the runs of commands. */
  #ran: Promise<unknown> = Promise.resolve();
  /** Incremented by anything that cancels a start. */
  #activity = 0;
  /** The unit was stopped while its start commands ran. */
  #isStartCancelled = false;

  constructor(definition: UnitDefinition, context: UnitContext) {
    super(definition, context, limitOf);
  }

  get triggers(): string {
    return this.#socket.service;
  }

  get #socket(): SocketSection {
    const { socket } = this.definition.model;
    assert(socket, "a socket unit has a [Socket] section");
    return socket;
  }

  /** True if each connection gets its own service instance. */
  get #accepts(): boolean {
    return this.#socket.accept;
  }

  /** The listeners to pass to its service. */
  get handed(): readonly HandedListener[] {
    if (this.#accepts) return [];
    const name = this.#socket.fileDescriptorName;
    return this.listeners.map(({ id }) => ({ id, name }));
  }

  override adopt(given: unknown, sandbox?: Sandbox): void {
    this.#accepted = (given as { readonly accepted: number }).accepted;
    // Interrupted commands are run again.
    this.#ran = sandbox?.delete().catch((error: Error) => this.log(error.message)) ?? this.#ran;
    super.adopt(given);
  }

  /** As in systemd, removed addresses close at once, and added ones open at the next start. */
  override replace(definition: UnitDefinition): void {
    super.replace(definition);
    if (!isDown(this.active)) void this.#reconcileListeners();
  }

  async #reconcileListeners(): Promise<void> {
    try {
      for (const id of await this.leaveUnnamed()) {
        const address = id.slice(this.name.length + 1);
        this.log(`The new address (${address}) takes effect at the next start.`);
      }
    } catch (error) {
      this.log(`Keeping the previous addresses: ${(error as Error).message}`);
    }
  }

  protected override savedState(): Readonly<Record<string, unknown>> {
    const sub = BEFORE_COMMANDS[this.sub] ?? this.sub;
    return { ...super.savedState(), sub, accepted: this.#accepted };
  }

  protected override enterActive(): void {
    void this.#begin();
  }

  async #begin(): Promise<void> {
    // Do not await if there are no commands, so that the unit stays `activating` throughout.
    if (this.#has("ExecStartPre") && !(await this.#runStartCommands("ExecStartPre", "start-pre")))
      return;
    if (!(await this.listen())) return;
    if (
      this.#has("ExecStartPost") &&
      !(await this.#runStartCommands("ExecStartPost", "start-post"))
    )
      return;
    this.wait({ flush: !this.#accepts && this.#socket.flushPending });
  }

  /** Runs the start commands of a key. Resolves to false if the start must not continue. */
  async #runStartCommands(key: SocketCommandKey, sub: UnitSubState): Promise<boolean> {
    const activity = ++this.#activity;
    const result = await this.#run(key, sub);
    if (activity !== this.#activity) return false;
    const message = `${key}= failed.`;
    // Nothing is open yet.
    if (result !== "success" && key === "ExecStartPre") this.failAtOnce(result, message);
    else if (result !== "success") this.fail(result, message);
    return result === "success";
  }

  #has(key: SocketCommandKey): boolean {
    return commandsOf(this.definition, key).length > 0;
  }

  protected override retire(): void {
    super.retire();
    this.#activity += 1;
    this.#isStartCancelled = this.#commands !== undefined;
    this.#commands?.end();
  }

  protected override get endsSlowly(): boolean {
    // A unit that has not begun to start runs no stop commands.
    return !isDown(this.active) && (this.#has("ExecStopPre") || this.#has("ExecStopPost"));
  }

  protected override async end(): Promise<ServiceResult> {
    const wasUp = !this.#isStartCancelled;
    await this.#ran;
    const first = wasUp ? await this.#run("ExecStopPre", "stop-pre") : "success";
    const closed = await super.end();
    const last = await this.#run("ExecStopPost", "stop-post");
    return [first, closed, last].find((result) => result !== "success") ?? "success";
  }

  /** Runs the commands of a key, if there are any, in a state of its own. */
  async #run(key: SocketCommandKey, sub: UnitSubState): Promise<ServiceResult> {
    const commands = commandsOf(this.definition, key);
    if (commands.length === 0) return "success";
    this.setState(sub);
    const log = (message: string): void => this.log(message);
    const run = this.#ran.then(() => {
      this.#commands = new SocketCommands(this.definition, this.context, log);
      return this.#commands.run(commands);
    });
    this.#ran = run;
    const result = await run;
    this.#commands = undefined;
    return result;
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    await this.#ran;
  }

  /** Refuses to start while the service runs, since it may have bound the addresses itself. */
  get refusal(): string | undefined {
    if (this.#accepts) return undefined;
    const sub = this.context.triggering.subOf(this.triggers);
    if (sub === undefined || DOWN_STATES.has(sub)) return undefined;
    return `${this.triggers} is already active, without this socket.`;
  }

  protected onTriggeredDown(): void {
    this.wait({ flush: !this.#accepts && this.#socket.flushPending });
  }

  protected isServed({ sub }: UnitChange): boolean {
    return sub === "running";
  }

  protected async incoming(listener: Listener): Promise<void> {
    if (!this.limit.admit(this.context.clock.steady())) {
      this.fail("trigger-limit-hit", "Trigger limit hit.");
    } else if (this.#accepts) {
      await this.#accept(listener).catch((error: Error) => this.log(error.message));
    } else this.trigger();
  }

  /** Accept=yes: accepts the pending connection and starts a service for it. */
  async #accept(listener: Listener): Promise<void> {
    const { triggering } = this.context;
    const connection = await listener.accept();
    if (!connection) return;
    const refusal = this.#refusalOf(connection);
    if (refusal !== undefined) {
      this.log(`Too many connections (${refusal}), dropping one.`);
      await connection.close();
      return;
    }
    const instance = instanceOf(this.#accepted++, connection);
    this.context.onSavedState(this.savedState());
    triggering.serve(this.triggers, instance, handConnection(connection));
  }

  /** Returns the connection limit that has been reached, if any. */
  #refusalOf(connection: Connection): string | undefined {
    const served = this.context.triggering.madeOf(this.triggers);
    const { maxConnections } = this.#socket;
    if (served.length >= maxConnections) return `MaxConnections=${maxConnections}`;
    const ofSource = this.settings.number("Socket", "MaxConnectionsPerSource", 0);
    const isFull = ofSource > 0 && countFromSource(served, connection) >= ofSource;
    return isFull ? `MaxConnectionsPerSource=${ofSource}` : undefined;
  }

  protected override async open(spec: ListenerSpec): Promise<Listener> {
    const node = nodeOf(spec);
    if (node) await makeDirectory(dirname(node), directoryMode(this.settings));
    const listener = await super.open(spec);
    for (const option of listener.refusedOptions)
      this.log(`Ignoring a socket option that could not be set: ${option}`);
    if (node) {
      await chownSocketFile(node, this.settings);
      await makeLinks(node, this.settings, (message) => this.log(message));
    }
    return listener;
  }

  protected specs(): readonly ListenerSpec[] {
    const ids = this.#socket.listeners.map(({ kind, address }) => `${kind} ${address}`);
    return this.#places().map((place, index) => {
      const same = ids.slice(0, index).filter((id) => id === ids[index]).length;
      const id = same === 0 ? ids[index] : `${ids[index]} (${same + 1})`;
      return this.#specOf(place, `${this.name} ${id}`);
    });
  }

  #places(): readonly Place[] {
    return this.#socket.listeners.map((listener) => {
      const place = placeOf(listener);
      if (!place) throw new Error(`${listener.address} is not a valid address`);
      return place;
    });
  }

  #specOf(place: Place, id: string): ListenerSpec {
    const { socketMode: mode, backlog } = this.#socket;
    const protocol = PROTOCOLS[place.type];
    const isRequested = this.settings.last("Socket", "SocketProtocol") === protocol;
    const namespace = this.settings.last("Socket", "NetworkNamespacePath");
    const messages = this.settings.number("Socket", "MessageQueueMaxMessages", 0);
    const messageBytes = this.settings.number("Socket", "MessageQueueMessageSize", 0);
    return {
      ...place,
      id,
      mode,
      backlog: Math.min(backlog, BACKLOG_MAX),
      options: optionsOf(this.settings, place),
      ...(protocol && isRequested && { protocol }),
      ...(namespace !== undefined && { networkNamespace: namespace }),
      ...(this.settings.flag("Socket", "Writable") && { writable: true }),
      ...(messages > 0 && messageBytes > 0 && { queue: { messages, messageBytes } }),
    };
  }

  protected override async close(): Promise<void> {
    const wasOpen = this.listeners.length > 0;
    await super.close();
    if (!wasOpen || !this.#socket.removeOnStop) return;
    await removeFiles(this.#places(), this.settings).catch((error: Error) =>
      this.log(error.message),
    );
  }
}

/** The SocketProtocol= value that applies to each socket type. */
const PROTOCOLS: Readonly<Partial<Record<ListenerSpec["type"], ListenerSpec["protocol"]>>> = {
  stream: "sctp",
  seqpacket: "sctp",
  datagram: "udplite",
};

function limitOf(settings: UnitSettings): StartLimit {
  const burst = settings.flag("Socket", "Accept") ? TRIGGER_BURST.accepting : TRIGGER_BURST.whole;
  return new StartLimit(
    settings.span("Socket", "TriggerLimitIntervalSec", TRIGGER_INTERVAL_MS),
    settings.number("Socket", "TriggerLimitBurst", burst),
  );
}
