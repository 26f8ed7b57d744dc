import type { KnownFinding } from "@flotilla/client";
import { fileOn } from "../../state/rollouts/file-on.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { DockerClient } from "./access/clients.js";
import { grantedTo } from "./access/grants.js";

const DAY_MS = 24 * 60 * 60_000;

/** How long a refusal is reported, by its kind. Renewals and backups need control only now and then. */
const REPORTED_MS = { control: 7 * DAY_MS, unsupported: DAY_MS };

/** The oldest refusals are dropped beyond this number. */
const REFUSALS_MAX = 256;
const MESSAGE_LENGTH_MAX = 300;

/** A call that Docker would have served. */
export interface RefusedCall {
  /** `control` if that access would have allowed it. */
  readonly kind: "control" | "unsupported";
  readonly message: string;
  readonly hint: string;
}

interface Noted extends RefusedCall {
  readonly container: DockerClient["container"];
  readonly at: number;
}

/** The dependencies of {@link Refusals}. */
export interface RefusalsOptions {
  readonly view: ClusterView;
  readonly machine: { readonly id: string; readonly name: string };
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** Keeps each caller's latest refused call of each kind, because many tools discard the error. */
export class Refusals {
  readonly #options: RefusalsOptions;
  readonly #latest = new Map<string, Noted>();

  constructor(options: RefusalsOptions) {
    this.#options = options;
  }

  note({ container }: DockerClient, { kind, message, hint }: RefusedCall): void {
    const key = `${kind} ${container?.unit ?? ""}`;
    // The message quotes the caller's path, and ends up in terminals and alerts.
    const harmless = message.slice(0, MESSAGE_LENGTH_MAX).replaceAll(/[^ -~]/g, "?");
    this.#latest.delete(key);
    this.#latest.set(key, { kind, message: harmless, hint, container, at: this.#options.now() });

    const [oldest = ""] = this.#latest.keys();
    if (this.#latest.size > REFUSALS_MAX) this.#latest.delete(oldest);
  }

  /** Reports the recent refusals that would happen again. */
  findings(): KnownFinding[] {
    const { machine } = this.#options;
    for (const [key, refusal] of this.#latest) {
      if (this.#isOutdated(refusal)) this.#latest.delete(key);
    }
    return [...this.#latest.values()].map(({ container, kind, message, hint }) => ({
      severity: "warning",
      code: "docker-call-refused",
      where: container?.unit ?? machine.name,
      key: `${kind}:${machine.name}`,
      what: `Docker's socket refused a call: ${message}`,
      hint,
    }));
  }

  #isOutdated({ container, kind, at }: Noted): boolean {
    const { view, machine, now } = this.#options;
    if (now() - at > REPORTED_MS[kind]) return true;
    if (container === undefined) return false;

    const isReplaced = fileOn(view, container.unit, machine.id)?.hash !== container.hash;
    const isGranted = kind === "control" && grantedTo(container.service, view).includes("control");
    return isReplaced || isGranted;
  }
}
