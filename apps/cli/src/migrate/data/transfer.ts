import { concurrently, messageOf } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import { bytes } from "../../output/times.js";
import type { Direction, Sides } from "../sides.js";
import { whileReporting } from "../while-reporting.js";
import { placesOf } from "./places.js";
import type { VolumeMove } from "./plan-volumes.js";
import { freeBytesAt } from "./space.js";
import { VolumeCopy } from "./volume-copy.js";

/** Moves volumes in two steps, so that services are down only while their last changes are copied. */
export class VolumeTransfer implements AsyncDisposable {
  readonly #sides: Sides;
  readonly #direction: Direction;
  readonly #volumes: readonly VolumeMove[];
  readonly #moveId: string;
  readonly #copies = new Map<VolumeMove, VolumeCopy>();

  /** `moveId` is new for each move, and the same when an interrupted one continues. */
  constructor(sides: Sides, direction: Direction, volumes: readonly VolumeMove[], moveId: string) {
    this.#sides = sides;
    this.#direction = direction;
    this.#volumes = volumes;
    this.#moveId = moveId;
  }

  /** Copies while the services run. Only `finish` of the same object can use the result. */
  async prepare(): Promise<void> {
    const { progress } = this.#sides;
    await this.#open();
    for (const [volume, copy] of this.#copies) {
      progress(`Copying ${labelOf(volume)} (${bytes(volume.bytes)})`);
      const isLive = await this.#step(volume, copy, () => copy.copyLive());
      if (isLive) continue;
      progress(
        `Only ext4, XFS and btrfs show all changes, so ${labelOf(volume)} is copied after the stop`,
      );
    }

    // The earlier volumes have changed while the later ones were copied.
    for (const [volume, copy] of [...this.#copies].slice(0, -1)) {
      await this.#step(volume, copy, () => copy.copyLive());
    }
  }

  /**
   * Completes all copies, and then puts them in place. The services must be stopped on both sides.
   * Returns the replaced data: paths of Docker, or orphaned copies of Flotilla as `NAME@ID`.
   */
  async finish(): Promise<string[]> {
    const { api, machine } = this.#sides;
    await this.#open();
    await concurrently([...this.#copies], ([volume, copy]) =>
      this.#step(volume, copy, () => copy.complete()),
    );

    const kept: string[] = [];
    // The cluster imports only one anonymous volume of a unit at a time.
    const groupOf = ({ name, owner }: VolumeMove): string => owner?.unit ?? name;
    const groups = new Set([...this.#copies.keys()].map(groupOf));
    await concurrently([...groups], async (group) => {
      for (const [volume, copy] of this.#copies) {
        if (groupOf(volume) !== group) continue;
        const replaced = await this.#step(volume, copy, () => copy.install());
        if (replaced !== undefined) kept.push(replaced);
      }
    });
    for (const { name, link } of this.#direction === "from-docker" ? this.#volumes : []) {
      if (link !== undefined) await api.volumes.link(name, { machine, path: link });
    }
    return kept.sort();
  }

  /** Deletes the copies that were not put in place. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const copy of this.#copies.values()) await copy[Symbol.asyncDispose]();
  }

  async #open(): Promise<void> {
    for (const volume of this.#volumes) {
      if (volume.link !== undefined || this.#copies.has(volume)) continue;
      const places = await placesOf(this.#sides, this.#direction, volume);
      const copy = new VolumeCopy(volume.name, places, this.#moveId);
      await copy.open().catch((cause: unknown) => {
        throw copyError(volume, places.workDirectory, cause);
      });
      this.#copies.set(volume, copy);
    }
  }

  /** Runs a step with progress. If it fails, the volume's unfinished copy is deleted at once. */
  async #step<T>(volume: VolumeMove, copy: VolumeCopy, step: () => Promise<T>): Promise<T> {
    const { workDirectory } = copy.places;
    const freeBefore = freeBytesAt(workDirectory);
    const describe = (): string => {
      const written = Math.min(volume.bytes, Math.max(0, freeBefore - freeBytesAt(workDirectory)));
      return `Copying ${labelOf(volume)}: about ${bytes(written)} written`;
    };
    try {
      return await whileReporting(this.#sides, describe, step);
    } catch (cause) {
      await copy[Symbol.asyncDispose]();
      throw copyError(volume, workDirectory, cause);
    }
  }
}

function copyError(volume: VolumeMove, workDirectory: string, cause: unknown): CliError {
  if (cause instanceof CliError) return cause;
  const failure = `cannot copy ${labelOf(volume)}`;
  if (!/no space left|quota exceeded/i.test(messageOf(cause))) {
    return new CliError(`${failure}: ${messageOf(cause)}`, { cause });
  }
  const hint = "free some space there, and run the command again";
  return new CliError(`${failure}: no space left in ${workDirectory}`, {
    code: "no-space",
    hint,
    cause,
  });
}

function labelOf({ name, owner }: VolumeMove): string {
  return owner ? `the volume at ${owner.destination} of ${owner.unit}` : `volume ${name}`;
}
