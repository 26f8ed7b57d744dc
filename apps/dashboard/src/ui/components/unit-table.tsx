import { composeServiceOf } from "@flotilla/client/internal/status";
import { Container } from "lucide";
import type { ComponentChildren, VNode } from "preact";
import { unitActions } from "../actions/units.js";
import { explained, isSingleServer, machineName, nameOf } from "../state/cluster.js";
import type { Unit } from "../state/model.js";
import { qualified } from "../state/names.js";
import { Ago, Badge, ImageName, MachineLinks, UnitLink } from "./basics.js";
import { Shortcuts } from "./shortcuts.js";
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
      isCompact
      emptyIcon={Container}
      empty={props.empty}
      {...(props.filter && { textOf })}
      columns={{
        Name: (unit) => <Name unit={unit} within={props.within} />,
        Status: ({ condition }) => <Badge {...condition} />,
        ...machineColumn(machinesOf, "Machine"),
        Restarts: ({ states }) => states.reduce((sum, { restarts }) => sum + restarts, 0),
        Changed: ({ states }) => <Ago time={states[0]?.changedAt || undefined} />,
        Shortcuts: (unit) => (
          <Shortcuts
            subject={nameOf(unit.name).text}
            path={["units", unit.name]}
            units={[unit]}
            actions={unitActions(unit.name, unit, [unit])}
          />
        ),
      }}
    />
  );
}

function Name(props: { readonly unit: Unit; readonly within: string | undefined }): VNode {
  const { name, condition, compose } = props.unit;
  return (
    <>
      <span class="name">
        <UnitLink name={name} within={props.within} />
      </span>
      {condition.detail ? (
        <div class="detail small">{explained(condition.detail, compose?.project)}</div>
      ) : (
        <UnitCaption unit={props.unit} />
      )}
    </>
  );
}

/** The line below a unit's name: its image, or else its description if that says more than the name. */
export function UnitCaption({ unit }: { readonly unit: Unit }): VNode {
  const { name, image, description } = unit;
  const isInformative = !composeServiceOf(unit) && description !== name;
  return (
    <div class="muted small">
      {image ? <ImageName name={image} /> : isInformative && description}
    </div>
  );
}
