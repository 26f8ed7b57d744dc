import { nameOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import type { SavedNetwork } from "../plan/networks.js";
import { counted } from "../plan/rows.js";
import type { Direction, Pair, Sides } from "../sides.js";
import { type RecordedAnswer, recordAnswers, recordHostProxies } from "./answers.js";
import { type DataMount, dataMountsOf } from "./mounts.js";
import { type Observation, observeDocker, observeFlotilla } from "./observe.js";
import { listProcesses } from "./processes.js";
import { recordUrls } from "./urls.js";

/** A container that ran before the move. */
export interface RecordedContainer extends Pick<Pair, "project" | "service" | "unit"> {
  /** Its name in Docker. */
  readonly name: string;
  /** Its position among the service's containers, from 0. */
  readonly replica: number;
  /** Its restart policy keeps it running, so even an exit with status 0 is a failure. */
  readonly mustRun: boolean;
  readonly before: Observation;
  readonly mounts: readonly DataMount[];
}

/** The behaviour that a move must keep. It is plain JSON, and has only hashes of variables. */
export interface Baseline {
  readonly direction: Direction;
  readonly containers: readonly RecordedContainer[];
  readonly answers: readonly RecordedAnswer[];
}

/** Records the running containers of the side that is about to stop, and the answers of ports and sites. */
export async function recordBaseline(
  sides: Sides & { readonly urls: readonly URL[] },
  direction: Direction,
  pairs: readonly Pair[],
  networks: readonly SavedNetwork[],
): Promise<Baseline> {
  const observe = ({ container, unit }: Pair): Promise<Observation | undefined> =>
    direction === "from-docker" ? observeDocker(sides, container.Id) : observeFlotilla(sides, unit);

  const running = new Map<Pair, number>();
  for (const pair of pairs) {
    const first = await observe(pair);
    if (first?.isRunning) running.set(pair, first.pid);
  }
  // The ports on the host's network belong to the process that runs now.
  const serving: DockerContainer[] = [...running].map(([{ container }, pid]) => ({
    ...container,
    State: { ...container.State, Pid: pid },
  }));
  const subnets = networks.flatMap(({ pool }) => (pool && !pool.driver ? pool.subnet : []));
  const answers = [
    ...(await recordUrls(sides.urls)),
    ...(await recordAnswers(serving, subnets)),
    ...(await recordHostProxies(await listProcesses(), subnets)),
  ];
  const hosts = [...new Set(answers.flatMap(({ probe }) => probe.host ?? []))].sort();
  if (hosts.length > 0)
    sides.progress(`Recorded ${counted(hosts.length, "site")}: ${hosts.join(", ")}`);

  const containers: RecordedContainer[] = [];
  for (const [pair, pid] of running) {
    const { project, service, unit, container } = pair;
    // A container that keeps crashing need not run after the move.
    const before = await observe(pair);
    if (!before?.isRunning || before.pid !== pid) continue;
    const mounts = await dataMountsOf(pair, pid);
    const replica = pairs
      .filter((one) => one.project === project && one.service === service)
      .indexOf(pair);
    const name = nameOf(container);
    const mustRun = ["always", "unless-stopped"].includes(container.HostConfig.RestartPolicy.Name);
    containers.push({ project, service, unit, replica, name, mustRun, before, mounts });
  }
  return { direction, containers, answers };
}
