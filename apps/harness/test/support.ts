import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";

/** A temporary folder that is gone when the test is over. */
export function temporaryDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), "flotilla-e2e-"));
  // The helper of a flotillad that was killed may still write there.
  onTestFinished(() => rmSync(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}

/** Disposes of the resource when the test finishes, in reverse order of registration. */
export function untilFinished<T extends AsyncDisposable>(resource: T): T {
  onTestFinished(async () => resource[Symbol.asyncDispose]());
  return resource;
}

/** For clusters in which no machine dies: a slow machine must not lose its units. */
export const LONG_LEASES = "--machine-ttl=30";

/** Matches the stderr of a successful command. On a busy machine, it may have notes about a long wait. */
export const ONLY_WAITS: unknown = expect.stringMatching(/^(waiting for .*\n)*$/);

export const has = (path: string): boolean => existsSync(path);
export const ETCDCTL = "/usr/bin/etcdctl";
