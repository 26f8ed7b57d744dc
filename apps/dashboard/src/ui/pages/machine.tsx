import type { VNode } from "preact";
import { machineActions } from "../actions/machines.js";
import { call } from "../api/http.js";
import { ActionBar } from "../components/action-bar.js";
import { Ago, Facts, PageHead, Section } from "../components/basics.js";
import { DrainNote } from "../components/drain-note.js";
import { AllEvents } from "../components/event-table.js";
import { ResourceUse } from "../components/history.js";
import { MachineTiles } from "../components/machine-meters.js";
import { ProblemList, useDiagnosis } from "../components/problems.js";
import { machinesOf, UnitTable } from "../components/unit-table.js";
import { caller, listedUnits, shownEvents, unitNoun } from "../state/cluster.js";
import { capacityOf, type Machine, metadataOf, useMachines } from "../state/machines.js";
import { href } from "../state/route.js";
import { useQuery } from "../state/use-query.js";
import { NotFound } from "./not-found.js";
import { VolumeTable } from "./resources.js";

const EVENTS_MAX = 20;

/** The page of one machine. `id` may also be its name. */
export function MachinePage({ id }: { readonly id: string }): VNode {
  const machines = useMachines();
  const volumes = useQuery((signal) => call("GET /flotilla/v1/volumes", { signal })).data ?? [];
  const diagnosis = useDiagnosis().data;
  const machine = machines.find((one) => one.id === id || one.name === id);
  if (machine === undefined) return <NotFound what={`The machine ${id}`} />;
  const { name, condition, info, report } = machine;
  const here = listedUnits.value.filter((unit) => machinesOf(unit).includes(machine.id));
  const stored = volumes.filter((volume) => volume.machine === machine.id);
  const events = shownEvents.value.filter((one) => "machine" in one && one.machine === machine.id);
  const project = caller.value?.project;
  return (
    <>
      <PageHead
        title={name}
        condition={condition}
        parent={{ label: "Machines", href: href("machines") }}
      >
        {info && <ActionBar actions={machineActions(info)} />}
      </PageHead>
      {condition.detail && <p class={`note ${condition.tone}`}>{condition.detail}</p>}
      <DrainNote machine={machine} />
      <ProblemList findings={diagnosis?.findings.filter(({ where }) => where === name) ?? []} />
      {report && (
        <div class="tiles">
          <MachineTiles report={report} />
        </div>
      )}
      <MachineFacts machine={machine} />
      <ResourceUse of={{ machine: machine.id }} />
      <Section title={project === undefined ? `${unitNoun.value}s` : `Containers of ${project}`}>
        <UnitTable
          label={`${unitNoun.value}s`}
          units={here}
          empty="Nothing is placed on this machine."
        />
      </Section>
      {stored.length > 0 && (
        <Section title="Volumes">
          <VolumeTable volumes={stored} />
        </Section>
      )}
      <Section title="Recent events">
        <AllEvents events={events.slice(0, EVENTS_MAX)} />
      </Section>
    </>
  );
}

export function MachineFacts({ machine }: { readonly machine: Machine }): VNode {
  const { id, ip, info, down, member } = machine;
  return (
    <Facts
      facts={{
        Address: ip,
        "Went down": down?.since && <Ago time={down.since} />,
        Role: member && [member.role, member.store].filter(Boolean).join(", "),
        Version: info?.version,
        Architecture: info?.architecture,
        Capacity: capacityOf(machine),
        Metadata: metadataOf(machine),
        ID: id,
      }}
    />
  );
}
