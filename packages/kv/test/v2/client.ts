/** A node in a v2 response. */
export interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly ttl?: number;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex: number;
}

export interface V2Response {
  readonly status: number;
  readonly index: number;
  readonly body: {
    readonly action?: string;
    readonly node: V2Node;
    readonly errorCode?: number;
    readonly cause?: string;
  };
}

export type V2Client = (method: string, target: string, form?: string) => Promise<V2Response>;

/** Sends requests to `/v2/keys`; `target` is a key with its query. */
export function v2Client(url = "", headers: Readonly<Record<string, string>> = {}): V2Client {
  return async (method, target, form) => {
    const body = form === undefined ? null : new URLSearchParams(form);
    const response = await fetch(`${url}/v2/keys${target}`, { method, headers, body });
    const index = Number(response.headers.get("x-etcd-index"));
    return { status: response.status, index, body: (await response.json()) as V2Response["body"] };
  };
}
