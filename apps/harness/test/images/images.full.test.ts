import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { createClient } from "@flotilla/client";
import { connect } from "@flotilla/kv/client";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { LONG_LEASES } from "../support.js";
import {
  busyboxContext,
  type CommandOptions,
  canRunImages,
  flotillaAt,
  startRegistry,
  writeFiles,
} from "./support.js";

// Every name is in the cluster or names a loopback registry, so nothing asks Docker Hub.
const BASE = "localhost/base:latest";
const WEB = "localhost/web:latest";
const ROLLOUT = { healthyMs: 0, atOnce: 2 };

describe.skipIf(!canRunImages)("images on three machines", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let registry: Awaited<ReturnType<typeof startRegistry>>;
  let token: string;

  const api = () => cluster.other().api;
  /** Runs the CLI as a remote client of the last machine. */
  const flotilla = (args: string[], options: CommandOptions = {}) =>
    flotillaAt(cluster.members.findLast(({ running }) => running)!.apiUrl, args, {
      ...options,
      env: { FLOTILLA_TOKEN: token, ...options.env },
    });
  async function succeeds(args: string[], options?: CommandOptions) {
    const result = await flotilla(args, options);
    expect(result.code, result.stderr).toBe(0);
    return result;
  }

  /** Builds an image whose /version file has this text. */
  async function buildVersion(tag: string, version: string, member = cluster.other()) {
    const Dockerfile = `FROM ${BASE}\nCOPY version /\nCMD ["sleep", "1000"]\n`;
    const context = writeFiles(directory, { Dockerfile, version });
    const built = await flotillaAt(member.socket, ["image", "build", "-q", "-t", tag, context]);
    expect(built.code, built.stderr).toBe(0);
    return built.stdout.trim();
  }

  const unitFile = (image: string, more = "") =>
    `[Container]\nImage=${image}\nNetwork=none\nStopSignal=KILL\n${more}`;
  const start = (name: string, content: string) =>
    api().put(name, { content, desired: "launched" });
  const running = (name: string, not?: string) =>
    waitFor(`${name} to run`, async () => {
      const { states, hash } = await api().unit(name);
      return states.find((it) => it.sub === "running" && it.hash === hash && it.machine !== not);
    });
  async function exec(name: string, ...argv: string[]) {
    await running(name);
    let text = "";
    for await (const piece of api().exec(name, { argv })) {
      if (piece.type === "output") text += Buffer.from(piece.data, "base64");
    }
    return text;
  }
  const rolledOut = (name: string) =>
    waitFor("the rollout to end", async () => {
      const rollout = await api().rollout(name);
      return !["running", "reverting"].includes(rollout.phase) && rollout;
    });
  /** A one-off's unit may disappear while it is being destroyed. */
  const clean = () => waitFor("no units", () => cluster.clean().then(() => true));
  const membersWith = (digest: string) =>
    cluster.members.filter((member) =>
      existsSync(join(member.directory, "images/blobs", digest.replace(":", "/"))),
    );

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-images-"));
    vi.stubEnv("DOCKER_CONFIG", writeFiles(directory, {}));
    registry = await startRegistry(directory);
    cluster = await FlotillaCluster.start({ directory, flags: [LONG_LEASES] });
    ({ token } = await api().createToken({ name: "test", role: "admin" }));
    await waitFor("the token", async () => (await cluster.members[2]!.api.tokens()).length > 0);
    await succeeds(["image", "build", "-t", BASE, busyboxContext(directory)]);
  });
  afterEach(clean);
  afterAll(async () => {
    await Promise.all([cluster?.stopAll(), registry?.stop()]);
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  it("builds with Docker's flags, and describes the image on every machine", async () => {
    const context = writeFiles(directory, {
      key: "hunter2",
      "build/Other": [
        `FROM ${BASE} AS wanted`,
        "ARG WHO",
        'RUN --mount=type=secret,id=key echo "$WHO has $(wc -c < /run/secrets/key) bytes"',
        "LABEL title=\x1b]0;x\x07",
        "FROM wanted",
        "RUN false",
      ].join("\n"),
    });
    const args = ["image", "build", "-f", join(context, "build/Other"), "--build-arg", "WHO=ada"];
    args.push("--network=none");
    args.push("--secret", `id=key,src=${context}/key`, "-t", "localhost/flags:1", context);
    const built = await succeeds([...args, "--target", "wanted"]);
    expect(built.stderr).toContain("ada has 7 bytes");
    const digest = /^Built localhost\/flags:1 (sha256:\w{64})\n$/.exec(built.stdout)![1]!;
    expect(membersWith(digest).length).toBeGreaterThanOrEqual(2);
    for (const { api } of cluster.members) {
      expect((await api.images.inspect("localhost/flags:1")).digest).toBe(digest);
    }

    const [failed, list, history, inspected] = await Promise.all([
      flotilla(args),
      succeeds(["image", "ls", "localhost/flags"]),
      succeeds(["image", "history", digest.slice(7, 19)]),
      succeeds(["image", "inspect", "localhost/flags:1"]),
    ]);
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringMatching(/cached.*Other:6/s) });
    expect(list.stdout).toMatch(
      new RegExp(`^IMAGE.*\nlocalhost/flags:1\t+${digest.slice(7, 19)}.*\n$`),
    );
    expect(history.stdout).toContain("\\x1b]0;x\\x07");
    expect(history.stdout + built.stderr).not.toContain("\x1b");
    expect(JSON.parse(inspected.stdout)).toMatchObject([{ digest, tags: ["localhost/flags:1"] }]);
  });

  it("runs a one-off with literal arguments, exact output and its exit code", async () => {
    const words = [
      "%i",
      "100%",
      "$HOME",
      `\${X}`,
      "a \"b\" 'c'",
      "two\nlines",
      "\\n",
      ";",
      "",
      "-e",
      "é",
    ];
    const script = 'printf "%s|" "$V" "$@"; printf oops > /dev/stderr; exit 7';
    const value = "%H $V \n\\";
    const [literal, binary, missing] = await Promise.all([
      flotilla(["run", "--rm", "-e", `V=${value}`, BASE, "sh", "-c", script, "sh", ...words]),
      succeeds(["run", "--rm", BASE, "cat", "/bin/busybox"]),
      flotilla(["run", "--rm", BASE, "no-such-program"]),
    ]);
    const stdout = `${[value, ...words].join("|")}|`;
    expect(literal).toMatchObject({ code: 7, stdout, stderr: "oops" });
    expect(binary.bytes.equals(readFileSync("/bin/busybox"))).toBe(true);
    expect(missing).toMatchObject({
      code: 127,
      stderr: expect.stringContaining("no-such-program"),
    });
    await waitFor("no units", async () => (await api().units()).length === 0);
  });

  it("lets any user of exec and run open the standard streams by name", async () => {
    await start(
      "streams.service",
      `[Unit]\nDescription=Docker container streams\n${unitFile(BASE, "Exec=sleep 1000\n")}`,
    );
    await running("streams.service");
    // The first `cat` waits for the end of the input, after which a named pipe could not be opened.
    const script = "cat >/dev/stdout; cat /dev/stdin; echo two >/dev/stderr";
    const exec = (user: string) => ["docker", "exec", "-i", "-u", user, "streams"];
    const run = ["docker", "run", "--rm", "-i", "-u", "1234", "--network=none", BASE];
    for (const command of [exec("0"), exec("1234"), run]) {
      const result = await flotilla([...command, "sh", "-ec", script], { input: "one\n" });
      expect(result).toMatchObject({ code: 0, stdout: "one\n", stderr: "two\n" });
    }
    await api().destroy("streams.service");
    await waitFor("no units", async () => (await api().units()).length === 0);
  });

  it.each([
    ["SIGINT", 130],
    ["SIGKILL", -1],
  ] as const)("ends a one-off when its client gets %s", async (signal, code) => {
    const script = "trap exit TERM; echo up; sleep 1000 & wait";
    const result = await flotilla(["run", "--rm", BASE, "sh", "-c", script], {
      onSpawn: (child) => child.stdout?.once("data", () => child.kill(signal)),
    });
    expect(result).toMatchObject({ code, stdout: "up\n" });
    await waitFor("no units", async () => (await api().units()).length === 0);
  });

  it("shows and commits a container's changes, then deletes its layer", async () => {
    const script = "echo new > /added; echo more >> /etc/motd; rmdir /etc/old";
    await succeeds(["run", "--name", "edit", BASE, "sh", "-c", script]);
    const { stdout } = await succeeds(["diff", "edit"]);
    expect(stdout).toBe("A /added\nC /etc\nC /etc/motd\nD /etc/old\n");
    await succeeds(["commit", "-m", "edited", "edit", "localhost/edited"]);
    const seen = await succeeds(["run", "--rm", "localhost/edited", "cat", "/added", "/etc/motd"]);
    expect(seen.stdout).toBe("new\nkept\nmore\n");
    await clean();
    const layers = cluster.members.map((member) => join(member.directory, "containers"));
    await waitFor("no layers", () => layers.filter(existsSync).every((it) => !readdirSync(it)[0]));
  });

  it("saves, removes, loads, tags and prunes images", async () => {
    const name = "localhost/archived:1";
    const digest = await buildVersion(name, "archived");
    const file = join(directory, "archive.tar");
    await succeeds(["image", "save", "-o", file, name]);
    expect((await succeeds(["image", "rm", name])).stdout).toBe(
      `Untagged ${name}\nDeleted ${digest}\n`,
    );
    await expect.poll(() => membersWith(digest)).toEqual([]);

    const archive = readFileSync(file);
    const cut = await flotilla(["image", "load"], {
      input: archive.subarray(0, archive.length / 2),
    });
    expect(cut).toMatchObject({ code: 1, stderr: expect.stringMatching(/truncated/) });
    expect((await succeeds(["image", "load", "-i", file])).stdout).toBe(
      `Loaded ${name} ${digest}\n`,
    );
    expect(membersWith(digest).length).toBeGreaterThanOrEqual(2);

    await api().put("user.service", { content: unitFile(name), desired: "inactive" });
    const refused = await flotilla(["image", "rm", name]);
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("in use by user.service"),
    });
    await succeeds(["image", "tag", BASE, name]);
    expect((await api().images.prune()).deleted).not.toContain(digest);
    await api().destroy("user.service");
    expect((await succeeds(["image", "prune"])).stdout).toContain(`Deleted ${digest}`);
    await expect.poll(() => membersWith(digest)).toEqual([]);
    expect((await api().images.inspect(name)).tags).toEqual([name, BASE]);
  });

  it("lets the read role list images, but neither change nor download them", async () => {
    const { token } = await api().createToken({ name: "viewer", role: "read" });
    const { images } = createClient({ endpoints: [cluster.other().apiUrl], token });
    expect((await images.history(BASE)).length).toBe(3);
    const results = await Promise.allSettled([
      images.save([BASE]),
      images.load(Readable.from([])),
      images.build({}, Readable.from([])),
      images.pull({ reference: `${registry.host}/any` }),
      images.push({ reference: `${registry.host}/any` }),
      images.tag({ source: BASE, target: "localhost/other" }),
      images.remove(BASE),
      images.prune(),
      images.run({ image: BASE }),
      images.commit("any.service", { reference: "localhost/other" }),
      images.login(registry.host, registry.login),
    ]);
    for (const result of results) expect(result).toMatchObject({ reason: { code: "not-allowed" } });
  });

  it("uses a private registry with the caller's login, then with the cluster's", async () => {
    const name = `${registry.host}/team/app:1`;
    const digest = await buildVersion(name, "private");
    const env = { DOCKER_CONFIG: registry.dockerConfig };
    await expect(api().images.push({ reference: name })).rejects.toMatchObject({
      code: "unauthorized",
    });
    expect((await succeeds(["image", "push", name], { env })).stdout).toBe(
      `Pushed ${name} ${digest}\n`,
    );
    await api().images.remove(name);
    expect((await succeeds(["image", "pull", name], { env })).stdout).toBe(
      `Pulled ${name} ${digest}\n`,
    );
    await api().images.remove(name);

    await expect(start("app.service", unitFile(name))).rejects.toThrow(
      /cannot resolve Image=.*401/,
    );
    const login = [
      "image",
      "login",
      "-u",
      registry.login.username,
      "--password-stdin",
      registry.host,
    ];
    expect((await flotilla(login, { input: "wrong" })).code).toBe(1);
    await succeeds(login, { input: `${registry.login.password}\n` });
    await expect(start("app.service", unitFile(`${name}0`))).rejects.toThrow(
      /no such repository or tag/,
    );
    await start("app.service", unitFile(name));
    expect(await exec("app.service", "cat", "/version")).toBe("private");
    await succeeds(["image", "logout", registry.host]);
  });

  it("stops nothing if a rollout cannot pull its image", async () => {
    await api().images.login(registry.host, registry.login);
    const broken = `${registry.host}/broken:1`;
    // Published directly, so that no machine has a copy of the missing layer.
    const { username, password } = registry.login;
    const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
    const repository = `http://${registry.host}/v2/broken`;
    const put = async (url, type, body) => {
      const headers = { authorization, "content-type": type };
      const response = await fetch(url, { method: "PUT", headers, body });
      expect(response.status, await response.text()).toBe(201);
    };
    const upload = async (kind, body) => {
      const digest = `sha256:${createHash("sha256").update(body).digest("hex")}`;
      const request = { method: "POST", headers: { authorization } };
      const { headers } = await fetch(`${repository}/blobs/uploads/`, request);
      const url = new URL(headers.get("location"), repository);
      url.searchParams.set("digest", digest);
      await put(url, "application/octet-stream", body);
      return { mediaType: `application/vnd.oci.image.${kind}`, digest, size: body.length };
    };
    const layer = await upload("layer.v1.tar", "a layer that the registry loses");
    const [{ architecture }] = await api().machines();
    const rootfs = { type: "layers", diff_ids: [layer.digest] };
    const settings = { architecture, os: "linux", config: { Cmd: ["true"] }, rootfs };
    const config = await upload("config.v1+json", JSON.stringify(settings));
    const mediaType = "application/vnd.oci.image.manifest.v1+json";
    const manifest = { schemaVersion: 2, mediaType, config, layers: [layer] };
    await put(`${repository}/manifests/1`, mediaType, JSON.stringify(manifest));
    registry.deleteBlob(layer.digest);

    await start("keep.service", unitFile(BASE, "Exec=sleep 1000"));
    const before = await running("keep.service");
    await api().putRollout("keep.service", { content: unitFile(broken), ...ROLLOUT });
    expect(await rolledOut("keep.service")).toMatchObject({
      phase: "reverted",
      reason: expect.stringContaining(`cannot pull ${broken}`),
    });
    expect(await running("keep.service")).toMatchObject({ mainPid: before.mainPid });
  });

  it("runs the pinned digest after a rollback and a failover, though the tag has moved", async () => {
    const [builder] = cluster.members;
    const first = await buildVersion(WEB, "one", builder);
    const machines = await api().machines();
    const builderId = await builder!.machineId();
    const others = machines.filter(({ id }) => id !== builderId);
    for (const { id } of others) await api().setAvailability(id, { availability: "cordoned" });
    await start("web.service", unitFile(WEB));
    expect((await running("web.service")).machine).toBe(builderId);
    for (const { id } of others) await api().setAvailability(id, { availability: "active" });

    const second = await buildVersion(WEB, "two", builder);
    await api().putRollout("web.service", { content: unitFile(WEB), ...ROLLOUT });
    expect((await rolledOut("web.service")).phase).toBe("done");
    expect(await exec("web.service", "cat", "/version")).toBe("two");
    expect((await api().images.prune()).deleted).not.toContain(first);
    await api().turnRollout("web.service", "revert");
    await rolledOut("web.service");
    expect(await exec("web.service", "cat", "/version")).toBe("one");

    await builder!.kill();
    // Revoking its lease has the same effect as waiting for it to expire.
    await using store = connect({ endpoints: [cluster.other().clientUrl] });
    await waitFor("the machine to be gone", async () => {
      const record = await store.get(`/flotilla/machines/${builderId}`);
      if (record !== null) await store.leaseRevoke(record.lease);
      return record === null;
    });
    await running("web.service", builderId);
    expect(await exec("web.service", "cat", "/version")).toBe("one");
    for (const digest of [first, second]) {
      await waitFor(
        "two copies",
        () => membersWith(digest).filter((it) => it.running).length === 2,
      );
    }

    builder!.start();
    await builder!.ready();
    await waitFor("its copy to count again", async () => {
      return (await api().images.inspect(first)).machines.length === 3;
    });
  });
});
