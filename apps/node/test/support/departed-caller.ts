import { PassThrough } from "node:stream";

/** Calls one of the routes that `addRoutes` adds, for a caller that has disconnected already. */
export function callAfterDisconnect(addRoutes, route: string, parameters: Record<string, string>) {
  const handlers = new Map();
  const router = {
    on(name, handler) {
      handlers.set(name, handler);
      return router;
    },
  };
  addRoutes(router);

  const response = Object.assign(new PassThrough(), { writeHead: () => response });
  response.destroy();
  const query = new URLSearchParams();
  return handlers.get(route)({
    response,
    parameters,
    query,
    caller: {},
    signal: AbortSignal.abort(),
  });
}
