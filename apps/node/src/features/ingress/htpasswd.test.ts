import { expect, it } from "vitest";
import { readHtpasswd } from "./htpasswd.js";

const password = "$2y$04$FglqvzA.LH.65No9b2b1oubcnh/yU3TLUCahW3zjQA0yEhqrcVDdS";
const both = `ann:${password}\nzoë:${password}\n`;

it.each([
  ["as htpasswd prints it", Buffer.from(both.replaceAll("\n", "\n\n"))],
  ["from Notepad", Buffer.from(`\ufeff${both.replaceAll("\n", " \r\n")}`)],
  ["from PowerShell", Buffer.from(`\ufeff${both}`, "utf16le")],
  ["with comments", Buffer.from(`# admins\n${both.replace("\n", ":Ann A.\n")}`)],
])("reads a file %s", (_, file) => {
  expect(readHtpasswd(file)).toEqual(["ann", "zoë"].map((username) => ({ username, password })));
});

it.each([
  ["# nobody\n", "it has no users"],
  [`${both}hunter2`, "line 3 is not of the form USER:HASH"],
  [
    "ann:$apr1$r31.....$HqJZimcKQFAMYayBlzkrA/",
    "line 1 has an MD5 hash, which htpasswd makes without -B",
  ],
  [
    both.split("$").join("$$"),
    "line 1 has $$ in its hash, as in a Traefik label; write each $ once",
  ],
  [
    both.replace("\n", ","),
    "line 1 has users that are joined by commas; write one user on each line",
  ],
  [`ann:${password.replace("04", "31")}`, "line 1 has no bcrypt hash with a cost from 4 to 17"],
  [`{env.HOME}:${password}`, "line 1 has an invalid user name"],
  [both + both, "line 3 repeats a user name"],
])("refuses %j without quoting it", (text, message) => {
  expect(() => readHtpasswd(Buffer.from(text))).toThrow(new Error(message));
});
