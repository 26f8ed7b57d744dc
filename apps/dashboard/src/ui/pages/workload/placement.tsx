import type { VNode } from "preact";
import { call } from "../../api/http.js";
import { Ago, Badge, Loaded, MachineLink, Section } from "../../components/basics.js";
import { Table } from "../../components/table.js";
import { explained } from "../../state/cluster.js";
import { useQuery } from "../../state/use-query.js";

/** The scheduler's explanation, machine by machine. */
export function Placement({ name }: { readonly name: string }): VNode {
  const query = useQuery((signal) =>
    call("GET /flotilla/v1/units/:name/explain", { parameters: { name }, signal }),
  );
  return (
    <Section title="Placement">
      <Loaded query={query}>
        {({ reason, machines, target, departures = [], pools = [], stays }) => (
          <>
            <p>
              <span class="muted">Scheduler: </span>
              {explained(reason)}
            </p>
            {stays && <p class="note idle">It stays on its machine: {explained(stays)}</p>}
            {pools.map((each) => (
              <p key={each.pool} class="note idle">
                Pool {each.pool}: {each.reason}
              </p>
            ))}
            {departures.map((left) => (
              <p key={left.at} class="note idle">
                Left {left.name} <Ago time={left.at} />: {left.reason}
              </p>
            ))}
            <Table
              label="Placement by machine"
              rows={machines}
              keyOf={({ machine }) => machine}
              empty="No machine is up."
              columns={{
                Machine: ({ machine }) => <MachineLink id={machine} />,
                Result: ({ machine, fits }) =>
                  machine === target ? (
                    <Badge tone="good" label="chosen" />
                  ) : (
                    <Badge
                      tone={fits ? "idle" : "busy"}
                      label={fits ? "eligible" : "not eligible"}
                    />
                  ),
                Units: ({ load }) => load,
                Reasons: ({ reasons }) =>
                  explained(reasons.join("; ")) || <span class="muted">–</span>,
              }}
            />
          </>
        )}
      </Loaded>
    </Section>
  );
}
