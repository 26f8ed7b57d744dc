import type { VNode } from "preact";
import { ActionButtons } from "../../actions/dialog.js";
import { machineActions } from "../../actions/machines.js";
import { Ago, Badge, MachineLink, Meter } from "../../components/basics.js";
import { bytes, count } from "../../format.js";
import type { Machine } from "../../state/machines.js";
import { shortName, stateCondition, type Unit } from "../../state/model.js";
import { href } from "../../state/route.js";

const CHIPS_MAX = 18;

export function MachineCard(props: {
  readonly machine: Machine;
  readonly units: readonly Unit[];
}): VNode {
  const { id, name, ip, condition, info, down, report, member } = props.machine;
  const { units } = props;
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
      {report && (
        <div>
          <Meter
            label="Load"
            fraction={report.load / report.cpus}
            text={`${report.load.toFixed(1)} on ${count(report.cpus, "core")}`}
          />
          <Space label="Memory" {...report.memory} />
          <Space label="Disk" {...report.disk} />
        </div>
      )}
      <div class="chips">
        {units.slice(0, CHIPS_MAX).map((unit) => (
          <Chip key={unit.name} unit={unit} machine={id} />
        ))}
        {units.length > CHIPS_MAX && <span class="muted">and {units.length - CHIPS_MAX} more</span>}
        {units.length === 0 && <span class="muted">No units</span>}
      </div>
      <div class="buttons">{info && <ActionButtons actions={machineActions(info)} />}</div>
    </article>
  );
}

function Chip({ unit, machine }: { readonly unit: Unit; readonly machine: string }): VNode {
  const state = unit.global ? unit.states.find((one) => one.machine === machine) : undefined;
  const { tone, label } = state ? stateCondition(state, unit) : unit.condition;
  return (
    <a class={`chip ${tone}`} href={href("units", unit.name)} title={label}>
      {shortName(unit.name)}
      {tone !== "good" && ` · ${label}`}
    </a>
  );
}

function Space(props: {
  readonly label: string;
  readonly totalBytes: number;
  readonly freeBytes: number;
}): VNode {
  const used = props.totalBytes - props.freeBytes;
  const text = `${bytes(used)} / ${bytes(props.totalBytes)}`;
  return <Meter label={props.label} fraction={used / props.totalBytes} text={text} />;
}
