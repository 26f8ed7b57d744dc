import { originSection } from "@flotilla/internal/compose";
import type { OneOff } from "./api/units.js";

/** Returns the `[Unit]` section that gives a container's unit file these facts. */
export function oneOffSection(facts: OneOff): string[] {
  return originSection(facts);
}
