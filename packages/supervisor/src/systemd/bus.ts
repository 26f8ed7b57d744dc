import type { Message, MessageBus } from "dbus-native";
import { loadDbusLibrary } from "../bus/library.js";
import { SupervisorError, type SupervisorErrorCode } from "../errors.js";

const SERVICE = "org.freedesktop.systemd1";
const MANAGER_PATH = "/org/freedesktop/systemd1";
const MANAGER = `${SERVICE}.Manager`;
const PROPERTIES = "org.freedesktop.DBus.Properties";
/** A daemon reload takes seconds if systemd has thousands of units. */
const CALL_TIMEOUT_MS = 90_000;
/** Calls in flight at a time; the bus refuses more than 128 of a connection. */
const CALLS_MAX = 64;
/** Calls that wait for their turn; more are refused as `overloaded`. */
const WAITING_MAX = 16_384;
/** The D-Bus message type of signals. */
const SIGNAL = 4;

/** Error codes by systemd error name. The D-Bus error's text becomes the message. */
const CODES: Readonly<Record<string, SupervisorErrorCode>> = {
  BadUnitSetting: "bad-setting",
  JobTypeNotApplicable: "refused",
  LoadFailed: "bad-setting",
  NoIsolation: "refused",
  NoSuchUnit: "not-found",
  OnlyByDependency: "refused",
  TransactionIsDestructive: "conflict",
  TransactionJobsConflicting: "conflict",
  TransactionOrderIsCyclic: "cycle",
  UnitMasked: "bad-setting",
  /** The job mode is invalid for the job type. */
  "org.freedesktop.DBus.Error.InvalidArgs": "refused",
};

/** A D-Bus signal from systemd. */
export interface Signal {
  readonly path: string;
  readonly member: string;
  readonly body: readonly unknown[];
}

/** Calls and signals of the systemd manager, over `dbus-native`. */
export class SystemdBus {
  readonly #bus: MessageBus;
  #calls = 0;
  /** The queued calls, oldest first. */
  readonly #waiting: (() => void)[] = [];
  #lost: Error | undefined;

  private constructor(bus: MessageBus) {
    this.#bus = bus;
  }

  /** Connects and subscribes. `onLost` is called when either side closes the connection. */
  static async connect(
    address: string,
    onSignal: (signal: Signal) => void,
    onLost: (error: Error) => void,
  ): Promise<SystemdBus> {
    const { createClient } = await loadDbusLibrary();
    const client = createClient({
      busAddress: address,
      plainValues: true,
      timeout: CALL_TIMEOUT_MS,
    });
    const bus = new SystemdBus(client);
    const lost = new Promise<never>((_, reject) => {
      client.connection.on("error", reject);
      client.connection.on("close", () => reject(new Error("the bus closed the connection")));
    });
    lost.catch((error: Error) => {
      bus.#lost = error;
      onLost(error);
    });
    client.connection.on("message", ({ type, path, member, body }: Message) => {
      if (type !== SIGNAL || path === undefined || member === undefined) return;
      onSignal({ path, member, body: body ?? [] });
    });
    await Promise.race([client.addMatch(`type='signal',sender='${SERVICE}'`), lost]);
    await bus.manager("Subscribe");
    return bus;
  }

  /** Calls a method of the manager. */
  async manager<T = void>(member: string, signature = "", ...body: unknown[]): Promise<T> {
    return this.#call<T>({ path: MANAGER_PATH, interface: MANAGER, member, signature, body });
  }

  /** Returns a unit's properties on one interface: `Unit`, or that of its type. */
  async properties(path: string, name: string): Promise<Record<string, unknown>> {
    return this.#call({
      path,
      interface: PROPERTIES,
      member: "GetAll",
      signature: "s",
      body: [`${SERVICE}.${name}`],
    });
  }

  async close(): Promise<void> {
    await this.#bus.close();
  }

  async #call<T>({ signature, body, ...message }: Message): Promise<T> {
    const content = signature ? { signature, body: body ?? [] } : {};
    await this.#turn();
    try {
      if (this.#lost) throw this.#lost;
      return await this.#bus.invoke<T>({ destination: SERVICE, ...message, ...content });
    } catch (error) {
      const { dbusName = "", message: why } = error as { dbusName?: string; message: string };
      const code = CODES[dbusName.replace(`${SERVICE}.`, "")];
      if (code === undefined) throw error;
      throw new SupervisorError(code, why, { cause: error });
    } finally {
      this.#releaseSlot();
    }
  }

  async #turn(): Promise<void> {
    if (this.#calls < CALLS_MAX) {
      this.#calls += 1;
      return;
    }
    if (this.#waiting.length >= WAITING_MAX) {
      throw new SupervisorError(
        "overloaded",
        `${WAITING_MAX} calls to systemd are already pending`,
      );
    }
    await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Passes a finished call's slot to the oldest queued call. */
  #releaseSlot(): void {
    const next = this.#waiting.shift();
    if (next) next();
    else this.#calls -= 1;
  }
}
