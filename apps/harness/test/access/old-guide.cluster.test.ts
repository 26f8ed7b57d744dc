import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { FLOTILLA, FLOTILLAD, freePorts, Member, waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { run } from "../run.js";
import { LONG_LEASES, temporaryDirectory } from "../support.js";

it.skipIf(!hasRelease)("a cluster with certificates of its own is updated in place", async () => {
  const directory = temporaryDirectory();
  const release = await releasedBuild();
  const names = ["n1", "n2", "w1"];
  const subjects = [...names.map((name) => `${name}=127.0.0.1`), "me=admin", "viewer=read"];
  const script = join(release, "examples/cluster/certificates.sh");
  await promisify(execFile)("sh", [script, ...subjects], { cwd: directory });

  const free = await freePorts(12);
  const ports = names.map(() => {
    const [client = 0, peer = 0, api = 0, dns = 0] = free.splice(0, 4);
    return { client, peer, api, dns };
  });
  const voters = ports.slice(0, 2);
  const tls = (name: string, prefix: string, ca: string): string[] => [
    `--${prefix}cert-file=${join(directory, name, "flotilla.crt")}`,
    `--${prefix}key-file=${join(directory, name, "flotilla.key")}`,
    `--${prefix}${ca}-file=${join(directory, name, "ca.crt")}`,
  ];
  const members = names.map((name, i) => {
    const peers = voters.map(({ peer }, n) => `n${n + 1}=https://127.0.0.1:${peer}`);
    const store =
      name === "w1"
        ? [
            `--store=etcds://${voters.map(({ client }) => `127.0.0.1:${client}`).join()}`,
            ...tls(name, "store-", "ca"),
          ]
        : [
            `--initial-cluster=${peers.join()}`,
            ...tls(name, "", "trusted-ca"),
            ...tls(name, "peer-", "trusted-ca"),
          ];
    const flags = [LONG_LEASES, "--cluster-id=prod", ...store, ...tls(name, "api-", "ca")];
    const member = new Member(name, directory, ports[i]!, flags);
    member.executable = join(release, "bin/flotillad");
    member.start();
    return member;
  });
  onTestFinished(async () => {
    for (const member of members.toReversed()) await member.stop();
  });
  await Promise.all(members.map((member) => member.ready()));
  const [n1, n2, w1] = members as [Member, Member, Member];
  const content = "[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nGlobal=yes\n";
  await n1.api.put("everywhere.service", { content, desired: "launched" });

  /** Every machine asks all three for the unit's status, so each call is made in both directions. */
  const processes = async (): Promise<number[]> => {
    const answers = [];
    for (const { api, name } of members) {
      const reports = await waitFor(`${name} to reach all machines`, async () => {
        const all = await api.status("everywhere.service");
        return all.filter(({ active }) => active === "active").length === 3 && all;
      });
      answers.push(reports.map(({ mainPid }) => mainPid));
    }
    return answers.flat();
  };
  const before = await processes();

  for (const member of [n1, w1, n2]) {
    member.process.signal("SIGUSR2");
    await member.process.exited;
    member.executable = FLOTILLAD;
    member.start();
    await member.ready();
    expect(await processes()).toEqual(before);
  }

  // The machine without a store member keeps its full rights.
  await w1.api.put("from-w1.service", { content, desired: "inactive" });
  const put = (name: string) =>
    run(process.execPath, [
      ...[FLOTILLA, `--endpoint=${n1.apiUrl}`, ...tls(name, "", "ca")],
      ...["kv", "put", "/flotilla/desired/none.service", "{}"],
    ]);
  const [admin, viewer] = await Promise.all([put("me"), put("viewer")]);
  expect(admin).toMatchObject({ code: 0 });
  expect(viewer).toMatchObject({ code: 1, stderr: expect.stringContaining("(role read)") });
});
