import type { IngressInfo, NetworkInfo, ServiceInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call, ifNotFound } from "../../api/http.js";
import { Few, Loaded, Section } from "../../components/basics.js";
import { ExternalLink } from "../../components/links.js";
import { Table } from "../../components/table.js";
import { machines } from "../../state/cluster.js";
import { linkOf, routesOf } from "../../state/links.js";
import type { Unit } from "../../state/model.js";
import { useQuery } from "../../state/use-query.js";

/** A name or address at which units are reachable, and the addresses of the healthy ones. */
interface Endpoint {
  readonly type: string;
  readonly name: string;
  readonly href?: string | undefined;
  readonly backends: readonly string[];
  /** Shown instead of the backends, if requests do not reach any. */
  readonly instead?: string | undefined;
}

type Names = ReadonlySet<string>;

function ingressRoutes(ingress: IngressInfo | undefined, units: readonly Unit[]): Endpoint[] {
  if (ingress === undefined) return [];
  return routesOf(ingress, units).map((route) => {
    const { text, href } = linkOf(route, ingress);
    const { certificate, protection = [], redirect, closed } = route;
    const secured = certificate ? [`certificate ${certificate.state}`] : [];
    return {
      type: ["Ingress", ...secured, ...protection].join(", "),
      instead: closed ? `closed: ${closed}` : redirect && `redirects to ${redirect}`,
      name: text,
      href,
      backends: route.backends.flatMap(({ healthy, address }) => (healthy && address) || []),
    };
  });
}

function networkEndpoints(network: NetworkInfo | undefined, names: Names): Endpoint[] {
  const attached = (network?.attachments ?? []).filter(({ unit }) => names.has(unit));
  const published = attached.flatMap(({ machine, address, ports }) =>
    ports.map(({ ip, host, container, count, protocol }) => {
      const at = ip ?? machines.value.find(({ id }) => id === machine)?.ip;
      const range = (first: number): string =>
        count > 1 ? `${first}-${first + count - 1}` : `${first}`;
      const name = `${at}:${range(host)}/${protocol}`;
      return { type: "Published port", name, backends: [`${address}:${range(container)}`] };
    }),
  );
  const aliases = new Set(
    attached.flatMap(({ networks }) =>
      networks.flatMap(({ name, aliases }) => aliases.map((alias) => `${name}/${alias}`)),
    ),
  );
  const services = (network?.services ?? [])
    .filter(({ network, name }) => aliases.has(`${network}/${name}`))
    .map(({ network, name, address, backends }) => ({
      type: `Service on ${network}`,
      name: `${name} (${address})`,
      backends,
    }));
  return [...published, ...services];
}

function discovered(services: readonly ServiceInfo[], names: Names): Endpoint[] {
  return services.flatMap(({ service, endpoints }) => {
    // An endpoint's ID is UNIT@MACHINE.
    const own = endpoints.filter(({ id }) => names.has(id.slice(0, id.lastIndexOf("@"))));
    const backends = own.map(({ host, port }) => `${host}:${port}`);
    return own.length === 0 ? [] : { type: "Service discovery", name: service, backends };
  });
}

export function Endpoints({ units }: { readonly units: readonly Unit[] }): VNode {
  const names = new Set(units.map(({ name }) => name));
  const query = useQuery((signal) =>
    Promise.all([
      call("GET /flotilla/v1/ingress", { signal }).catch(ifNotFound),
      call("GET /flotilla/v1/network", { signal }).catch(ifNotFound),
      call("GET /flotilla/v1/services", { signal }),
    ]),
  );
  return (
    <Section title="Endpoints">
      <Loaded query={query}>
        {([ingress, network, services]) => (
          <Table
            label="Endpoints"
            rows={[
              ...ingressRoutes(ingress, units),
              ...networkEndpoints(network, names),
              ...discovered(services, names),
            ]}
            keyOf={({ type, name, backends }) => `${type} ${name} ${backends[0]}`}
            empty="No endpoint is published."
            columns={{
              Endpoint: ({ name, href }) =>
                href ? <ExternalLink text={name} href={href} /> : name,
              Type: ({ type }) => type,
              Backends: ({ backends, instead }) => instead ?? <Few items={backends} />,
            }}
          />
        )}
      </Loaded>
    </Section>
  );
}
