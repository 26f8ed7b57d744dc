import { randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, RealProcess, waitFor } from "../../src/index.js";
import { createDatabase, ISOLATED, mustRun } from "./commands.js";

/** A project with one user of the same name, who has only the member role. */
export interface Account {
  readonly name: string;
  readonly password: string;
  readonly projectId: string;
  /** The variables of its openrc file. */
  readonly variables: Record<string, string>;
}

/** Debian's Keystone on loopback, with SQLite and Fernet tokens. */
export class Keystone implements AsyncDisposable {
  readonly adminPassword = randomUUID();
  url = "";
  #process: RealProcess | undefined;

  static async start(directory: string, tokenSeconds = 3600): Promise<Keystone> {
    const keystone = new Keystone();
    const [port] = await freePorts(1);
    keystone.url = `http://127.0.0.1:${port}/v3`;
    const config = join(directory, "keystone.conf");
    mkdirSync(join(directory, "keys"), { recursive: true, mode: 0o700 });
    writeFileSync(
      config,
      `[DEFAULT]
use_stderr = true
[cache]
enabled = true
backend = dogpile.cache.memory
[database]
connection = ${await createDatabase(join(directory, "keystone.db"))}
[fernet_tokens]
key_repository = ${directory}/keys
[fernet_receipts]
key_repository = ${directory}/keys
[identity]
password_hash_rounds = 4
[token]
expiration = ${tokenSeconds}
`,
    );
    const manage = (...args: string[]) =>
      mustRun("keystone-manage", [`--config-file=${config}`, ...args]);
    await manage("db_sync");
    await manage("fernet_setup", "--keystone-user=root", "--keystone-group=root");
    await manage(
      "bootstrap",
      `--bootstrap-password=${keystone.adminPassword}`,
      "--bootstrap-region-id=RegionOne",
      ...["public", "internal", "admin"].map((each) => `--bootstrap-${each}-url=${keystone.url}`),
    );
    const server = new RealProcess({
      command: "keystone-wsgi-public",
      args: ["--host=127.0.0.1", `--port=${port}`],
      env: { ...ISOLATED, OS_KEYSTONE_CONFIG_FILES: config },
      log: join(directory, "keystone.log"),
    });
    keystone.#process = server;
    await waitFor("Keystone", async () => !server.running || (await fetch(keystone.url)).ok, {
      timeoutMs: 180_000,
    });
    if (!server.running) throw new Error(server.output());
    return keystone;
  }

  /** Calls the API as its administrator. */
  async call(method: string, path: string, body?: unknown) {
    // Tokens may be short-lived, so each call gets its own.
    const token = await this.signIn("admin", this.adminPassword);
    const response = await fetch(this.url + path, {
      method,
      headers: { "x-auth-token": token, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text || "null");
  }

  async signIn(name: string, password: string): Promise<string> {
    const domain = { id: "default" };
    const identity = { methods: ["password"], password: { user: { name, domain, password } } };
    const response = await fetch(`${this.url}/auth/tokens`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ auth: { identity, scope: { project: { name, domain } } } }),
    });
    if (!response.ok) throw new Error(await response.text());
    return response.headers.get("x-subject-token")!;
  }

  /** Adds services to the catalog of a region. The keys are their types. */
  async register(region: string, urls: Record<string, string>, face = "public"): Promise<void> {
    const { regions } = await this.call("GET", "/regions");
    if (!regions.some(({ id }) => id === region)) {
      await this.call("POST", "/regions", { region: { id: region } });
    }
    for (const [type, url] of Object.entries(urls)) {
      const service =
        (await this.call("GET", `/services?type=${type}`)).services[0] ??
        (await this.call("POST", "/services", { service: { type, name: type } })).service;
      const endpoint = { service_id: service.id, region_id: region, interface: face, url };
      await this.call("POST", "/endpoints", { endpoint });
    }
  }

  async addAccount(name: string, domain = "Default"): Promise<Account> {
    const password = randomUUID();
    const { id: domain_id } =
      (await this.call("GET", `/domains?name=${domain}`)).domains[0] ??
      (await this.call("POST", "/domains", { domain: { name: domain } })).domain;
    const { project } = await this.call("POST", "/projects", { project: { name, domain_id } });
    const { user } = await this.call("POST", "/users", { user: { name, domain_id, password } });
    const [role] = (await this.call("GET", "/roles?name=member")).roles;
    await this.call("PUT", `/projects/${project.id}/users/${user.id}/roles/${role.id}`);
    const variables = {
      OS_AUTH_URL: this.url,
      OS_USERNAME: name,
      OS_PASSWORD: password,
      OS_PROJECT_NAME: name,
      OS_USER_DOMAIN_NAME: domain,
      OS_PROJECT_DOMAIN_NAME: domain,
      OS_REGION_NAME: "RegionOne",
    };
    return { name, password, projectId: project.id, variables };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.stop();
  }
}
