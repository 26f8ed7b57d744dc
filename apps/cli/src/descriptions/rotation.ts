import type { RotationBlocker } from "@flotilla/client";

const REASONS: Readonly<Record<RotationBlocker["reason"], string>> = {
  pending: "",
  down: " (down)",
  "too-old": " (its release is too old: update it)",
};

/** Describes a rotation's step and the machines that it waits for. */
export function stepText(step: string, blockers: readonly RotationBlocker[]): string {
  const names = blockers.map(({ name, reason }) => name + REASONS[reason]);
  return names.length === 0 ? step : `${step}: ${names.join(", ")}`;
}
