import { Buffer } from "node:buffer";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { HpackDecoder } from "./decoder.js";
import { encodeHeaders } from "./encoder.js";
import { HpackError } from "./hpack-error.js";

function decode(decoder: HpackDecoder, hex: string): string[] {
  const fields: string[] = [];
  const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
  decoder.decode(bytes, 0, bytes.length, ({ name, value }) => fields.push(`${name}: ${value}`));
  return fields;
}

/** Makes the table 256 bytes small, as the setting does that RFC 7541's examples of responses assume. */
const TABLE_OF_256 = "3fe101";

const REQUESTS = [
  [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"],
  [
    ":method: GET",
    ":scheme: http",
    ":path: /",
    ":authority: www.example.com",
    "cache-control: no-cache",
  ],
  [
    ":method: GET",
    ":scheme: https",
    ":path: /index.html",
    ":authority: www.example.com",
    "custom-key: custom-value",
  ],
];
const RESPONSES = [
  [
    ":status: 302",
    "cache-control: private",
    "date: Mon, 21 Oct 2013 20:13:21 GMT",
    "location: https://www.example.com",
  ],
  [
    ":status: 307",
    "cache-control: private",
    "date: Mon, 21 Oct 2013 20:13:21 GMT",
    "location: https://www.example.com",
  ],
  [
    ":status: 200",
    "cache-control: private",
    "date: Mon, 21 Oct 2013 20:13:22 GMT",
    "location: https://www.example.com",
    "content-encoding: gzip",
    "set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1",
  ],
];

describe("the examples of RFC 7541, Appendix C", () => {
  test.each([
    [
      "400a 6375 7374 6f6d 2d6b 6579 0d63 7573 746f 6d2d 6865 6164 6572",
      "custom-key: custom-header",
    ],
    ["040c 2f73 616d 706c 652f 7061 7468", ":path: /sample/path"],
    ["1008 7061 7373 776f 7264 0673 6563 7265 74", "password: secret"],
    ["82", ":method: GET"],
  ])("C.2: %s", (hex, field) => {
    expect(decode(new HpackDecoder(), hex)).toEqual([field]);
  });

  test.each<[string, string[][], string[]]>([
    [
      "C.3: requests without Huffman's code",
      REQUESTS,
      [
        "828684410f7777772e6578616d706c652e636f6d",
        "828684be58086e6f2d6361636865",
        "828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565",
      ],
    ],
    [
      "C.4: requests with it",
      REQUESTS,
      [
        "828684418cf1e3c2e5f23a6ba0ab90f4ff",
        "828684be5886a8eb10649cbf",
        "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
      ],
    ],
    [
      "C.5: responses that push each other out of the table",
      RESPONSES,
      [
        `${TABLE_OF_256}4803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a323120474d546e1768747470733a2f2f7777772e6578616d706c652e636f6d`,
        "4803333037c1c0bf",
        "88c1611d4d6f6e2c203231204f637420323031332032303a31333a323220474d54c05a04677a69707738666f6f3d4153444a4b48514b425a584f5157454f50495541585157454f49553b206d61782d6167653d333630303b2076657273696f6e3d31",
      ],
    ],
    [
      "C.6: the same with Huffman's code",
      RESPONSES,
      [
        `${TABLE_OF_256}488264025885aec3771a4b6196d07abe941054d444a8200595040b8166e082a62d1bff6e919d29ad171863c78f0b97c8e9ae82ae43d3`,
        "4883640effc1c0bf",
        "88c16196d07abe941054d444a8200595040b8166e084a62d1bffc05a839bd9ab77ad94e7821dd7f2e6c7b335dfdfcd5b3960d5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007",
      ],
    ],
  ])("%s", (_name, expected, blocks) => {
    const decoder = new HpackDecoder();
    expect(blocks.map((hex) => decode(decoder, hex))).toEqual(expected);
  });
});

test.each([
  ["an index of nothing", "be"],
  ["the index 0", "80"],
  ["a table larger than allowed", "3fe17f"],
  ["a new size after a header", "8220"],
  ["a name that is cut", "400a6375"],
  ["a value that is missing", "4001 61"],
  ["a number without end", "7fffffffffffffffff"],
  ["a number that is cut", "ff"],
  ["padding of more than seven bits", "0001 6182 ffff"],
  ["padding that is not all ones", "0001 6181 18"],
  ["the end of a string within it", "0001 6184 ffff fffc"],
])("%s is refused", (_name, hex) => {
  expect(() => decode(new HpackDecoder(), hex)).toThrow(HpackError);
});

test("encoded headers round-trip through a decoder with a non-empty dynamic table", async () => {
  const text = fc.string({
    unit: fc.integer({ min: 0, max: 255 }).map((c) => String.fromCharCode(c)),
  });
  const name = fc.oneof(fc.constantFrom(":status", "content-type", "grpc-status"), text);
  const decoder = new HpackDecoder();
  decode(decoder, "400a637573746f6d2d6b65790c637573746f6d2d76616c7565");
  await fc.assert(
    fc.property(fc.dictionary(name, fc.oneof(fc.constant("200"), text)), (headers) => {
      const found = decode(decoder, encodeHeaders(headers).toString("hex"));
      expect(found).toEqual(Object.entries(headers).map(([key, value]) => `${key}: ${value}`));
    }),
  );
});
