import { afterEach, expect, it, vi } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { BACKLOG_UNITS, waitForBacklog } from "./backlog.js";

const keys = registryKeys("/flotilla");

afterEach(() => vi.restoreAllMocks());

it("delays a submission only while the leader has too many units to place", async () => {
  const view = new ClusterView({ store: undefined, keys });
  view.showSaved([]);
  const planner = new ClusterPlanner(view, new UnitModels());
  const put = (key: string, value: unknown) => view.assume(key, JSON.stringify(value));
  for (let i = 0; i <= BACKLOG_UNITS; i++) {
    put(keys.unit(`u${i}.service`), { content: "[Service]\nExecStart=/bin/true\n", hash: "h" });
    put(keys.desired(`u${i}.service`), { state: "launched" });
  }
  const looks = vi.spyOn(planner, "current");
  // A request that has to wait notices that its client is gone.
  const submit = () => waitForBacklog({ view, planner }, AbortSignal.abort(new Error("waited")));
  await submit();
  const record = {
    id: "m",
    name: "m",
    ip: "",
    metadata: {},
    api: "",
    version: "",
    directoryId: "",
  };
  put(keys.machine("m"), { ...record, bootId: "1", schedulable: true });
  await expect(submit()).rejects.toThrow("waited");
  put(keys.schedule("u0.service"), { machine: "m", reason: "" });
  await submit();
  expect(looks).toHaveBeenCalledTimes(2);
});
