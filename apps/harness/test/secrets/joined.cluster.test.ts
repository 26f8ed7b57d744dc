import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { loadBusybox } from "../images/assemble.js";
import { canRunImages } from "../images/support.js";
import { type Machine, Site } from "../membership/machines.js";
import { containing, filesBelow, printed, randomText, service, sha256 } from "./support.js";

// A cluster made by `init` and `join`, whose worker has least privilege.
const site = new Site();
const [password, token, settings] = [randomText(), randomText(), randomText()];
const hasKey = (machine) => existsSync(join(machine.data, "secrets.key"));
let manager: Machine;
let worker: Machine;

beforeAll(async () => {
  [manager, worker] = [await site.local("manager"), await site.local("worker")];
  await manager.init();
  const printedToken = await manager.ok("machine", "token");
  await worker.join(/flotillad join (\S+)/.exec(printedToken)[1]);
  await manager.api.secrets.set("secret", "password", password);
  await manager.api.secrets.set("secret", "token", token);
  await manager.api.secrets.set("config", "settings", settings);
});

afterAll(() => site[Symbol.asyncDispose]());

it("delivers a secret to a process on a worker", async () => {
  const uses = "Secret=token,type=env,target=TOKEN";
  const content = service("printenv TOKEN | sha256sum", uses, `[X-Fleet]\nMachineID=${worker.id}`);
  await manager.api.put("process.service", { content, desired: "launched" });
  await printed(manager, "process.service", sha256(`${token}\n`));
  expect([hasKey(manager), hasKey(worker)]).toEqual([true, false]);
  await expect(worker.api.secrets.exportKey()).rejects.toThrow("worker");
  await expect(worker.api.secrets.readConfig("settings")).rejects.toThrow("worker");
});

it.runIf(canRunImages)("delivers secrets to a container on a worker", async () => {
  await loadBusybox(manager.api, "localhost/base");
  const files = "/run/secrets/password /etc/app.conf $$CREDENTIALS_DIRECTORY/token";
  const script = [
    `sha256sum ${files}`,
    "echo $$TOKEN | sha256sum",
    `stat -c '%%u %%a' ${files}`,
    `stat -fc %%T ${files}`,
    "echo finished; exec sleep 1000",
  ].join("; ");
  const content = `[Container]
Image=localhost/base
Network=none
User=1000
StopSignal=KILL
Exec=sh -c "${script}"
Secret=password
Secret=token,type=env,target=TOKEN
[X-Flotilla]
Secret=token,type=credential
Config=settings,target=/etc/app.conf,uid=33,mode=0444
[X-Fleet]
MachineID=${worker.id}
`;
  await manager.api.put("app.service", { content, desired: "launched" });
  const journal = await printed(manager, "app.service", "finished");
  for (const value of [password, settings, token, `${token}\n`]) {
    expect(journal).toContain(sha256(value));
  }
  expect(journal).toContain("1000 400\n33 444\n1000 400\ntmpfs\ntmpfs\ntmpfs");
});

it("writes no value to disk on either machine", () => {
  const files = filesBelow(site.root);
  expect(containing(files, [password, token, settings])).toEqual([]);
  expect(containing(files, ["Secret=token,type=env"])).not.toEqual([]);
});

it("gives the key to a promoted worker, and takes it from a demoted manager", async () => {
  await manager.ok("machine", "promote", "worker");
  await waitFor("the key to arrive", () => hasKey(worker));
  await manager.ok("machine", "demote", "worker");
  await waitFor("the key to be deleted", () => !hasKey(worker));
});
