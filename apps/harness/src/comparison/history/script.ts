// Turns a history into shell commands. Both sides run them, and a report prints the same text.
import { composeFile } from "./compose-file.js";
import { containerOf, type History, type Project, projectsAfter, targetsOf } from "./history.js";

const SIGNAL_EFFECTS = { USR1: "exits with 0", USR2: "exits with 3", KILL: "crashes" };

function writeFile(path: string, text: string): string {
  return `cat >${path} <<'END'\n${text}\nEND`;
}

function writeProject(name: string, project: Project, shared: string): string {
  const envFiles = Object.entries(project.services).flatMap(([service, { access }]) =>
    access ? `echo ACCESS=${access} >${name}/${service}.env` : [],
  );
  return [writeFile(`${name}/compose.yaml`, composeFile(name, project, shared)), ...envFiles].join(
    "\n",
  );
}

/** Returns a Compose command in a project's directory. */
export function composeScript(project: string, command: string, service?: string): string {
  return `(cd ${project} && docker compose ${service ? `${command} ${service}` : command})`;
}

/** Returns the commands that create the shared network and the projects' files. */
export function setupScript({ shared, projects }: History): string {
  const subnet = shared.subnet ? `--subnet ${shared.subnet} ` : "";
  const configs = targetsOf(projects).map(({ project, service }) => `${project}/${service}-conf`);
  return [
    `docker network create ${subnet}${shared.name}`,
    ...configs.map((path) => `mkdir -p ${path} && echo original >${path}/app.conf`),
    ...Object.entries(projects).map(([name, project]) => writeProject(name, project, shared.name)),
  ].join("\n");
}

/** Returns the commands of a step. An exit or a reboot is no command, and becomes a comment. */
export function stepScript(history: History, index: number): string {
  const step = history.steps[index]!;
  if (step.kind === "reboot") {
    return step.isPowerCut ? "# Cut the power, and boot again." : "# Reboot the machine.";
  }
  if (step.kind === "move") {
    return `flotilla migrate ${step.to === "Docker" ? "to-docker" : "from-docker"} --yes`;
  }

  const project = projectsAfter(history, index)[step.project]!;
  switch (step.kind) {
    case "compose":
      return composeScript(step.project, step.command, step.service);
    case "edit":
      return writeProject(step.project, project, history.shared.name);
    case "write": {
      const path = `${step.project}/${step.service}-conf/app.conf`;
      return step.byRename ? `sed -i 's/.*/${step.text}/' ${path}` : `echo ${step.text} >${path}`;
    }
    case "failed update": {
      const text = composeFile(step.project, project, history.shared.name, step);
      const up = composeScript(step.project, "-f broken.yaml up -d", step.service);
      return `${writeFile(`${step.project}/broken.yaml`, text)}\n${up}`;
    }
    case "exit":
      return `# Send SIG${step.signal} to "/serve ${containerOf(step)}" with kill(1): it ${SIGNAL_EFFECTS[step.signal]}.`;
  }
}

/** Returns the commands that remove everything that a history has created. */
export function cleanupScript({ shared, projects }: History): string {
  const names = Object.keys(projects);
  return [
    ...names.map((name) => composeScript(name, "down -v")),
    `docker network rm ${shared.name}`,
    `rm -r ${names.join(" ")}`,
  ].join("\n");
}

/** Returns a whole history as a script. */
export function scriptOf(history: History): string {
  const steps = history.steps.map((_, index) => stepScript(history, index));
  return [setupScript(history), ...steps].join("\n");
}
