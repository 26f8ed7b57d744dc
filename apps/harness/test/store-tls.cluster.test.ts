import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { type Certificates, makeCertificates } from "../src/cluster/certificates.js";
import { FLOTILLA, FlotillaCluster, freePorts, Member, waitFor } from "../src/index.js";
import { type RunResult, run } from "./run.js";
import { ETCDCTL, has, LONG_LEASES, temporaryDirectory, untilFinished } from "./support.js";

describe.skipIf(!has(ETCDCTL))("a store with mutual TLS", () => {
  function flags({ ca, server }: Certificates): string[] {
    return ["", "peer-"].flatMap((whose) => [
      `--${whose}cert-file=${server.cert}`,
      `--${whose}key-file=${server.key}`,
      `--${whose}trusted-ca-file=${ca}`,
    ]);
  }

  it("forms a cluster, adds a member, rejects clients without certificates, and supports users", async () => {
    const directory = temporaryDirectory();
    const certificates = await makeCertificates(directory, ["root"]);
    const cluster = untilFinished(
      await FlotillaCluster.start({
        directory,
        flags: [LONG_LEASES, ...flags(certificates), "--client-cert-auth"],
      }),
    );
    const endpoints = cluster.clientUrls.join(",");
    const { cert, key } = certificates.client("root");
    const own = ["--cacert", certificates.ca, "--cert", cert, "--key", key];
    const etcdctl = (...args: string[]): Promise<RunResult> =>
      run(ETCDCTL, ["--endpoints", endpoints, ...args], { env: { ETCDCTL_API: "3" } });

    const noCert = await etcdctl("--cacert", certificates.ca, "--command-timeout=2s", "get", "a");
    expect(noCert.code).not.toBe(0);
    expect(await etcdctl(...own, "put", "a", "1")).toMatchObject({ code: 0, stdout: "OK\n" });

    // Store authentication blocks other clients but not the cluster's own nodes.
    const users = ["user add root:secret", "user grant-role root root", "auth enable"];
    for (const command of users) {
      expect(await etcdctl(...own, ...command.split(" "))).toMatchObject({ code: 0 });
    }

    const [client = 0, peer = 0, api = 0, dns = 0] = await freePorts(4);
    const peerUrl = `https://127.0.0.1:${peer}`;
    const added = await etcdctl(...own, "member", "add", "n4", `--peer-urls=${peerUrl}`);
    expect(added).toMatchObject({ code: 0 });
    const member = new Member("n4", directory, { client, peer, api, dns }, [
      LONG_LEASES,
      ...flags(certificates),
      "--client-cert-auth",
      `--initial-cluster=n4=${peerUrl}`,
      `--join=${endpoints}`,
    ]);
    untilFinished({ [Symbol.asyncDispose]: async () => void (await member.stop()) });
    member.start();
    await member.ready();

    const file = join(directory, "a.service");
    writeFileSync(file, "[Service]\nExecStart=/bin/sleep 1000\n");
    const flotilla = (...args: string[]): Promise<RunResult> =>
      run(process.execPath, [FLOTILLA, "--endpoint", member.socket, ...args]);
    expect(await flotilla("start", file)).toMatchObject({ code: 0 });
    const files = ["--ca-file", certificates.ca, "--cert-file", cert, "--key-file", key];
    expect(await flotilla(...files, "kv", "get", "a")).toMatchObject({ stdout: "a\n1\n" });
    await waitFor("four machines", async () => (await member.api.machines()).length === 4);
  });
});
