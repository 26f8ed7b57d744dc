// Promise 4, for the stored declarations. The units' text is read here without the product's importer.
import type { World } from "../world.js";

/** The leader stores within this time what has changed without a deployment. */
const IMPORT_MS = 15_000;

const matches = (content: string, pattern: RegExp): string[] =>
  [...content.matchAll(pattern)].map(([, value]) => value);

export function watchDeclarations(world: World): void {
  /** The services of each project at the last check. */
  const known = new Map<string, string[]>();
  const viewOf = () => world.cluster.leader?.node?.view;
  const canCompare = () => world.cluster.isWhole && viewOf() !== undefined && !world.isDeploying;

  world.checks.push(async () => {
    const agree = () => !canCompare() || differences(viewOf()).length === 0;
    if (agree() || (await world.clock.until(agree, IMPORT_MS))) return;
    world.report("4/a declaration differs from its units", differences(viewOf()).join("; "));
  });

  // A missing unit deletes nothing. Only an `up` or a rollback takes a service out of a declaration.
  world.checks.push((commands) => {
    const mayRemove = commands.some(({ verb }) =>
      /^(compose (up|rollback|run|scale)|project rm)$/.test(verb),
    );
    const before = new Map(mayRemove ? [] : known);
    known.clear();
    for (const [project, { value }] of canCompare() ? (viewOf().records.declaration ?? []) : []) {
      const services = value.applied.services.map(({ service }) => service);
      const lost = before.get(project)?.filter((one) => !services.includes(one)) ?? [];
      if (lost.length > 0)
        world.report("4/a service left its declaration", `${lost} of ${project}`);
      known.set(project, services);
    }
  });
}

function differences(view): string[] {
  // `SOURCES` may name a release without declarations.
  if (view.records.declaration === undefined) return [];
  const pending = [...view.records.declaration].flatMap(([project, { value }]) => {
    // A leader of 0.7.0 does not record which revisions have ended.
    const { revision = 0 } = view.records.project.get(project)?.value ?? {};
    const isOpen = view.records.verdicts !== undefined && value.running?.asOf !== revision;
    return value.pending || isOpen ? `${project} has a revision without a result` : [];
  });
  return [
    ...pending,
    ...[...view.units].flatMap(([name, { value }]) => ofUnit(view, name, value.content)),
  ];
}

function ofUnit(view, name: string, content: string): string[] {
  const [project] = matches(content, /^Project=(.*)$/gm);
  // A rollout gives the template its file last.
  const isRolling = !["done", "reverted"].includes(view.rollouts.get(name)?.value.phase ?? "done");
  const isTemplate = name.endsWith("@.service");
  if (project === undefined || !isTemplate || isRolling) return [];
  const { applied, data } = view.records.declaration.get(project)?.value ?? {};
  const specs = applied?.services.filter(({ unit, pod = unit }) => pod === name) ?? [];
  const mounted = specs.flatMap(({ mounts }) => mounts.map((mount) => mount.data));
  const volumes = data?.flatMap(({ id, source, state }) =>
    state === "declared" && mounted.includes(id) ? source.name : [],
  );
  const facts = [
    ["service", /^Service=(.*)$/gm, specs.map(({ service }) => service)],
    ["volume", /^Volume=(\w[\w.-]*):/gm, volumes ?? []],
    [
      "host name",
      /^Ingress="?([^/ "]+)/gm,
      specs.flatMap(({ routes }) => routes.map(({ host }) => host)),
    ],
  ] as const;
  return facts.flatMap(([kind, pattern, declared]) =>
    matches(content, pattern).flatMap((one) =>
      declared.includes(one) ? [] : `${name} has the undeclared ${kind} ${one}`,
    ),
  );
}
