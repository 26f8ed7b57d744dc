import type { Listener, ListenerSpec } from "./runtime.js";
import type { StartLimit } from "./service/start-limit.js";
import type { UnitSettings } from "./settings/unit-settings.js";
import { TriggeringUnit } from "./triggering-unit.js";
import type { ActiveState, ServiceResult } from "./types.js";
import type { UnitChange, UnitDefinition, UnitSurroundings } from "./unit.js";

/**
 * What sockets and paths have in common: the runtime listens for them. To begin and to end that takes a
 * moment; no unit waits before all of its listeners are there.
 */
export abstract class ListeningUnit extends TriggeringUnit {
  /** What the state is called in which it waits for something to come. */
  protected abstract readonly waiting: "listening" | "waiting";
  /** How often it may trigger. */
  protected limit: StartLimit;
  protected listeners: readonly Listener[] = [];
  readonly #limitOf: (settings: UnitSettings) => StartLimit;
  /** Grows with each time of waiting, to tell what comes late. */
  #turn = 0;
  /** The turn in which the listeners are being made. systemd has no state for that. */
  #opening = -1;
  #closing = false;
  /** Listeners are made and closed one after the other. */
  #work: Promise<void> = Promise.resolve();

  constructor(
    definition: UnitDefinition,
    surroundings: UnitSurroundings,
    limitOf: (settings: UnitSettings) => StartLimit,
  ) {
    super(definition, surroundings);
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

  /** What to listen to; throws where that cannot be. */
  protected abstract specs(): readonly ListenerSpec[];

  /** Called when something waits at a listener; again where that has neither triggered nor listened anew. */
  protected abstract incoming(listener: Listener): void | Promise<void>;

  /** Whether a change of the other unit says that somebody has started it. */
  protected abstract isServed(change: UnitChange): boolean;

  adopt(given: unknown): void {
    const { sub, listeners } = given as {
      readonly sub: "dead" | "listening" | "waiting" | "running" | "failed";
      readonly listeners: readonly string[];
    };
    this.sub = sub;
    if (sub !== "dead" && sub !== "failed") void this.#resume(new Set(listeners));
  }

  protected override image(): Readonly<Record<string, unknown>> {
    return { ...super.image(), listeners: this.listeners.map(({ id }) => id) };
  }

  /** Has the listeners of a unit that is active without them. */
  async #resume(had: ReadonlySet<string>): Promise<void> {
    if (!(await this.listen(had))) return;
    if (this.sub === "running") this.lookAtTriggered();
    else this.wait();
  }

  /** The runtime loses all of them at once. */
  #lost(): void {
    this.#forsake();
    if (this.#closing || this.active !== "active") return;
    this.log("The runtime lost the listeners; recreating them.");
    void this.#resume(new Set(this.listeners.map(({ id }) => id)));
  }

  /** What becomes of the listeners is not this unit's business any more. */
  #forsake(): void {
    for (const listener of this.listeners) listener.onLost = undefined;
  }

  override start(accepted: () => void): void {
    // While the listeners are being made, what is asked for is on its way.
    if (this.active === "activating") accepted();
    else super.start(accepted);
  }

  override stop(accepted: () => void): void {
    accepted();
    if (this.#closing) return;
    this.retire();
    this.#closing = true;
    // Stopped means that nothing can come in any more, and that the next start finds nothing of this.
    void this.#inTurn(() => this.end()).then((result) => {
      this.#closing = false;
      this.result = result;
      this.setState(result === "success" ? "dead" : "failed");
    });
  }

  override triggeredChanged(change: UnitChange): void {
    super.triggeredChanged(change);
    if (this.sub !== this.waiting || this.#closing || !this.isServed(change)) return;
    // What comes is the business of who started it.
    this.retire();
    this.setState("running");
  }

  override async abandon(): Promise<void> {
    this.#forsake();
    await super.abandon();
    // Some may have been on their way.
    await this.#inTurn(async () => this.#forsake());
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

  /** Until it listens nothing is done about the other unit's end, nor while that is only restarted. */
  override lookAtTriggered(): void {
    const hasJob = this.surroundings.triggering.hasJob(this.triggers);
    if (!this.#closing && !this.#isOpening && !hasJob) super.lookAtTriggered();
  }

  /**
   * Listens anew: what came so far does not count. `had`: of the file's listeners only those, if there are any. False
   * where it was stopped meanwhile, or failed.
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
    this.surroundings.onImage(this.image());
    return true;
  }

  /**
   * Waits for what comes or, where somebody has started the other unit, for the end of that. With `flush` what has
   * come already does not count.
   */
  protected wait({ flush = false }: { readonly flush?: boolean } = {}): void {
    const isServed = this.surroundings.triggering.activeOf(this.triggers) === "active";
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

  /** There is more to do than to close when it ends. */
  protected get endsSlowly(): boolean {
    return false;
  }

  /** All that a stop does; resolves to what went wrong. */
  protected async end(): Promise<ServiceResult> {
    await this.close();
    return "success";
  }

  protected override fail(result: ServiceResult, message: string): void {
    if (this.endsSlowly || this.listeners.length > 0) this.#endFailed(result, message);
    else this.failAtOnce(result, message);
  }

  /** Failed means, as stopped does, that nothing can come in any more. */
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

  /** Fails where there is nothing to end yet. */
  protected failAtOnce(result: ServiceResult, message: string): void {
    super.fail(result, message);
  }

  /**
   * Goes by a file that was loaded anew without a start: closes what that does not name. Gives those of its listeners
   * that are not there.
   */
  protected async leaveUnnamed(): Promise<readonly string[]> {
    return this.#inTurn(async () => {
      const named = this.specs().map(({ id }) => id);
      const open = new Map(this.listeners.map((listener) => [listener.id, listener]));
      this.listeners = named.flatMap((id) => open.get(id) ?? []);
      const others = [...open.values()].filter((listener) => !this.listeners.includes(listener));
      await Promise.allSettled(others.map((listener) => listener.close()));
      this.surroundings.onImage(this.image());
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
    const { runtime } = this.surroundings;
    if (!runtime.listen) throw new Error("this runtime does not support listeners");
    return runtime.listen(spec);
  }

  /** Ends all listeners. */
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
