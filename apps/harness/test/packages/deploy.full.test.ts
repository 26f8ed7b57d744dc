// @flotilla/deploy on a real cluster: its README's program from the tarballs, its events, and its aborts.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { isActiveDeployment } from "@flotilla/client/internal";
import { deployProject, followDeployment, planProject } from "@flotilla/deploy";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { hasHistory } from "../../../../scripts/releases.mjs";
import { FLOTILLA } from "../../src/index.js";
import { shellProject, updatedWhen } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { run } from "../run.js";
import { PackedProject } from "./packed-project.js";
import { releasedPrograms } from "./released-programs.js";

let cluster: NetworkCluster;

/** Returns a project whose service `web` is healthy once `test` passes, and the options that deploy it. */
function project(name: string, test: string, more = {}, files = {}) {
  const services = { web: script("exec sleep 1000", { ...updatedWhen(test), ...more }) };
  const app = shellProject(cluster, name, { services }, files);
  return { app, options: { directory: app.directory, environment: { HOME: app.directory } } };
}

/** Returns a project whose build prints `building`, and then never ends. */
function endlessBuild(name: string) {
  const Dockerfile = `FROM ${BUSYBOX}\nRUN echo build""ing; sleep 1000\n`;
  return project(name, "true", { image: undefined, build: "." }, { Dockerfile });
}

/** Starts a deployment, and aborts it at the first event that `isLast` accepts. */
async function abortedAt(options, isLast) {
  const controller = new AbortController();
  const events = [];
  function onEvent(event) {
    events.push(event);
    if (isLast(event)) controller.abort("enough");
  }
  const result = deployProject(cluster.api, { ...options, onEvent, signal: controller.signal });
  await expect(result).rejects.toBe("enough");
  expect(events.filter(isLast)).toEqual([events.at(-1)]);
  return events.at(-1);
}

const phasesOf = async (name: string) =>
  (await cluster.api.deployments.list(name)).map(({ phase }) => phase);

describe.runIf(canRunNetworkCluster)("@flotilla/deploy", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.for(["current", "released"])(
    "runs the %s README's program from the tarballs, and leaves nothing for compose up to do",
    async (version, { skip }) => {
      skip(version === "released" && !hasHistory, "needs the git history");
      const packed = await PackedProject.create(["deploy", "client", "compose", "image", "units"]);
      onTestFinished(() => packed.remove());
      const source =
        version === "released"
          ? releasedPrograms().get("packages/deploy/README.md#1")
          : await packed.readmeProgram("deploy", "deployProject");
      const program = await packed.save("deploy", source);
      const check = updatedWhen("grep -q built /built && grep -q hunter2 /run/secrets/password");
      const web = script("exec sleep 1000", {
        ...check,
        image: undefined,
        build: ".",
        secrets: ["password"],
      });
      const model = { services: { web }, secrets: { password: { file: "password" } } };
      const files = {
        Dockerfile: `FROM ${BUSYBOX}\nRUN echo built >/built\n`,
        password: "hunter2",
      };
      const name = `${version}-shop`;
      const app = shellProject(cluster, name, model, files);

      const env = { HOME: packed.directory, FLOTILLA_ENDPOINT: app.env.FLOTILLA_ENDPOINT };
      const { code, stdout, stderr } = await run(process.execPath, [program, app.directory], {
        env,
        timeoutMs: 300_000,
      });
      expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
      expect(stdout).toMatch(/kind: 'build', reference: '.*shop-web.*web-1: healthy/s);
      expect(stdout).not.toContain("hunter2");

      expect(await app.ok("flotilla compose up")).toContain(`Project ${name} is up to date.`);
      expect(await phasesOf(name)).toEqual(["done"]);
    },
  );

  it("plans without a change, and reports a failed update and its rollback as data", async () => {
    const { app, options } = project("failing", "true");
    const plan = await planProject(cluster.api, { ...options, scale: { web: 2 } });
    expect(plan.services).toMatchObject([{ action: "create", instances: { length: 2 } }]);
    expect((await cluster.api.projects.list()).map(({ name }) => name)).not.toContain("failing");
    expect((await deployProject(cluster.api, options)).deployment.phase).toBe("done");
    expect((await deployProject(cluster.api, options)).deployment).toBeUndefined();

    app.write({ services: { web: script("exit 3", updatedWhen("false")) } });
    const events = [];
    const onEvent = (event) => events.push(event);
    const error = await deployProject(cluster.api, { ...options, onEvent }).catch((one) => one);
    expect(error).toMatchObject({ name: "DeployError", code: "deployment-failed" });
    expect(error.deployment.services).toMatchObject([
      { service: "web", state: "reverted", failure: { message: error.message } },
    ]);
    const steps = events.filter(({ type }) => type !== "warning" && type !== "notices");
    expect([...new Set(steps.map(({ type }) => type))]).toEqual([
      "planned",
      "replanned",
      "submitted",
      "progress",
    ]);
    expect(steps.at(-1).deployment).toEqual(error.deployment);
  });

  it("submits nothing if it is aborted at its plan or during a build, and frees the project", async () => {
    const { options } = endlessBuild("built");
    await abortedAt(options, ({ type }) => type === "planned");
    expect((await cluster.api.projects.list()).map(({ name }) => name)).not.toContain("built");

    await abortedAt(options, ({ progress }) => progress?.text?.includes("building"));
    expect(await phasesOf("built")).toEqual(["cancelled"]);
  });

  it("leaves a submitted deployment running, and the queue empty, if it is aborted", async () => {
    const { options } = project("slow", "false");
    const { deployment } = await abortedAt(options, ({ type }) => type === "progress");
    const queued = await abortedAt(options, ({ type }) => type === "queued");
    expect(queued).toMatchObject({ project: "slow", active: { id: deployment.id }, ahead: 0 });
    // The place of the previous call would be ahead of this one.
    expect((await abortedAt(options, ({ type }) => type === "queued")).ahead).toBe(0);

    const onEvent = (event) =>
      isActiveDeployment(event.deployment) && cluster.api.deployments.cancel("slow", deployment.id);
    const followed = followDeployment(cluster.api, deployment, { onEvent });
    await expect(followed).rejects.toMatchObject({ code: "cancelled" });
  });

  it("lets Ctrl-C end compose up during a build, silently and with the project free", async () => {
    const { app } = endlessBuild("interrupted");
    const child = spawn(process.execPath, [FLOTILLA, "compose", "up"], {
      cwd: app.directory,
      env: app.env,
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    const closed = once(child, "close");
    let errors = "";
    child.stderr.on("data", (chunk) => (errors += chunk));
    await waitFor("the build", () => errors.includes("building"), { timeoutMs: 120_000 });
    child.kill("SIGINT");
    expect(await closed).toEqual([null, "SIGINT"]);
    expect(errors).not.toContain("flotilla:");
    expect(await phasesOf("interrupted")).toEqual(["cancelled"]);
  });
});
