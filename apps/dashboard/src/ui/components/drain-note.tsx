import type { VNode } from "preact";
import { explained } from "../state/cluster.js";
import type { Machine } from "../state/machines.js";
import { Few, UnitLink } from "./basics.js";

/** Says whether a machine's drain has finished, what stays, and whether it can be powered off. */
export function DrainNote({ machine }: { readonly machine: Machine }): VNode | null {
  const { name, drain, holdsQuorum } = machine;
  if (drain === undefined) return null;
  const { moving, staying } = drain;
  const isEmpty = moving.length + staying.length === 0;
  return (
    <div class={`note drain ${isEmpty && !holdsQuorum ? "good" : "busy"}`} role="status">
      {moving.length > 0 && (
        <p>
          <strong>{name} is being drained.</strong> Keep it on until these run elsewhere:{" "}
          <Few items={moving.map((unit) => <UnitLink key={unit} name={unit} />)} />
        </p>
      )}
      {moving.length === 0 && staying.length > 0 && (
        <p>
          <strong>The drain of {name} cannot move everything.</strong> The rest stops if you power
          it off.
        </p>
      )}
      {staying.map(({ unit, reason }) => (
        <p key={unit}>
          <UnitLink name={unit} /> {explained(reason)}
        </p>
      ))}
      {isEmpty && (
        <p>
          <strong>{name} is drained.</strong> {holdsQuorum === false && "You can power it off."}
        </p>
      )}
      {holdsQuorum && <p>Without {name}, the cluster has no quorum and refuses changes.</p>}
    </div>
  );
}
