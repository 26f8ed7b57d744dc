import type { ClusterInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../../api/http.js";
import { type Figure, PageHead, Section, Tile } from "../../components/basics.js";
import { RecentEvents } from "../../components/event-table.js";
import { Problems, useDiagnosis } from "../../components/problems.js";
import { OtherUnitTable, ProjectTable } from "../../components/project-table.js";
import { machinesOf } from "../../components/unit-table.js";
import { count } from "../../format.js";
import { applications, isLimited, listedUnits } from "../../state/cluster.js";
import { type Machine, useMachines } from "../../state/machines.js";
import { byCondition, summarize, type Unit } from "../../state/model.js";
import { href } from "../../state/route.js";
import { useQuery } from "../../state/use-query.js";
import { MachineCard } from "./machine-card.js";

const MACHINES_MAX = 24;
const ROWS_MAX = 8;

/** The first page of a cluster of several machines. */
export function ClusterOverview(): VNode {
  const diagnosis = useDiagnosis();
  const cluster = useQuery((signal) => call("GET /flotilla/v1/cluster", { signal })).data;
  const machines = useMachines();
  const instances = listedUnits.value;
  const projects = applications.value.filter(({ kind }) => kind === "project");
  const others = applications.value.filter(({ kind }) => kind !== "project");
  const unitsOn = new Map<string, Unit[]>(machines.map(({ id }) => [id, []]));
  for (const unit of instances) for (const id of machinesOf(unit)) unitsOn.get(id)?.push(unit);
  const up = machines.filter(({ isUp }) => isUp).length;
  // Cards keep their places, unless a machine with a problem would then not be shown.
  const shown = (machines.length > MACHINES_MAX ? machines.toSorted(byCondition) : machines).slice(
    0,
    MACHINES_MAX,
  );
  const versions = new Set(machines.flatMap(({ info }) => info?.version ?? []));
  const running = summarize(instances);
  return (
    <>
      <PageHead
        title="Overview"
        subtitle={cluster ? `Cluster ${cluster.clusterId}, as seen by ${cluster.name}` : "Cluster"}
      />
      <div class="tiles">
        <Tile
          label="Machines"
          value={`${up}/${machines.length} up`}
          tone={machines.some(({ condition }) => condition.tone === "bad") ? "bad" : undefined}
          note={
            versions.size === 1 ? `Version ${[...versions][0]}` : count(versions.size, "version")
          }
        />
        <Tile
          label={others.length > 0 ? "Containers and units" : "Containers"}
          value={instances.length === 0 ? "None" : running.label}
          tone={running.tone === "good" ? undefined : running.tone}
          note={
            count(projects.filter(({ isDeployed }) => isDeployed).length, "project") +
            (others.length > 0 ? `, ${count(others.length, "other unit")}` : "")
          }
        />
        {!isLimited() && <Tile label="Store" {...quorumOf(cluster, machines)} />}
      </div>
      <Problems query={diagnosis} />
      {(projects.length > 0 || others.length === 0) && (
        <Section title="Projects" aside={<a href={href("projects")}>All projects</a>}>
          <ProjectTable applications={projects} rowsMax={ROWS_MAX} />
        </Section>
      )}
      <Section title="Machines" aside={<a href={href("machines")}>All machines</a>}>
        <div class="machines">
          {shown.map((machine) => (
            <MachineCard key={machine.id} machine={machine} units={unitsOn.get(machine.id) ?? []} />
          ))}
        </div>
      </Section>
      {others.length > 0 && (
        <Section title="Units outside projects" aside={<a href={href("units")}>All units</a>}>
          <OtherUnitTable applications={others.slice(0, ROWS_MAX)} />
        </Section>
      )}
      <RecentEvents />
    </>
  );
}

function quorumOf(cluster: ClusterInfo | undefined, machines: readonly Machine[]): Figure {
  if (cluster === undefined) return { value: "–", note: "Loading…" };
  const { kind, members, leader, endpoints } = cluster.store;
  const listed = machines.filter(({ member }) => member?.store === "voter");
  // A worker has no store member of its own, and knows the voters from the member list.
  if (kind === "external" && listed.length === 0) {
    return { value: "External", note: count(endpoints.length, "etcd endpoint") };
  }
  if (kind === "embedded" && leader === undefined) {
    return { value: "No quorum", tone: "bad", note: "No leader; changes are refused" };
  }
  const voters = kind === "embedded" ? members.filter(({ learner }) => !learner) : listed;
  const down = new Set(machines.filter(({ isUp }) => !isUp).map(({ name }) => name));
  const up = voters.filter(({ name }) => !down.has(name)).length;
  const spare = up - Math.floor(voters.length / 2) - 1;
  return {
    value: `${up}/${voters.length} voters`,
    tone: up < voters.length ? "busy" : undefined,
    note: `Quorum; tolerates ${spare > 0 ? count(spare, "failure") : "no failure"}${leader ? `; leader ${leader}` : ""}`,
  };
}
