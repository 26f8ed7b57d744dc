import { Boxes } from "lucide";
import type { VNode } from "preact";
import { lifecycleActions, wholeProjectActions } from "../actions/units.js";
import { count } from "../format.js";
import { nameOf, projects } from "../state/cluster.js";
import { type Application, isTemplate } from "../state/model.js";
import { href } from "../state/route.js";
import { Badge, Few, ProjectLink, UnitLink } from "./basics.js";
import { FaultLink } from "./fault.js";
import { Links, useAddresses } from "./links.js";
import { Shortcuts } from "./shortcuts.js";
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

/** Projects. Those that are not deployed are folded away below the others. */
export function ProjectTable(props: Props & { readonly rowsMax?: number }): VNode {
  const { applications, filter, rowsMax } = props;
  const addresses = useAddresses().data;
  const deployed = applications.filter(({ isDeployed }) => isDeployed);
  const undeployed = applications.filter(({ isDeployed }) => !isDeployed);
  const shown = deployed.slice(0, rowsMax);
  const textOf = (project: Application): string => [project.name, ...servicesOf(project)].join(" ");
  return (
    <>
      <Table
        label="Projects"
        rows={shown}
        keyOf={({ name }) => name}
        isCompact
        emptyIcon={Boxes}
        empty={
          <>
            <strong>No project is deployed.</strong> Run <code>flotilla compose up</code> in a
            folder with a <code>compose.yaml</code>.
          </>
        }
        {...(filter && { textOf })}
        columns={{
          Project: (project) => <Name {...project} />,
          Status: ({ condition }) => <Badge {...condition} />,
          Links: ({ units }) => <Links addresses={addresses} units={units} />,
          ...machineColumn(machinesOfAll),
          Shortcuts: ({ name, units }) => (
            <Shortcuts
              subject={name}
              path={["projects", name]}
              units={units}
              actions={wholeProjectActions(name, units)}
            />
          ),
        }}
      />
      {deployed.length > shown.length && (
        <a href={href("projects")}>{count(deployed.length - shown.length, "more project")}</a>
      )}
      {undeployed.length > 0 && <Undeployed names={undeployed.map(({ name }) => name)} />}
    </>
  );
}

function Name(project: Application): VNode {
  const { name, condition } = project;
  return (
    <div class="project">
      <span class={`initial ${condition.tone}`} data-letter={name[0]} aria-hidden="true" />
      <div>
        <a class="name" href={href("projects", name)}>
          {name}
        </a>
        {condition.fault ? (
          <FaultLink condition={condition} />
        ) : (
          <div class="muted small">
            <Few items={servicesOf(project)} />
          </div>
        )}
      </div>
    </div>
  );
}

function Undeployed({ names }: { readonly names: readonly string[] }): VNode {
  const filter = searchText();
  const found = names.filter((name) => name.includes(filter));
  return (
    <details class="undeployed" open={filter !== "" && found.length > 0}>
      <summary>
        {count(names.length, "project")} {names.length === 1 ? "is" : "are"} not deployed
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
      isCompact
      empty="No other units."
      {...(filter && { textOf: ({ name }: Application) => name })}
      columns={{
        Unit: ({ name }) => <UnitLink name={name} />,
        Status: ({ condition }) => <Badge {...condition} />,
        Type: ({ name, units }) =>
          isTemplate(name) ? `Template, ${count(units.length, "instance")}` : "Single unit",
        ...machineColumn(machinesOfAll),
        Shortcuts: ({ name, units }) => (
          <Shortcuts
            subject={nameOf(name).text}
            path={["units", name]}
            units={units}
            actions={lifecycleActions(nameOf(name).text, units)}
          />
        ),
      }}
    />
  );
}
