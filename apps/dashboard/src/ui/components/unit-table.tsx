import { composeServiceOf } from "@flotilla/client/status";
import type { ComponentChildren, VNode } from "preact";
import { explained, isSingleServer, machineName, nameOf } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import { qualified } from "../state/names.js";
import { Ago, Badge, MachineLinks, UnitLink } from "./basics.js";
import { Table } from "./table.js";

export function machinesOf(unit: Unit): string[] {
  return unit.target === undefined ? unit.states.map(({ machine }) => machine) : [unit.target];
}

/** A table's column of machines. A single server has none. */
export function machineColumn<Row>(
  idsOf: (row: Row) => readonly string[],
  heading = "Machines",
): Record<string, (row: Row) => VNode> {
  return isSingleServer.value ? {} : { [heading]: (row) => <MachineLinks ids={idsOf(row)} /> };
}

export function UnitTable(props: {
  readonly label: string;
  readonly units: readonly Unit[];
  readonly empty: ComponentChildren;
  readonly filter?: boolean;
  /** The project of all the units. */
  readonly within?: string | undefined;
}): VNode {
  const textOf = (unit: Unit): string =>
    [
      unit.name,
      qualified(nameOf(unit.name)),
      unit.description,
      unit.condition.label,
      ...machinesOf(unit).map(machineName),
    ].join(" ");
  return (
    <Table
      label={props.label}
      rows={props.units}
      keyOf={({ name }) => name}
      empty={props.empty}
      {...(props.filter && { textOf })}
      columns={{
        Name: ({ name }) => <UnitLink name={name} within={props.within} />,
        Status: ({ condition }) => <Badge {...condition} />,
        ...machineColumn(machinesOf, "Machine"),
        Restarts: ({ states }) => states.reduce((sum, { restarts }) => sum + restarts, 0),
        Changed: ({ states }) => <Ago time={states[0]?.changedAt || undefined} />,
        Details: ({ condition: { detail }, compose, folder, description }) =>
          detail ? (
            explained(detail, compose?.project)
          ) : (
            // The description of a Compose unit only repeats its name.
            <span class="muted">
              {(!composeServiceOf({ compose, folder }) && description) || "–"}
            </span>
          ),
      }}
    />
  );
}
