import { strict as assert } from "node:assert";
import type { SwapSection } from "@flotilla/units";
import type { KernelTable } from "../table/kernel-table.js";
import { type TableStates, TableUnit } from "../table/table-unit.js";
import type { SwapSubState } from "../types.js";
import type { UnitContext, UnitDefinition } from "../unit.js";
import { commandLine, type SwapCommand } from "./commands.js";

const STATES: TableStates<SwapSubState> = {
  active: {
    dead: "inactive",
    activating: "activating",
    "activating-done": "active",
    active: "active",
    deactivating: "deactivating",
    "deactivating-sigterm": "deactivating",
    "deactivating-sigkill": "deactivating",
    failed: "failed",
  },
  begins: "activating",
  appears: "activating-done",
  on: "active",
  ends: "deactivating",
  afterTimeout: {
    activating: "deactivating-sigterm",
    "activating-done": "deactivating-sigterm",
    deactivating: "deactivating-sigterm",
    "deactivating-sigterm": "deactivating-sigkill",
  },
  whenStopped: {
    activating: "deactivating-sigterm",
    "activating-done": "deactivating-sigterm",
  },
};

/** A swap unit (systemd.swap(5)), which runs swapon(8) and swapoff(8). */
export class SwapUnit extends TableUnit<SwapSubState, SwapCommand> {
  protected readonly section = "Swap";
  protected readonly beginning = "swapon";
  protected readonly ending = "swapoff";

  constructor(definition: UnitDefinition, context: UnitContext) {
    super(definition, context, STATES);
    // It may be on already.
    if (this.isThere) this.sub = "active";
    this.follow();
  }

  protected get table(): KernelTable {
    return this.context.tables.swaps;
  }

  protected get place(): string {
    return this.#swap.what;
  }

  protected commandLine(command: SwapCommand): readonly string[] {
    return commandLine(command, this.#swap, this.definition.settings);
  }

  protected async prepare(): Promise<void> {}

  get #swap(): SwapSection {
    const { swap } = this.definition.model;
    assert(swap, "a swap unit has a [Swap] section");
    return swap;
  }

  protected override refresh(isOn: boolean): void {
    if (this.isDown && isOn) this.enterOn();
    else super.refresh(isOn);
  }

  /** Keeps watching while inactive, because the swap can be enabled externally. */
  protected override unfollow(): void {}
}
