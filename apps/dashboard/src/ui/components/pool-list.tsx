import type { PoolInfo, PoolMachineInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import type { Condition } from "../state/model.js";
import { useQuery } from "../state/use-query.js";
import { Ago, Badge, Section } from "./basics.js";
import { Table } from "./table.js";

/** The machine pools, if the cluster has any. */
export function PoolList(): VNode {
  const { data = [] } = useQuery((signal) => call("GET /flotilla/v1/pools", { signal }));
  return (
    <>
      {data.map((pool) => (
        <Pool key={pool.name} pool={pool} />
      ))}
    </>
  );
}

function Pool({ pool }: { readonly pool: PoolInfo }): VNode {
  const { name, provider, min, max, removing, machines, problems } = pool;
  return (
    <Section title={`Pool ${name}`}>
      <p class="muted">
        {removing ? "Being removed" : `${min} to ${max} machines`}, provider {provider}
      </p>
      {problems.map(({ message }) => (
        <p key={message} class="note bad">
          {message}
        </p>
      ))}
      <Table
        label={`Machines of the pool ${name}`}
        rows={machines}
        keyOf={(machine) => machine.name}
        empty="No machines."
        columns={{
          Name: (machine) => machine.name,
          Status: (machine) => <Badge {...conditionOf(machine)} />,
          Since: ({ since }) => <Ago time={since} />,
          Reason: ({ reason, keptBecause }) => (keptBecause ? `kept: ${keptBecause}` : reason),
        }}
      />
    </Section>
  );
}

function conditionOf({ state, up }: PoolMachineInfo): Condition {
  if (state !== "ready") return { tone: state === "abandoned" ? "idle" : "busy", label: state };
  return up ? { tone: "good", label: state } : { tone: "bad", label: "down" };
}
