// The steps that every application goes through. Each step after the first start works on
// whatever records and version it finds, so that it can run alone.
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Application, Step } from "./application.js";
import type { FlotillaEngine } from "./engines.js";
import { eventually, linesOf, type Project } from "./project.js";
import { ProjectCopy } from "./project-copy.js";

/** A deployed application, and the state that it must have. */
export class LifeCycle {
  readonly #application: Application;
  readonly #project: Project;
  #records: readonly string[] = [];
  #version = "1";
  /** The services that keep running, as opposed to jobs. */
  #services: readonly string[] = [];

  constructor(application: Application, project: Project) {
    this.#application = application;
    this.#project = project;
  }

  async firstStart(): Promise<void> {
    const project = this.#project;
    await this.#application.prepare?.(project);
    await this.#application.mount?.(project);
    await project.compose("up", "--detach", "--wait");
    this.#services = linesOf(await project.compose("ps", "--services", "--status", "running"));
    await this.#application.install?.(project);
    await this.#write();
    await this.#verify();
  }

  /** Returns the steps that need Flotilla. */
  steps(engine: Pick<FlotillaEngine, "reboot">): Record<Step, () => Promise<void>> {
    return {
      update: () => this.#update(),
      reboot: () => this.#reboot(engine),
      "backup and restore": () => this.#backUpAndRestore(),
      "upgrade on a copy": () => this.#upgradeCopy(),
      "checkpoint and undo": () => this.#checkpointAndUndo(),
    };
  }

  async #update(): Promise<void> {
    await this.#deployOtherVersion();
    await this.#verify();
  }

  async #reboot(engine: Pick<FlotillaEngine, "reboot">): Promise<void> {
    await this.#write();
    await engine.reboot(() => this.#application.mount?.(this.#project));
    await this.#verify();
  }

  async #backUpAndRestore(): Promise<void> {
    const project = this.#project;
    const saved = this.#records;
    await configureBackups(project);
    await project.cli("backup", "run");
    // The application must survive the pauses of its backup.
    await this.#expectRecords();
    await this.#write();

    await project.cli("backup", "restore", "--project", project.name);
    await this.#application.recover?.(project);
    this.#records = saved;
    await this.#verify();
  }

  async #upgradeCopy(): Promise<void> {
    const { copied = [], recover, read } = this.#application;
    const version = this.#version === "1" ? "2" : "1";
    const copy = await ProjectCopy.of(this.#project, this.#application);
    copy.set("VERSION", version);
    await copy.explainFailure(async () => {
      // A copy has the files of running members, as a backup does.
      const options = recover ? ["--no-start"] : [];
      await copy.compose("up", "--from", this.#project.name, ...options, ...copied);
      await recover?.(copy);
      for (const service of copied.length > 0 ? copied : this.#services) {
        expect(await copy.exec(service, "printenv", "IMAGE_VERSION"), service).toBe(version);
      }
      await eventually("the copy's records", async () => {
        expect((await read(copy)).toSorted()).toEqual(this.#records.toSorted());
      });
    });
    await copy.compose("down", "--volumes");
    await this.#expectVersion();
    await this.#verify();
  }

  async #checkpointAndUndo(): Promise<void> {
    const [saved, version] = [this.#records, this.#version];
    await this.#deployOtherVersion("--checkpoint");
    await this.#expectRecords();
    await this.#write();

    await this.#project.compose("rollback", "--data", "--yes");
    this.#records = saved;
    this.#setVersion(version);
    await this.#expectVersion();
    await this.#verify();
  }

  async #deployOtherVersion(...options: string[]): Promise<void> {
    this.#setVersion(this.#version === "1" ? "2" : "1");
    await this.#project.compose("up", ...options);
    await this.#expectVersion();
  }

  #setVersion(version: string): void {
    this.#version = version;
    this.#project.set("VERSION", version);
  }

  async #expectVersion(): Promise<void> {
    expect(this.#services).not.toEqual([]);
    for (const service of this.#services) {
      const version = await this.#project.exec(service, "printenv", "IMAGE_VERSION");
      expect(version, `the image of ${service}`).toBe(this.#version);
    }
  }

  async #write(): Promise<void> {
    const record = `record${randomBytes(4).toString("hex")}`;
    await this.#application.write(this.#project, record);
    this.#records = [...this.#records, record];
  }

  #expectRecords(): Promise<void> {
    return eventually("the records", async () => {
      const records = await this.#application.read(this.#project);
      expect(records.toSorted()).toEqual(this.#records.toSorted());
    });
  }

  /** The application has exactly its records, all of its services are healthy, and its check passes. */
  async #verify(): Promise<void> {
    await this.#expectRecords();
    await eventually("healthy services", async () => {
      const format = "{{.Service}} {{.State}} {{.Health}}";
      const lines = linesOf(await this.#project.compose("ps", "--format", format));
      const states = lines.map((line) => line.trim().replace(/ healthy$/, ""));
      expect(states.sort()).toEqual(this.#services.map((name) => `${name} running`).sort());
    });
    await this.#application.check?.(this.#project);
  }
}

/** Turns backups on. Returns the arguments that name the repository and its password. */
export async function configureBackups(project: Project): Promise<string[]> {
  const [repository, password] = ["backups", "password"].map((name) =>
    join(project.engine.root, name),
  );
  writeFileSync(password, "correct horse\n");
  // A scheduled backup would stop containers in the middle of another step.
  const schedules = ["--schedule=2199-01-01", "--verify-schedule=never"];
  await project.cli("backup", "configure", repository, "--password-file", password, ...schedules);
  return [repository, "--password-file", password];
}
