import { ClientError } from "@flotilla/client";
import { expect, it } from "vitest";
import { contextOf } from "../../../test/context.js";
import { createProgram } from "../../program.js";
import { run } from "./run.js";

it("exits with 125 if the image cannot be pulled", async () => {
  const error = new ClientError("failed", "cannot pull", { status: 502, hint: "check the name" });
  const { context } = contextOf({ images: { run: () => Promise.reject(error) } });
  await expect(
    run(context as never, { DOCKER_CONFIG: "/nowhere" }, ["localhost/web"], {}),
  ).rejects.toMatchObject({ exitCode: 125, message: "cannot pull", hint: "check the name" });
});

it.each([
  ["-d", "flotilla start"],
  ["--mount=type=tmpfs", "use -v"],
])("names the replacement for docker run %s", async (option, hint) => {
  const words = ["run", ...option.split(" "), "localhost/web"];
  await expect(createProgram({}).parseAsync(words, { from: "user" })).rejects.toMatchObject({
    exitCode: 2,
    hint: expect.stringContaining(hint),
  });
});
