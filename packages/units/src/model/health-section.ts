import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic, ExecCommand, UnitModel } from "../types.js";
import { parseExecLine } from "../values/exec.js";
import { expandSpecifiers } from "../values/specifiers.js";
import { parseTimeSpan } from "../values/time-span.js";

/**
 * One probe. It connects to the machine's address or runs a command in the service's environment.
 */
export type HealthCheck =
  | { readonly type: "http"; readonly port: number; readonly path: string }
  | { readonly type: "tcp"; readonly port: number }
  | { readonly type: "exec"; readonly command: ExecCommand };

/** A unit's health checks, from [X-Health]. */
export interface HealthSettings {
  /** Startup probes. The other probes begin after these have succeeded once. */
  readonly startup: readonly HealthCheck[];
  /** Liveness probes. The unit is restarted if they fail. */
  readonly liveness: readonly HealthCheck[];
  /** Readiness probes. The unit receives no traffic while they fail. */
  readonly readiness: readonly HealthCheck[];
  readonly intervalMs: number;
  /** The timeout for one probe. */
  readonly timeoutMs: number;
  /** The number of consecutive failures that makes a unit unhealthy or not ready. */
  readonly failures: number;
  /** The startup grace period. Failures count after it, or after the first success. */
  readonly startMs: number;
}

type Draft = { -readonly [K in keyof HealthSettings]: HealthSettings[K] };

/** The probe kinds, by key prefix. */
const KINDS = { "": "liveness", Start: "startup", Ready: "readiness" } as const;

/** Parsers by probe type. Each returns the probe or an error message. */
const CHECKS = {
  HTTP: (value: string): HealthCheck | string => {
    const [, port = "", path = "/"] = /^(\d+)(\/\S*)?$/.exec(value) ?? [];
    if (!isPort(port)) return "must be PORT/PATH, as in 8080/healthz";
    return { type: "http", port: Number(port), path };
  },
  TCP: (value: string): HealthCheck | string => {
    if (!isPort(value)) return "must be a port from 1 to 65535";
    return { type: "tcp", port: Number(value) };
  },
  Exec: (value: string): HealthCheck | string => {
    const { commands, problems } = parseExecLine(value);
    const [command] = commands;
    if (problems[0] !== undefined) return problems[0].message;
    if (command === undefined || commands.length > 1) return "must be one command line";
    return { type: "exec", command };
  },
} as const;

/** Parsers by option. Each stores the value, or returns an error message. */
const OPTIONS: Readonly<Record<string, (value: string, into: Draft) => string | undefined>> = {
  Interval: (value, into) => time(value, (ms) => (into.intervalMs = ms)),
  Timeout: (value, into) => time(value, (ms) => (into.timeoutMs = ms)),
  Start: (value, into) => time(value, (ms) => (into.startMs = ms)),
  Failures: (value, into) => {
    if (!/^[1-9]\d{0,3}$/.test(value)) return "must be a number from 1 to 9999";
    into.failures = Number(value);
    return undefined;
  },
};

const SECTION = "X-Health";

/**
 * Reads [X-Health]. The settings are undefined if the unit has no probe. `loadUnit` reports unknown
 * keys.
 *
 * @example
 * ```ts
 * const file = parseUnitFile("[X-Health]\nHTTP=8080/healthz\n");
 * readHealth(parseUnitName("web.service"), file).health?.liveness; // [{ type: "http", port: 8080, path: "/healthz" }]
 * ```
 */
export function readHealth(
  name: UnitModel["name"],
  file: UnitFile,
): { readonly health: HealthSettings | undefined; readonly diagnostics: readonly Diagnostic[] } {
  const draft: Draft = {
    startup: [],
    liveness: [],
    readiness: [],
    intervalMs: 5_000,
    timeoutMs: 2_000,
    failures: 3,
    startMs: 30_000,
  };
  const diagnostics: Diagnostic[] = [];
  for (const { section, key, value: raw, valueSpan: span } of file.assignments) {
    if (section !== SECTION) continue;
    // Values that depend on the instance are checked when an instance is loaded.
    if (name.isTemplate && /%[iI]/.test(raw)) continue;
    const value = expandSpecifiers(raw, name, undefined, "nNpi").text.trim();
    const problem = take(key, value, draft);
    if (problem === undefined) continue;
    const message = `${key}=${value}: ${problem}.`;
    diagnostics.push({ code: "bad-value", severity: "error", message, file: file.file, span });
  }
  const { startup, liveness, readiness } = draft;
  const has = startup.length + liveness.length + readiness.length > 0;
  return { health: has ? draft : undefined, diagnostics };
}

function take(key: string, value: string, into: Draft): string | undefined {
  if (Object.hasOwn(OPTIONS, key)) return OPTIONS[key]?.(value, into);
  const [, begin = "", type] = /^(Start|Ready)?(HTTP|TCP|Exec)$/.exec(key) ?? [];
  if (type === undefined) return undefined;
  const check = CHECKS[type as keyof typeof CHECKS](value);
  if (typeof check === "string") return check;
  const kind = KINDS[begin as keyof typeof KINDS];
  into[kind] = [...into[kind], check];
  return undefined;
}

function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) > 0 && Number(text) <= 65_535;
}

function time(value: string, take: (ms: number) => void): string | undefined {
  try {
    const ms = parseTimeSpan(value);
    if (!(ms >= 10 && ms <= 3_600_000)) return "must be from 10ms to 1h";
    take(ms);
    return undefined;
  } catch {
    return "must be a time, as in 5s";
  }
}
