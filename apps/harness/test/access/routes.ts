import { createRequire } from "node:module";

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

interface Operation {
  readonly "x-role": ApiRoute["role"];
  readonly requestBody?: {
    readonly content: Readonly<Record<string, { schema?: Schema; "x-first-line"?: Schema }>>;
  };
}

/** A public route, with a request that fits its schema and names nothing that exists. */
export interface ApiRoute {
  /** Such as `GET /flotilla/v1/units/:name`. */
  readonly route: string;
  readonly role: "none" | "read" | "deploy" | "admin";
  readonly method: string;
  readonly path: string;
  readonly body?: object;
}

const { paths, components } = createRequire(import.meta.url)("@flotilla/client/openapi.json") as {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};

function example(schema: Schema): unknown {
  const { $ref, type, required = [], properties = {} } = schema;
  const [choice] = schema.anyOf ?? schema.oneOf ?? [];
  if ($ref !== undefined) return example(components.schemas[$ref.split("/").at(-1)!]!);
  if (choice !== undefined) return example(choice);
  if (type === "object") {
    return Object.fromEntries(required.map((name) => [name, example(properties[name]!)]));
  }
  // This string is no image name or URL, so it leads to no server.
  const plain = { string: "No Such", number: 1, integer: 1, boolean: false, array: [] };
  return schema.const ?? schema.enum?.[0] ?? plain[type as keyof typeof plain];
}

/** Every route of openapi.json. */
export const API_ROUTES: readonly ApiRoute[] = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([verb, { "x-role": role, requestBody }]) => {
    const method = verb.toUpperCase();
    const [content] = Object.values(requestBody?.content ?? {});
    const schema = content?.["x-first-line"] ?? content?.schema;
    const body = schema && example(schema);
    return {
      route: `${method} ${path.replaceAll(/\{(\w+)\}/g, ":$1")}`,
      role,
      method,
      path: `${path.replaceAll(/\{\w+\}/g, "absent.service")}?follow=false`,
      ...(typeof body === "object" && body !== null && { body }),
    };
  }),
);
