import { readFileSync } from "node:fs";
import { createClient } from "@flotilla/client";
import { expect, it, onTestFinished } from "vitest";
import { waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { untilFinished } from "../support.js";
import { busyboxContext, canRunImages, flotillaAt, startRegistry, writeFiles } from "./support.js";

it.skipIf(!canRunImages)("builds through a worker and runs a private image on it", async () => {
  const site = untilFinished(new Site());
  const registry = await startRegistry(site.root);
  onTestFinished(async () => void (await registry.stop()));
  const [manager, worker] = [await site.local("manager"), await site.local("worker")];
  for (const { env } of site.machines) env["DOCKER_CONFIG"] = writeFiles(site.root, {});
  await manager.init();
  const { api } = manager;
  await worker.join((await api.membership.createJoinToken({ role: "worker" })).token);
  await api.setAvailability(manager.id, { availability: "cordoned" });
  const { token } = await api.createToken({ name: "ci", role: "deploy" });
  const tls = { ca: readFileSync(worker.tls.caFile) };
  const remote = createClient({ endpoints: [worker.addresses.api], token, tls });
  await waitFor("the worker to know the token", () => remote.images.list());
  async function viaWorker(...args: string[]) {
    const options = ["--token", token, "--ca-file", worker.tls.caFile];
    const result = await flotillaAt(worker.addresses.api, [...options, ...args]);
    expect(result.code, result.stderr).toBe(0);
    return result.stdout;
  }

  const name = `${registry.host}/private:1`;
  await viaWorker("image", "build", "-t", name, busyboxContext(site.root));
  expect((await api.images.inspect(name)).machines).toEqual([manager.id, worker.id].sort());
  await api.images.login(registry.host, registry.login);
  await api.images.push({ reference: name });
  await api.images.remove(name);

  // No machine has the image now, and only the manager can read the login.
  const content = `[Container]\nImage=${name}\nNetwork=none\nStopSignal=KILL\nExec=sleep 1000\n`;
  await api.put("app.service", { content, desired: "launched" });
  const state = await waitFor("the unit to start", async () =>
    (await api.states()).find(({ active }) => active === "active" || active === "failed"),
  );
  expect(state).toMatchObject({ machine: worker.id, active: "active" });
  expect(await viaWorker("run", "--name", "once", name, "sh", "-c", "echo hi | tee /a")).toBe(
    "hi\n",
  );
  expect(await api.images.diff("once.service")).toEqual([{ kind: "added", path: "/a" }]);
  const [image] = await api.images.commit("once.service", { reference: "localhost/once" });
  expect(image?.machines).toHaveLength(2);
});
