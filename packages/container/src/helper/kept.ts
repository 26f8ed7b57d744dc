import { type HelperFailure, type ProcessEvents, toFailure } from "./events.js";

/** A process started by an earlier daemon, with its past or future outcome. */
export interface KeptProcess {
  readonly pid: number;
  /** The label that the earlier daemon gave it. */
  readonly tag: string;
  /** Whether it had exited when the helper was taken over. */
  readonly hasEnded: boolean;
  readonly executed: Promise<HelperFailure | undefined>;
  /** The raw wait status. */
  readonly exited: Promise<number>;
}

/** The adoptable state that a helper has kept from an earlier daemon. */
export class KeptState {
  readonly sandboxes: Map<string, KeptProcess[]> = new Map();
  readonly notes: Map<string, string> = new Map();

  addSandbox(id: string): void {
    this.sandboxes.set(id, []);
  }

  /** Handles a `kept-process` message. Returns the event handlers if the process is alive. */
  addProcess([id = "", pid, tag = "", executed, status = "", ...failed]: readonly string[]):
    | { readonly pid: number; readonly events: ProcessEvents }
    | undefined {
    const execution = Promise.withResolvers<HelperFailure | undefined>();
    const exit = Promise.withResolvers<number>();
    const process = { pid: Number(pid), tag, executed: execution.promise, exited: exit.promise };
    this.sandboxes.get(id)?.push({ ...process, hasEnded: status !== "" });
    if (executed === "1") execution.resolve(toFailure(failed));
    if (status !== "") {
      exit.resolve(Number(status));
      return undefined;
    }
    return { pid: process.pid, events: { executed: execution.resolve, exited: exit.resolve } };
  }
}
