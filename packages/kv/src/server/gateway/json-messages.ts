import type { DescMessage, JsonObject, JsonValue } from "@bufbuild/protobuf";
import { messageOf } from "@flotilla/internal";
import { KvError } from "@flotilla/kv-client";
import { DEPTH_MAX, fromBinary, fromJson, toBinary, toJson } from "@flotilla/kv-client/internal";
import { parseJson } from "./json-documents.js";
import type { GatewayRoute } from "./routes.js";

/** Converts a JSON request to protobuf. Throws KvError `bad-json`. */
export function encodeRequest({ method }: GatewayRoute, json: string): Uint8Array {
  try {
    const request = parseJson(json);
    checkEnums(method.input, request);
    return toBinary(method.input, fromJson(method.input, request, { ignoreUnknownFields: true }));
  } catch (error) {
    throw malformedJson(messageOf(error));
  }
}

export function decodeResponse({ method }: GatewayRoute, bytes: Uint8Array): JsonValue {
  return toJson(method.output, fromBinary(method.output, bytes), { useProtoFieldName: true });
}

/** Converts each piece of a response to JSON. Every piece is a valid message. */
export function* decodedPieces(
  route: GatewayRoute,
  pieces: readonly Uint8Array[],
): Generator<JsonObject, void, undefined> {
  for (const piece of pieces) yield decodeResponse(route, piece) as JsonObject;
}

export function malformedJson(why: string): KvError {
  return new KvError("bad-json", why);
}

/**
 * Throws for an unknown enum name. Unknown fields are ignored, as in etcd's gateway, but that
 * option makes the library ignore unknown enum names too: `"result": "NOTEQUAL"` would test for
 * equality.
 */
function checkEnums({ fields }: DescMessage, json: JsonValue, depth = 0): void {
  if (typeof json !== "object" || json === null || Array.isArray(json)) return;
  if (depth > DEPTH_MAX)
    throw new Error(`messages are nested deeper than the limit of ${DEPTH_MAX}`);
  for (const field of fields) {
    const value = json[field.jsonName] ?? json[field.name] ?? null;
    for (const one of Array.isArray(value) ? value : [value]) {
      if (field.message !== undefined) checkEnums(field.message, one, depth + 1);
      if (field.enum === undefined || typeof one !== "string") continue;
      const { typeName, values } = field.enum;
      if (values.some(({ name }) => name === one)) continue;
      throw new Error(`unknown value ${JSON.stringify(one)} for enum ${typeName}`);
    }
  }
}
