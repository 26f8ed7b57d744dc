import type { UnitDetail } from "@flotilla/client";
import type { Context } from "../context.js";
import { poll, type WaitOptions } from "./wait.js";

/** Tells whether a unit is only loaded, but a socket or a dependency has started it. */
export function isStartedByOther({ desired, current, states }: UnitDetail): boolean {
  const isLoaded = desired === "loaded" && current === "loaded";
  return isLoaded && states.some(({ active }) => active === "active");
}

/** Launches such a unit, which keeps running. A machine stops or restarts only what it has launched. */
export async function takeOver(
  context: Context,
  name: string,
  options: WaitOptions,
): Promise<void> {
  const { api } = context;
  await api.put(name, { desired: "launched" });
  await poll(context, `${name} to be launched`, options, async () => {
    const { current } = await api.unit(name);
    return current === "launched"
      ? { value: current }
      : { waiting: "its machine has not answered" };
  });
}
