import { readFileSync } from "node:fs";
import type { Command } from "commander";
import { expect, it, onTestFinished, vi } from "vitest";
import { runCli } from "../test/run-cli.js";
import { main } from "./main.js";
import { FORMATS } from "./output/format-option.js";
import { createProgram } from "./program.js";

/**
 * Runs a command with no node reachable. The exit code is 1 for valid arguments and 2 for invalid
 * ones.
 */
async function run(words: string, environment = {}): Promise<{ code: number; errors: string }> {
  let errors = "";
  const write = vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    errors += text;
    return true;
  });
  onTestFinished(() => write.mockRestore());
  const env = { FLOTILLA_ENDPOINT: "http://127.0.0.1:1", XDG_CONFIG_HOME: "/nowhere" };
  const code = await main(words.split(" "), { ...env, ...environment });
  return { code, errors };
}

it.each([
  "--driver=API list-units",
  "--driver etcd --etcd-key-prefix=/_coreos.com/fleet/ list-units",
  "--experimental-api list-units",
  "--experimental-api=true list-units",
  "status --ssh-port=22 web",
  "journal --ssh-port 22 web",
  "start --sign web",
])("accepts fleetctl's %s and warns that it has no effect", async (words) => {
  const { code, errors } = await run(words);
  expect(code).toBe(1);
  expect(errors).toMatch(/^WARNING: --[a-z-]+ is a fleetctl option and has no effect$/m);
});

it.each(["exec -T web true", "exec -it web true", "ps -a", "down --remove-orphans"])(
  "accepts Docker's compose %s without a warning",
  async (words) => {
    const { errors } = await run(`compose -p shop ${words}`);
    expect(errors).toContain("127.0.0.1:1");
    expect(errors).not.toContain("WARNING");
  },
);

it.each([
  ["context create ci --role deploy --project shop --project staging", ["--project"]],
  ["--token one list-units --token two --token three -o json -o yaml", ["--token", "--output"]],
  ["compose -p shop -p blog ps", ["--project-name"]],
  ["context create ci --project shop --project shop", []],
  ["project grant shop --host a.test --host b.test", []],
])("warns of the options that lose a value in %s", async (words, options) => {
  const { errors } = await run(words);
  expect(errors).toContain("127.0.0.1:1");
  expect(errors.split("\n").filter((line) => line.startsWith("WARNING"))).toEqual(
    options.map((name) => `WARNING: ${name} takes one value, so only the last one applies`),
  );
});

it("accepts fleetctl's legacy certificate flags", async () => {
  const { errors } = await run("--etcd-cafile=/nowhere/ca --etcd-keyfile /nowhere/key list-units");
  expect(errors).toContain("--cert-file and --key-file must be given together");
  expect((await run("--etcd-cafile=/nowhere/ca list-units")).errors).toContain("--ca-file: ENOENT");
});

it("refuses to verify units, as fleetctl does", async () => {
  const { code, errors } = await run("verify web.service");
  expect(code).toBe(2);
  expect(errors).toContain("units are not signed");
});

it.each([
  "deploy --wait nothing.service",
  "promote --wait --block-attempts=1 web@",
  "rollback --wait web@",
  "restart --wait web",
  "doctor -o table",
  "list-units -o text",
  "plan destroy web -o wide",
  "stop --no-wait web",
  "restart --timeout 5min web",
  "rebalance --wait --timeout=0",
])("takes %s", async (words) => {
  expect(await run(words)).toMatchObject({ code: 1 });
});

it("lists the valid output formats", async () => {
  const { code, errors } = await run("list-units -o xml");
  expect(code).toBe(2);
  expect(errors).toContain("table, wide, json, yaml");
});

/**
 * Commands without structured output: they relay other output, run until stopped, or always fail.
 */
const WITHOUT_DATA = ["exec", "ssh", "fd-forward", "completion", "complete", "discovery", "verify"];

/** These follow Docker Compose: scripts read their exit code, or their lists with `--format json`. */
const AS_IN_DOCKER =
  /^compose (run|cp|start|stop|kill|rm|wait|pull|build|push|ls|images|top|port|port-forward|version)$/;

it("every command has structured output with a documented shape", () => {
  const shapes = readFileSync(new URL("../docs/output.md", import.meta.url), "utf8");
  const check = (command: Command, words: string): void => {
    for (const each of command.commands) check(each, `${words} ${each.name()}`.trim());
    // A hidden verb of compose only names its alternative.
    if (AS_IN_DOCKER.test(words) || (words.startsWith("compose ") && !command.description()))
      return;
    // Only the guard calls this hidden command.
    if (words === "context find") return;
    // These print an archive, a file, a dump or a container's output.
    if (
      command.commands.length > 0 ||
      ["backup cat", "backup dump", "compose exec", "image save", "run"].includes(words)
    )
      return;
    const formats = command.options.find(({ long }) => long === "--output")?.argChoices;
    expect([words, formats ?? []]).toEqual([words, expect.arrayContaining(["json", "yaml"])]);
    if (words !== "journal") expect([words, formats]).toEqual([words, FORMATS]);
    expect(shapes).toContain(`\`${words}\``);
  };
  for (const command of createProgram({}).commands) {
    if (command.name() === "docker") continue; // It has Docker's `--format`.
    // These work on this machine's files, in formats of their own.
    if (["units", "supervise", ...WITHOUT_DATA].includes(command.name())) continue;
    check(command, command.name());
  }
});

it("prints a stack trace only with --debug", async () => {
  const stack = /^ {4}at /m;
  for (const words of ["--debug list-units", "--debug=true list-units"]) {
    expect((await run(words)).errors).toMatch(stack);
  }
  expect((await run("--debug=false list-units")).errors).not.toMatch(stack);
  const { errors } = await run("list-units", { FLEETCTL_DEBUG: "false" });
  expect(errors).not.toMatch(stack);
  expect((await run("list-units", { FLEETCTL_DEBUG: "true" })).errors).toMatch(stack);
});

it.each(["submit", "load", "start", "stop", "unload", "restart", "destroy"])(
  "has nothing to do for %s without units",
  async (verb) => {
    expect(await run(verb)).toEqual({ code: 0, errors: "No units given\n" });
  },
);

it.each(["--version", "-v", "version"])(
  "prints its version as fleetctl does: %s",
  async (words) => {
    const write = vi.spyOn(process.stdout, "write").mockImplementation((...given) => {
      const done = given.at(-1);
      if (typeof done === "function") done();
      return true;
    });
    onTestFinished(() => write.mockRestore());
    expect(await run(words)).toMatchObject({ code: 0 });
    expect(write.mock.calls.map(([text]) => text).join("")).toMatch(/^flotilla version \d\S+\n$/);
  },
);

it.each(["context ls", "context rm a", "machine rm a", "token ls"])(
  "accepts the short form %s",
  async (words) => {
    expect((await run(words)).errors).not.toContain("unknown command");
  },
);

it.each(["compose", "image", "run"])(
  "gives %s the same help when it loads only its group",
  async (verb) => {
    const whole = createProgram({}).commands.find((command) => command.name() === verb);
    expect((await runCli([verb, "--help"])).text).toContain(whole.helpInformation());
  },
);
