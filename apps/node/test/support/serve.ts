import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { onTestFinished } from "vitest";
import { ApiServer, type ApiServerOptions } from "../../src/api/api-server.js";
import { LOCAL_CALLER } from "../../src/api/auth/caller.js";
import type { Router } from "../../src/api/router.js";

/** Serves only these routes on a free port, without authentication, until the test finishes. */
export async function serve(
  router: Router,
  {
    log = pino({ level: "silent" }),
    authenticator = { check: () => LOCAL_CALLER },
    ...more
  }: Partial<Pick<ApiServerOptions, "log" | "authenticator" | "address" | "alsoOnLoopback">> = {},
): Promise<ApiServer> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-api-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const api = await ApiServer.start({
    router,
    address: { host: "127.0.0.1", port: 0 },
    socket: join(directory, "api.sock"),
    tls: undefined,
    authenticator,
    log,
    ...more,
  });
  onTestFinished(() => api[Symbol.asyncDispose]());
  return api;
}
