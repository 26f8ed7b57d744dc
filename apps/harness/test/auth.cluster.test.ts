import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClientError } from "@flotilla/client";
import { Connection } from "@flotilla/client/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Certificates, makeCertificates } from "../src/cluster/certificates.js";
import { FLOTILLA, FlotillaCluster, waitFor } from "../src/index.js";
import { type RunResult, run } from "./run.js";
import { LONG_LEASES } from "./support.js";

describe("an API that requires authentication", () => {
  let directory: string;
  let certificates: Certificates;
  let cluster: FlotillaCluster;

  /** The command against the first node, over TCP unless told otherwise. */
  function flotilla(...args: string[]): Promise<RunResult> {
    const env = {
      FLOTILLA_ENDPOINT: cluster.members[0]?.apiUrl ?? "",
      FLOTILLA_CA_FILE: certificates.ca,
      XDG_CONFIG_HOME: directory,
    };
    return run(process.execPath, [FLOTILLA, ...args], { env, timeoutMs: 120_000 });
  }

  async function token(role: string): Promise<string> {
    const socket = cluster.members[0]?.socket ?? "";
    const made = await flotilla("--endpoint", socket, "token", "create", role, "--role", role);
    expect(made).toMatchObject({ code: 0, stderr: "" });
    return made.stdout.trim();
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-auth-"));
    certificates = await makeCertificates(directory, ["deploy", "guest"]);
    const { ca, server } = certificates;
    cluster = await FlotillaCluster.start({
      directory,
      members: 2,
      flags: [
        LONG_LEASES,
        `--api-cert-file=${server.cert}`,
        `--api-key-file=${server.key}`,
        `--api-ca-file=${ca}`,
      ],
    });
  });

  afterAll(async () => {
    await cluster?.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  it("rejects unauthenticated clients with a hint", async () => {
    const refused = await flotilla("list-units");
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain("authentication required");
    expect(refused.stderr).toContain("--token");
    const forged = await flotilla(
      "--token",
      `flotilla_${"0".repeat(12)}_${"x".repeat(43)}`,
      "list-units",
    );
    expect(forged.stderr).toContain("unknown, revoked or expired");
  });

  it("authorizes by role until the token is revoked", async () => {
    const [reader, admin] = [await token("read"), await token("admin")];
    const file = join(directory, "a.service");
    writeFileSync(file, "[Service]\nExecStart=/bin/sleep 1000\n");
    expect((await flotilla("--token", reader, "list-units")).code).toBe(0);
    const refused = await flotilla("--token", reader, "submit", file);
    expect(refused).toMatchObject({ code: 1 });
    expect(refused.stderr).toContain("has the role read");
    expect((await flotilla("--token", admin, "submit", file)).code).toBe(0);

    const listed = await flotilla("--token", admin, "token", "list");
    expect(listed.stdout).not.toContain(reader.slice(-43));
    const [id = ""] = /[0-9a-f]{12}(?=\s+read)/.exec(listed.stdout) ?? [];
    expect(await flotilla("--token", admin, "token", "revoke", id)).toMatchObject({ code: 0 });
    expect((await flotilla("--token", reader, "list-units")).stderr).toContain("revoked");
  });

  it("takes certificates whose subject names a role", async () => {
    const as = (name: string): string[] => {
      const { cert, key } = certificates.client(name);
      return ["--cert-file", cert, "--key-file", key];
    };
    const file = join(directory, "b.service");
    writeFileSync(file, "[Service]\nExecStart=/bin/sleep 1000\n");
    expect((await flotilla(...as("deploy"), "start", file)).code).toBe(0);
    expect((await flotilla(...as("deploy"), "token", "list")).stderr).toContain("role deploy");
    expect((await flotilla(...as("guest"), "list-units")).stderr).toContain("has no role");
  });

  it("restricts peer routes to nodes", async () => {
    // Query each node for the unit's status, so that one must forward the request.
    for (const member of cluster.members) {
      const reports = await waitFor("the status", () => member.api.status("b.service"));
      expect(reports).toMatchObject([{ name: "b.service", active: "active" }]);
    }
    const admin = await token("admin");
    const connection = new Connection({
      endpoints: cluster.members.map(({ apiUrl }) => apiUrl),
      token: admin,
      tls: { ca: readFileSync(certificates.ca) },
    });
    const path = "/flotilla/v1/local/units/b.service/status";
    const refusal = await connection.open({ method: "GET", path }).catch((error: unknown) => error);
    expect(ClientError.is(refusal) && refusal.status).toBe(403);
  });

  it("nodes still reach each other after switching to certificates from another CA", async () => {
    certificates = await makeCertificates(directory, ["deploy", "guest"]);
    for (const { process } of cluster.members) process.signal("SIGHUP");
    const tls = { ca: readFileSync(certificates.ca) };
    for (const { apiUrl } of cluster.members) {
      const connection = new Connection({ endpoints: [apiUrl], tls });
      await waitFor("the new certificate", () =>
        connection.open({ method: "GET", path: "/health" }),
      );
    }
    for (const { api } of cluster.members) {
      expect(await api.status("b.service")).toMatchObject([{ active: "active" }]);
    }
  });

  it("remembers clusters as contexts", async () => {
    const set = ["context", "set", "here", "--token", await token("read")];
    const where = ["--ca-file", certificates.ca, "--endpoint", cluster.members[1]?.apiUrl ?? ""];
    expect(await flotilla(...set, ...where)).toMatchObject({
      code: 0,
      stdout: "Context here is set and in use\n",
    });
    const listed = await flotilla("--context", "here", "list-machines", "-o", "yaml");
    expect(listed.stdout).toMatch(/^---\n- id: /);
    expect((await flotilla("--context", "there", "list-machines")).stderr).toContain(
      "known contexts: here",
    );
    expect((await flotilla("context", "remove", "here")).code).toBe(0);
    expect((await flotilla("list-machines")).code).toBe(1);
  });
});
