import { join } from "node:path";
import { Host, Kernel, Process, type Slot } from "./kernel/host.js";
import { Bundle } from "./kernel/loader.js";

type Name = "store" | "daemon" | "cli";

/**
 * The product's programs. Loading one and warming it up costs more than most runs, so a loaded program
 * serves the next process once its last one is over. Its module-level variables carry over.
 */
export class Product {
  readonly #bundles: Record<Name, Bundle>;
  readonly #loaded: { name: Name; slot: Slot; exports: object; isFree: boolean }[] = [];

  /** `directory` has the output of `bundle.mjs` for the checkout `sources`. */
  constructor(directory: string, sources: string) {
    const bundle = (name: Name) => new Bundle(join(directory, `${name}.cjs`), sources);
    this.#bundles = { store: bundle("store"), daemon: bundle("daemon"), cli: bundle("cli") };
  }

  /** Returns the exports of a program that runs as `process`. */
  load(name: Name, process: Process, edges?: object) {
    const { kernel } = process.host;
    let program = this.#loaded.find(
      (one) => one.name === name && (one.isFree || one.slot.process.host.kernel !== kernel),
    );
    if (program === undefined) {
      // Loading may draw random numbers, which must not shift those of the run.
      const slot = { process: new Process(new Host(new Kernel(0), "loader", "")) };
      program = { name, slot, exports: this.#bundles[name].load(slot), isFree: false };
      this.#loaded.push(program);
    }
    Object.assign(program.slot, { process, edges });
    program.isFree = false;
    // The last microtasks of a process must not act as the next one.
    process.once("end", () =>
      kernel.clock.after(0, () => {
        program.isFree = true;
      }),
    );
    return program.exports;
  }
}
