// The script runs on this computer, with stand-ins for systemctl, docker and sudo.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CliError } from "../../../errors.js";
import { nextSteps } from "./next-steps.js";

const WITHOUT_DOCKER = `To deploy, run this in a folder with a Compose file: flotilla compose up
To open the dashboard, run: flotilla dashboard
`;

const listing = (...projects: string[]) => `printf 'project=%s\\n' ${projects.join(" ")}`;

/** Each program is given as the body of its stand-in. */
function serverWith({ docker, systemctl = "true", sudo = "true", variables = {} }) {
  const bin = mkdtempSync(join(tmpdir(), "flotilla-next-"));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  for (const [name, body] of Object.entries({ docker, systemctl, sudo })) {
    writeFileSync(join(bin, name), `#!/bin/sh\n: >"$0.ran"\n${body}\n`, { mode: 0o755 });
  }
  const env = { ...variables, PATH: `${bin}:${process.env["PATH"]}` };
  return {
    label: "web",
    hasAskedDocker: () => existsSync(join(bin, "docker.ran")),
    async run(_task: string, script: string) {
      const { status, stdout } = spawnSync("sh", ["-ec", script], { env, encoding: "utf8" });
      expect(status).toBe(0);
      return stdout;
    },
  };
}

it("suggests the move if Docker runs Compose projects", async () => {
  const server = serverWith({ docker: listing("shop", "blog", "shop") });
  expect(await nextSteps([server])).toBe(`Docker runs Compose projects on web: blog, shop.
To see a plan and move them, run this on web: flotilla migrate from-docker
To open the dashboard, run: flotilla dashboard
`);
});

it.each([
  ["true", ": sudo flotilla migrate from-docker\n"],
  ["false", ": sudo /usr/local/bin/flotilla migrate from-docker\n"],
])("gives a user of sudo a command that sudo finds (%s)", async (sudo, command) => {
  const server = serverWith({ docker: listing("shop"), sudo, variables: { SUDO_USER: "deploy" } });
  expect(await nextSteps([server])).toContain(command);
});

it("sends no request to a stopped Docker, which its socket would start", async () => {
  const server = serverWith({ docker: listing("shop"), systemctl: "exit 3" });
  expect(await nextSteps([server])).toBe(WITHOUT_DOCKER);
  expect(server.hasAskedDocker()).toBe(false);
});

it.each([
  ["runs no project", "true"],
  ["fails", "exit 1"],
  ["does not answer", `sleep 20 >/dev/null 2>&1; ${listing("late")}`],
])("suggests a deployment if Docker %s", { timeout: 60_000 }, async (_, docker) => {
  expect(await nextSteps([serverWith({ docker })])).toBe(WITHOUT_DOCKER);
});

it("suggests a deployment if the connection is lost", async () => {
  const server = { run: () => Promise.reject(new CliError("the connection was lost")) };
  expect(await nextSteps([server])).toBe(WITHOUT_DOCKER);
});

it("prints a few names, as plain text", async () => {
  const docker = listing("'a\u001b[2J'", "b", "c", "d", "e", "f", "g");
  const text = await nextSteps([serverWith({ docker })]);
  expect(text).toMatch(/: a\S+\[2J, b, c, d, e and 2 more\.\n/);
  expect(text).not.toContain("\u001b");
});
