import type { Machine } from "../types.js";
import type { Filter } from "./filter.js";

/** The metadata key with a machine's name. `Machine=` is a requirement on it. */
export const NAME_KEY = "flotilla.name";

/** MachineMetadata=: for every key, the machine must have one of the values. */
export const machineMetadata: Filter = {
  option: "MachineMetadata",
  passes: ({ shape }, { machine }) =>
    shape.metadata.every(([key, values]) => has(machine, key, values)),
  explain: ({ shape }, { machine }) =>
    shape.metadata
      .filter(([key, values]) => !has(machine, key, values))
      .map(([key, values]) =>
        key === NAME_KEY
          ? `needs Machine=${values.join(" or ")}, which does not match`
          : `needs ${key}=${values.join(" or ")}, found ${found(machine, key)}`,
      )
      .join(", "),
};

function has({ metadata }: Machine, key: string, values: readonly string[]): boolean {
  return Object.hasOwn(metadata, key) && values.includes(metadata[key]!);
}

function found({ metadata }: Machine, key: string): string {
  return Object.hasOwn(metadata, key) ? metadata[key]! : `no ${key}`;
}
