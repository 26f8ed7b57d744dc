import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readWrapper, removeWrappers } from "@flotilla/internal/docker-guard";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { updateWrapper, writeWrapper } from "./wrappers.js";

const ofCompose = (project) => ({
  "com.docker.compose.oneoff": "False",
  "com.docker.compose.project": project,
});

/** Docker's containers, by name or ID: the state, the name and the labels. */
const IN_DOCKER = {
  own: ["running", "own", {}],
  idle: ["exited", "idle", ofCompose("other")],
  heir: ["exited", "heir", { "com.docker.compose.project": "shop" }],
  twin: ["running", "twin", ofCompose("shop")],
  db: ["exited", "db", ofCompose("shop")],
  // The volumes that Docker has.
  ci_cache: ["", "ci_cache", {}],
  shop_data: ["", "shop_data", {}],
  // Docker has no container of this name, but one whose ID starts with it.
  cafe: ["running", "own", {}],
  "0123abcd": ["exited", "solo", {}],
};

const REAL = `#!/bin/sh\nvia=\${DOCKER_HOST##*/}; echo "\${via:-docker}: $*"\n`;

let root: string;
let view: Server;

function write(path, text) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o755 });
}

async function serve(name: string, listener: RequestListener) {
  const server = createServer(listener).listen(join(root, name));
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return server;
}

function sh(command: string): Promise<string> {
  const options = { cwd: root, env: { PATH: `${root}/usr/bin:/usr/bin:/bin` } };
  return new Promise((resolve) => {
    execFile("sh", ["-c", `exec 2>&1; ${command}`], options, (error, output) =>
      resolve(`${output.trim()}${error ? `\nexit ${error.code}` : ""}`),
    );
  });
}

beforeEach(async () => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "wrapper-")));
  vi.stubEnv("DPKG_ADMINDIR", join(root, "dpkg"));
  write("dpkg/status", "");
  write("usr/bin/docker", REAL.replace("\n", '\n[ "$1" != context ] || exit 0\n'));
  write("usr/bin/systemctl", "#!/bin/sh\n");
  write("flotilla", '#!/bin/sh\necho "flotilla: $*"');
  write("root-api.sock", "");
  await serve("engine.sock", (request, response) => {
    const [Status, name, Labels] = IN_DOCKER[request.url.split("/")[2]] ?? [];
    const Args = ['"State":{"Status":"running"'];
    const body = { Args, State: { Status }, Name: `/${name}`, Config: { Labels } };
    response.writeHead(name ? 200 : 404).end(name && JSON.stringify(body));
  });
  view = await serve("root.sock", ({ url }, response) =>
    response.writeHead(url.includes("typo") ? 404 : 200).end(
      JSON.stringify({
        State: { Status: url.includes("helper") ? "exited" : "running" },
        Name: "/a",
        Labels: !url.includes("helper") && ofCompose("shop"),
      }),
    ),
  );
  await writeWrapper(join(root, "usr/bin/docker"), {
    moved: ["shop", "solo"],
    moving: ["wiki"],
    names: [
      { kind: "container", name: "solo", project: "solo" },
      { kind: "container", name: "pruned", project: "shop" },
      { kind: "container", name: "cafe", project: "shop" },
      { kind: "volume", name: "shop_data", project: "shop" },
      { kind: "volume", name: "wiki_data", project: "wiki" },
      { kind: "anonymous-volume", name: "0f0f", project: "shop" },
      { kind: "network", name: "shop_default", project: "shop" },
    ],
    dockerSocket: join(root, "engine.sock"),
    dockerGroup: "docker",
    sockets: root,
    program: [join(root, "flotilla")],
    endpoint: `unix://${root}/root-api.sock`,
  });
  return () => rmSync(root, { recursive: true });
});

it.each([
  ["exec -u db own ls db", "docker"],
  ["stop -t 5 own idle heir twin", "docker"],
  ["cp ./db:a own:/db", "docker"],
  ["inspect -f db own alpine:3", "docker"],
  ["rm db", "docker"],
  ["rm -v ffff00", "docker"],
  ["rm -f own idle typo", "docker"],
  ["rm typo", "docker"],
  ["-H tcp://far.invalid stop db", "docker"],
  ["run --rm -v ci_cache:/d -v /srv/shop_data:/e --volumes-from own alpine", "docker"],
  ["run --volumes-from typo alpine", "docker"],
  ["create -v typo:/d -v ./shop_data:/e -v /shop_data alpine", "docker"],
  ["run --rm -it alpine rsync -v shop_data:/d .", "docker"],
  ["volume inspect ci_cache", "docker"],
  ["exec -itu own db ls", "root.sock"],
  ["container restart own db", "root.sock"],
  ["logs --tail 5 0123abcd", "root.sock"],
  ["logs pruned -f", "root.sock"],
  ["stop cafe", "root.sock"],
  ["start ffff00", "root.sock"],
  ["cp -a db:/data .", "root.sock"],
  ["container ls -q", "root.sock"],
  ["compose ls", "root.sock"],
  ["volume inspect shop_data", "root.sock"],
  ["volume inspect anon-shop-db", "root.sock"],
  ["volume ls -q", "root.sock"],
])("sends docker %s to %s", async (command, engine) => {
  expect(await sh(`docker ${command}`)).toBe(`${engine}: ${command}`);
});

it.each([
  "-v shop_data:/d:ro",
  "--volume=shop_data:/d",
  "--mount type=volume,source=shop_data,target=/d",
  "--rm -e A=b --name x -itv shop_data:/d -v /srv:/e -v .:/f",
  "--future-switch -v shop_data:/d",
  "-v anon-shop-db:/d",
  "--network shop_default",
  "--volumes-from db:ro",
  "--volumes-from ffff00",
])("runs a container with %s in Flotilla", async (option) => {
  for (const verb of ["run", "create"]) {
    expect(await sh(`docker container ${verb} ${option} alpine`)).toBe(
      `flotilla: docker ${verb} ${option} alpine`,
    );
  }
});

it.each([
  "-v shop_data:/from -v ci_cache:/to",
  "--mount src=typo,dst=/to --volumes-from db",
  "--network shop_default -v ci_cache:/to",
])("refuses a container with %s, which needs both engines", async (options) => {
  expect(await sh(`docker run ${options} alpine`)).toMatch(/^error: .* has not\n.*exit 1$/s);
});

it.each(["-f db", "own ffff00 -vf"])("refuses rm %s, whose service would stay", async (words) => {
  expect(await sh(`docker rm ${words}`)).toMatch(/^error: .* runs in Flotilla.*exit 1$/s);
});

it("removes such a container in Flotilla", async () => {
  expect(await sh("docker rm helper")).toBe("flotilla: docker rm helper");
});

it("refuses a volume during its switch", async () => {
  expect(await sh("docker run -v wiki_data:/d alpine")).toMatch(/^error: .*being moved.*exit 1$/s);
});

it("serves Docker's containers without Flotilla, and never an old copy", async () => {
  view.close();
  rmSync(join(root, "flotilla"));
  expect(await sh("docker exec own ls")).toBe("docker: exec own ls");
  expect(await sh("docker inspect alpine")).toBe("docker: inspect alpine");
  expect(await sh("docker ps -q")).toMatch(
    /^docker: ps -q\nerror: .* lacks the projects.*exit 1$/s,
  );
  expect(await sh("docker stop -t 5 db own")).toMatch(
    /^docker: stop -t 5 own\nerror: container db .*exit 1$/s,
  );
  for (const command of ["stop db", "cp db:/data .", "logs 0123abcd", "run -v shop_data:/d alpine"])
    expect(await sh(`docker ${command}`)).toMatch(/^error: .* has moved to Flotilla.*exit 1$/s);
});

it("refuses a volume that only Flotilla may have, while that does not answer", async () => {
  view.close();
  expect(await sh("docker run -v newer:/d alpine")).toMatch(/^error: .*no volume newer.*exit 1$/s);
  expect(await sh("docker run -v ci_cache:/d alpine")).toBe("docker: run -v ci_cache:/d alpine");
});

it("refuses the former ID of an anonymous volume", async () => {
  expect(await sh("docker run -v 0f0f:/d alpine")).toMatch(/^error: .*another name.*exit 1$/s);
});

it.each([
  ["shop_data", "up -d", /^error: volume shop_data has moved .*exit 1$/s],
  ["shop_data", "-p saver run --rm tar", /^error: volume shop_data has moved .*exit 1$/s],
  ["shop_data", "down", /^ran$/],
  ["ci_cache", "up -d", /^ran$/],
])("for a project in Docker that mounts %s, answers compose %s", async (volume, words, answer) => {
  write("other/compose.yaml", `name: other\nvolumes:\n  data:\n    name: ${volume}\n`);
  write(
    "usr/bin/original-docker",
    "#!/bin/sh\ncase $* in *config) cat compose.yaml ;; context*) ;; *) echo ran ;; esac",
  );
  expect(await sh(`cd other; docker compose ${words}`)).toMatch(answer);
});

it("goes to Flotilla once Docker's program has been removed", async () => {
  rmSync(join(root, "usr/bin/original-docker"));
  expect(await sh("docker exec db ls")).toBe("flotilla: docker exec db ls");
});

it.each([
  ["other", "services:\n  web: { container_name: shop }", false],
  ["other", "name: another", false],
  ["other", "name: shop", true],
  ["other", "name: $NAME", true],
  ["other", '{"name":\n"shop"}', true],
  ["shop", "services:", true],
  ["Sh.op", "services:", true],
])("in the folder %s with %j, asks Compose for the project: %s", async (folder, text, asks) => {
  write(`${folder}/compose.yaml`, text);
  write("usr/bin/original-docker", `#!/bin/sh\necho "$*" >>${root}/calls`);
  await sh(`cd ${folder}; docker compose ps`);
  await sh(`docker compose -f ${folder}/compose.yaml ps`);
  const calls = readFileSync(join(root, "calls"), "utf8");
  expect(calls.match(/ config$/gm)?.length).toBe(asks ? 2 : undefined);
});

it("reads, updates and removes a wrapper of release 0.7.0", async () => {
  const path = join(root, "usr/bin/docker-compose");
  write("usr/bin/original-docker-compose", REAL);
  write(
    "usr/bin/docker-compose",
    "#!/bin/sh\n# Written by flotilla migrate. It sends\n_moved='a b'\n_moving=''\n_is_plugin=''\n",
  );
  await updateWrapper(path, { moved: ["a"], moving: ["b"], names: [] });
  expect(await readWrapper(path)).toMatchObject({ moved: ["a"], moving: ["b"], sockets: "" });
  await removeWrappers(root);
  expect(await sh("docker-compose ps; docker stop db")).toBe("docker: ps\ndocker: stop db");
});
