// The parts of the contract that need no cluster. apps/harness/test/packages/deploy.full.test.ts has the others.
import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { deployProject, followDeployment, planProject } from "./index.js";
import { folderRecordPath } from "./project/remembered.js";
import { rememberedOptions } from "./project/remembered-options.js";

const VALID = "services: { web: { image: localhost/app } }";

function projectWith(text: string): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-deploy-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "compose.yaml"), text);
  return directory;
}

/** A client whose reads never end. It records the reports of failures. */
function hungClient() {
  const read = vi.fn(() => new Promise(() => {}));
  const prepare = vi.fn(async () => undefined);
  const lists = { list: read };
  const deployments = { list: () => new Promise(() => {}), prepare };
  const client = {
    machines: read,
    units: read,
    states: read,
    images: lists,
    secrets: lists,
    deployments,
  };
  return { client, read, prepare };
}

it("rejects with the signal's reason while the cluster does not answer, and reports no failure", async () => {
  const { client, read, prepare } = hungClient();
  const controller = new AbortController();
  const { signal } = controller;
  const result = deployProject(client, { directory: projectWith(VALID), signal });
  await vi.waitUntil(() => read.mock.calls.length > 0, 30_000);
  controller.abort("enough");
  await expect(result).rejects.toBe("enough");
  expect(prepare).not.toHaveBeenCalled();
});

it("refuses a cluster that has a machine before 0.7.0, before it waits for any other answer", async () => {
  const machines = async () => [{ name: "n1", capabilities: ["data-map"] }];
  const client = { ...hungClient().client, machines };
  await expect(deployProject(client, { directory: projectWith(VALID) })).rejects.toMatchObject({
    code: "update-conflict",
    message: expect.stringContaining("n1 runs a release before 0.7.0"),
  });
});

it("takes variables only from its options, and aborts with the error of an event handler", async () => {
  const directory = projectWith(
    "services: { web: { image: localhost/app, command: $PATH $GIVEN } }",
  );
  const events = [];
  function onEvent(event) {
    events.push(event);
    throw new Error("refused");
  }
  const options = { directory, environment: { GIVEN: "1" }, onEvent };
  await expect(deployProject(hungClient().client, options)).rejects.toThrow("refused");
  expect(events).toEqual([
    {
      type: "warning",
      code: "compose-file",
      message: expect.stringContaining("PATH"),
      location: { file: join(directory, "compose.yaml"), line: 1 },
    },
  ]);
});

it("reports the error of an event handler as a failure", async () => {
  const { client, prepare } = hungClient();
  const directory = projectWith("services: { web: { image: localhost/app, command: $UNSET } }");
  const onEvent = () => Promise.reject(new Error("refused"));
  await expect(deployProject(client, { directory, onEvent })).rejects.toThrow("refused");
  expect(prepare.mock.calls.map(([, , body]) => body)).toEqual([{ failed: true }]);
});

it("reports no failure for a dependency of a one-off container, which is no release", async () => {
  const { client, prepare } = hungClient();
  client.machines = () => Promise.reject(new Error("refused"));
  const options = { directory: projectWith(VALID), configure: () => ({ keepsSettings: true }) };
  await expect(deployProject(client, options)).rejects.toThrow("refused");
  expect(prepare).not.toHaveBeenCalled();
});

it("gives the files their directory as PWD", async () => {
  const directory = projectWith("include: [$PWD/missing.yaml]");
  const options = { directory, environment: { PWD: "/elsewhere" } };
  const result = planProject(hungClient().client, options);
  await expect(result).rejects.toThrow(join(directory, "missing.yaml"));
});

it("loads a moved project with its remembered options, also through a link", async () => {
  const directory = realpathSync(projectWith("services: { web: {} }"));
  const moves = projectWith("services: { web: { image: localhost/$APP } }");
  const environment = { FLOTILLA_MIGRATE_DIR: moves };
  const moved = {
    name: "moved",
    directory,
    files: [join(directory, "compose.yaml")],
    envFiles: [],
    overrideFile: join(moves, "compose.yaml"),
    variablesFile: join(moves, "moved.env"),
  };
  const record = folderRecordPath(environment, directory);
  writeFileSync(record, JSON.stringify({ projects: [moved] }));
  writeFileSync(moved.variablesFile, "APP=app");
  symlinkSync(directory, join(moves, "link"));

  const { client } = hungClient();
  client.machines = () => Promise.reject(new Error("loaded"));
  const onEvent = vi.fn();
  const configure = vi.fn(() => ({}));
  const options = { directory: join(moves, "link"), environment, onEvent, configure };
  await expect(planProject(client, options)).rejects.toThrow("loaded");
  expect(configure.mock.calls[0][0].project.name).toBe("moved");
  // An unset variable would cause a warning.
  expect(onEvent).not.toHaveBeenCalled();

  // The guard forwards a script's command, which may name the project in other ways.
  const forwarded = { ...environment, FLOTILLA_GUARD: "forwarded" };
  for (const given of [
    { projectDirectory: directory, environment: forwarded },
    { environment: { ...forwarded, COMPOSE_FILE: moved.files[0] } },
  ])
    expect(await rememberedOptions({ cwd: moves, ...given })).toMatchObject({
      overrideFiles: [moved.overrideFile],
    });
  expect(await rememberedOptions({ cwd: moves, projectDirectory: directory, environment })).toEqual(
    {},
  );

  writeFileSync(record, "{");
  await expect(planProject(client, options)).rejects.toMatchObject({ code: "unreadable-options" });
});

it("tells the cluster of files that do not load, except for a plan", async () => {
  const { client, prepare } = hungClient();
  const options = { directory: projectWith("services: ["), name: "shop" };
  await expect(planProject(client, options)).rejects.toMatchObject({ code: "syntax" });
  expect(prepare).not.toHaveBeenCalled();
  await expect(deployProject(client, options)).rejects.toMatchObject({ code: "syntax" });
  expect(prepare.mock.calls).toMatchObject([["shop", expect.any(String), { failed: true }, {}]]);
});

it.each([
  [{ directory: "shop" }, "invalid-argument"],
  [{ directory: undefined }, "invalid-argument"],
  [{ pull: "sometimes" }, "invalid-argument"],
  [{ scale: { web: 1.5 } }, "invalid-scale"],
  [{ scale: { web: -1 } }, "invalid-scale"],
])("refuses %j before it reads the cluster", async (options, code) => {
  const { client, read, prepare } = hungClient();
  const directory = projectWith(VALID);
  const result = deployProject(client, { directory, name: "shop", ...options });
  await expect(result).rejects.toMatchObject({ name: "DeployError", code });
  expect(read).not.toHaveBeenCalled();
  expect(prepare).toHaveBeenCalledOnce();
});

it.each([
  [
    "failed",
    { code: "timeout", message: "web-1 is not healthy" },
    "deployment-failed",
    "web-1 is not healthy",
  ],
  ["cancelled", undefined, "cancelled", "the up of project shop was cancelled"],
])(
  "rejects with the last state of a deployment that is %s",
  async (phase, failure, code, message) => {
    const services = [{ service: "db" }, { service: "web", failure }];
    const deployment = {
      project: "shop",
      id: "1",
      action: "up",
      phase,
      services,
      warnings: ["late"],
    };
    const client = { deployments: { follow: () => [deployment] } };
    const events = [];
    const result = followDeployment(client, deployment, { onEvent: (event) => events.push(event) });
    await expect(result).rejects.toMatchObject({ code, message, deployment });
    expect(events).toEqual([
      { type: "progress", deployment },
      { type: "warning", code: "cluster", message: "late" },
    ]);
  },
);

it("refuses more than 500 services before it reads the cluster", async () => {
  const services = Array.from({ length: 501 }, (_, index) => `s${index}: { image: localhost/app }`);
  const directory = projectWith(`services: { ${services.join(", ")} }`);
  const { client, read } = hungClient();
  await expect(planProject(client, { directory })).rejects.toMatchObject({
    code: "too-large",
    message: expect.stringContaining("it has 501 services, and the limit is 500"),
  });
  expect(read).not.toHaveBeenCalled();
});
