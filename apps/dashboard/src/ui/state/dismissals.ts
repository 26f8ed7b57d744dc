/** The warnings that were dismissed in this browser. */
import type { Finding } from "@flotilla/client";
import { type Signal, signal } from "@preact/signals";
import { fingerprintOf } from "./fingerprint.js";

const STORAGE_KEY = "flotilla.dismissed";

function load(): readonly string[] {
  return localStorage.getItem(STORAGE_KEY)?.split(" ").filter(Boolean) ?? [];
}

const dismissed: Signal<readonly string[]> = signal(load());
addEventListener("storage", ({ key }) => {
  if (key === STORAGE_KEY) dismissed.value = load();
});

function save(fingerprints: readonly string[]): void {
  localStorage.setItem(STORAGE_KEY, fingerprints.join(" "));
  dismissed.value = fingerprints;
}

/** Tells whether a finding is a warning that was dismissed, and has not changed since. */
export function isDismissed(finding: Finding): boolean {
  return finding.severity === "warning" && dismissed.value.includes(fingerprintOf(finding));
}

export function dismiss(warning: Finding): void {
  save([...dismissed.peek(), fingerprintOf(warning)]);
}

/** Shows these warnings again. */
export function restore(warnings: readonly Finding[]): void {
  const restored = warnings.map(fingerprintOf);
  save(dismissed.peek().filter((one) => !restored.includes(one)));
}

/** Forgets the dismissals of all other warnings, so that one which returns is shown. */
export function keepDismissalsOf(findings: readonly Finding[]): void {
  const present = findings.map(fingerprintOf);
  const kept = dismissed.peek().filter((one) => present.includes(one));
  if (kept.length < dismissed.peek().length) save(kept);
}
