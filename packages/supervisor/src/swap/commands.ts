import type { SwapSection } from "@flotilla/units";
import type { UnitSettings } from "../settings/unit-settings.js";

const SWAPON = "/sbin/swapon";
export const SWAPOFF = "/sbin/swapoff";

/** The util-linux operations that a swap unit runs. */
export type SwapCommand = "swapon" | "swapoff";

/** swapon(8) and swapoff(8) with the arguments that systemd gives them. */
export function commandLine(
  command: SwapCommand,
  { what, options }: SwapSection,
  settings: UnitSettings,
): readonly string[] {
  if (command === "swapoff") return [SWAPOFF, what];
  const passed = [...(options ? [options] : []), ...priorityOf(options, settings)].join(",");
  return [SWAPON, "--fixpgsz", ...(passed === "" ? [] : ["-o", passed]), what];
}

/** Priority= applies unless Options= has `pri=`. */
function priorityOf(options: string | undefined, settings: UnitSettings): readonly string[] {
  const priority = settings.typed<number>("Swap", ["Priority"]).at(-1);
  const isNamed = (options ?? "").split(",").some((option) => option.startsWith("pri="));
  return priority === undefined || isNamed ? [] : [`pri=${priority}`];
}
