import { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { storeGuard } from "./store-guard.js";

it.each([
  ["units/web.service/journal", true],
  ["deployments/shop/1/progress", true],
  ["units/web.service/exec", false],
])("a node that loses the store disconnects %s: %s", (path, isDisconnected) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let store = true;
  const guard = storeGuard({
    view: { isSaved: false, records: { authority: new Map() } },
    health: () => ({ status: "ok", machine: "m", store }),
    isUp: () => true,
  });
  const request = new IncomingMessage(new Socket());
  const response = new ServerResponse(request);
  guard(`/flotilla/v1/${path}`, { request, response });
  vi.runOnlyPendingTimers();
  expect(response.destroyed).toBe(false);
  store = false;
  vi.runOnlyPendingTimers();
  expect(response.destroyed).toBe(isDisconnected);
});
