import { expect, it } from "vitest";
import { parseUnit } from "../../state/units/unit-models.js";
import { checkAccounts } from "./accounts.js";

const NAMES = { "/etc/passwd": ["root", "app"], "/etc/group": ["root", "video"] };

it.for([
  ["User=app", undefined],
  ["User=1234\nGroup=99", undefined],
  ["User=nobody", "user nobody is not known in the container"],
  ["User=app\nGroup=app", "group app is not known in the container"],
  ["GroupAdd=video\nGroupAdd=render", "group render is not known in the container"],
  ["User=nobody\nVolume=/etc/passwd:/etc/passwd:ro", undefined],
  ["User=nobody\nVolume=config:/etc", undefined],
  ["User=nobody\nVolume=config:/etc/app", "user nobody is not known in the container"],
])("checks %j against the image", async ([lines, message]) => {
  const content = `[Container]\nImage=busybox\n${lines}\n`;
  const { model } = parseUnit("web.service", content);
  const checked = checkAccounts({ model, content }, async (file) => NAMES[file]);
  expect(await checked.catch((error) => error.message)).toBe(message);
});
