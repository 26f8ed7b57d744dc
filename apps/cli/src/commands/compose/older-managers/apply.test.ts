import { expect, it } from "vitest";
import { submitNew } from "./apply.js";

it("submits in advance only the services that have a volume or must wait", async () => {
  const service = (name, content, dependencies = []) => {
    return { service: name, unit: `${name}@`, instances: [`${name}@1`], content, dependencies };
  };
  const services = [service("db", "\nVolume=a:/a"), service("web", "", ["db"]), service("job", "")];
  const names = [];
  const plans = services.map((one) => ({ service: one.service, action: "create" }));
  await submitNew({ put: async (name) => names.push(name) }, services, plans);
  expect(names).toEqual(["db@", "web@", "db@1", "web@1"]);
});
