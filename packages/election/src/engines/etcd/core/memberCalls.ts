/**
 * The gRPC calls that change etcd's members, for members without a JSON gateway. Field numbers are those of
 * `rpc.proto`.
 */
import type { GrpcCalls } from "./etcdGrpc.ts"

const byId = new Map([[1, { name: "ID", holds: "uint64" }]] as const)

export const etcdMemberCalls: GrpcCalls = new Map([
  [
    "/v3/cluster/member/add",
    {
      method: "/etcdserverpb.Cluster/MemberAdd",
      request: new Map([
        [1, { name: "peerURLs", holds: "text", many: true }],
        [2, { name: "isLearner", holds: "bool" }]
      ]),
      answer: new Map()
    }
  ],
  ["/v3/cluster/member/promote", { method: "/etcdserverpb.Cluster/MemberPromote", request: byId, answer: new Map() }],
  ["/v3/cluster/member/remove", { method: "/etcdserverpb.Cluster/MemberRemove", request: byId, answer: new Map() }]
])
