import type { IngressInfo, ServiceInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../../api/http.js";
import { Few, Loaded, Section } from "../../components/basics.js";
import { ExternalLink, useAddresses } from "../../components/links.js";
import { Table } from "../../components/table.js";
import {
  type Addresses,
  attachmentsOf,
  linkOf,
  portLink,
  routesOf,
  schemeOf,
  siteLinks,
} from "../../state/links.js";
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

function ingressRoutes(ingress: IngressInfo, units: readonly Unit[]): Endpoint[] {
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

function sites(units: readonly Unit[]): Endpoint[] {
  return siteLinks(units).map(({ text, href }) => ({
    type: "Host rule of a proxy",
    name: text,
    href,
    backends: [],
  }));
}

function networkEndpoints({ network, hostOf }: Addresses, units: readonly Unit[]): Endpoint[] {
  const attached = attachmentsOf(network, units);
  const published = attached.flatMap(({ machine, address, ports }) =>
    ports.map((one) => {
      const { container: first, count } = one;
      const { text, href } = portLink(one, hostOf(machine, schemeOf(one)));
      const range = count > 1 ? `${first}-${first + count - 1}` : `${first}`;
      return { type: "Published port", name: text, href, backends: [`${address}:${range}`] };
    }),
  );
  const aliases = new Set(
    attached.flatMap(({ networks }) =>
      networks.flatMap(({ name, aliases }) => aliases.map((alias) => `${name}/${alias}`)),
    ),
  );
  const services = network.services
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

/** The endpoints of these units, if they have any. */
export function Endpoints({ units }: { readonly units: readonly Unit[] }): VNode | null {
  const names = new Set(units.map(({ name }) => name));
  const query = useAddresses();
  const services = useQuery((signal) => call("GET /flotilla/v1/services", { signal })).data ?? [];
  const addresses = query.data;
  const rows = addresses
    ? [
        ...ingressRoutes(addresses.ingress, units),
        ...sites(units),
        ...networkEndpoints(addresses, units),
        ...discovered(services, names),
      ]
    : [];
  if (rows.length === 0 && query.error === undefined) return null;
  return (
    <Section title="Endpoints">
      <Loaded query={query}>
        {() => (
          <Table
            label="Endpoints"
            rows={rows}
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
