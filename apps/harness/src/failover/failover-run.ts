import { waitFor } from "@flotilla/test-support";
import { FlotillaCluster, type Member } from "../cluster/flotilla-cluster.js";
import { FencedService } from "./fenced-service.js";

/** The store role of the machine to kill. */
export type Role = "follower" | "leader";

export interface FailoverRunOptions {
  readonly directory: string;
  /** The roles to kill, in order. Each machine is restarted before the next kill. */
  readonly deaths: readonly Role[];
  /** 9 by default. */
  readonly units?: number;
  /** Further flags of every member. */
  readonly flags?: readonly string[];
  readonly onDeath?: (death: Death) => void;
}

/** The effects of killing one machine. */
export interface Death {
  readonly role: Role;
  /** Units that ran on it. */
  readonly lost: number;
  /** From the SIGKILL until the last of them worked elsewhere. */
  readonly seconds: number;
  /** Units on other machines that were restarted unnecessarily. */
  readonly disturbed: readonly string[];
}

export interface FailoverReport {
  readonly deaths: readonly Death[];
  /** Work done by a service instance after it had been replaced. */
  readonly overlaps: readonly string[];
}

/** Kills machines of a cluster of three, and follows what their units do by their fencing tokens. */
export async function failoverRun(options: FailoverRunOptions): Promise<FailoverReport> {
  const { directory, units = 9, flags = [], onDeath = () => undefined } = options;
  await using cluster = await FlotillaCluster.start({ directory, flags });
  const services = Array.from(
    { length: units },
    (_, i) => new FencedService(directory, cluster.clientUrls, `fenced-${i + 1}.service`),
  );
  for (const service of services) {
    await cluster.other().api.put(service.name, { content: service.unit(), desired: "launched" });
  }
  const deaths: Death[] = [];
  for (const role of options.deaths) {
    await settled(cluster, services);
    const death = await die(cluster, services, role);
    deaths.push(death);
    onDeath(death);
  }
  return { deaths, overlaps: services.flatMap((service) => service.overlaps()) };
}

/** Rebalances the units, and waits until each is working on its target machine. */
async function settled(
  cluster: FlotillaCluster,
  services: readonly FencedService[],
): Promise<void> {
  const { api } = cluster.other();
  await waitFor("every machine", async () => {
    return (await api.machines()).length === cluster.members.length;
  });
  await waitFor("the units to be spread and to work", async () => {
    const states = new Map((await api.states()).map((state) => [state.name, state]));
    const onTheirWay = (await api.units()).some(
      ({ name, target }) => target === undefined || states.get(name)?.machine !== target,
    );
    if (onTheirWay) return false;
    const { moves } = await api.rebalance({ atMost: services.length });
    // A service is active before it has its token, so check which process worked last.
    const works = (service: FencedService): boolean =>
      service.lives().at(-1)?.pid === states.get(service.name)?.mainPid;
    return moves.length === 0 && services.every(works);
  });
}

async function die(
  cluster: FlotillaCluster,
  services: readonly FencedService[],
  role: Role,
): Promise<Death> {
  const victim = await memberOf(cluster, role);
  const machine = await victim.machineId();
  const places = await placesOf(victim);
  const tokens = new Map(services.map((service) => [service, tokenOf(service)]));
  const lost = services.filter(({ name }) => places.get(name) === machine);
  const killed = Date.now();
  await victim.kill();
  const restarted = (service: FencedService): boolean => tokenOf(service) !== tokens.get(service);
  await waitFor("its units to work elsewhere", () => lost.every(restarted));
  const last = Math.max(...lost.map((service) => service.lives().at(-1)?.from ?? Number.NaN));
  victim.start();
  await victim.ready();
  const others = services.filter((service) => !lost.includes(service));
  return {
    role,
    lost: lost.length,
    seconds: (last - killed) / 1_000,
    disturbed: others.filter(restarted).map(({ name }) => name),
  };
}

const tokenOf = (service: FencedService): number | undefined => service.lives().at(-1)?.token;

/** The machines of the units that run. */
async function placesOf({ api }: Member): Promise<Map<string, string>> {
  const running = (await api.states()).filter(({ active }) => active === "active");
  return new Map(running.map(({ name, machine }) => [name, machine]));
}

async function memberOf(cluster: FlotillaCluster, role: Role): Promise<Member> {
  const { api } = cluster.other();
  const leader = await waitFor("a leader", async () => (await api.cluster()).store.leader);
  const found = cluster.members.find(({ name }) => (name === leader) === (role === "leader"));
  if (found === undefined) throw new Error(`no ${role}`);
  return found;
}
