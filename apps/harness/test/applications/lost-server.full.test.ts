import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { canRunNetworkCluster } from "../network/cluster.js";
import { FlotillaEngine } from "./engines.js";
import { gitServer } from "./git-server/git-server.js";
import { isInstalled } from "./images.js";
import { jvm } from "./jvm/jvm.js";
import { configureBackups } from "./life-cycle.js";
import { monitoring } from "./monitoring/monitoring.js";
import { postgres } from "./postgres/postgres.js";
import { eventually, Project } from "./project.js";
import { sentinel } from "./sentinel/sentinel.js";

const APPLICATIONS = [postgres, gitServer, monitoring, sentinel, jvm];
const canRun =
  canRunNetworkCluster && APPLICATIONS.every((application) => isInstalled(application, "restic"));

function edit(project: Project, name: string, from: string, to: string): void {
  const file = join(project.directory, name);
  writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
}

it.runIf(canRun)(
  "five applications return on a new server, where their files can be edited again",
  { timeout: 1_200_000 * PATIENCE },
  async () => {
    const engine = await FlotillaEngine.start();
    onTestFinished(() => engine[Symbol.asyncDispose]());
    const projects = new Map(
      APPLICATIONS.map((application) => [application, new Project(engine, application)]),
    );
    const forEach = (action) =>
      Promise.all(
        [...projects].map(([application, project]) =>
          project.explainFailure(() => action(application, project)),
        ),
      );
    const expectRecords = () =>
      forEach((application, project) =>
        eventually(`the records of ${project.name}`, async () => {
          expect(await application.read(project)).toEqual(["saved"]);
        }),
      );

    await forEach(async (application, project) => {
      await application.prepare?.(project);
      await project.compose("up", "--detach", "--wait");
      await application.install?.(project);
      await application.write(project, "saved");
    });
    const prometheus = projects.get(monitoring);
    const repository = await configureBackups(prometheus);
    await prometheus.cli("backup", "run");

    await engine.loseServer();
    for (const { directory } of projects.values()) rmSync(directory, { recursive: true });
    const output = await engine.restoreServer(repository);

    // The restore prints the command for each project's files.
    await forEach(async (_, project) => {
      const command = new RegExp(`flotilla (compose -p ${project.name} checkout \\S+)`).exec(
        output,
      );
      expect(command, output).not.toBeNull();
      const cli = engine.cli.slice(engine.enter.length);
      await project.onMachine("env", "-C", engine.root, ...cli, ...command[1].split(" "));
    });
    await expectRecords();

    edit(prometheus, "prometheus.yml", "job_name: node", "job_name: edited");
    edit(projects.get(gitServer), "compose.yaml", "PUID: 1234", "PUID: 1234\n      EDITED: again");
    await forEach((_, project) => project.compose("up", "--detach", "--wait"));

    await eventually("the edited setting", async () => {
      const config = await prometheus.curl(prometheus.url(9090, "/api/v1/status/config"));
      expect(config).toContain("job_name: edited");
    });
    expect(await projects.get(gitServer).exec("git", "printenv", "EDITED")).toBe("again");
    await expectRecords();
  },
);
