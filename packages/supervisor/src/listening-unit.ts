import type { Listener, ListenerSpec } from "./runtime.js";
import type { StartLimit } from "./service/start-limit.js";
import type { UnitSettings } from "./settings/unit-settings.js";
import { TriggeringUnit } from "./triggering-unit.js";
import type { ActiveState, ServiceResult } from "./types.js";
import type { UnitChange, UnitContext, UnitDefinition } from "./unit.js";

/**
 * Base class of socket and path units, whose listeners the runtime holds. Opening and closing are
 * asynchronous; a unit enters its waiting state only when all its listeners are open.
 */
export abstract class ListeningUnit extends TriggeringUnit {
  /** The name of the sub-state in which the unit waits for an event. */
  protected abstract readonly waiting: "listening" | "waiting";
  /** The trigger rate limit. */
  protected limit: StartLimit;
  protected listeners: readonly Listener[] = [];
  readonly #limitOf: (settings: UnitSettings) => StartLimit;
  /** Incremented on each open, wait and stop, to detect stale callbacks. */
  #turn = 0;
  /** The turn in which the listeners are being opened. systemd has no state for this. */
  #opening = -1;
  #closing = false;
  /** Serializes opening and closing the listeners. */
  #work: Promise<void> = Promise.resolve();

  constructor(
    definition: UnitDefinition,
    context: UnitContext,
    limitOf: (settings: UnitSettings) => StartLimit,
  ) {
    super(definition, context);
    this.#limitOf = limitOf;
    this.limit = limitOf(definition.settings);
  }

  override get active(): ActiveState {
    if (this.#closing) return "deactivating";
    const active = super.active;
    return this.#isOpening && active !== "active" ? "activating" : active;
  }

  get #isOpening(): boolean {
    return this.#opening === this.#turn;
  }

  protected get settings(): UnitSettings {
    return this.definition.settings;
  }

  /** Returns the listeners to open. Throws if that is not possible. */
  protected abstract specs(): readonly ListenerSpec[];

  /**
   * Called when a listener has a pending event. It is called again unless it triggers the unit or
   * reopens the listeners.
   */
  protected abstract incoming(listener: Listener): void | Promise<void>;

  /** True if a change of the triggered unit shows that it has been started. */
  protected abstract isServed(change: UnitChange): boolean;

  adopt(given: unknown): void {
    const { sub, listeners } = given as {
      readonly sub: "dead" | "listening" | "waiting" | "running" | "failed";
      readonly listeners: readonly string[];
    };
    this.sub = sub;
    if (sub !== "dead" && sub !== "failed") void this.#resume(new Set(listeners));
  }

  protected override savedState(): Readonly<Record<string, unknown>> {
    return { ...super.savedState(), listeners: this.listeners.map(({ id }) => id) };
  }

  /** Reopens the listeners after adoption, or after the runtime lost them. */
  async #resume(had: ReadonlySet<string>): Promise<void> {
    if (!(await this.listen(had))) return;
    if (this.sub === "running") this.checkTriggered();
    else this.wait();
  }

  /** The runtime loses all listeners at once. */
  #lost(): void {
    this.#unwatchListeners();
    if (this.#closing || this.active !== "active") return;
    this.log("The runtime lost the listeners; recreating them.");
    void this.#resume(new Set(this.listeners.map(({ id }) => id)));
  }

  /** Stops reacting to the loss of the listeners. */
  #unwatchListeners(): void {
    for (const listener of this.listeners) listener.onLost = undefined;
  }

  override start(accepted: () => void): void {
    // While the listeners are being opened, the start is already in progress.
    if (this.active === "activating") accepted();
    else super.start(accepted);
  }

  override stop(accepted: () => void): void {
    accepted();
    if (this.#closing) return;
    this.retire();
    this.#closing = true;
    // Report the stop only after cleanup, so that no event arrives and the next start is clean.
    void this.#inTurn(() => this.end()).then((result) => {
      this.#closing = false;
      this.result = result;
      this.setState(result === "success" ? "dead" : "failed");
    });
  }

  override triggeredChanged(change: UnitChange): void {
    super.triggeredChanged(change);
    if (this.sub !== this.waiting || this.#closing || !this.isServed(change)) return;
    // The triggered unit now handles incoming events.
    this.retire();
    this.setState("running");
  }

  override async abandon(): Promise<void> {
    this.#unwatchListeners();
    await super.abandon();
    // Some listeners may still have been opening.
    await this.#inTurn(async () => this.#unwatchListeners());
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    await this.#inTurn(() => this.close());
  }

  protected override take(definition: UnitDefinition): void {
    super.take(definition);
    this.limit = this.#limitOf(definition.settings);
  }

  protected enterActive(): void {
    void this.listen().then((listens) => listens && this.wait());
  }

  protected retire(): void {
    this.#turn += 1;
  }

  /**
   * Ignores the triggered unit while listeners open or close, and while it has a job (a restart).
   */
  override checkTriggered(): void {
    const hasJob = this.context.triggering.hasJob(this.triggers);
    if (!this.#closing && !this.#isOpening && !hasJob) super.checkTriggered();
  }

  /**
   * Reopens the listeners and discards earlier events. If `had` is not empty, opens only those
   * listeners. Resolves to false on failure, or if the unit was stopped meanwhile.
   */
  protected async listen(had: ReadonlySet<string> = new Set()): Promise<boolean> {
    if (this.#closing) return false;
    const turn = ++this.#turn;
    this.#opening = turn;
    try {
      await this.#inTurn(async () => {
        if (this.listeners.length > 0) await this.close();
        const specs = this.specs().filter(({ id }) => had.size === 0 || had.has(id));
        this.listeners = await this.#open(specs);
        for (const listener of this.listeners) listener.onLost = () => this.#lost();
      });
    } catch (error) {
      this.#broken(turn, error as Error);
    }
    if (turn !== this.#turn) return false;
    this.#turn += 1;
    this.context.onSavedState(this.savedState());
    return true;
  }

  /**
   * Waits for an event or, if the triggered unit is active, for it to stop. `flush` discards
   * pending events.
   */
  protected wait({ flush = false }: { readonly flush?: boolean } = {}): void {
    const isServed = this.context.triggering.activeOf(this.triggers) === "active";
    const sub = isServed ? "running" : this.waiting;
    if (this.sub !== sub) this.setState(sub);
    if (isServed) return;
    const turn = ++this.#turn;
    for (const listener of this.listeners) this.#arm(listener, turn, flush);
  }

  #arm(listener: Listener, turn: number, flush = false): void {
    const incoming = async (): Promise<void> => {
      if (turn !== this.#turn) return;
      await this.incoming(listener);
      if (turn === this.#turn) this.#arm(listener, turn);
    };
    listener
      .arm(() => void incoming(), { flush })
      .catch((error: Error) => this.#broken(turn, error));
  }

  #broken(turn: number, error: Error): void {
    if (turn === this.#turn) this.fail("resources", `Failed to listen: ${error.message}`);
  }

  /** True if stopping involves more than closing the listeners. */
  protected get endsSlowly(): boolean {
    return false;
  }

  /** Performs the stop and resolves to its result. */
  protected async end(): Promise<ServiceResult> {
    await this.close();
    return "success";
  }

  protected override fail(result: ServiceResult, message: string): void {
    if (this.endsSlowly || this.listeners.length > 0) this.#endFailed(result, message);
    else this.failAtOnce(result, message);
  }

  /** Closes the listeners before entering `failed`, so that no event arrives afterwards. */
  #endFailed(result: ServiceResult, message: string): void {
    this.log(message);
    this.retire();
    this.#closing = true;
    void this.#inTurn(() => this.end()).then(() => {
      this.#closing = false;
      this.result = result;
      this.setState("failed");
    });
  }

  /** Fails without cleanup, for use when nothing is open yet. */
  protected failAtOnce(result: ServiceResult, message: string): void {
    super.fail(result, message);
  }

  /**
   * Applies a reloaded definition without a restart: closes the listeners that it no longer names.
   * Resolves to the IDs of those that it names and that are not open.
   */
  protected async leaveUnnamed(): Promise<readonly string[]> {
    return this.#inTurn(async () => {
      const named = this.specs().map(({ id }) => id);
      const open = new Map(this.listeners.map((listener) => [listener.id, listener]));
      this.listeners = named.flatMap((id) => open.get(id) ?? []);
      const others = [...open.values()].filter((listener) => !this.listeners.includes(listener));
      await Promise.allSettled(others.map((listener) => listener.close()));
      this.context.onSavedState(this.savedState());
      return named.filter((id) => !open.has(id));
    });
  }

  async #open(specs: readonly ListenerSpec[]): Promise<readonly Listener[]> {
    const opened: Listener[] = [];
    try {
      for (const spec of specs) opened.push(await this.open(spec));
      if (opened.length === 0) throw new Error("no listen address");
      return opened;
    } catch (error) {
      for (const listener of opened) await listener.close().catch(() => {});
      throw error;
    }
  }

  protected async open(spec: ListenerSpec): Promise<Listener> {
    const { runtime } = this.context;
    if (!runtime.listen) throw new Error("this runtime does not support listeners");
    return runtime.listen(spec);
  }

  protected async close(): Promise<void> {
    const { listeners } = this;
    this.listeners = [];
    await Promise.allSettled(listeners.map((listener) => listener.close()));
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.#work.then(run);
    this.#work = turn.then(
      () => {},
      () => {},
    );
    return turn;
  }
}
