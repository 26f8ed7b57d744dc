import { join, resolve } from "node:path";
import { createClient } from "@flotilla/client";
import { loadConfig } from "../../config/load-config.js";
import { checkPorts } from "../../features/operations/index.js";
import { Enrollment } from "../../pki/enrollment.js";
import type { Environment, Invocation } from "../arguments.js";
import { addressesOf, enrolledConfig } from "../enrolled/enrolled-config.js";
import { say } from "../setup/report.js";
import { readSavedSetup } from "../setup/saved-setup.js";
import { checkContainers } from "./containers.js";
import { checkPaths } from "./paths.js";
import { portProblems, tunnelProblems } from "./ports.js";
import type { Problem } from "./problem.js";
import { programProblems } from "./programs.js";

/** Runs `flotillad check`. Returns the exit code: 1 if more than optional programs are missing. */
export async function check({ flags }: Invocation, environment: Environment): Promise<number> {
  const path = environment["PATH"] ?? "";
  const plain = loadConfig({ flags, environment, defaults: { network: "true" } });
  const dataDirectory = resolve(plain["data-dir"]);
  const saved = readSavedSetup(dataDirectory);
  const enrollment = new Enrollment(dataDirectory);
  const config = saved ? enrolledConfig(saved, enrollment, { flags, environment }) : plain;
  let exitCode = 0;
  function report(problems: readonly Problem[], success: string | undefined): void {
    if (problems.length === 0 && success !== undefined) say(`ok       ${success}`);
    for (const { severity, what, hint } of problems) {
      if (severity !== "warning") exitCode = 1;
      say(`${severity === "warning" ? "warning" : "error  "}  ${what}\n         hint: ${hint}`);
    }
  }

  report(await programProblems(path), "all programs are installed");
  const { problems, success, betterRuntime } = await checkContainers(config, path);
  report(problems, success);
  if (saved !== undefined && betterRuntime !== undefined) {
    const hint = `repeat flotillad ${saved.command} with --oci-runtime ${betterRuntime}, and restart flotillad`;
    report(
      [{ severity: "error", what: `only ${betterRuntime} can run containers`, hint }],
      undefined,
    );
  }
  const checks =
    saved === undefined ? [] : await checkPorts(config, enrollment, addressesOf(config));
  if (saved === undefined) say("skipped  ports: this machine is in no cluster yet");
  for (const each of checks) {
    if (each.outcome === "untested") say(`skipped  ports: ${each.api} is starting`);
    else report(portProblems([each]), `the ports to and from the manager ${each.api} are open`);
  }
  if (saved === undefined) return exitCode;
  const socket = join(dataDirectory, "api.sock");
  const paths = await checkPaths(socket);
  for (const success of paths.successes) report([], success);
  report(await tunnelProblems(createClient({ endpoints: [`unix://${socket}`] })), undefined);
  report(paths.problems, undefined);
  return exitCode;
}
