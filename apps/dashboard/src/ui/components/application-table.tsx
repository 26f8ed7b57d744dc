import type { VNode } from "preact";
import { count } from "../format.js";
import { projects } from "../state/cluster.js";
import { type Application, isTemplate } from "../state/model.js";
import { Badge, Few, MachineLinks, ProjectLink, UnitLink } from "./basics.js";
import { Links, useIngress } from "./links.js";
import { Table } from "./table.js";
import { machinesOf } from "./unit-table.js";

interface Props {
  readonly applications: readonly Application[];
  readonly filter?: boolean;
}

function servicesOf({ name, units }: Application): readonly string[] {
  const listed = projects.value.find((project) => project.name === name)?.services;
  return listed ?? [...new Set(units.flatMap(({ compose }) => compose?.service ?? []))].sort();
}

/** Compose projects. */
export function ProjectTable({ applications, filter }: Props): VNode {
  const ingress = useIngress();
  const textOf = (project: Application): string => [project.name, ...servicesOf(project)].join(" ");
  return (
    <Table
      label="Projects"
      rows={applications}
      keyOf={({ name }) => name}
      empty={
        <>
          No project is deployed yet. Run <code>flotilla compose up</code> in a folder with a{" "}
          <code>compose.yaml</code>.
        </>
      }
      {...(filter && { textOf })}
      columns={{
        Project: ({ name }) => <ProjectLink name={name} />,
        Status: ({ condition }) => <Badge {...condition} />,
        Services: (project) => <Few items={servicesOf(project)} />,
        Links: ({ units }) => <Links ingress={ingress} units={units} />,
        Revision: ({ name }) => projects.value.find((one) => one.name === name)?.revision ?? "–",
        Machines: ({ units }) => <MachineLinks ids={units.flatMap(machinesOf)} />,
      }}
    />
  );
}

/** Templates and single units that belong to no project. */
export function OtherUnitTable({ applications, filter }: Props): VNode {
  return (
    <Table
      label="Other units"
      rows={applications}
      keyOf={({ name }) => name}
      empty="No other units."
      {...(filter && { textOf: ({ name }: Application) => name })}
      columns={{
        Unit: ({ name }) => <UnitLink name={name} />,
        Status: ({ condition }) => <Badge {...condition} />,
        Type: ({ name, units }) =>
          isTemplate(name) ? `Template, ${count(units.length, "instance")}` : "Single unit",
        Machines: ({ units }) => <MachineLinks ids={units.flatMap(machinesOf)} />,
      }}
    />
  );
}
