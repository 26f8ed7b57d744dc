// Runs the examples of each library from its tarball, against real servers on loopback.
// It needs root, and the programs that scripts/install-test-tools.sh installs.
import assert from "node:assert/strict";
import { chmod, copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { build } from "tsup";
import { freePorts, waitFor } from "../../packages/test-support/dist/index.js";
import { ExampleProject } from "./example-project.mjs";
import { installProject, LIBRARIES, packLibraries } from "./libraries.mjs";
import { ROOT } from "./stage.mjs";

const node = process.execPath;

/** The other packages in the README's install line. */
const COMPANIONS = {
  container: ["@flotilla/image"],
  discovery: ["@flotilla/kv-client", "undici@8"],
};

async function startEtcd(project) {
  const [url, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peer}`,
  ];
  flags.push(`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`);
  project.start(["etcd", ...flags]);
  await waitFor("etcd", async () => (await fetch(`${url}/health`)).ok);
  return url;
}

/** Writes base.tar, an image of BusyBox whose second layer replaces /version. */
async function saveBaseImage(project) {
  await project.write("1/version", "old\n");
  await project.write("2/version", "new\n");
  await copyFile("/bin/busybox", join(project.directory, "1/busybox"));
  const script = `
    import { openImageStore } from "@flotilla/image";
    const store = await openImageStore({ directory: "base" });
    const layers = [await store.diff({ upperDirectory: "1" }), await store.diff({ upperDirectory: "2" })];
    await store.createImage({ layers, config: { Env: ["PATH=/"] }, tags: ["localhost/base:1"] });
    await store.saveToFile(["localhost/base:1"], "base.tar");
    await store.close();`;
  await project.succeed([node, await project.write("base.js", script)]);
}

/** Pushes the layers of `saveBaseImage` for two platforms, with the tag 1. */
async function pushBaseImage(project, repository) {
  const script = `
    import { openImageStore } from "@flotilla/image";
    import { createRegistryClient } from "@flotilla/image/registry";
    await using store = await openImageStore({ directory: "base" });
    await using registry = createRegistryClient();
    const layers = [await store.diff({ upperDirectory: "1" }), await store.diff({ upperDirectory: "2" })];
    const digests = [];
    for (const architecture of ["amd64", "arm64"]) {
      const platform = { os: "linux", architecture };
      digests.push((await store.createImage({ layers, platform, config: { Env: ["PATH=/"] } })).digest);
    }
    await store.pushIndex(digests, registry.repository(process.argv[2]), { tag: "1" });`;
  await project.succeed([node, await project.write("push.js", script), repository]);
}

/** Each runs the examples of one library in an `ExampleProject`. */
export const CHECKS = {
  async client(project) {
    const deploy = await project.example("deploy");
    const data = join(project.directory, "data");
    const ports = await freePorts(3);
    const listen = ["client", "peer", "api"].map(
      (name, i) => `--listen-${name}=127.0.0.1:${ports[i]}`,
    );
    const flags = [`--data-dir=${data}`, "--listen-dns=off", "--machine-ttl=30", ...listen];
    project.start([node, join(ROOT, "bin/flotillad"), ...flags]);
    const flotilla = (...args) => project.succeed([node, join(ROOT, "bin/flotilla"), ...args]);
    const unit = (command) => project.write("web.service", `[Service]\nExecStart=${command}\n`);
    await flotilla("context", "set", "check", `--endpoint=unix://${data}/api.sock`);
    await flotilla("context", "use", "check");
    await waitFor("the daemon", () => flotilla("list-units").then(() => true));
    await flotilla("start", await unit("/bin/sleep 600"));

    assert.equal(
      await project.succeed([node, deploy, await unit("/bin/sleep 601")]),
      "web.service: done\n",
    );
    const failed = await project.run([node, deploy, await unit("/bin/false")]);
    assert.match(failed.output, /rollout-failed/);
    assert.equal(failed.code, 1);
    assert.match(await flotilla("cat", "web.service"), /sleep 601/);
    assert.equal(JSON.parse(await flotilla("rollout", "web.service", "-o", "json")).revision, 3);
  },

  async compose(project) {
    await project.write("site/index.html", "ahoy");
    await project.write(
      "compose.yaml",
      "services:\n  web:\n    image: localhost/web:latest\n    volumes: [./site:/srv:ro]\n",
    );
    const output = await project.succeed([node, await project.example("convert")]);
    assert.match(output, /compose.yaml:3: give web a fixed version/);
    assert.match(output, /^Image=localhost\/web:latest$[\s\S]*\/srv/m);
  },

  async container(project) {
    await saveBaseImage(project);
    const output = await project.succeed([
      node,
      await project.example("run"),
      "base.tar",
      "/busybox",
      "cat",
      "/version",
    ]);
    assert.match(output, /^a\nb\n false\n.*SIGKILL.* true\nnew\n/s);
  },

  async discovery(project) {
    const command = [node, await project.example("call-by-name"), await startEtcd(project)];
    assert.equal(await project.succeed(command), "no orders\n");
  },

  async image(project) {
    const host = `127.0.0.1:${(await freePorts(1))[0]}`;
    const storage = { filesystem: { rootdirectory: join(project.directory, "registry") } };
    const config = JSON.stringify({ version: "0.1", storage, http: { addr: host } });
    project.start(["docker-registry", "serve", await project.write("registry.yml", config)]);
    await saveBaseImage(project);
    await waitFor("the registry", async () => (await fetch(`http://${host}/v2/`)).ok);
    const skopeo = (...args) => project.succeed(["skopeo", "--insecure-policy", ...args]);
    await pushBaseImage(project, `${host}/base`);
    await project.write("site/index.html", "ahoy");

    // As nobody, in a mount namespace where /usr/bin is only BusyBox, so that there is no Perl.
    await chmod(project.directory, 0o777);
    await copyFile(node, join(project.directory, "node"));
    const script =
      'mount --bind 1 /usr/bin && exec 1/busybox start-stop-daemon -S -c nobody -x "$PWD/node" -- "$@"';
    const args = [await project.example("add-folder"), `${host}/base:1`, "site", `${host}/web:1`];
    await project.succeed(["unshare", "--mount", "sh", "-c", script, "sh", ...args]);

    await skopeo("copy", "--src-tls-verify=false", `docker://${host}/web:1`, "dir:pushed");
    const blob = ({ digest }) => join(project.directory, "pushed", digest.slice("sha256:".length));
    const manifest = JSON.parse(await readFile(join(project.directory, "pushed/manifest.json")));
    assert.deepEqual(JSON.parse(await readFile(blob(manifest.config))).config.Env, [
      "PATH=/",
      "NODE_ENV=production",
    ]);
    assert.equal(
      await project.succeed(["tar", "-xOf", blob(manifest.layers[2]), "app/index.html"]),
      "ahoy",
    );
  },

  async kv(project) {
    assert.match(await project.succeed([node, await project.example("embed")]), /^\[ 'ahoy' \]/);
  },

  async "kv-client"(project) {
    const url = await startEtcd(project);
    const registration = project.start([node, await project.example("register"), url]);
    await registration.printed(/registered/);

    const election = await project.example("election");
    const first = project.start([node, election, url]);
    await first.printed(/leading/);
    // The second candidate is one file, in a directory that has no node_modules above it.
    const outDir = `${project.directory}-bundle`;
    const js =
      "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);";
    await build({
      config: false,
      silent: true,
      entry: [election],
      outDir,
      format: "esm",
      splitting: false,
      noExternal: [/./],
      banner: { js },
      outExtension: () => ({ js: ".mjs" }),
    });
    const second = project.start([node, join(outDir, "election.mjs"), url]);

    const lock = await project.example("lock");
    const invoices = await Promise.all([1, 2, 3].map(() => project.succeed([node, lock, url])));
    assert.deepEqual(invoices.sort(), ["invoice 1\n", "invoice 2\n", "invoice 3\n"]);
    assert.equal(second.output, "");
    await first.kill();
    await second.printed(/leading/);

    // The leader's lease has expired. The registration's is older, so it has been renewed.
    const body = JSON.stringify({ key: btoa("services/web/1") });
    await waitFor("the registration", async () => {
      const response = await fetch(`${url}/v3/kv/range`, { method: "POST", body });
      return (await response.json()).count === "1";
    });
  },

  async raft(project) {
    const [program, ports] = [await project.example("three-processes"), await freePorts(3)];
    const start = (id) => project.start([node, program, `${id}`, ports.join()]);
    const members = [1, 2, 3].map(start);
    await members[0].printed(/member [1-3] leads/);
    members[0].type(42);
    await members[0].printed(/^42$/m);
    await Promise.all(members.map((member) => member.kill()));

    const [survivor] = [2, 3].map(start);
    await survivor.printed(/member [23] leads/);
    survivor.type(1);
    await survivor.printed(/^43$/m);
  },

  async scheduler(project) {
    const output = await project.succeed([node, await project.example("runners")]);
    const readme = await readFile(
      join(project.directory, "node_modules", project.name, "README.md"),
      "utf8",
    );
    assert.equal(output, /^```text\n(.*?)^```/ms.exec(readme)[1]);
  },

  async units(project) {
    const output = await project.succeed([node, await project.example("write-unit")]);
    assert.match(output, /^ExecStart="\/opt\/my app\/web" .*50%%/m);
  },
};

/** Checks the named libraries below a directory, which the caller removes. Returns those that failed. */
export async function checkExamples(directory, libraries = LIBRARIES) {
  await chmod(directory, 0o755);
  const packed = await packLibraries(ROOT, join(directory, "tarballs"));
  const failed = [];
  for (const library of libraries) {
    const project = new ExampleProject(`@flotilla/${library}`, join(directory, library));
    try {
      await installProject(
        packed,
        [project.name, ...(COMPANIONS[library] ?? [])],
        project.directory,
      );
      await CHECKS[library](project);
      console.log(`examples of ${library}: ok`);
    } catch (error) {
      console.error(`examples of ${library}:`, error);
      failed.push(library);
    } finally {
      await project.close();
    }
  }
  return failed;
}
