import type { VNode } from "preact";
import { count } from "../format.js";
import { projects } from "../state/cluster.js";
import { type Application, isTemplate } from "../state/model.js";
import { href } from "../state/route.js";
import { Badge, Few, ProjectLink, UnitLink } from "./basics.js";
import { FaultLink } from "./fault.js";
import { Links, useAddresses } from "./links.js";
import { searchText, Table } from "./table.js";
import { machineColumn, machinesOf } from "./unit-table.js";

interface Props {
  readonly applications: readonly Application[];
  readonly filter?: boolean;
}

function servicesOf({ name, units }: Application): readonly string[] {
  const listed = projects.value.find((project) => project.name === name)?.services;
  return listed ?? [...new Set(units.flatMap(({ compose }) => compose?.service ?? []))].sort();
}

function machinesOfAll({ units }: Application): string[] {
  return units.flatMap(machinesOf);
}

/** Compose projects. Those that are down are folded away below the others. */
export function ProjectTable(props: Props & { readonly rowsMax?: number }): VNode {
  const { applications, filter, rowsMax } = props;
  const addresses = useAddresses().data;
  const deployed = applications.filter(({ isDown }) => !isDown);
  const down = applications.filter(({ isDown }) => isDown);
  const shown = deployed.slice(0, rowsMax);
  const textOf = (project: Application): string => [project.name, ...servicesOf(project)].join(" ");
  return (
    <>
      <Table
        label="Projects"
        rows={shown}
        keyOf={({ name }) => name}
        isCompact
        empty={
          <>
            No project is deployed. Run <code>flotilla compose up</code> in a folder with a{" "}
            <code>compose.yaml</code>.
          </>
        }
        {...(filter && { textOf })}
        columns={{
          Project: ({ name, condition }) => (
            <>
              <ProjectLink name={name} /> <FaultLink condition={condition} />
            </>
          ),
          Status: ({ condition }) => <Badge {...condition} />,
          Links: ({ units }) => <Links addresses={addresses} units={units} />,
          Services: (project) => <Few items={servicesOf(project)} />,
          ...machineColumn(machinesOfAll),
        }}
      />
      {deployed.length > shown.length && (
        <a href={href("projects")}>{count(deployed.length - shown.length, "more project")}</a>
      )}
      {down.length > 0 && <DownProjects names={down.map(({ name }) => name)} />}
    </>
  );
}

function DownProjects({ names }: { readonly names: readonly string[] }): VNode {
  const filter = searchText();
  const found = names.filter((name) => name.includes(filter));
  return (
    <details class="down" open={filter !== "" && found.length > 0}>
      <summary>
        {count(names.length, "project")} {names.length === 1 ? "is" : "are"} down
      </summary>
      <ul>
        {found.map((name) => (
          <li key={name}>
            <ProjectLink name={name} />
          </li>
        ))}
      </ul>
    </details>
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
        ...machineColumn(machinesOfAll),
      }}
    />
  );
}
