import { expect, it, onTestFinished, vi } from "vitest";
import { ClientError } from "../errors.js";
import { shareConnection } from "./shared-connection.js";
import { throughTunnel } from "./tunnel.js";

vi.mock("./shared-connection.js", () => ({ shareConnection: vi.fn(), controlArguments: () => [] }));
vi.mock("node:child_process", () => ({
  execFile: (...args) => args.at(-1)(null),
  spawnSync: () => undefined,
}));

const ENDPOINT = { type: "unix", path: "/api.sock", text: "unix:///api.sock" } as const;
const REFUSED = new ClientError("no-tunnel", "cannot connect", { details: ["refused"] });

it("takes a lost tunnel for an outage, and logs in again after a pause", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => vi.useRealTimers());
  const [first, second] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  onTestFinished(() => second.resolve());
  const login = vi.mocked(shareConnection).mockReset();
  login.mockResolvedValueOnce({ path: "first", closed: first.promise });
  login.mockRejectedValueOnce(REFUSED);
  login.mockResolvedValueOnce({ path: "second", closed: second.promise });
  const { reach } = throughTunnel({ tunnel: "server" });
  await reach(ENDPOINT);

  first.resolve();
  await new Promise(setImmediate);
  await expect(reach(ENDPOINT)).rejects.toMatchObject({ code: "unreachable" });
  await expect(reach(ENDPOINT)).rejects.toMatchObject({ details: ["refused"] });
  expect(login).toHaveBeenCalledTimes(2);

  vi.runOnlyPendingTimers();
  expect(await reach(ENDPOINT)).toMatchObject({ type: "unix" });
});

it("reports a tunnel that has never worked as such, so that nothing waits for it", async () => {
  vi.mocked(shareConnection).mockReset().mockRejectedValue(REFUSED);
  const { reach } = throughTunnel({ tunnel: "server" });
  await expect(reach(ENDPOINT)).rejects.toMatchObject({ code: "no-tunnel" });
});
