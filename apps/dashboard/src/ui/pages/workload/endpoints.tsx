import type { ServiceInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../../api/http.js";
import { Few, Loaded, Section } from "../../components/basics.js";
import { Table } from "../../components/table.js";
import type { Unit } from "../../state/model.js";
import { useQuery } from "../../state/use-query.js";

/** A name under which units are reachable, and the addresses of the healthy ones. */
interface Endpoint {
  readonly type: string;
  readonly name: string;
  readonly addresses: readonly string[];
}

function discovered(services: readonly ServiceInfo[], names: ReadonlySet<string>): Endpoint[] {
  return services.flatMap(({ service, endpoints }) => {
    // An endpoint's ID is UNIT@MACHINE.
    const own = endpoints.filter(({ id }) => names.has(id.slice(0, id.lastIndexOf("@"))));
    const addresses = own.map(({ host, port }) => `${host}:${port}`);
    return own.length === 0 ? [] : { type: "Service discovery", name: service, addresses };
  });
}

export function Endpoints({ units }: { readonly units: readonly Unit[] }): VNode {
  const names = new Set(units.map(({ name }) => name));
  const query = useQuery((signal) => call("GET /flotilla/v1/services", { signal }));
  return (
    <Section title="Endpoints">
      <Loaded query={query}>
        {(services) => (
          <Table
            label="Endpoints"
            rows={discovered(services, names)}
            keyOf={({ type, name }) => `${type}/${name}`}
            empty="No endpoint is published."
            columns={{
              Name: ({ name }) => name,
              Type: ({ type }) => type,
              "Healthy instances": ({ addresses }) => <Few items={addresses} />,
            }}
          />
        )}
      </Loaded>
    </Section>
  );
}
