import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { removeWrappers, wrapperPaths } from "@flotilla/internal/docker-guard";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { writeWrapper } from "./wrappers.js";

/** It prints its name and arguments. Its `config` names the project as the first file does. */
const recorder = (name) => `#!/bin/sh
case " $* " in *" -f - config "*) exec cat ;; *" config "*) exec cat compose.yaml ;; esac
printf '%s' ${name}; printf ' [%s]' "$@"; echo
[ -z "$ECHO" ] || { cat; echo "$name$FLOTILLA_ENDPOINT$FLOTILLA_CONTEXT"; }
exit "\${CODE:-0}"
`;

let root: string;
let plugin: string;

function write(path, text) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o755 });
}

async function install(settings = {}) {
  for (const path of wrapperPaths(root)) {
    await writeWrapper(path, {
      moved: ["shop", "my-blog"],
      moving: ["wiki"],
      names: [],
      dockerGroup: "",
      sockets: root,
      dockerSocket: join(root, "docker.sock"),
      program: [join(root, "it's flotilla")],
      endpoint: `unix://${root}/api.sock`,
      ...settings,
    });
  }
}

/** Runs a shell command in which `docker` calls the plug-in as Docker does. */
function sh(command) {
  const env = { PATH: `${root}/bin:${root}/usr/bin:/usr/bin:/bin` };
  const { status, stdout, stderr } = spawnSync("sh", ["-c", command], {
    cwd: root,
    env,
    input: "",
  });
  return { status, output: `${stdout}${stderr}`.trim() };
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "wrappers-")));
  plugin = wrapperPaths(root)[0];
  write(
    "bin/docker",
    `#!/bin/sh
    case "$*" in
      "context inspect "*remote) echo ssh://far ;;
      "context inspect "*) echo unix://${root}/docker.sock ;;
      *) exec ${plugin} "$@" ;;
    esac`,
  );
  write(plugin.slice(root.length), recorder("real"));
  write("usr/bin/docker-compose", recorder("standalone"));
  write("it's flotilla", recorder("flotilla"));
  write("api.sock", "");
  write("dpkg/status", "");
  vi.stubEnv("DPKG_ADMINDIR", join(root, "dpkg"));
  write("bin/systemctl", "#!/bin/sh\n");
  write("shop/compose.yaml", "name: shop");
  write("other/compose.yaml", "name: other");
  write("named/compose.yaml", "name: shop");
  // Compose 1 prints no name.
  write("My-Blog/compose.yaml", "services:");
  write("renamed/compose.yaml", "services:");
  write("renamed/.env", 'COMPOSE_PROJECT_NAME="shop" # the old name\n');
  return () => rmSync(root, { recursive: true });
});

describe("a wrapper", () => {
  beforeEach(() => install());

  it.each([
    ["cd other; docker compose up -d", "real [compose] [up] [-d]"],
    ["cd shop; docker compose -p sho down -v", "real [compose] [-p] [sho] [down] [-v]"],
    ["cd shop; docker compose version", "real [compose] [version]"],
    ["cd shop; docker docker-cli-plugin-metadata", "real [docker-cli-plugin-metadata]"],
    ["cd shop; FLOTILLA_GUARD=off docker compose up", "real [compose] [up]"],
    ["cd shop; DOCKER_HOST=tcp://far:2376 docker compose up", "real [compose] [up]"],
    [
      "cd shop; docker -Hunix:///none/user.sock compose up",
      "real [-Hunix:///none/user.sock] [compose] [up]",
    ],
    ["cd shop; docker -c remote compose up", "real [-c] [remote] [compose] [up]"],
    [
      "cd other; docker-compose exec db sh -c \"echo 'a  b'\"",
      "standalone [exec] [db] [sh] [-c] [echo 'a  b']",
    ],
    ["cd shop; docker -l debug --tls compose down", "flotilla [docker] [compose] [down]"],
    [
      "docker compose -pshop --profile '' ps",
      "flotilla [docker] [compose] [-p] [shop] [--profile] [] [ps]",
    ],
    [
      "COMPOSE_PROJECT_NAME=shop docker compose exec db \"it's \\$(id)\" ''",
      "flotilla [docker] [compose] [exec] [db] [it's $(id)] []",
    ],
    ["cd named; docker compose stop", "flotilla [docker] [compose] [stop]"],
    ["cd My-Blog; docker-compose stop", "flotilla [docker] [compose] [stop]"],
    ["cd renamed; docker-compose stop", "flotilla [docker] [compose] [stop]"],
    [
      "cd shop; docker compose up -d --always-recreate-deps --no-attach db -t 5 web",
      "flotilla [docker] [compose] [up] [-d] [-t] [5] [web]",
    ],
    [
      "cd shop; docker compose up web",
      "flotilla [docker] [compose] [up] [web]\nflotilla [docker] [compose] [stay-attached] [web]",
    ],
  ])("routes %s", (command, output) => {
    expect(sh(command)).toEqual({ status: 0, output });
  });

  it.each([
    ["1.29.2", "[--profile] [a] [down]"],
    ["2.40.3", "[-p] [shop] [--profile] [a] [down]"],
  ])("lets down read the files despite -p only as Compose %s does", (version, words) => {
    write("usr/bin/original-docker-compose", `#!/bin/sh\necho ${version}`);
    const { output } = sh("docker-compose -p shop --profile a down");
    expect(output).toBe(`flotilla [docker] [compose] ${words}`);
  });

  it("stops after an attached up as flotilla compose does, which spares other profiles", () => {
    write(
      "it's flotilla",
      '#!/bin/sh\necho "$5 $FLOTILLA_GUARD"; [ "$5" != stay-attached ] || exit 130',
    );
    expect(sh("docker compose -p shop up").output).toBe("up forwarded\nstay-attached \nstop");
  });

  it("passes on the input, the variables and the exit code", () => {
    const call = "ECHO=1 CODE=7 name=mine FLOTILLA_CONTEXT=far docker compose -f - ps";
    expect(sh(`echo 'name: other' | ${call}`)).toEqual({
      status: 7,
      output: "real [compose] [-f] [-] [ps]\nname: other\nminefar",
    });
    expect(sh(`echo 'name: shop' | ${call}`)).toEqual({
      status: 7,
      output: `flotilla [docker] [compose] [-f] [-] [ps]\nname: shop\nmineunix://${root}/api.sock`,
    });
  });

  it.each([
    ["docker compose -p shop down -v", /either copy/],
    ["docker compose -p shop down --rmi all", /either copy/],
    ["docker compose -p wiki up -d", /being moved/],
    ["rm api.sock; docker compose -p shop up -d", /cannot be reached/],
    ["rm it*; docker compose -p shop up -d", /cannot be run/],
  ])("refuses %s, and serves the others", (command, reason) => {
    const { status, output } = sh(command);
    expect([status, output]).toEqual([1, expect.stringMatching(reason)]);
    expect(output).not.toContain("[compose]");
    expect(sh("cd other; docker compose ps").output).toBe("real [compose] [ps]");
  });
});

describe("a systemd service's command", () => {
  beforeEach(() => install());

  /** systemd prints this for `verb` until the socket exists, which takes `seconds` calls of sleep. */
  function startDaemon(verb, line, seconds) {
    rmSync(join(root, "api.sock"));
    write("slept", "");
    write("bin/systemctl", `#!/bin/sh\n[ -e api.sock ] || [ $1 != ${verb} ] || echo '${line}'`);
    write(
      "bin/sleep",
      `#!/bin/sh\nprintf . >>slept; read -r all <slept; [ \${#all} != ${seconds} ] || : >api.sock`,
    );
  }
  const slept = () => readFileSync(join(root, "slept")).length;

  it.each([
    ["list-jobs", "98 flotillad.service start waiting"],
    ["list-jobs", "98 flotillad-0a1b2c3d.service start   running"],
    ["list-jobs", "98 flotillad.service restart running"],
    ["list-units", "flotillad.service loaded activating auto-restart Flotilla"],
  ])("waits while %s has %s", (verb, line) => {
    startDaemon(verb, line, 3);
    expect(sh("docker compose -p other ps").output).not.toContain("Waiting");
    const { status, output } = sh("docker compose -p shop up -d");
    expect([status, output]).toEqual([0, expect.stringContaining("[up] [-d]")]);
  });

  it.each([
    ["98 flotillad.service stop running", 0],
    ["98 flotillad.service start waiting", 120],
  ])("gives up on the job %s after %i s", (line, seconds) => {
    startDaemon("list-jobs", line, 1_000);
    expect(sh("docker compose -p shop down").output).toMatch(/cannot be reached/);
    expect(slept()).toBe(seconds);
  });

  it.each([
    ["SIGTERM", "stay-attached"],
    ["SIGINT", "stay-attached"],
    ["SIGTERM", "up"],
  ])("stops the containers of an attached up at %s during %s", async (signal, verb) => {
    write(
      "it's flotilla",
      `#!/bin/sh
      shift 4; echo "$*"
      [ $1 != ${verb} ] || { echo ready >&2; exec sleep ${verb === "up" ? 0.5 : 20}; }`,
    );
    const env = { PATH: `${root}/bin:/usr/bin:/bin` };
    const child = spawn(plugin, ["compose", "-p", "shop", "up", "web"], { env });
    const output = child.stdout.toArray();
    await once(child.stderr, "data");
    child.kill(signal);
    expect(await once(child, "close")).toEqual([0, null]);
    expect((await output).join("")).toMatch(/^up web\n(stay-attached web\n)?stop web\n$/);
  });

  it("stops them if Docker's command closes its socket, as it does at a signal", async () => {
    write("it's flotilla", "#!/bin/sh\necho $5; [ $5 != stay-attached ] || exec sleep 20");
    const name = `flotilla-test-${process.pid}`;
    const docker = createServer().listen(`\0${name}`);
    const env = { PATH: `${root}/bin:/usr/bin:/bin`, DOCKER_CLI_PLUGIN_SOCKET: `@${name}` };
    const child = spawn(plugin, ["compose", "-p", "shop", "up"], { env });
    const verbs: string[] = [];
    for await (const verb of createInterface(child.stdout)) {
      verbs.push(verb);
      if (verb === "stay-attached") docker.close();
    }
    expect(verbs).toEqual(["up", "stay-attached", "stop"]);
  });
});

it("puts back a link, and keeps each program that the user has installed", async () => {
  mkdirSync(join(root, "usr/local/bin"));
  const linked = join(root, "usr/local/bin/docker-compose");
  symlinkSync("../../bin/docker-compose", linked);
  await install();
  await install();
  expect(sh(`cd other; ${linked} ps`).output).toBe("standalone [ps]");

  rmSync(plugin);
  write(plugin.slice(root.length), recorder("upgraded"));
  await install();
  expect(sh("cd other; docker compose ps").output).toBe("upgraded [compose] [ps]");

  await removeWrappers(root);
  expect(readlinkSync(linked)).toBe("../../bin/docker-compose");
  expect(readdirSync(join(root, "usr/bin"))).toEqual(["docker-compose"]);
  const plugins = readdirSync(dirname(plugin)).sort();
  expect(plugins.map((name) => readFileSync(join(dirname(plugin), name), "utf8"))).toEqual([
    recorder("upgraded"),
    recorder("real"),
  ]);
});

it("leaves no directory that it has made", async () => {
  rmSync(join(root, "usr/local/lib/docker"), { recursive: true });
  await install();
  await removeWrappers(root);
  expect(existsSync(join(root, "usr/local/lib/docker"))).toBe(false);
});

it.each(["replaced", "removed"])("leaves no original of a Compose that was %s", async (fate) => {
  await install();
  rmSync(join(root, "usr/bin/docker-compose"));
  if (fate === "replaced") write("usr/bin/docker-compose", recorder("upgraded"));
  await removeWrappers(root);
  expect(readdirSync(join(root, "usr/bin"))).toEqual(fate === "replaced" ? ["docker-compose"] : []);
});

it.runIf(existsSync("/usr/bin/dpkg-deb"))(
  "outlasts an upgrade of Compose's package",
  async () => {
    const run = (program, ...args) => execFileSync(program, args, { cwd: root, stdio: "pipe" });
    // The package's only file is below the test's directory, as is dpkg's database.
    const installPackage = (version) => {
      const fields = `Version: ${version}\nArchitecture: all\nMaintainer: a\nDescription: a\n`;
      write("package/DEBIAN/control", `Package: compose\n${fields}`);
      write(`package${root}/usr/bin/docker-compose`, recorder(`version-${version}`));
      run("dpkg-deb", "-Znone", "--build", "package", "compose.deb");
      const options = ["--force-not-root", "--force-bad-path", "--log=dpkg/log"];
      run("dpkg", `--admindir=${root}/dpkg`, ...options, "--install", "compose.deb");
    };
    mkdirSync(join(root, "dpkg/updates"));
    installPackage(1);
    await install();
    installPackage(2);
    expect(sh("docker-compose -p shop ps").output).toMatch(/^flotilla/);
    expect(sh("docker-compose -p other ps").output).toMatch(/^version-2/);

    await removeWrappers(root);
    expect(sh("docker-compose -p shop ps").output).toMatch(/^version-2/);
    installPackage(3);
    expect(readdirSync(join(root, "usr/bin"))).toEqual(["docker-compose"]);
  },
  30_000,
);
