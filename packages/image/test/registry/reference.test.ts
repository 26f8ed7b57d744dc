import { expect, test } from "vitest";
import { familiarReference, formatReference, parseReference } from "../../src/registry/names.js";

const digest = `sha256:${"a".repeat(64)}`;

test.each([
  ["nginx", "docker.io/library/nginx:latest", "nginx:latest"],
  ["me/web:1.0", "docker.io/me/web:1.0", "me/web:1.0"],
  ["index.docker.io/nginx", "docker.io/library/nginx:latest", "nginx:latest"],
  ["library/a/b", "docker.io/library/a/b:latest", "library/a/b:latest"],
  ["docker.io/a.b/c", "docker.io/a.b/c:latest", "docker.io/a.b/c:latest"],
  ["localhost:5000", "docker.io/library/localhost:5000", "localhost:5000"],
  ["localhost/web", "localhost/web:latest", "localhost/web:latest"],
  ["GHCR.io/a/b__c:V1", "ghcr.io/a/b__c:V1", "ghcr.io/a/b__c:V1"],
  ["[::1]:5000/web", "[::1]:5000/web:latest", "[::1]:5000/web:latest"],
  [`web@${digest}`, `docker.io/library/web@${digest}`, `web@${digest}`],
  [`web:1@${digest}`, `docker.io/library/web:1@${digest}`, `web:1@${digest}`],
])("normalises %s", (text, canonical, familiar) => {
  expect(formatReference(parseReference(text))).toBe(canonical);
  expect(familiarReference(parseReference(text))).toBe(familiar);
});

test.each([
  ["", "empty"],
  ["Web", "lower case"],
  ["https://ghcr.io/web", "no scheme"],
  ["web:", "a tag has"],
  ["web:-1", "a tag has"],
  ["web@sha256:abc", "the digest"],
  ["a/../b", "a repository name"],
  ["-web", "a repository name"],
  ["web\n", "a repository name"],
  ["host:99999/web", "the registry"],
  ["a".repeat(64), "image ID"],
  ["z".repeat(256), "longer than 255"],
])("refuses %j", (text, reason) => {
  expect(() => parseReference(text)).toThrow(reason);
});
