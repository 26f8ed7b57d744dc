import type { Health } from "@flotilla/client";
import { parseAddress } from "../address.js";
import { ApiServer } from "../api/api-server.js";
import type { Checks } from "../api/doctor/checks.js";
import { EventTimes } from "../api/events/event-times.js";
import { FeedServer } from "../api/feed/feed-server.js";
import { NodeRoutes } from "../api/node-routes.js";
import { workerForwarding } from "../api/worker-forwarding.js";
import type { Closer } from "../closers.js";
import type { ApiCertificate } from "../config/api-certificate.js";
import type { Feature } from "../features/feature.js";
import { FOLLOWER_RULES } from "./features.js";
import type { Core } from "./open-core.js";

/** The options of {@link serveApi}. */
export interface ServeApiOptions {
  readonly features: readonly Feature[];
  readonly health: () => Health;
  /** The daemon's own checks for `flotilla doctor`. They come before those of the features. */
  readonly checks: readonly Checks[];
  readonly alsoOnLoopback: boolean;
}

/** Starts the API's listeners. Most routes are added later, when the node is up. */
export async function serveApi(
  core: Core,
  options: ServeApiOptions,
  closers: Closer[],
): Promise<{ api: ApiServer; routes: NodeRoutes }> {
  const { context, certificate, authenticator, feed, isWorker } = core;
  const { config, directory, store, keys, view, models, log } = context;
  const tls = (): ApiCertificate["tls"] => certificate.tls;

  const eventTimes = new EventTimes({ store, keys, view, log, isWorker });
  closers.push({ what: "event times", close: () => eventTimes.close() });
  const routes = createRoutes(core, options, eventTimes);
  const { router } = routes;

  // A worker forwards requests to a manager, and a manager feeds workers their records.
  if (feed) {
    router.intercept(workerForwarding({ view, feed, tls }));
  } else {
    const hasStore = (): boolean => options.health().store;
    const feedServer = new FeedServer({ view, keys, models, log, rules: FOLLOWER_RULES, hasStore });
    feedServer.addRoute(router);
  }

  const api = await ApiServer.start({
    router,
    address: parseAddress(config["listen-api"]),
    alsoOnLoopback: options.alsoOnLoopback,
    socket: directory.socket,
    tls: tls(),
    currentTls: tls,
    authenticator,
    log,
  });
  closers.push({ what: "api", close: () => api[Symbol.asyncDispose]() });
  view.onChange(() => api.reauthorize());
  return { api, routes };
}

function createRoutes(
  { context, misspelt }: Core,
  { features, health, checks }: ServeApiOptions,
  eventTimes: EventTimes,
): NodeRoutes {
  const { config, store, keys, view, models, registry, planner, peers, machineId } = context;
  return new NodeRoutes({
    config,
    store,
    keys,
    view,
    models,
    registry,
    planner,
    peers,
    machineId,
    eventTimes,
    commands: context.directory.commands,
    health,
    misspelt,
    resolvers: features.flatMap((feature) => feature.resolver ?? []),
    checks: [...checks, ...features.flatMap((feature) => feature.checks ?? [])],
    metrics: features.flatMap((feature) => feature.metrics ?? []),
    events: Object.assign({}, ...features.map((feature) => feature.events)),
    extensions: features.flatMap((feature) => feature.unitRoutes ?? []),
  });
}
