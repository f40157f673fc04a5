/**
 * What bounded reads need to know about etcd: the gRPC form of a range, and which versions can confirm a stale
 * revision.
 */
import type { GrpcCalls } from "../../etcd/core/etcdGrpc.ts"

/** The range that reports a revision, for members without a JSON gateway. Field numbers are those of `rpc.proto`. */
export const etcdRangeCall: GrpcCalls = new Map([
  [
    "/v3/kv/range",
    {
      method: "/etcdserverpb.KV/Range",
      request: new Map([
        [1, { name: "key", holds: "base64" }],
        [7, { name: "serializable", holds: "bool" }],
        [9, { name: "count_only", holds: "bool" }]
      ]),
      answer: new Map([
        [
          1,
          {
            name: "header",
            holds: new Map([
              [1, { name: "cluster_id", holds: "uint64" }],
              [2, { name: "member_id", holds: "uint64" }],
              [3, { name: "revision", holds: "uint64" }]
            ])
          }
        ]
      ])
    }
  ]
])

const firstSafePatch: Readonly<Record<string, number>> = { "3.4": 42, "3.5": 28, "3.6": 9 }

/**
 * The release to upgrade to, if this version's linearizable reads can be stale after a pause of the process
 * (etcd-io/etcd#20418).
 */
export const neededEtcdUpgrade = (version: string): string | undefined => {
  const [, series = "", patch] = /^(\d+\.\d+)\.(\d+)/.exec(version) ?? []
  const safe = firstSafePatch[series]
  return safe !== undefined && Number(patch) < safe ? `${series}.${safe}` : undefined
}
