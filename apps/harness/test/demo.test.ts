import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { checkContainerSupport } from "@flotilla/container";
import { expect, it } from "vitest";
import { REPOSITORY } from "../src/cluster/executables.js";
import { canRunNetworkCluster } from "./network/cluster.js";
import { run } from "./run.js";
import { temporaryDirectory } from "./support.js";

const { available } = await checkContainerSupport();

/** The main job as a person starts it, on an already built checkout. */
async function npmStart(...args: string[]): Promise<string> {
  const command = ["--prefix", REPOSITORY, "start", "--", "--once", "--fresh", ...args];
  const { code, stdout, stderr } = await run("npm", command, { timeoutMs: 170_000 });
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/^Dashboard: http:\/\/\S+$/m);
  return stdout;
}

it.runIf(canRunNetworkCluster)(
  "npm start deploys a Compose application, which survives a machine",
  async () => {
    const stdout = await npmStart();
    expect(stdout).toContain("Project hello is up.");
    expect(stdout).toMatch(/Hello from hello-web-\d, visit 1\n/);
    expect(stdout).toMatch(
      /web-\d moved from n\d to n\d and is healthy again: [\d.]+ s.*visit \d/s,
    );
  },
);

it.runIf(available && process.env["FULL"])(
  "with --loopback, a container survives its builder",
  async () => {
    const stdout = await npmStart("--loopback");
    const before = stdout.slice(0, stdout.indexOf("Killing"));
    const answers = [
      ...before.matchAll(/hello@(\d)\.service {2}(n\d) .* Hello from container hello-\1/g),
    ];
    expect(answers.map(([, , machine]) => machine).sort()).toEqual(["n1", "n2", "n3"]);
    expect(stdout).toMatch(/hello@\d\.service moved from n1 to n[23] and answers again: [\d.]+ s/);
    expect(stdout).toContain("stopping the members");
  },
);

it("the demo runs processes and says what is missing if containers cannot run", async () => {
  const PATH = temporaryDirectory();
  const perl = execFileSync("sh", ["-c", "command -v perl"], { encoding: "utf8" }).trim();
  symlinkSync(perl, join(PATH, "perl"));
  const demo = JSON.stringify(pathToFileURL(join(REPOSITORY, "apps/harness/dist/demo.js")));
  const program = `import(${demo}).then(({ demo }) => demo(["--once", "--fresh"])).then(process.exit)`;
  const { code, stdout, stderr } = await run(process.execPath, ["-e", program], {
    env: { PATH },
    timeoutMs: 150_000,
  });
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/Containers cannot run here.*apt-get install busybox-static/s);
  expect(stdout).toMatch(/web@1\.service moved from n\d to n\d and answers again: [\d.]+ s/);
});
