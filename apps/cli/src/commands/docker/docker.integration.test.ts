import { execFileSync, spawnSync } from "node:child_process";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { importContainerName, importOneOff } from "@flotilla/internal/compose";
import { Command } from "commander";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { separatePassedOn } from "../../command-line/passed-on.js";
import { containerInPlaceOf, containersIn, findContainer } from "../../containers/names.js";
import { exec } from "../../exec/exec.js";
import { Output } from "../../output/output.js";
import { createProgram } from "../../program.js";
import { DETACHED, exec as execInContainer } from "./exec.js";
import { inspect } from "./inspect.js";
import { link } from "./link.js";
import { mountsOf, planRunMounts } from "./run-mounts.js";
import { runUnit } from "./run-unit.js";
import { ls, rm } from "./volumes.js";

function invocationWith(api: object, environment = {}) {
  const lines: string[] = [];
  const output = new Output({ format: "table", write: async (text) => void lines.push(text) });
  const context = {
    api,
    output,
    note: (line: string) => lines.push(line),
    warn: (line: string) => lines.push(line),
  };
  return { context, command: new Command(), environment, lines };
}

it.each([
  ["exec -iu app db ls -l --help", "docker exec --interactive --user=app -- db ls -l --help"],
  [
    "container run --rm=false --net=n -h own image -v",
    "docker run --network=n --hostname=own -- image -v",
  ],
  ["container list -aqf name=db", "docker ps --all --quiet --filter=name=db"],
  ["image rm a", "docker rmi a"],
  ["image prune -af", "docker image prune --all --force"],
  ["volume remove list", "docker volume rm list"],
  ["logs db --tail=-1 -f", "docker logs db --tail=all --follow"],
  ["--context prod -v", "docker --context prod version --line"],
  ["compose -p shop exec db ls -l", "compose --as-docker --project-name=shop exec db -- ls -l"],
  ["compose --version", "compose --as-docker version"],
  ["compose", "compose --as-docker --help"],
])("reads docker %s", (given, words) => {
  expect(separatePassedOn(createProgram({}), ["docker", ...given.split(" ")]).join(" ")).toBe(
    words,
  );
});

describe("names", () => {
  const unit = (name: string, description: string, more = {}) => ({
    name,
    description,
    containerName: importContainerName(description),
    oneOff: importOneOff(description),
    hash: "1",
    desired: "launched",
    global: false,
    image: "app",
    ...more,
  });
  const replica = (project: string, service: string, suffix: string, named = "", more = {}) =>
    unit(
      `${project}-${service}${suffix}`,
      `Compose service ${service} of project ${project}${named}`,
      {
        compose: { project, service },
        ...more,
      },
    );
  const units = [
    ...[replica("wiki", "db", "@.service"), replica("wiki", "db", "@1.service", ", named wiki_pg")],
    ...[replica("wiki", "web", "@2.service"), replica("wiki", "web", "-pod@2.service")],
    ...[
      replica("wiki", "web", "@1.timer"),
      replica("wiki", "agent", ".service", "", { global: true }),
    ],
    ...[
      replica("a", "db", "@1.service", ", named pg"),
      replica("b", "db", "@1.service", ", named pg"),
    ],
    unit("run-1.service", "Docker container side"),
    unit("wiki-web-run-2.service", "One-off of Compose service web of project wiki"),
    ...[unit("proxy.service", "Ingress proxy (Caddy)"), unit("side.service", "From a unit file")],
  ];
  const states = ["aaaaaaaa1", "bbbbbbbb2"].map((machine) => ({
    name: "wiki-agent.service",
    machine,
    active: "active",
    sub: "running",
  }));
  const all = containersIn({ units, states });

  it("lists no template, pod, timer or unit from a file", () => {
    expect(all.map(({ name }) => name)).toEqual([
      ...["wiki_pg", "wiki-web-2", "wiki-agent-aaaaaaaa", "wiki-agent-bbbbbbbb", "pg", "pg"],
      ...["side", "wiki-web-run-2"],
    ]);
    expect(new Set(all.map(({ id }) => id)).size).toBe(all.length);
  });

  it("finds a container by each of its names, and not by its service", () => {
    for (const name of [
      "wiki_pg",
      "/wiki_pg",
      "wiki-db-1",
      "wiki-db@1.service",
      all[0].id.slice(0, 4),
    ]) {
      expect(findContainer(all, name), name).toBe(all[0]);
    }
    for (const name of ["db", "proxy", "proxy.service", ""])
      expect(findContainer(all, name)).toBeUndefined();
  });

  it.each([
    ["pg", ["a-db-1", "b-db-1"]],
    ["wiki-agent-1", ["wiki-agent-aaaaaaaa", "wiki-agent-bbbbbbbb"]],
  ])("refuses %s with the candidates", (name, candidates) => {
    const details = candidates.map((one) => expect.stringMatching(`^[0-9a-f]{12}  ${one}$`));
    expect(() => findContainer(all, name)).toThrow(expect.objectContaining({ details }));
  });

  it("lets no container_name hide the generated name or the ID of another container", () => {
    for (const name of ["wiki-db-1", all[0].id.slice(0, 12)]) {
      const other = replica("blog", "web", "@1.service", `, named ${name}`);
      expect(findContainer(containersIn({ units: [other, ...units], states }), name)?.id).toBe(
        all[0].id,
      );
    }
  });

  it("lets exec and logs take a container's name, unless a unit has it", async () => {
    const api = { units: async () => units, states: async () => states };
    expect((await containerInPlaceOf(api, "wiki_pg"))?.unit.name).toBe("wiki-db@1.service");
    expect(await containerInPlaceOf(api, "side")).toBeUndefined();
  });
});

it("neither lists nor removes the data of bind mounts, or an orphaned copy", async () => {
  const removed: string[] = [];
  const copies = { shop_data: "ready", "shop.bind.db": "ready", lost: "orphaned" };
  const list = async () =>
    Object.entries(copies).map(([name, state]) => ({ name, state, units: [] }));
  const volumes = { list, remove: async (name: string) => removed.push(name) };
  const invocation = invocationWith({
    volumes,
    units: async () => [],
    projects: { list: async () => [] },
  });
  await ls(invocation, [], { quiet: true, filter: ["dangling=true"] });
  expect(invocation.lines).toEqual(["shop_data\n"]);
  await rm(invocation, Object.keys(copies), { force: true });
  expect(removed).toEqual(["shop_data"]);
});

it.each([
  [`${tmpdir()}/absent:/backup`, "local"],
  ["/var:/backup", "local"],
  ["/absent/here:/data", "host"],
  ["/etc/hosts:/etc/hosts:ro", "host"],
  ["/:/host", "host"],
])("takes the path of %s to be %s", (text, kind) => {
  expect(mountsOf({ volume: [text] })).toMatchObject([{ kind }]);
});

it.each(["type=bind,src=backup,dst=/backup", "type=bind,dst=/backup"])(
  "does not take --mount %s for a volume",
  (text) => expect(() => mountsOf({ mount: [text] })).toThrow("must be a path"),
);

it("fails exec --detach for a program that cannot run", () => {
  const codeOf = (program: string) =>
    spawnSync(DETACHED[0], [...DETACHED.slice(1), program]).status;
  expect(["true", "/bin/sh", "absent", "/absent", "/etc/passwd"].map(codeOf)).toEqual([
    0, 0, 127, 127, 127,
  ]);
});

describe("the machine of run", () => {
  const homes = { a_1: "m1", a_2: "m1", "shop.bind.state": "m2" };
  const volumes = Object.entries(homes).map(([name, machine]) => ({
    name,
    machine,
    machineName: machine,
    state: "ready",
  }));
  const machines = async () => ["m1", "m2"].map((id) => ({ id, availability: "active" }));
  const { context } = invocationWith({ volumes: { list: async () => volumes }, machines });
  const plan = (...volume: string[]) =>
    planRunMounts(context, mountsOf({ volume }), { volumes: new Map() }, { isAttached: true });

  it("puts a new volume with those of its application, or else with the most others", async () => {
    expect((await plan("shop_data:/data")).machine).toBe("m2");
    expect((await plan("other:/data")).machine).toBe("m1");
  });

  it.each([`${tmpdir()}/flotilla-absent-source`, "/absent/here"])(
    "refuses the missing source %s of a bind mount",
    async (source) => {
      const volumes = { identify: async () => ({}) };
      const { context } = invocationWith({ volumes, machines });
      const mounts = mountsOf({ mount: [`type=bind,src=${source},dst=/data`] });
      const options = { isAttached: true, project: "shop" };
      const planning = planRunMounts(context, mounts, { volumes: new Map() }, options);
      await expect(planning).rejects.toThrow(`bind source path does not exist: ${source}`);
    },
  );

  it("refuses volumes on two machines, and names the move", async () => {
    const hint = expect.stringContaining("flotilla volume move shop.bind.state m1");
    await expect(plan("a_1:/a", "shop.bind.state:/b")).rejects.toMatchObject({ hint });
  });
});

it("gives a health status for a container that waits for its machine, and the reason", async () => {
  const content = "[Container]\nImage=app\nHealthCmd=true\n";
  const unit = {
    name: "run-1.service",
    description: "Docker container db",
    oneOff: { command: "docker", name: "db", isTemporary: false },
    desired: "launched",
    unplaced: "m2 is down",
    content,
  };
  const invocation = invocationWith({
    units: async () => [unit],
    states: async () => [],
    findUnit: async () => unit,
    network: async () => ({ attachments: [] }),
    volumes: { list: async () => [] },
    images: { inspect: async () => ({ config: {} }) },
  });
  await inspect(invocation, ["db"], { type: "container", format: "{{.State.Health.Status}}" });
  expect(invocation.lines).toEqual(["starting\n"]);
  await expect(execInContainer(invocation, ["db", "true"], {})).rejects.toThrow("m2 is down");
});

describe("the unit of run", () => {
  const unitOf = (options: object, volumes: string[] = []) =>
    runUnit(invocationWith({}).context, {
      stem: "run-1",
      image: "app",
      command: ["echo", "$HOME"],
      options,
      isAttached: false,
      variables: { A: "$B%i" },
      networks: ["default"],
      plan: { volumes, copies: [] },
    });

  it("has the logging driver none", async () => {
    expect(await unitOf({ logDriver: "none" })).toContain("LogDriver=none\n");
  });

  it("has the log's limits", async () => {
    expect(await unitOf({ logOpt: ["max-size=2m", "max-file=3"] })).toContain(
      "Label=flotilla.log-max-size=2000000\nLabel=flotilla.log-max-file=3\n",
    );
  });

  it("has the options, keeps text literal, and belongs to no project", async () => {
    const options = {
      name: "side",
      restart: "always",
      publish: ["8080:80"],
      link: ["db:mysql"],
      ulimit: ["nofile=100:200"],
    };
    const content = await unitOf(options, ["/srv/data:/data"]);
    expect(content.split("\n")).toEqual(
      expect.arrayContaining([
        ...["Description=Docker container side", "Exec=echo $$HOME", "NetworkAlias=side"],
        ...[
          "Restart=always",
          "PublishPort=8080:80",
          "NetworkLink=db:mysql",
          "Sticky=yes",
          "Ulimit=nofile=100:200",
        ],
      ]),
    );
    expect(content).toMatch(/^Environment="?A=\$+B%%i"?$/m);
    expect(content).toMatch(/^ExecStartPre=.*mkdir -p .* \/srv\/data$/m);
    expect(content).not.toMatch(/^(Project|Service)=/m);
  });

  it("names a wrong value without a place in a file", async () => {
    await expect(unitOf({ memory: "x" })).rejects.toThrow(/^mem_limit: invalid size/);
  });
});

describe("link", () => {
  function directory(): string {
    const path = mkdtempSync(join(tmpdir(), "flotilla-link '"));
    onTestFinished(() => rmSync(path, { recursive: true }));
    return path;
  }

  it("writes programs that pass their arguments on, and may be repeated", async () => {
    const [installed, target] = [directory(), directory()];
    writeFileSync(join(installed, "flotilla"), '#!/bin/sh\nprintf "[%s]" "$@"\n', { mode: 0o755 });
    for (const _ of [1, 2]) await link(invocationWith({}, { PATH: installed }), [target], {});
    const printed = execFileSync(join(target, "docker-compose"), ["a b"], { encoding: "utf8" });
    expect(printed).toBe("[docker][compose][a b]");
  });

  it("writes nothing if a file or a dangling link has one of the names", async () => {
    const [withFile, withLink] = [directory(), directory()];
    writeFileSync(join(withFile, "docker-compose"), "real");
    symlinkSync("absent", join(withLink, "docker"));
    for (const target of [withFile, withLink]) {
      await expect(link(invocationWith({}), [target], {})).rejects.toThrow("it exists");
      expect(readdirSync(target)).toHaveLength(1);
    }
    expect(readFileSync(join(withFile, "docker-compose"), "utf8")).toBe("real");
  });
});

it.each([
  ["", ["flotilla: no such program"]],
  ["no such program\n", []],
])("prints the reason of a failed exec once, after the output %j", async (printed, warnings) => {
  const write = vi.spyOn(process.stderr, "write").mockImplementation((_, done) => done());
  onTestFinished(() => write.mockRestore());
  async function* pieces() {
    yield { type: "output", stream: "stderr", data: Buffer.from(printed) };
    yield { type: "end", code: 127, reason: "no such program" };
  }
  const { context, lines } = invocationWith({ execRaw: pieces });
  await expect(exec(context, "web.service", ["absent"], {})).rejects.toMatchObject({
    exitCode: 127,
  });
  expect(lines).toEqual(warnings);
});
