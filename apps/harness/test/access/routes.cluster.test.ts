import { expect, it } from "vitest";
import { fullRoute } from "./project-matrix.js";
import { PROJECT_OPERATIONS } from "./project-operations.js";
import { API_ROUTES } from "./routes.js";

it("the table of limited credentials has every route of the roles read and deploy", () => {
  const routes = API_ROUTES.filter(({ role }) => role === "read" || role === "deploy");
  expect(Object.keys(PROJECT_OPERATIONS).map(fullRoute).sort()).toEqual(
    routes.map(({ route }) => route).sort(),
  );
});
