import type { VNode } from "preact";
import { type Application, shortName } from "../state/model.js";
import { href } from "../state/route.js";
import { Badge, Few, MachineLink } from "./basics.js";
import { Table } from "./table.js";
import { machinesOf } from "./unit-table.js";

const KINDS = { project: "Compose project", template: "Template", unit: "Single unit" };

export function ApplicationTable(props: {
  readonly label: string;
  readonly applications: readonly Application[];
  readonly filter?: boolean;
}): VNode {
  return (
    <Table
      label={props.label}
      rows={props.applications}
      keyOf={({ kind, name }) => `${kind}/${name}`}
      empty={
        <>
          Nothing is deployed yet. Run <code>flotilla compose up</code> in a folder with a{" "}
          <code>compose.yaml</code>.
        </>
      }
      {...(props.filter && { textOf: ({ name }: Application) => name })}
      columns={{
        Name: ({ kind, name }) => (
          <a href={href(kind === "project" ? "applications" : "units", name)}>{shortName(name)}</a>
        ),
        Status: ({ condition }) => <Badge {...condition} />,
        Type: ({ kind, units }) =>
          kind !== "project" && units[0]?.compose ? "Compose service" : KINDS[kind],
        Units: ({ units }) => units.length,
        Machines: ({ units }) => (
          <Few
            items={[...new Set(units.flatMap(machinesOf))].map((id) => (
              <MachineLink key={id} id={id} />
            ))}
          />
        ),
      }}
    />
  );
}
