// The differences from Docker that are by design. Any other difference fails the comparison.
import { containerOf, type Projects, type Step, targetsOf } from "./history/history.js";
import { type Imitation, keepStates, recreateEdited, rollBack } from "./imitations.js";
import type { Difference } from "./observe/facts.js";
import type { Recording } from "./record.js";

/** The situation in which a difference was seen. */
export interface Context {
  readonly step: Step;
  readonly projects: Projects;
  /** The output of this step under Flotilla. */
  readonly output: string;
  /** The output of all of Flotilla's commands so far. */
  readonly printed: string;
  /** Docker's results, up to and including this step. */
  readonly recording: Recording;
}

/** A row of the first table in docs/reference/docker-differences.md. */
export interface Intended {
  readonly subject: string;
  /** Whether an observed difference is this one. */
  readonly explains?: (difference: Difference, context: Context) => boolean;
  /**
   * Returns the commands that make Docker do what Flotilla does by itself. The two must then agree,
   * so the intended behaviour is checked too, and the history can continue.
   */
  readonly imitate?: (step: Step, soFar: Recording) => Imitation;
}

/** Whether a container's last run has ended with a reboot. */
function isStoppedByReboot(name: string, { history, results }: Recording): boolean {
  const lastRunning = results.findLastIndex(({ containers }) => containers[name]?.["process"]);
  return history.steps[lastRunning + 1]?.kind === "reboot";
}

/** The intended differences. */
export const INTENDED: readonly Intended[] = [
  { subject: "A failed update", imitate: rollBack },
  { subject: "A reboot", imitate: keepStates },
  {
    subject: '`restart: "no"` at a shutdown',
    explains: ({ subject, aspect, flotilla }, { recording }) =>
      aspect === "socket exit code" && flotilla === "255" && isStoppedByReboot(subject, recording),
  },
  { subject: "Edited configuration", imitate: recreateEdited },
  {
    subject: "`start` of a removed service",
    explains: ({ aspect, flotilla }, { step, output }) =>
      aspect === "status" &&
      flotilla === "failure" &&
      step.kind === "compose" &&
      step.command === "start" &&
      output.includes(`service ${step.service} has no container to start`),
  },
  {
    subject: "Peers with `enable_ipv6`",
    explains({ aspect, docker = "", flotilla }, { projects, printed }) {
      const { hasIpv6, subnet = "172.16.0.0/12" } = projects[docker.split("-")[0]!] ?? {};
      return (
        aspect === "peer answer" &&
        hasIpv6 === true &&
        printed.includes("containers have IPv4 only") &&
        flotilla === docker.replace("fd00::/8", subnet)
      );
    },
  },
  {
    subject: "Ports with `enable_ipv6`",
    explains({ subject, aspect, docker = "", flotilla }, { projects, printed }) {
      const hasIpv6 = (container: string): boolean =>
        projects[container.split("-")[0]!]?.hasIpv6 === true &&
        printed.includes("closed over IPv6");
      if (aspect === "IPv6 answer") return hasIpv6(docker) && flotilla === "none";
      return (
        aspect === "socket ports" && hasIpv6(subject) && flotilla === docker.replace(/, :::.*/, "")
      );
    },
  },
  {
    subject: "A socket that is mounted with `:ro`",
    explains({ subject, aspect, flotilla }, { projects }) {
      const target = targetsOf(projects).find((one) => containerOf(one) === subject);
      const mode = target && projects[target.project]?.services[target.service]?.socket;
      return aspect === "exec through its socket" && mode === "ro" && flotilla === "403";
    },
  },
  {
    subject: "Variables on the socket",
    explains: ({ aspect, flotilla }) => aspect === "variable of env_file" && flotilla === "(unset)",
  },
  {
    subject: "Edited variables after a move",
    explains({ subject, aspect, docker, flotilla }, { projects, printed }) {
      const target = targetsOf(projects).find((one) => containerOf(one) === subject);
      if (aspect !== "socket variable" || flotilla !== "(unset)" || !target) return false;
      const { project, service } = target;
      const written = projects[project]?.services[service]?.version ?? 1;
      const note = new RegExp(`${project} +${service} moves as it runs.*variable VERSION`);
      return docker !== String(written) && note.test(printed);
    },
  },
];
