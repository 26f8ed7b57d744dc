// examples/orchestrator as its README runs it, outside the checkout and from tarballs.
import { cp, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { freePorts, PATIENCE, waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { hasHistory } from "../../../../scripts/releases.mjs";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { canRunImages } from "../images/support.js";
import { serveBusybox } from "./busybox-registry.js";
import { PackedProject } from "./packed-project.js";
import { releasedFile, releasedPaths } from "./released-programs.js";

const EXAMPLE = join(REPOSITORY, "examples/orchestrator");
/** The libraries that those of the example depend on. */
const INDIRECT = ["raft", "runtime-api", "units"];
const MEMBERS = { "127.0.0.1": "a", "127.0.0.2": "b", "127.0.0.3": "c" };

/** The example's versions. Each copies its files into a directory. */
const VERSIONS = {
  current: (directory: string) => cp(EXAMPLE, directory, { recursive: true }),
  async released(directory: string) {
    for (const path of releasedPaths("examples/orchestrator")) {
      await writeFile(join(directory, basename(path)), releasedFile(path));
    }
  },
};

/** Installs and compiles the example, with free ports in place of the store's. */
async function install(version: string): Promise<PackedProject> {
  const { dependencies } = JSON.parse(await readFile(join(EXAMPLE, "package.json"), "utf8"));
  const libraries = Object.keys(dependencies).map((name) => name.replace("@flotilla/", ""));
  const project = await PackedProject.create([...libraries, ...INDIRECT]);
  onTestFinished(() => project.remove());
  const { directory } = project;
  await VERSIONS[version](directory);

  const ports = await freePorts(6);
  const addresses = await readFile(join(directory, "cluster.ts"), "utf8");
  const moved = addresses.replace(/:\d{5}"/g, () => `:${ports.pop()}"`);
  const patient = moved.replace("LEASE_SECONDS = 10", `LEASE_SECONDS = ${10 * PATIENCE}`);
  await writeFile(join(directory, "cluster.ts"), patient);
  expect(ports).toEqual([]);

  await project.compile();
  return project;
}

/** Resolves with the page at an address, or with undefined if nothing listens there. */
async function pageAt(address: string): Promise<string | undefined> {
  const signal = AbortSignal.timeout(10_000);
  const response = await fetch(`http://${address}/`, { signal }).catch((error) => {
    if (error.cause?.code !== "ECONNREFUSED") throw error;
  });
  return (await response?.text())?.trim();
}

it.skipIf(!canRunImages).for(Object.keys(VERSIONS))(
  "the %s example places, publishes, edits and removes units, and survives a member's loss",
  { timeout: 900_000 },
  async (version, { skip }) => {
    skip(version === "released" && !hasHistory, "needs the git history");
    const [project, image] = await Promise.all([install(version), serveBusybox()]);
    // A runtime that closes in order removes the cgroups and mounts of a killed one.
    onTestFinished(async () => {
      for (const name of Object.values(MEMBERS)) {
        const directory = join(project.directory, "data", name, "runtime");
        await (await createRuntime({ directory }))[Symbol.asyncDispose]();
      }
    });
    const members = Object.fromEntries(
      Object.values(MEMBERS).map((name) => [name, project.start("member.js", name)]),
    );
    const watcher = project.start("client.js", "watch", "web");
    onTestFinished(({ task }) => {
      if (task.result?.state !== "fail") return;
      for (const [name, { lines, errors }] of Object.entries({ ...members, watcher })) {
        console.error(name, lines, errors);
      }
    });

    // A write can time out on a busy machine, and these are safe to repeat.
    const command = (...args: string[]) =>
      waitFor(args.join(" "), () => project.succeed("client.js", ...args));
    const template = await readFile(join(EXAMPLE, "web@.service"), "utf8");
    const ports = await freePorts(3);
    async function submit(instance: number, greeting: string): Promise<void> {
      const text = template
        .replace(/^Image=.*/m, `Image=${image}`)
        .replaceAll("1808%i", `${ports[instance - 1]}`)
        .replace("Hello", greeting);
      await writeFile(join(project.directory, "web@.service"), text);
      await command("submit", `web@${instance}.service`, "web@.service");
    }

    /** Waits until just these instances are published and greet so. Returns their addresses. */
    async function published(greetings: Record<number, string>): Promise<Record<number, string>> {
      return await waitFor(`the endpoints of ${JSON.stringify(greetings)}`, async () => {
        const endpoints = watcher.lines.at(-1).matchAll(/web@(\d)\.service at ([\d.:]+)/g);
        const addresses = Object.fromEntries([...endpoints].map(([, n, address]) => [n, address]));
        expect(Object.keys(addresses)).toEqual(Object.keys(greetings));
        for (const [instance, greeting] of Object.entries(greetings)) {
          const page = await pageAt(addresses[instance]);
          expect(page).toBe(`${greeting} from web@${instance}.service`);
        }
        return addresses;
      });
    }
    const memberAt = (address: string): string => MEMBERS[address.split(":")[0]];
    const startsOf = (instance: number): number =>
      Object.values(members)
        .flatMap(({ lines }) => lines)
        .filter((line) => line === `web@${instance}.service: running`).length;

    await waitFor("three members", () =>
      Object.values(members).every(({ lines }) => lines.includes("members: a, b, c")),
    );
    for (const instance of [1, 2, 3]) await submit(instance, "Hello");
    const first = await published({ 1: "Hello", 2: "Hello", 3: "Hello" });
    expect(Object.values(first).map(memberAt).sort()).toEqual(["a", "b", "c"]);

    // An edit restarts its unit in place. A file with an error is refused.
    await submit(1, "Ahoy");
    await writeFile(join(project.directory, "bad.service"), "[Service]\n");
    const refused = project.start("client.js", "submit", "web@2.service", "bad.service");
    expect(await refused.ended).toBe(1);
    const greetings = { 1: "Ahoy", 2: "Hello", 3: "Hello" };
    expect(await published(greetings)).toEqual(first);

    const lost = memberAt(first[1]);
    await members[lost].kill();
    await waitFor("the end of its container", async () => (await pageAt(first[1])) === undefined);
    const second = await published(greetings);
    expect(memberAt(second[1])).not.toBe(lost);
    expect([startsOf(1), startsOf(2), startsOf(3)]).toEqual([3, 1, 1]);

    // The member returns, and takes the next unit.
    await command("remove", "web@1.service");
    await published({ 2: "Hello", 3: "Hello" });
    await waitFor("the removal", async () => (await pageAt(second[1])) === undefined);
    members[lost] = project.start("member.js", lost);
    await waitFor("its return", () => members[lost].lines.includes("members: a, b, c"));
    await submit(1, "Ahoy");
    expect(await published(greetings)).toEqual(first);
  },
);
