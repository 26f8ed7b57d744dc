import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { Enrollment } from "../../pki/enrollment.js";
import { authorityFingerprint } from "../../pki/fingerprint.js";
import type { Feature, FeatureContext } from "../feature.js";
import { sealerOf } from "../secrets/index.js";
import { Vault } from "../secrets/vault.js";
import { leftoverSweeper } from "./controller/leftovers.js";
import type { PoolController } from "./controller/pool-controller.js";
import { POOLS_CAPABILITY } from "./record-helpers.js";
import type { PoolApi } from "./routes/pool-api.js";

/** Adds machine pools to the daemon. Most of their code is loaded when the first pool needs it. */
export async function openPools(context: FeatureContext): Promise<Feature> {
  const { config, directory, view, member } = context;
  const enrollment = new Enrollment(directory.path);
  const isEnrolled = config["api-cert-file"] === enrollment.certFile;
  const closing = new AbortController();
  const vault = new Vault({ ...context, sealer: sealerOf(context) });
  const parts = { ...context, log: context.log.child({ part: "pools" }), vault, fingerprint };
  let controller: PoolController | undefined;

  function fingerprint(): string {
    if (isEnrolled) return authorityFingerprint(enrollment.ca);
    throw new NodeError("pool-conflict", "pools need a cluster that flotillad init has created", {
      hint: "this cluster has no built-in CA, so it cannot issue join tokens",
    });
  }

  async function loadApi(): Promise<PoolApi> {
    const { PoolApi } = await import("./routes/pool-api.js");
    return new PoolApi({ ...parts, clusterId: config["cluster-id"] });
  }

  async function loadController(): Promise<PoolController> {
    const { PoolController } = await import("./controller/pool-controller.js");
    const { openProvider } = await import("./providers.js");
    return new PoolController({
      ...parts,
      openProvider: (pool) => openProvider(pool, view, vault),
      now: Date.now,
      signal: closing.signal,
    });
  }

  return {
    capabilities: isEnrolled && !member.isWorker ? [POOLS_CAPABILITY] : [],
    checks: {
      async cluster() {
        if (view.records.pool.size === 0) return [];
        return (await import("./findings.js")).poolFindings(context);
      },
    },
    start({ router, engine }) {
      addRoutes(router, loadApi, () => view.records.pool.size > 0);
      engine?.addDuty("pool leftovers", leftoverSweeper(context, config["certificate-lifetime"]));
      engine?.addDuty("pools", {
        async run(leadership) {
          if (view.records.pool.size > 0) controller ??= await loadController();
          return controller?.run(leadership);
        },
      });
    },
    async close() {
      closing.abort();
      await controller?.close();
    },
  };
}

function addRoutes(router: Router, load: () => Promise<PoolApi>, hasPools: () => boolean): void {
  router
    .on("GET /flotilla/v1/pools", async ({ response }) => {
      sendJson(response, 200, hasPools() ? (await load()).list() : []);
    })
    .on("PUT /flotilla/v1/pools/:name", async ({ request, response, parameters, signal }) => {
      const body = await readJson(request);
      sendJson(response, 200, await (await load()).create(parameters["name"] ?? "", body, signal));
    })
    .on("PUT /flotilla/v1/pools/:name/size", async ({ request, response, parameters }) => {
      const body = await readJson(request);
      sendJson(response, 200, await (await load()).scale(parameters["name"] ?? "", body));
    })
    .on("DELETE /flotilla/v1/pools/:name", async ({ response, parameters, query }) => {
      await (await load()).remove(parameters["name"] ?? "", query.get("keepServers") === "true");
      response.writeHead(204).end();
    });
}
