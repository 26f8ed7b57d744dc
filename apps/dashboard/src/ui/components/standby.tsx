import type { StandbyInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { failoverText } from "../state/event-text.js";
import { Ago, Badge } from "./basics.js";

const TONES = {
  pending: "busy",
  syncing: "busy",
  promoting: "busy",
  current: "good",
  lagging: "bad",
  missing: "bad",
  unusable: "bad",
  waiting: "bad",
} as const;

/** A volume's standby: its machine, its lag and the last failover. */
export function Standby({ standby }: { readonly standby: StandbyInfo }): VNode {
  const { state, machineName, lagMs, problem, failovers } = standby;
  const [last] = failovers;
  return (
    <>
      <Badge tone={TONES[state]} label={state} /> {machineName}
      {lagMs !== undefined && <span class="muted"> {(lagMs / 1_000).toFixed(1)} s behind</span>}
      {problem && <div class="muted">{problem}</div>}
      {last && (
        <div class="muted">
          <Ago time={last.at} />: {failoverText(last)}
        </div>
      )}
    </>
  );
}
