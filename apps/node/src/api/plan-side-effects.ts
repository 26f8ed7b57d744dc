import type { PlanResult, SideEffect } from "@flotilla/client";
import { MachineData } from "../state/data/machine-data.js";
import { nameOfMachine } from "../state/membership/roster.js";
import { withDependents } from "../state/ordering/dependencies.js";
import { modelOf, whyItStays } from "../state/placement/ties.js";
import { launchOf } from "../state/runs/launch.js";
import { runOf, staysFinished } from "../state/runs/run.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";

interface Cluster {
  readonly view: ClusterView;
  readonly models: UnitModels;
}

type Plan = Pick<PlanResult, "units" | "moves">;

/** Lists what a plan stops or leaves behind, besides its own units and moves. */
export function sideEffectsOf(
  plan: Plan,
  drained: readonly string[],
  cluster: Cluster,
): SideEffect[] {
  return [
    ...drained.flatMap((machine) => stayingUnits(plan, machine, cluster)),
    ...stoppedDependents(plan, cluster),
    ...dataLeftBehind(drained, cluster),
  ];
}

function stayingUnits({ moves }: Plan, machine: string, { view, models }: Cluster): SideEffect[] {
  const leaving = new Set(moves.flatMap(({ unit, from }) => (from === machine ? unit : [])));
  return [...view.units.keys()].sort().flatMap((unit): SideEffect[] => {
    const isGlobal =
      view.states.get(unit)?.has(machine) && modelOf(unit, view, models)?.fleet.global;
    const isPlaced = view.scheduledOn(machine).has(unit) && !staysFinished(runOf(view, unit));
    if (!(isGlobal || isPlaced) || leaving.has(unit)) return [];
    const model = modelOf(unit, view, models);
    if (model && view.constraints.some((rule) => rule.movesOnDrain?.(model, view))) {
      return [
        { kind: "stops", unit, text: `${unit} stops, and starts on the standby with all its data` },
      ];
    }
    const reason = isGlobal
      ? "it runs on every machine"
      : (whyItStays(unit, view, models) ?? "no other machine can run it");
    const text = `${unit} stays on ${nameOfMachine(view, machine)}: ${reason}`;
    return [{ kind: "stays", unit, text }];
  });
}

/** A stop propagates along Requires=, BindsTo= and PartOf=, but only on the unit's own machine. */
function stoppedDependents({ units, moves }: Plan, { view, models }: Cluster): SideEffect[] {
  const stopping = new Set([
    ...units.flatMap(({ name, restarts, before, after }) =>
      restarts || (before?.desired === "launched" && after?.desired !== "launched") ? name : [],
    ),
    ...moves.flatMap(({ unit, from }) => (from === undefined ? [] : unit)),
  ]);
  const machines = new Set(
    [...stopping].flatMap((unit) => [...(view.states.get(unit)?.keys() ?? [])]),
  );
  return [...machines].flatMap((machine) => {
    const here = [...view.states].flatMap(([unit, states]) => {
      const isRunning = states.get(machine)?.value.active === "active" && launchOf(view, unit);
      return isRunning ? (modelOf(unit, view, models) ?? []) : [];
    });
    const isFirst = ({ name }: (typeof here)[number]): boolean => stopping.has(name.name);
    return [...withDependents({ here, isFirst, stopsWith: () => [] })]
      .filter((unit) => !stopping.has(unit))
      .map((unit): SideEffect => {
        const text = `${unit} stops on ${nameOfMachine(view, machine)} with a unit that it depends on`;
        return { kind: "stops", unit, text };
      });
  });
}

function dataLeftBehind(drained: readonly string[], { view, models }: Cluster): SideEffect[] {
  const data = new MachineData(view, models);
  const effects = new Map<string, SideEffect>();
  for (const { machine, what, unit, followsDrain } of drained.flatMap((id) => data.on(id))) {
    if (followsDrain) continue;
    const text = `${nameOfMachine(view, machine)} keeps ${what}`;
    effects.set(text, { kind: "data", ...(unit !== undefined && { unit }), text });
  }
  return [...effects.values()];
}
