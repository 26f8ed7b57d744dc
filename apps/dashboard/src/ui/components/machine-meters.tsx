import type { MachineReport } from "@flotilla/client";
import type { VNode } from "preact";
import { bytes, count } from "../format.js";
import { Meter } from "./basics.js";

/** A machine's load, memory and disk. */
export function MachineMeters({ report }: { readonly report: MachineReport }): VNode {
  return (
    <div>
      <Meter
        label="Load"
        fraction={report.load / report.cpus}
        text={`${report.load.toFixed(1)} on ${count(report.cpus, "core")}`}
      />
      <Space label="Memory" {...report.memory} />
      <Space label="Disk" {...report.disk} />
    </div>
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
