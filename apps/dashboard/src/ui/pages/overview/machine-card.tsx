import type { VNode } from "preact";
import { ActionButtons } from "../../actions/dialog.js";
import { machineActions } from "../../actions/machines.js";
import { Ago, Badge, MachineLink, useFirst } from "../../components/basics.js";
import { DrainNote } from "../../components/drain-note.js";
import { MachineMeters } from "../../components/machine-meters.js";
import { nameOf } from "../../state/cluster.js";
import type { Machine } from "../../state/machines.js";
import { conditionOn, type Unit } from "../../state/model.js";
import { qualified } from "../../state/names.js";
import { href } from "../../state/route.js";

const CHIPS_MAX = 18;

export function MachineCard(props: {
  readonly machine: Machine;
  readonly units: readonly Unit[];
}): VNode {
  const { id, name, ip, condition, isUp, info, down, report, member } = props.machine;
  const [units, more] = useFirst(props.units, CHIPS_MAX);
  return (
    <article class={`card machine ${condition.tone}`} aria-label={name}>
      <div class="section-head">
        <div class="title">
          <h3>
            <MachineLink id={id} />
          </h3>
          <span class="muted">{[ip, member?.role].filter(Boolean).join(" · ")}</span>
        </div>
        <Badge {...condition} />
      </div>
      {down && (
        <p>
          Stopped sending heartbeats{down.since !== undefined && " "}
          {down.since !== undefined && <Ago time={down.since} />}.
        </p>
      )}
      {info && !isUp && <p>These are the last states that it has reported.</p>}
      <DrainNote machine={props.machine} />
      {report && <MachineMeters report={report} />}
      <div class="chips">
        {units.map((unit) => (
          <Chip key={unit.name} unit={unit} machine={id} />
        ))}
        {more}
        {units.length === 0 && <span class="muted">Nothing is placed here.</span>}
      </div>
      <div class="buttons">{info && <ActionButtons actions={machineActions(info)} />}</div>
    </article>
  );
}

function Chip({ unit, machine }: { readonly unit: Unit; readonly machine: string }): VNode {
  const { tone, label } = unit.global ? conditionOn(unit, machine) : unit.condition;
  return (
    <a class={`chip ${tone}`} href={href("units", unit.name)} title={label}>
      {qualified(nameOf(unit.name))}
      {tone !== "good" && ` · ${label}`}
    </a>
  );
}
