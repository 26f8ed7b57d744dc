import type { ComponentChildren, VNode } from "preact";
import { machineName } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import { Ago, Badge, Few, MachineLink, UnitLink } from "./basics.js";
import { Table } from "./table.js";

export function machinesOf(unit: Unit): string[] {
  return unit.target === undefined ? unit.states.map(({ machine }) => machine) : [unit.target];
}

export function UnitTable(props: {
  readonly label: string;
  readonly units: readonly Unit[];
  readonly empty: ComponentChildren;
  readonly filter?: boolean;
}): VNode {
  const textOf = (unit: Unit): string =>
    [unit.name, unit.description, unit.condition.label, ...machinesOf(unit).map(machineName)].join(
      " ",
    );
  return (
    <Table
      label={props.label}
      rows={props.units}
      keyOf={({ name }) => name}
      empty={props.empty}
      {...(props.filter && { textOf })}
      columns={{
        Unit: ({ name }) => <UnitLink name={name} />,
        Status: ({ condition }) => <Badge {...condition} />,
        Machine: (unit) => (
          <Few items={machinesOf(unit).map((id) => <MachineLink key={id} id={id} />)} />
        ),
        Restarts: ({ states }) => states.reduce((sum, { restarts }) => sum + restarts, 0),
        Changed: ({ states }) => <Ago time={states[0]?.changedAt || undefined} />,
        Details: ({ condition, description }) =>
          condition.detail ?? <span class="muted">{description || "–"}</span>,
      }}
    />
  );
}
