import { expect, it } from "vitest";
import { redactCredentials } from "./credentials.js";

it.each([
  ["SetCredential=a:s3cret\nUser=u\n", "SetCredential=a:[redacted]\nUser=u\n"],
  ["  SetCredential = a:s3cret:more\r\nUser=u\r\n", "  SetCredential = a:[redacted]\r\nUser=u\r\n"],
  ["SetCredentialEncrypted=a:s3cret", "SetCredentialEncrypted=a:[redacted]"],
  ["SetCredential=a:one\\\n# note\n s3cret\nUser=u\n", "SetCredential=a:[redacted]\nUser=u\n"],
  ["SetCredential=\\\n a:s3cret\nUser=u\n", "SetCredential=[redacted]\nUser=u\n"],
  ["# SetCredential=old:s3cret\n", "# SetCredential=old:[redacted]\n"],
  ["setcredential=s3cret\n", "setcredential=[redacted]\n"],
  ["SetCredential=\nLoadCredential=a:/etc/a\n", "SetCredential=\nLoadCredential=a:/etc/a\n"],
])("redacts %j", (lines, redacted) => {
  expect(redactCredentials(`[Service]\n${lines}`)).toBe(`[Service]\n${redacted}`);
});

it.each([
  "\uFEFF[Service]\nSetCredential=a:s3cret\n",
  "[Service]\rSetCredential=a:s3cret\r",
  "[Service]\nSetCredential=a:x\u2028s3cret\n",
  "[Service]\nSetCredential\\\n=a:s3cret\n",
  "SetCredential=outside:s3cret\n[Service]\n",
])("leaves no value in %j", (content) => {
  expect(redactCredentials(content)).not.toContain("s3cret");
});
