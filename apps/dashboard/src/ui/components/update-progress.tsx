import type { MachineUpdate, UpdateInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import type { Tone } from "../state/model.js";
import { useQuery } from "../state/use-query.js";
import { Badge, MachineLink, Section } from "./basics.js";
import { Table } from "./table.js";

const TONES: Partial<Record<MachineUpdate["state"] | UpdateInfo["phase"], Tone>> = {
  done: "good",
  failed: "bad",
  down: "bad",
  waiting: "idle",
  skipped: "idle",
  paused: "idle",
};

/** The latest update of Flotilla itself, if there is one. */
export function UpdateProgress(): VNode | null {
  const { data } = useQuery((signal) => call("GET /flotilla/v1/updates", { signal }), {
    intervalMs: 2_000,
  });
  if (data?.update === undefined) return null;
  const { version, isRollback, phase, reason } = data.update;
  return (
    <Section
      title={`${isRollback ? "Rollback of" : "Update to"} ${version}`}
      aside={<Badge tone={TONES[phase] ?? "busy"} label={phase} />}
    >
      {reason && <p>{reason}</p>}
      <Table
        label="Update progress"
        rows={data.machines.filter(({ state }) => state !== "idle")}
        keyOf={({ id }) => id}
        empty="The update selects no machine."
        columns={{
          Machine: ({ id }) => <MachineLink id={id} />,
          Release: (machine) => machine.version || "–",
          State: ({ state }) => <Badge tone={TONES[state] ?? "busy"} label={state} />,
          Reason: (machine) => machine.reason ?? "–",
        }}
      />
    </Section>
  );
}
