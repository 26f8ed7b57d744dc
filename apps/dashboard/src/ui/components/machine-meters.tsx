import type { MachineReport } from "@flotilla/client";
import type { VNode } from "preact";
import { bytes, count } from "../format.js";
import { Bar, type Figure, Tile } from "./basics.js";

type Reading = Figure & { readonly label: string; readonly fraction: number };

function readingsOf({ load, cpus, memory, disk }: MachineReport): Reading[] {
  const space = (label: string, { totalBytes, freeBytes }: MachineReport["memory"]): Reading => ({
    label,
    value: bytes(totalBytes - freeBytes),
    note: `of ${bytes(totalBytes)}`,
    fraction: 1 - freeBytes / totalBytes,
  });
  const note = `on ${count(cpus, "core")}`;
  return [
    { label: "Load", value: load.toFixed(1), note, fraction: load / cpus },
    space("Memory", memory),
    space("Disk", disk),
  ];
}

/** A machine's load, memory and disk, as three lines. */
export function MachineMeters({ report }: { readonly report: MachineReport }): VNode {
  return (
    <div>
      {readingsOf(report).map(({ label, value, note, fraction }) => (
        <div key={label} class="meter">
          <span class="muted">{label}</span>
          <Bar fraction={fraction} />
          <span>
            {value} <span class="muted">{note}</span>
          </span>
        </div>
      ))}
    </div>
  );
}

/** The same as three tiles. They keep their places while the report is missing. */
export function MachineTiles({ report }: { readonly report: MachineReport | undefined }): VNode {
  const readings = report
    ? readingsOf(report)
    : ["Load", "Memory", "Disk"].map((label) => ({ label, value: "–", note: "", fraction: 0 }));
  return (
    <>
      {readings.map((reading) => (
        <Tile key={reading.label} {...reading} />
      ))}
    </>
  );
}
