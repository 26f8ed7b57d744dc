import { resolve } from "node:path";
import { findProgram } from "../../find-program.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Network, networkFeature } from "../network/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { MachineAddresses } from "./addresses/machine-addresses.js";
import { ADDRESS_KINDS } from "./addresses/records.js";
import { addressRoutes } from "./addresses/routes.js";
import { addressEvents, addressFindings } from "./addresses/status.js";
import { CertificateStore } from "./certificates/certificate-store.js";
import { Issuer } from "./certificates/issuer.js";
import { ClusterRoutes } from "./cluster-routes.js";
import { CertificateController } from "./controller/certificate-controller.js";
import { keyStamps } from "./controller/key-stamps.js";
import { ProxyUnitController } from "./controller/proxy-unit-controller.js";
import { ingressFindings } from "./findings.js";
import { INGRESS_FOLLOWERS, PROXY_TOPIC } from "./followers.js";
import { INGRESS_CAPABILITY } from "./proxy/caddy-unit.js";
import { MachineProxy } from "./proxy/machine-proxy.js";
import { INGRESS_KINDS } from "./records.js";
import { ingressResolver } from "./resolver.js";
import { rulesByHost } from "./route-table.js";
import { ingressRoutes } from "./routes.js";

interface Needs {
  readonly secrets: Secrets;
  readonly network: Network;
}

/** HTTP and HTTPS routes to containers, their certificates, and floating addresses. */
export const ingressFeature: FeatureDefinition<Feature, Needs> = {
  name: "ingress",
  kinds: { ...INGRESS_KINDS, ...ADDRESS_KINDS },
  followers: INGRESS_FOLLOWERS,
  needs: { secrets: secretsFeature, network: networkFeature },
  open: openIngress,
};

async function openIngress(context: FeatureContext, { secrets, network }: Needs): Promise<Feature> {
  const { config, view, models } = context;
  const log = context.log.child({ part: "ingress" });
  const routes = new ClusterRoutes(view, models);
  const parts = { ...context, routes, log };
  const closing = new AbortController();
  const { delivery } = secrets;
  delivery.addConsumer((machine) => {
    if (!view.machines.get(machine)?.value.capabilities?.includes(INGRESS_CAPABILITY)) return [];
    const hosts = [...rulesByHost(routes.table().routes).keys()];
    return hosts.flatMap((host) => {
      return view.records.ingressCertificate.get(host)?.value.issued?.key.id ?? [];
    });
  });

  const mayServe = config.ingress && process.getuid?.() === 0;
  const program = mayServe ? findProgram("caddy", process.env["PATH"] ?? "") : undefined;
  const proxy =
    program === undefined
      ? undefined
      : new MachineProxy({
          ...parts,
          network: network.machine,
          program: resolve(program),
          http: config["ingress-http"],
          https: config["ingress-https"],
          fetchKey: (id, signal) => delivery.fetch(id, signal),
        });
  if (proxy !== undefined) view.include("ingress", [PROXY_TOPIC]);
  let addresses: MachineAddresses | undefined;

  return {
    capabilities: proxy ? [INGRESS_CAPABILITY] : [],
    hooks: proxy ? [proxy.hook] : [],
    resolver: ingressResolver(view, routes),
    checks: {
      cluster: () => [...ingressFindings(view, routes, Date.now()), ...addressFindings(view)],
    },
    events: addressEvents,
    start({ router, engine, presence, units }) {
      ingressRoutes(router, parts);
      addressRoutes(router, context);
      if (proxy !== undefined) {
        const lease = (): bigint | undefined => presence.lease;
        proxy.start(units.supervisor, lease);
        addresses = new MachineAddresses({ ...parts, lease, proxyProblem: () => proxy.problem });
      }
      if (engine === undefined) return;
      const read = (id: string): Promise<Uint8Array> => delivery.fetch(id, closing.signal);
      const certificates = new CertificateStore({ ...parts, sealer: secrets.sealer, read });
      const issuer = new Issuer({ view, certificates, read });
      const controller = new CertificateController({ ...parts, certificates, issuer });
      closing.signal.addEventListener("abort", () => controller.close());
      engine.addController("ingress proxy", new ProxyUnitController(parts));
      engine.addController("ingress certificates", controller);
      engine.addController("ingress key stamps", keyStamps(context));
    },
    async close() {
      closing.abort();
      await Promise.all([proxy?.close(), addresses?.close()]);
    },
  };
}
