/** The settings of a service. Each absent one has Compose's default. */
export interface Service {
  /** A variable in the Compose file. */
  readonly version?: number;
  /** The value of a variable in an `env_file`. It also makes the service a site of nginx-proxy. */
  readonly access?: string;
  readonly label?: string;
  /** The image's tag. */
  readonly release?: 1 | 2;
  readonly restart?: "no" | "always" | "unless-stopped" | "on-failure";
  readonly port?: number;
  readonly isLoopbackOnly?: boolean;
  /** It also joins the network that all projects share. */
  readonly isShared?: boolean;
  readonly hasHealthCheck?: boolean;
  /** The condition on which it waits for the project's `db`. */
  readonly dependency?: "service_started" | "service_healthy";
  readonly config?: "file" | "directory";
  readonly data?: "volume" | "bind";
  readonly socket?: "ro" | "rw";
}

/** A network's settings. */
export interface Network {
  readonly subnet?: string;
  readonly hasIpv6?: boolean;
}

/** A Compose project, with the settings of its default network. */
export interface Project extends Network {
  readonly services: Readonly<Record<string, Service>>;
}

/** Projects by name. */
export type Projects = Readonly<Record<string, Project>>;

/** The reason why an update fails. */
export type Fault = "missing image" | "missing program" | "taken port";

/** One service of one project. */
export interface Target {
  readonly project: string;
  readonly service: string;
}

/** The program that runs the projects. */
export type Engine = "Docker" | "Flotilla";

/** Something that a user does, or that happens to the machine. */
export type Step =
  | { kind: "compose"; project: string; command: string; service?: string }
  | (Target & { kind: "edit"; change: Service })
  | (Target & { kind: "write"; text: string; byRename: boolean })
  | (Target & { kind: "failed update"; fault: Fault })
  | (Target & { kind: "exit"; signal: "USR1" | "USR2" | "KILL" })
  | { kind: "reboot"; isPowerCut: boolean }
  | { kind: "move"; to: Engine };

/** Some projects on one machine, and what happens to them. */
export interface History {
  readonly shared: Network & { readonly name: string };
  readonly projects: Projects;
  readonly steps: readonly Step[];
}

/** Returns the name of a service's container. */
export function containerOf({ project, service }: Target): string {
  return `${project}-${service}-1`;
}

/** Lists the services of all projects. */
export function targetsOf(projects: Projects): Target[] {
  return Object.entries(projects).flatMap(([project, { services }]) =>
    Object.keys(services).map((service) => ({ project, service })),
  );
}

/** Returns the projects with other settings for one service. */
export function withService(projects: Projects, target: Target, settings: Service): Projects {
  const project = projects[target.project]!;
  const services = { ...project.services, [target.service]: settings };
  return { ...projects, [target.project]: { ...project, services } };
}

/** Returns the projects as their files are after the step with this index. */
export function projectsAfter(history: History, index: number): Projects {
  let { projects } = history;
  for (const step of history.steps.slice(0, index + 1)) {
    if (step.kind !== "edit") continue;
    const before = projects[step.project]!.services[step.service];
    projects = withService(projects, step, { ...before, ...step.change });
  }
  return projects;
}

/** Lists the ports that any service publishes at any time. */
export function portsOf({ projects, steps }: History): number[] {
  const initial = Object.values(projects).flatMap(({ services }) => Object.values(services));
  const edited = steps.flatMap((step) => (step.kind === "edit" ? step.change : []));
  return [...new Set([...initial, ...edited].flatMap(({ port }) => port ?? []))];
}
