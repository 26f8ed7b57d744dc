import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "./cluster.js";
import { enterOf } from "./containers.js";

/** Stands for the host's resolver: it answers `example.test` with 192.0.2.7, and others with NXDOMAIN. */
const UPSTREAM = `
  const socket = require("dgram").createSocket("udp4").bind(5300, "127.0.0.1");
  socket.on("message", (query, { port }) => {
    const reply = Buffer.from(query.subarray(0, query.indexOf(0, 12) + 5));
    const isKnown = reply.includes("\\x07example\\x04test\\0");
    const count = Number(isKnown && reply.at(-3) === 1);
    reply.set([0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, count, 0, 0, 0, 0], 2);
    const record = Buffer.from("c00c00010001000000050004c0000207".repeat(count), "hex");
    socket.send([reply, record], port, "127.0.0.1");
  });`;

/** Sends queries for `web` at once, and exits when as many as it is to await are answered. */
const BURST = `
  const [gateway, count, awaited] = process.argv.slice(1);
  const query = Buffer.from("000701000001000000000000037765620000010001", "hex");
  const socket = require("dgram").createSocket({ type: "udp4", recvBufferSize: 2 ** 20 });
  let answers = 0;
  socket.on("message", () => ++answers == awaited && process.exit(0));
  socket.connect(53, gateway, () => {
    for (let i = 0; i < count; i++) socket.send(query);
    setTimeout(() => process.exit(Number(answers < awaited)), awaited > 0 ? 30000 : 0);
  });`;

const IDLE = "Exec=sleep 3600\nStopSignal=KILL";

/** The server is not ready for the first second, and answers with its version and host name. */
const web = (version: string) => `[Container]
Image=${BUSYBOX}
Exec=sh -c "echo ${version} $$(hostname) >/dev/shm/index.html; sleep 1; exec httpd -f -h /dev/shm"
Network=shop:alias=web
User=1000
[X-Health]
HTTP=80/
[X-Flotilla]
Service=shop-web
Port=80
ServiceConfig=url=http://\${HOST}:\${PORT}/${version}
[X-Fleet]
Conflicts=web@*.service
`;

describe.skipIf(!canRunNetworkCluster)("containers on two machines", () => {
  let cluster: Awaited<ReturnType<typeof startNetworkCluster>>;

  const launch = (name: string, content: string) =>
    cluster.api.put(`${name}.service`, { content, desired: "launched" });
  const onFirst = (name: string, lines: string) =>
    launch(
      name,
      `[Container]\nImage=${BUSYBOX}\n${lines}\n[X-Fleet]\nMachineID=${cluster.machines[0].id}\n`,
    );

  async function exec(unit: string, ...argv: string[]) {
    let [text, code] = ["", -1];
    for await (const output of cluster.api.exec(`${unit}.service`, { argv })) {
      if (output.type === "output") text += Buffer.from(output.data, "base64");
      else if (output.type === "end") code = output.code;
    }
    return { text: text.trim(), code };
  }
  const shell = async (unit: string, script: string) => (await exec(unit, "sh", "-c", script)).text;
  /** Uses busybox's own resolver; wget uses that of glibc. */
  async function lookUp(unit: string, name: string) {
    const text = await shell(unit, `nslookup ${name}.`);
    const found = [...text.matchAll(/^Address: (\S+)$/gm)].map(([, address]) => address).sort();
    return found.length > 0 ? found : /NXDOMAIN/.test(text) ? "NXDOMAIN" : text;
  }
  const addressOf = async (unit: string) =>
    (await cluster.api.status(`${unit}.service`))[0].address;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1 });
    void cluster.machines[0].exec(process.execPath, "-e", UPSTREAM);
    await cluster.loadBusybox();
    await cluster.api.put("web@.service", { content: web("v1"), desired: "inactive" });
    await Promise.all([
      ...["web@1", "web@2"].map((unit) => launch(unit, web("v1"))),
      onFirst("client", `${IDLE}\nNetwork=shop\nNetworkLink=web:www\nAddHost=me:host-gateway`),
      onFirst("blog", `${IDLE}\nPodmanArgs=--network blog:alias=web`),
      onFirst("sealed", `${IDLE}\nNetwork=vault:internal=true`),
    ]);
    await waitFor("all containers to be healthy", async () => {
      const { attachments } = await cluster.api.network();
      const { endpoints } = await cluster.api.service("shop-web");
      return attachments.filter(({ healthy }) => healthy).length === 5 && endpoints.length === 2;
    });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("resolve services, links and instances on their own networks only", async () => {
    const instances = await Promise.all([addressOf("web@1"), addressOf("web@2")]);
    await waitFor("both instances in DNS", async () => {
      return `${await lookUp("client", "tasks.web")}` === `${instances.toSorted()}`;
    });
    const service = await lookUp("client", "web");
    expect(service).toEqual([expect.stringMatching(/^[\d.]+$/)]);
    expect(instances).not.toContain(service[0]);
    expect(await lookUp("client", "WWW")).toEqual(service);
    expect(await lookUp("client", "web.shop")).toEqual(service);
    expect(await lookUp("web@2", "web.shop")).toEqual(instances.toSorted());
    expect(await lookUp("client", "web-2")).toEqual([instances[1]]);
    expect(await lookUp("blog", "web")).toEqual([expect.not.stringMatching(`^${service}$`)]);
    for (const name of ["web.shop", "web-1", "www"]) {
      expect(await lookUp("blog", name)).toBe("NXDOMAIN");
    }
    await waitFor("answers from both instances", async () => {
      const text = await shell("client", "for i in 1 2 3 4 5 6 7 8; do wget -qO- www; done");
      return text.includes("v1 web-1") && text.includes("v1 web-2");
    });
    expect(await shell("client", "grep me$ /etc/hosts")).toMatch(/^[\d.]+\.1\tme$/);
  });

  it("resolve Podman's names for a container and its machine", async () => {
    expect(await lookUp("web@2", "systemd-client")).toEqual([await addressOf("client")]);
    expect(await lookUp("blog", "systemd-client")).toBe("NXDOMAIN");
    const machine = await shell("blog", "grep host.containers.internal /etc/hosts");
    expect(machine).toMatch(/^(?!127)[\d.]+\.1\s/);
  });

  it("resolve cluster names, and other names unless their network is internal", async () => {
    expect(await lookUp("client", "n2.machines.flotilla.internal")).toEqual(["10.77.0.2"]);
    expect(await lookUp("client", "example.test")).toEqual(["192.0.2.7"]);
    expect(await lookUp("sealed", "example.test")).toBe("NXDOMAIN");
  });

  it("get every answer to a burst of queries, and doctor names one that floods", async () => {
    const [first] = cluster.machines;
    const address = await addressOf("client");
    const node = [...enterOf(first, address), process.execPath, "-e", BURST];
    const send = async (count: number, awaited: number) =>
      (await first.exec(...node, address.replace(/\d+$/, "1"), `${count}`, `${awaited}`)).code;
    const findings = async () =>
      (await cluster.api.doctor()).findings.filter(({ code }) => code === "container-dns-dropped");
    expect(await send(400, 400)).toBe(0);
    expect(await findings()).toEqual([]);

    const server = readFileSync(join(first.data, "names.pid"), "utf8").trim();
    await first.exec("kill", "-STOP", server);
    await send(40_000, 0);
    await first.exec("kill", "-CONT", server);
    expect(await waitFor("the finding", async () => (await findings())[0])).toMatchObject({
      where: "n1",
      what: expect.stringMatching(/^\d+ DNS queries .* most came from client\.service$/),
    });
  });

  it("show their health and address, and publish their settings", async () => {
    const address = await addressOf("web@1");
    const [status, url] = await Promise.all([
      cluster.ok("status", "web@1"),
      cluster.ok("service-config", "shop-web", "url"),
    ]);
    expect(status).toMatch(new RegExp(`Address: ${address}\\n.*Health: healthy\\n`, "s"));
    expect(url).toBe(`http://${address}:80/v1\n`);
    await waitFor("the TXT record", async () => {
      const text = await shell("client", "nslookup -type=txt shop-web.flotilla.internal.");
      return text.includes(`"url=http://${address}:80/v1"`);
    });
  });

  it("can be reached by flotilla run, and exec reports a bad command as Docker does", async () => {
    const run = ["run", "--rm", "--network", "shop", BUSYBOX, "wget", "-qO-", "web"];
    expect(await cluster.ok(...run)).toMatch(/^v1 web-\d\n$/);
    const commands = ["nothing", "/bin/nothing", "/etc/motd", "/etc"];
    const results = await Promise.all(commands.map((command) => exec("client", command)));
    expect(results.map(({ code }) => code)).toEqual([127, 127, 126, 126]);
  });

  it("wait for a machine on which their published port is free", async () => {
    await onFirst("first", `${IDLE}\nPublishPort=8080:80`);
    await cluster.machineOf("first.service");
    await onFirst("second", `${IDLE}\nPublishPort=8080:80`);
    await waitFor("the explanation", async () =>
      JSON.stringify(await cluster.api.explain("second.service")).includes(
        "port 8080/tcp is used by first.service",
      ),
    );
  });

  it("lose no request or lookup in a rolling update and a restart of flotillad", async () => {
    const [first] = cluster.machines;
    const log = "/dev/shm/requests";
    // Each request looks the name up again. The loop outlives the command that starts it.
    const loop = `for i in $(seq 20000); do wget -qO- web; sleep 0.02; done >>${log} 2>&1`;
    await shell("client", `(${loop}) </dev/null >/dev/null 2>&1 &`);
    const answers = async () => (await shell("client", `cat ${log}`)).split("\n");
    await cluster.api.putRollout("web@.service", { content: web("v2"), healthyMs: 0 });
    await waitFor("the new version on both instances", async () => {
      const lines = await answers();
      return lines.includes("v2 web-1") && lines.includes("v2 web-2");
    });

    const server = () => readFileSync(join(first.data, "names.pid"), "utf8").trim();
    const before = server();
    const inClient = enterOf(first, await addressOf("client"));
    const gateway = (await addressOf("client")).replace(/\d+$/, "1");
    await first.endDaemon("SIGUSR2");
    const meanwhile = await first.exec(...inClient, "busybox", "nslookup", "web-1.", gateway);
    expect(meanwhile.stdout).toMatch(/^Name:\s+web-1\nAddress: /m);
    first.start();
    await first.printed(/node is up/);
    await waitFor("a new name server", () => server() !== before);
    const count = (await answers()).length;
    await waitFor("more requests", async () => (await answers()).length > count + 5);
    expect((await answers()).filter((line) => !/^v[12] web-[12]$/.test(line))).toEqual([]);

    // The server is replaced if it dies.
    const second = server();
    await first.exec("kill", "-KILL", second);
    await waitFor("a third name server", () => server() !== second);
    expect(await lookUp("client", "example.test")).toEqual(["192.0.2.7"]);
  });
});
