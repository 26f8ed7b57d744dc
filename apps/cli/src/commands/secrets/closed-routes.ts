import { setTimeout as sleep } from "node:timers/promises";
import type { IngressRoute } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";

const POLL_MS = 100;
/** The time that the leader gets to notice the removal. */
const WAIT_MS = 3_000;

/** Warns of each route that the removal of its `basic-auth` secret has closed. It never fails. */
export async function warnOfClosedRoutes(
  { api, note, warn }: Context,
  secret: string,
): Promise<void> {
  const read = async (): Promise<IngressRoute[]> => {
    const { routes } = await api.ingress.info().catch(() => ({ routes: [] }));
    return routes.filter(({ users }) => users?.secret === secret);
  };
  const deadline = performance.now() + WAIT_MS;
  let routes = await read();
  while (routes.some(({ users }) => !users?.checked) && performance.now() < deadline) {
    await sleep(POLL_MS);
    routes = await read();
  }
  for (const { host, path, closed, users } of routes) {
    if (closed === undefined || !users?.checked) continue;
    warn(requested(`warning: ${printable(`${host}${path} refuses all requests: ${closed}`)}`));
    note("  hint: flotilla doctor prints the fix");
  }
}
