/** Has each member hash its keys up to one revision, as `etcdctl endpoint hashkv` does. */
import { type Duration, Effect, Schema } from "effect"

import type { GrpcCalls } from "../../core/etcdGrpc.ts"
import type { ClusterView } from "../raft/core/clusterView.ts"
import { compareHashes, toHash } from "./core/compareHashes.ts"
import type { EtcdState } from "./core/EtcdState.ts"
import type { EtcdClient } from "./EtcdClient.ts"

/** For members whose JSON gateway lacks the call, as that of etcd 3.4 does. Field numbers are those of `rpc.proto`. */
export const hashCall: GrpcCalls = new Map([
  [
    "/v3/maintenance/hashkv",
    {
      method: "/etcdserverpb.Maintenance/HashKV",
      request: new Map([[1, { name: "revision", holds: "uint64" }]]),
      answer: new Map([
        [2, { name: "hash", holds: "uint64" }],
        [3, { name: "compact_revision", holds: "uint64" }]
      ])
    }
  ]
])

/** A field that is 0 is left out. */
const decodeHash = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      hash: Schema.optionalKey(Schema.Union([Schema.Natural, Schema.String])),
      compact_revision: Schema.optionalKey(Schema.String)
    })
  )
)

/** Compares the members that are caught up. */
export const checkData = Effect.fnUntraced(function* (
  client: EtcdClient<"/v3/maintenance/hashkv">,
  view: ClusterView<EtcdState>,
  timeout: Duration.Duration
) {
  const { members, revision } = toHash(view)
  const hashes = yield* Effect.forEach(
    members,
    (member) =>
      client.ask(member.origin, { path: "/v3/maintenance/hashkv", body: { revision }, timeout }).pipe(
        Effect.flatMap(decodeHash),
        Effect.match({
          onSuccess: ({ compact_revision: compacted, hash }) => [{ member, value: String(hash), compacted }],
          onFailure: () => []
        })
      ),
    { concurrency: "unbounded" }
  )
  return compareHashes(view, hashes.flat())
})
